package kubectl

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal/stay"
	"github.com/drover-sh/drover/internal/scheduling/gangs"
)

func TestASummaryGivesNeitherAPriceNorABound(t *testing.T) {
	summary := builders.AvailableCapacity("summary.1", 1).Requires(corev1.LabelInstanceTypeStable, capacity.OperatorIn, "small", "large").Obj()
	summary.Spec.Summarizes, summary.Spec.Cost = 2, 0.1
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
		"database":           {with("ReplicaSet", "StatefulSet"), []string{"33.0 times the bound", "3.20", "shop/w is the last Ready pod", "second replica"}},
		"Recreate":           {join(pod, recreate), []string{"Recreate"}},
		"budget":             {join(pod, yamlBudget("b", "maxUnavailable: 0", 1)), []string{"PodDisruptionBudget b"}},
		"kube-system":        {yamlSystemPod(""), []string{"is in kube-system"}},
		"host port":          {with("name: c,", "name: c, ports: [{hostPort: 80, containerPort: 80}],"), []string{"host port"}},
		"no requests":        {with(`cpu: "1", memory: 1Gi`, ""), []string{"far above the bound", "requests no CPU"}},
		"selector":           {with("spec: {", "spec: {nodeSelector: {karpenter.sh/nodepool: p}, "), []string{"only on certain nodes"}},
		"harmless selector":  {with("spec: {", "spec: {nodeSelector: {kubernetes.io/arch: amd64}, "), []string{"no cheaper place"}},
		"one lacks requests": {join(with(`cpu: "1", memory: 1Gi`, ""), yamlPod("w2", "a", "ReplicaSet", "", "")), []string{"no cheaper place"}},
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
	for reason, want := range map[stay.Reason]string{stay.Disabled: "reason Disabled", stay.Group: "reason Group", stay.Refusal: "last Ready pod"} {
		node := yamlDearMachine(fmt.Sprintf(`annotations: {%s: '[{"reason": "Headroom"}, {"reason": %q}]'}`, stay.Annotation, reason))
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

// The tainted node has none of the pods. While the spread counts it, no other node may get a second one.
func TestASpreadIsBlamedOnlyIfItKeepsThePodsApart(t *testing.T) {
	tainted := yamlNode("system", "") + "\nspec: {taints: [{key: system, effect: NoSchedule}]}"
	for policy, want := range map[string]map[string][]string{
		"Ignore": {
			"status":     {"has a hard spread by host name", "nodeTaintsPolicy: Honor", "not fit on other nodes"},
			"why node/a": {"fits on no other node", "nodeTaintsPolicy: Honor"},
		},
		"Honor": {
			"status":     {"the pods fit on other nodes", "policy.evictionPrice", "not spread"},
			"why node/a": {"would fit on the other nodes", "not nodeTaintsPolicy"},
		},
	} {
		spread := yamlHostSpread("nodeTaintsPolicy: " + policy)
		c := clusterOf(t, yamlDearMachine(""), tainted, yamlPod("w", "a", "ReplicaSet", "", spread),
			"copies: 2\n"+yamlNode("n{i}", ""), "copies: 2\n"+yamlPod("w{i}", "n{i}", "ReplicaSet", "", spread))
		for command, lines := range want {
			t.Run(policy+" "+command, func(t *testing.T) { wantLines(t, c.run(strings.Fields(command)...), lines...) })
		}
	}
}

func TestStatusCountsTheRoomOfANodeThatHasToStay(t *testing.T) {
	second := strings.Replace(yamlNode("b", ""), "labels: {", "labels: {fleet.lucy.sh/machine: big-b, ", 1)
	c := clusterOf(t, yamlDearMachine(""), second, yamlPod("db", "a", "StatefulSet", "", ""), yamlPod("w", "b", "ReplicaSet", "", ""))
	wantLines(t, c.run("status"), "shop/db is the last Ready pod", "the pods fit on other nodes")
}

func TestWhyExplainsASavingAboveThePrice(t *testing.T) {
	for saving, want := range map[float64]string{3.3: "not nodeCostPerHour", 3.35: "nodeCostPerHour"} {
		node := yamlDearMachine(fmt.Sprintf(`annotations: {fleet.lucy.sh/retiring: '{"savingPerHour": %v}'}`, saving))
		wantLines(t, clusterOf(t, node, yamlPod("w", "a", "ReplicaSet", "", "")).run("why", "node/a"), "Removing it saves", want)
	}
}
