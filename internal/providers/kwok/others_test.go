package kwok

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/cache"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

func labelledNode(name, label, providerID string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: "uid", Labels: map[string]string{fleetv1alpha1.LabelProvisioned: label}},
		Spec:       corev1.NodeSpec{ProviderID: providerID},
	}
}

func TestNothingIsSimulatedBesideAnotherProvider(t *testing.T) {
	for name, other := range map[string]*corev1.Node{
		"named after its machine":      labelledNode("real", "real", "metal://rack-1/real"),
		"without a provider ID":        labelledNode("real", "real", ""),
		"of Karpenter":                 labelledNode("real", "true", "aws:///us-east-1a/i-1"),
		"with an empty label":          labelledNode("real", "", ""),
		"that Karpenter has simulated": labelledNode("real", "real", "kwok://real"),
	} {
		t.Run(name, func(t *testing.T) {
			east := fake.NewClientset(other)
			o := options(t, 8)
			o.Clusters = map[string]kubernetes.Interface{"east": east, "west": fake.NewClientset()}
			p, err := New(o)
			if err != nil {
				t.Fatal(err)
			}
			p.sink = func(e provider.Event) { t.Errorf("the provider sends %+v", e) }
			// These calls are accepted, as the Nodes are not listed yet.
			early := request(p, "early")
			if err := p.Launch(t.Context(), early); err != nil {
				t.Fatal(err)
			}
			ending := provider.Ref{ID: other.Name, Cluster: "east"}
			if err := p.Terminate(t.Context(), ending); err != nil {
				t.Fatal(err)
			}
			for _, c := range p.clusters {
				c.factory.Start(t.Context().Done())
				t.Cleanup(c.factory.Shutdown)
				cache.WaitForCacheSync(t.Context().Done(), c.synced)
			}

			_, listErr := p.List(t.Context(), "east")
			for call, err := range map[string]error{
				"the list":         listErr,
				"a launch":         p.Launch(t.Context(), request(p, "late")),
				"the early launch": p.reconcile(t.Context(), early.Ref),
				"the termination":  p.reconcile(t.Context(), ending),
			} {
				if err == nil || !strings.Contains(err.Error(), "another provider has Nodes there, such as real") {
					t.Errorf("%s ends with %v, want an error that names the Node", call, err)
				}
			}
			for _, action := range east.Actions() {
				if verb := action.GetVerb(); verb != "list" && verb != "watch" {
					t.Errorf("the provider calls %v", action)
				}
			}
			if _, err := p.List(t.Context(), "west"); err != nil {
				t.Errorf("another cluster is affected: %v", err)
			}
		})
	}
}

func TestALaunchGoesOnWhenTheNodesOfAnotherProviderAreGone(t *testing.T) {
	o := options(t, 8)
	nodes := o.Clusters["east"].CoreV1().Nodes()
	if _, err := nodes.Create(t.Context(), labelledNode("real", "real", ""), metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	p, events := run(t, o)
	cache.WaitForCacheSync(t.Context().Done(), p.clusters["east"].synced)
	r := request(p, "small-afterwards")
	if err := p.Launch(t.Context(), r); err == nil {
		t.Error("the launch is accepted beside another provider")
	}
	if err := nodes.Delete(t.Context(), "real", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the launch is accepted", func() bool { return p.Launch(t.Context(), r) == nil })
	nodeOf(t, o.Clusters["east"], r.ID)
	if err := p.Terminate(t.Context(), r.Ref); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Terminated, r.ID)
}
