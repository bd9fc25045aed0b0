package kubectl

import (
	"strings"
	"testing"
)

func TestAPodThatWaitsForItsClaimDoesNotBlameTheScheduler(t *testing.T) {
	c := clusterOf(t, yamlPod("p", "", "", "", "resourceClaims: [{name: g, resourceClaimTemplateName: nope}]"))
	wantLines(t, c.run("why", "p", "-n=shop"), "is not created yet", "not may be down")
	wantLines(t, c.run("status"), "is not created yet", "not may be down")
}

func TestThePlanPromisesNoNodeToAPodOfAnUnknownScheduler(t *testing.T) {
	c := clusterOf(t, yamlNode("a", ""), yamlPod("p", "", "", "", "schedulerName: drover"))
	wantLines(t, c.run("plan"), `a scheduler named "drover"`, "not would have one")
}

func TestWhyTellsAPodWithoutARequestWhatToChange(t *testing.T) {
	unschedulable := strings.NewReplacer("phase: Running", "phase: Pending", `type: Ready, status: "True"`, `type: PodScheduled, status: "False", reason: Unschedulable`)
	for scheduler, want := range map[string]string{
		"default-scheduler": "set schedulerName: drover-scheduler in the pod, or add default-scheduler to backstop.schedulerNames",
		"drover-scheduler":  "read the log of drover-scheduler",
	} {
		c := clusterOf(t, unschedulable.Replace(yamlPod("p", "", "", "", "schedulerName: "+scheduler)))
		wantLines(t, c.run("why", "p", "-n=shop"), want)
	}
}
