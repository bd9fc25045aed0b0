package main

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestWhatIsWrongWithANode(t *testing.T) {
	const role = "node-role.kubernetes.io/worker"
	r := provider.Request{Ref: provider.Ref{ID: "m"}, Labels: map[string]string{role: ""}, Allocatable: capacity.Resources{corev1.ResourceCPU: 2000},
		Taints: []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}}
	for want, change := range map[string]func(*corev1.Node){
		"":                                      func(*corev1.Node) {},
		"does not start with the label " + role: func(n *corev1.Node) { n.Name = "other" },
		`has the provider ID "k3s://host"`:      func(n *corev1.Node) { n.Spec.ProviderID = "k3s://host" },
		"is not Ready":                          func(n *corev1.Node) { n.Status.Conditions = nil },
		"lacks the label fleet.lucy.sh":         func(n *corev1.Node) { delete(n.Labels, fleetv1alpha1.LabelProvisioned) },
		"lacks the label " + role:               func(n *corev1.Node) { delete(n.Labels, role) },
		"lacks the taint gpu:NoSchedule":        func(n *corev1.Node) { n.Spec.Taints = nil },
		"has 1 allocatable cpu":                 func(n *corev1.Node) { n.Status.Allocatable = builders.Resources("cpu", "1") },
	} {
		node := builders.Node("host").Provisioned().Label(role, "").Allocatable("cpu", "2").Ready().Obj()
		node.Spec.Taints = r.Taints
		change(node)
		got := strings.Join(nodeFaults(r, provider.Event{NodeName: "host", ProviderID: "command://host"}, []corev1.Node{*node}), "; ")
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
