package kwok

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

const taintedOfferings = `{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [
  {name: small, allocatable: {cpu: "2"}, domains: [{name: a, stock: 8}], taints: [{key: drover.sh/simulated, value: "true", effect: NoSchedule}]}]}`

func TestANodeGetsTheTaintOfTheOfferings(t *testing.T) {
	o := options(t, 8)
	write(t, o.OfferingsFile, taintedOfferings)
	c := o.Clusters["east"]
	dedicated := corev1.Taint{Key: "dedicated", Effect: corev1.TaintEffectNoSchedule}
	earlier := provider.Request{Ref: provider.Ref{ID: "small-earlier", Cluster: "east"}, Offering: "no-longer-offered", Taints: []corev1.Taint{dedicated}}
	if _, err := c.CoreV1().Nodes().Create(t.Context(), node(earlier), metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	p, events := run(t, o)
	want := corev1.Taint{Key: simulated.TaintKey, Value: "true", Effect: corev1.TaintEffectNoSchedule}
	eventually(t, "the Node has both taints", func() bool {
		taints := nodeOf(t, c, earlier.ID).Spec.Taints
		return slices.Contains(taints, want) && slices.Contains(taints, dedicated)
	})
	if err := p.Terminate(t.Context(), earlier.Ref); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Terminated, earlier.ID)
}

func TestAMachineThatWasPlannedWithoutTheTaintIsNotLaunched(t *testing.T) {
	o := options(t, 8)
	write(t, o.OfferingsFile, taintedOfferings)
	p, events := run(t, o)
	r := request(p, "small-stored")
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	if e := events.Next(provider.LaunchFailed, r.ID); e.Message != "the machine was planned without the taint drover.sh/simulated" {
		t.Errorf("the launch fails with %q", e.Message)
	}
}
