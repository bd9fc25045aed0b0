package kubectl

import (
	"strings"
	"testing"
)

func TestWhyNamesOtherNodesForAPodThatNoOfferingFits(t *testing.T) {
	offering := yamlObject("fleet.lucy.sh/v1alpha1", "AvailableCapacity", "namespace: fleet-system, name: tiny", "spec: {resources: {cpu: 500m, memory: 1Gi}}")
	pod := strings.NewReplacer("phase: Running", "phase: Pending", `type: Ready, status: "True"`, `type: PodScheduled, status: "False", reason: Unschedulable`).
		Replace(yamlPod("p", "", "", "", ""))
	node := func(name, spec string) string { return yamlNode(name, "") + "\nspec: {" + spec + "}" }
	const tainted = "taints: [{key: team, value: a, effect: NoSchedule}]"
	for name, tc := range map[string]struct {
		objects []string
		want    []string
	}{
		"no node":                            {nil, []string{"not remedy", "not Karpenter"}},
		"a taint":                            {[]string{node("a", tainted)}, []string{"Node a has the labels and the size", "has the taint team=a:NoSchedule"}},
		"a cordon":                           {[]string{node("a", "unschedulable: true, "+tainted)}, []string{"kubectl uncordon a"}},
		"not Ready":                          {[]string{strings.Replace(node("a", tainted), `"True"`, `"False"`, 1)}, []string{"but is not Ready"}},
		"too small":                          {[]string{strings.Replace(node("a", tainted), `"15"`, "500m", 1)}, []string{"not remedy"}},
		"a node without a taint comes first": {[]string{node("a", tainted), node("b", "")}, []string{"Node b", "not taint"}},
		"a NodePool of Karpenter":            {[]string{yamlPool("", "")}, []string{"Karpenter may still launch a node", "taken over: p.", "not no new node"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := clusterOf(t, append(tc.objects, offering, pod)...)
			wantLines(t, c.run("why", "p", "-n", "shop"), append(tc.want, "the nearest, tiny")...)
			isShortfall := !strings.Contains(c.run("status"), "Shortfalls: none")
			if isShortfall == strings.Contains(name, "Karpenter") {
				t.Errorf("the pod is a shortfall: %v", isShortfall)
			}
		})
	}
}
