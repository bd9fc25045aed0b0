package kubectl

import "testing"

func TestAPodThatWaitsForItsClaimDoesNotBlameTheScheduler(t *testing.T) {
	c := clusterOf(t, yamlPod("p", "", "", "", "resourceClaims: [{name: g, resourceClaimTemplateName: nope}]"))
	wantLines(t, c.run("why", "p", "-n=shop"), "is not created yet", "not may be down")
	wantLines(t, c.run("status"), "is not created yet", "not may be down")
}

func TestThePlanPromisesNoNodeToAPodOfAnUnknownScheduler(t *testing.T) {
	c := clusterOf(t, yamlNode("a", ""), yamlPod("p", "", "", "", "schedulerName: drover"))
	wantLines(t, c.run("plan"), `a scheduler named "drover"`, "not would have one")
}
