package kubectl

import (
	"slices"
	"strings"
	"testing"
)

func TestPlanTellsTheDifferencesThatApply(t *testing.T) {
	const flux = "labels: {kustomize.toolkit.fluxcd.io/name: infra}"
	pool := yamlPool("", "")
	withGrace := strings.Replace(pool, "nodeClassRef:", "terminationGracePeriod: 1h, nodeClassRef:", 1)
	protecting := strings.Replace(pool, "template: {", "template: {metadata: {"+doNotDisrupt+"}, ", 1)
	limited := func(limits string) string { return yamlPool("", "limits: {"+limits+"}") }
	pod := func(owner, meta string) string { return yamlPod("w", "a", owner, meta, "") }
	replica := pod("ReplicaSet", "")
	bare := yamlPod("bare", "a", "", "", "")

	for name, tc := range map[string]struct {
		node, file string
		objects    []string
		// want is a part of the only difference; empty if there is none.
		want string
	}{
		"ordinary pod":               {objects: []string{pool, replica}},
		"no NodePool":                {objects: []string{bare}},
		"only pod of a StatefulSet":  {objects: []string{pool, pod("StatefulSet", "")}},
		"bare pod":                   {objects: []string{pool, bare}, want: "shop/bare (has no controller"},
		"safe-to-evict":              {objects: []string{pool, pod("ReplicaSet", notSafeToEvict)}, want: "safe-to-evict"},
		"Job":                        {objects: []string{pool, pod("Job", "")}, want: "runs to completion"},
		"kube-system":                {objects: []string{withGrace, yamlSystemPod("")}, want: "lacks the label"},
		"WhenEmpty":                  {objects: []string{yamlPool("", "disruption: {consolidationPolicy: WhenEmpty}"), bare}, want: "shop/bare"},
		"no budget for drift":        {objects: []string{yamlPool("", `disruption: {budgets: [{nodes: "0", reasons: [Drifted]}]}`), bare}},
		"both wait for a pod":        {objects: []string{pool, bare, pod("ReplicaSet", doNotDisrupt)}},
		"both wait for a budget":     {objects: []string{pool, replica, yamlBudget("b", "maxUnavailable: 0", 1)}},
		"grace period":               {objects: []string{withGrace, bare}},
		"grace period in a file":     {objects: []string{pool, bare}, file: withGrace, want: "shop/bare"},
		"at the limit":               {objects: []string{limited("cpu: 16"), replica}, want: "at least 32 cpu"},
		"near the limit":             {objects: []string{limited("cpu: 31"), replica}, want: "at least 32 cpu"},
		"limit of nodes":             {objects: []string{limited("nodes: 1"), replica}, want: "at least 2 nodes"},
		"room for a node":            {objects: []string{limited(`cpu: 32, fleet.lucy.sh/taken-over: "-1"`), replica}},
		"above the limit":            {objects: []string{limited("cpu: 0"), replica}},
		"empty node at the limit":    {objects: []string{limited("cpu: 16")}},
		"limit raised in a file":     {objects: []string{limited("cpu: 16"), replica}, file: limited("cpu: 32")},
		"protected node":             {node: doNotDisrupt, objects: []string{pool, bare}, want: "scale-down-disabled"},
		"protecting template":        {file: protecting, want: "scale-down-disabled"},
		"node that is taken over":    {node: takenOver, objects: []string{pool}},
		"Argo CD":                    {objects: []string{yamlPool("annotations: {argocd.argoproj.io/tracking-id: x}", "")}, want: "Argo CD keeps"},
		"Argo CD as a field manager": {file: yamlPool("managedFields: [{manager: argocd-controller}]", ""), want: "Argo CD keeps"},
		"Argo CD replaces":           {file: yamlPool("annotations: {argocd.argoproj.io/sync-options: Replace=true}", ""), want: "Remove Argo CD's"},
		"Helm":                       {objects: []string{yamlPool("labels: {app.kubernetes.io/instance: x}", "")}},
		"Flux with a file":           {objects: []string{yamlPool(flux, "")}, file: pool, want: "in git"},
		"HelmRelease":                {objects: []string{yamlPool("labels: {helm.toolkit.fluxcd.io/name: x}", "")}, want: "upgrade.force"},
	} {
		t.Run(name, func(t *testing.T) {
			var args []string
			if tc.file != "" {
				args = append(args, poolFile(t, tc.file))
			}
			got := clusterOf(t, append(tc.objects, yamlNode("a", tc.node))...).plan(t, args...).Differences
			got = slices.DeleteFunc(got, isAboutChoices)
			if tc.want == "" && len(got) > 0 {
				t.Errorf("the differences are %v, want none", got)
			}
			if tc.want != "" && (len(got) != 1 || !strings.Contains(got[0].Message, tc.want)) {
				t.Errorf("the differences are %v, want one with %q", got, tc.want)
			}
		})
	}
}

func isAboutChoices(d Difference) bool {
	return slices.ContainsFunc(choiceDifferences, func(c choiceDifference) bool { return c.reason == d.Reason })
}

func TestPlanTellsHowTheChoiceOfNodesDiffers(t *testing.T) {
	only := func(capacityType, spec string) string {
		return strings.Replace(yamlPool("", spec), "requirements: [", "requirements: [{key: karpenter.sh/capacity-type, operator: In, values: ["+capacityType+"]}, ", 1)
	}
	onDemand := only("on-demand", "")
	const softSpread = "topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}]"
	for name, tc := range map[string]struct {
		objects []string
		file    string
		want    string
	}{
		"on demand":       {objects: []string{onDemand}, want: "NodeSizes OnDemandLaunches"},
		"spot":            {objects: []string{only("spot", "")}, want: "NodeSizes SpotLaunches SpotConsolidation"},
		"spot, WhenEmpty": {objects: []string{only("spot", "disruption: {consolidationPolicy: WhenEmpty}")}, want: "NodeSizes SpotLaunches"},
		"both":            {objects: []string{yamlPool("", "")}, want: "NodeSizes SpotLaunches SpotConsolidation CapacityTypes OnDemandLaunches"},
		"equal weights":   {objects: []string{onDemand}, file: strings.Replace(onDemand, "name: p,", "name: q,", 1), want: "NodeSizes OnDemandLaunches EqualWeights"},
		"other weights":   {objects: []string{onDemand}, file: strings.Replace(only("on-demand", "weight: 5"), "name: p,", "name: q,", 1), want: "NodeSizes OnDemandLaunches"},
		"minValues":       {objects: []string{strings.Replace(onDemand, "[m5]", "[m5, m6i], minValues: 2", 1)}, want: "NodeSizes OnDemandLaunches MinValues"},
		"a soft spread":   {objects: []string{onDemand, yamlPod("w", "a", "ReplicaSet", "", softSpread)}, want: "NodeSizes OnDemandLaunches Preferences"},
	} {
		t.Run(name, func(t *testing.T) {
			var args, got []string
			if tc.file != "" {
				args = append(args, poolFile(t, tc.file))
			}
			for _, d := range clusterOf(t, append(tc.objects, yamlNode("a", ""))...).plan(t, args...).Differences {
				got = append(got, d.Reason)
			}
			if strings.Join(got, " ") != tc.want {
				t.Errorf("the differences are %v, want %s", got, tc.want)
			}
		})
	}
}

func TestNodePoolsShareAnEqualDifference(t *testing.T) {
	pool := yamlPool("annotations: {argocd.argoproj.io/tracking-id: x}", "")
	out := clusterOf(t, pool).run("plan", "--prices=aws", poolFile(t, strings.Replace(pool, "name: p,", "name: q,", 1)))
	if !strings.Contains(out, "- NodePools p, q: Argo CD") {
		t.Errorf("want one line for both NodePools:\n%s", out)
	}
}

func TestPlanLeavesOutANodePoolThatKarpenterWouldKeep(t *testing.T) {
	const overlay = `apiVersion: karpenter.sh/v1alpha1
kind: NodeOverlay
metadata: {name: o}
spec: {capacity: {hugepages-2Mi: 1Gi}}`
	out := clusterOf(t, yamlPool("", ""), yamlNode("a", "")).run("plan", "--prices=aws", poolFile(t, overlay))
	if !strings.Contains(out, "NodePool p is left out: NodeOverlay o: spec.capacity") || strings.Contains(out, "% less") {
		t.Errorf("want no saving, and the reason:\n%s", out)
	}
}
