package kubectl

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/demand/gangs"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

func TestASummaryGivesNeitherAPriceNorABound(t *testing.T) {
	summary := builders.AvailableCapacity("summary.1", 1).Requires(corev1.LabelInstanceTypeStable, capacity.OperatorIn, "small", "large").Obj()
	summary.Spec.Summarizes = 2
	summary.Spec.Cost = 0.1
	node := builders.Node("n").Machine("m").Label(corev1.LabelInstanceTypeStable, "large").Obj()
	o := &objects{found: map[reflect.Type]map[client.ObjectKey]client.Object{reflect.TypeOf(summary): {{}: summary}, reflect.TypeOf(node): {{}: node}}}
	o.gangs = gangs.NewTracker()
	if got, want := *costOf(o, nil), (Cost{NoBound: true, Unpriced: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// yamlDearMachine is the node a, with its offering and a smaller one.
func yamlDearMachine(meta string) string {
	offering := func(name, spec string) string {
		return yamlObject("fleet.lucy.sh/v1alpha1", "AvailableCapacity", "namespace: fleet-system, name: "+name, "spec: {"+spec+"}")
	}
	return join(offering("big", `resources: {cpu: "33", memory: 128Gi}, cost: 3.3`),
		offering("small", `resources: {cpu: "4", memory: 8Gi}, cost: 0.4, nodeTemplate: {labels: {kubernetes.io/arch: amd64, karpenter.sh/nodepool: q}}`),
		strings.Replace(yamlNode("a", meta), "labels: {", "labels: {fleet.lucy.sh/machine: big-a, ", 1))
}

func TestStatusSaysWhyTheCostIsFarAboveTheBound(t *testing.T) {
	pod := yamlPod("w", "a", "ReplicaSet", "", "")
	with := func(from, to string) string { return strings.Replace(pod, from, to, 1) }
	recreate := yamlObject("apps/v1", "Deployment", "namespace: shop, name: w", "spec: {strategy: {type: Recreate}}")
	for name, tc := range map[string]struct {
		objects string
		want    []string
	}{
		"database":               {with("ReplicaSet", "StatefulSet"), []string{"33.0 times the lowest possible cost", "3.20", "shop/w is the last Ready pod", "second replica"}},
		"Recreate":               {join(pod, recreate), []string{"Recreate"}},
		"budget":                 {join(pod, yamlBudget("b", "maxUnavailable: 0", 1)), []string{"PodDisruptionBudget b"}},
		"kube-system":            {yamlSystemPod(""), []string{"is in kube-system"}},
		"harmless host port":     {with("name: c,", "name: c, ports: [{hostPort: 80, containerPort: 80}],"), []string{"no cheaper place"}},
		"room on a foreign node": {join(pod, yamlNode("b", "")), []string{"the pods fit on other nodes"}},
		"no requests":            {join(with(`cpu: "1", memory: 1Gi`, ""), yamlBigMachine("b")), []string{"far above the lowest possible cost", "requests no CPU"}},
		"selector":               {with("spec: {", "spec: {nodeSelector: {karpenter.sh/nodepool: p}, "), []string{"only on certain nodes"}},
		"harmless selector":      {with("spec: {", "spec: {nodeSelector: {kubernetes.io/arch: amd64}, "), []string{"no cheaper place"}},
		"one lacks requests":     {join(with(`cpu: "1", memory: 1Gi`, ""), yamlPod("w2", "a", "ReplicaSet", "", "")), []string{"no cheaper place"}},
		"two blockers": {join(yamlPod("a", "a", "ReplicaSet", `annotations: {karpenter.sh/do-not-disrupt: "true"}`, ""),
			yamlPod("b", "a", "Job", "", "")), []string{"further reasons"}},
		"movable":   {pod, []string{"no cheaper place", "why node/a"}},
		"well used": {with(`cpu: "1"`, `cpu: "17"`), []string{"not Why the cost"}},
	} {
		t.Run(name, func(t *testing.T) {
			wantLines(t, clusterOf(t, yamlDearMachine(""), tc.objects).run("status"), tc.want...)
		})
	}
}

func TestStatusBlamesAPodOnlyIfItsMoveWouldHelp(t *testing.T) {
	for reason, want := range map[keepreason.Reason]string{keepreason.Disabled: "reason Disabled", keepreason.Group: "reason Group", keepreason.Refusal: "last Ready pod"} {
		node := yamlDearMachine(fmt.Sprintf(`annotations: {%s: '[{"reason": "Headroom"}, {"reason": %q}]'}`, keepreason.Annotation, reason))
		wantLines(t, clusterOf(t, node, yamlPod("db", "a", "StatefulSet", "", "")).run("status"), want)
	}
}

func TestStatusNeedsWorkloadsOnlyToExplainAHighCost(t *testing.T) {
	restricted := func(c *testCluster) *testCluster {
		for _, kind := range []string{"Namespace", "Deployment", "StatefulSet", "DeviceTaintRule"} {
			c.forbid(kind)
		}
		return c
	}
	pod := yamlPod("w{i}", "a", "ReplicaSet", "", "")
	for _, format := range []string{"--output=", "--output=json"} {
		c := clusterOf(t, yamlClasses(), yamlDearMachine(""), "copies: 20\n"+pod)
		want := c.run("status", format)
		if got := restricted(c).run("status", format); got != want || !strings.Contains(got, "shop/w") {
			t.Errorf("got\n%s\nwant the demand, as in\n%s", got, want)
		}
	}
	out := restricted(clusterOf(t, yamlDearMachine(""), pod)).run("status")
	wantLines(t, out, "Why the cost", "You may not read Deployments, Namespaces, StatefulSets.")
}

func yamlHostSpread(more string) string {
	return "topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, " +
		"labelSelector: {matchLabels: {app: w}}, " + more + "}]"
}

func yamlBigMachine(name string) string {
	return strings.Replace(yamlNode(name, ""), "labels: {", fmt.Sprintf(`labels: {fleet.lucy.sh/machine: "big-%s", `, name), 1)
}

// Three nodes have one pod each. While a spread counts the tainted node, which has none, no node may get a second pod.
func TestARuleIsBlamedOnlyIfItKeepsThePodsApart(t *testing.T) {
	const (
		apart = `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w}}}]}}`
		honor = "nodeTaintsPolicy: Honor"
		relax = "Relax the constraint"
		fit   = "fit on"
	)
	tainted := yamlNode("system", "") + "\nspec: {taints: [{key: system, effect: NoSchedule}]}"
	pod := func(spec string) string { return yamlPod("w{i}", "n{i}", "ReplicaSet", "", spec) }
	for name, tc := range map[string]struct {
		pod  string
		want []string
	}{
		"a spread by host name":   {pod(yamlHostSpread("")), []string{honor, "not " + fit}},
		"one that honours taints": {pod(yamlHostSpread(honor)), []string{fit, "not " + honor, "not Pod shop/w has"}},
		"an anti-affinity":        {pod(apart), []string{relax, "not " + honor, "not " + fit}},
		"a host port":             {strings.Replace(pod(""), "name: c,", "name: c, ports: [{hostPort: 80, containerPort: 80}],", 1), []string{relax}},
		"a spread, and no CPU":    {strings.Replace(pod(yamlHostSpread("")), `cpu: "1"`, `cpu: "8"`, 1), []string{"not " + honor, "not " + relax, "not " + fit}},
	} {
		first := strings.NewReplacer("w{i}", "w", "n{i}", "a").Replace(tc.pod)
		c := clusterOf(t, yamlDearMachine(""), tainted, first, "copies: 2\n"+yamlBigMachine("n{i}"), "copies: 2\n"+tc.pod)
		for _, command := range [][]string{{"status"}, {"why", "node/a"}} {
			t.Run(name+", "+command[0], func(t *testing.T) { wantLines(t, c.run(command...), tc.want...) })
		}
	}
}

func TestStatusCountsTheRoomOfANodeThatHasToStay(t *testing.T) {
	c := clusterOf(t, yamlDearMachine(""), yamlBigMachine("b"), yamlPod("db", "a", "StatefulSet", "", ""), yamlPod("w", "b", "ReplicaSet", "", ""))
	wantLines(t, c.run("status"), "shop/db is the last Ready pod", "the pods fit on other nodes")
}

func TestWhyExplainsASavingAboveThePrice(t *testing.T) {
	for saving, want := range map[float64]string{3.30005: "not nodeCostPerHour", 3.35: "nodeCostPerHour"} {
		node := yamlDearMachine(fmt.Sprintf(`annotations: {fleet.lucy.sh/retiring: '{"savingPerHour": %v}'}`, saving))
		wantLines(t, clusterOf(t, node, yamlPod("w", "a", "ReplicaSet", "", "")).run("why", "node/a"), "Removing it saves", want)
	}
}
