package podneeds

import (
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestAQuotaCountsTheNodesThatItSelects(t *testing.T) {
	node := func(name, team, machine string, has, usable string) corev1.Node {
		n := builders.Node(name).Label("team", team).Machine(machine).Obj()
		n.Status.Capacity = builders.Resources("cpu", has)
		n.Status.Allocatable = builders.Resources("cpu", usable)
		return *n
	}
	nodes := []corev1.Node{node("own", "a", "", "8", "7"), node("machine", "a", "m-1", "16", "15500m"), node("other", "b", "", "32", "31")}
	expression := func(op metav1.LabelSelectorOperator, values ...string) *metav1.LabelSelector {
		return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "team", Operator: op, Values: values}}}
	}
	for name, test := range map[string]struct {
		selector  *metav1.LabelSelector
		cpu       string
		nodes     int64
		usedBy    capacity.Resources // beyond the allocatable resources of machines
		wantError string
	}{
		"no selector":    {cpu: "56", nodes: 3, usedBy: capacity.Resources{"cpu": 40500, "nodes": 2}},
		"empty selector": {selector: &metav1.LabelSelector{}, cpu: "56", nodes: 3, usedBy: capacity.Resources{"cpu": 40500, "nodes": 2}},
		"a label":        {selector: &metav1.LabelSelector{MatchLabels: map[string]string{"team": "a"}}, cpu: "24", nodes: 2, usedBy: capacity.Resources{"cpu": 8500, "nodes": 1}},
		"another value":  {selector: expression(metav1.LabelSelectorOpNotIn, "a"), cpu: "32", nodes: 1, usedBy: capacity.Resources{"cpu": 32000, "nodes": 1}},
		"a missing one":  {selector: expression(metav1.LabelSelectorOpDoesNotExist), cpu: "0"},
		"no operator":    {selector: expression("Near"), wantError: `selector: "Near"`},
		"no value":       {selector: expression(metav1.LabelSelectorOpIn), wantError: "selector: "},
	} {
		t.Run(name, func(t *testing.T) {
			q, err := QuotaOf("q", test.selector, builders.Resources("cpu", "100", "nodes", "0"))
			if err != nil || test.wantError != "" {
				if test.wantError == "" || err == nil || !strings.HasPrefix(err.Error(), test.wantError) {
					t.Fatalf("error %v, want %q", err, test.wantError)
				}
				return
			}
			used := q.Count(nodes)
			cpu := used["cpu"]
			count := used["nodes"]
			if cpu.String() != test.cpu || count.Value() != test.nodes || !maps.Equal(q.Used, test.usedBy) {
				t.Errorf("%s cores of %d nodes, %v beyond machines; want %s of %d, %v", cpu.String(), count.Value(), q.Used, test.cpu, test.nodes, test.usedBy)
			}
			if limit, set := q.Limits["nodes"]; !set || limit != 0 || q.Limits["cpu"] != 100_000 {
				t.Errorf("limits are %v", q.Limits)
			}
		})
	}
	if _, err := QuotaOf("q", nil, builders.Resources("cpu", "-1")); err == nil || !strings.HasPrefix(err.Error(), "limits.resources: cpu: -1") {
		t.Errorf("a negative limit gives the error %v", err)
	}
}

// The autoscaler counts a machine from its request on, so its Node must not count again.
func TestAQuotaDoesNotCountANewNodeTwice(t *testing.T) {
	q, err := QuotaOf("q", nil, builders.Resources("nodes", "1"))
	if err != nil {
		t.Fatal(err)
	}
	q.Count([]corev1.Node{*builders.Node("new").Provisioned().Obj()})
	if len(q.Used) > 0 {
		t.Errorf("other nodes use %v, want nothing", q.Used)
	}
}
