package kwok

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	"github.com/drover-sh/drover/autoscaler/provider"
)

const withGPUs = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: gpu
  allocatable: {cpu: "16", nvidia.com/gpu: "2", nvidia.com/hostdev: "1", deviceclass.resource.kubernetes.io/h100: "2"}
  domains: [{name: a/r1, stock: 8}]
  devices: [{driver: gpu.nvidia.com, count: 2, devices: [{name: gpu, attributes: {productName: {string: %s}}}]}]
`

// expectGPUs waits for the two ResourceSlices of a Node, and checks their owner and model.
func expectGPUs(t *testing.T, c kubernetes.Interface, n *corev1.Node, model string) {
	t.Helper()
	var list *resourcev1.ResourceSliceList
	if err := wait.PollUntilContextTimeout(t.Context(), 50*time.Millisecond, patience, true, func(ctx context.Context) (_ bool, err error) {
		list, err = c.ResourceV1().ResourceSlices().List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + n.Name})
		return err == nil && len(list.Items) == 2, err
	}); err != nil {
		t.Fatalf("the ResourceSlices of %s do not appear: %v", n.Name, err)
	}
	for _, slice := range list.Items {
		got := *slice.Spec.Devices[0].Attributes["productName"].StringValue
		if got != model || len(slice.OwnerReferences) != 1 || slice.OwnerReferences[0].UID != n.UID {
			t.Errorf("%s has a %s and the owners %v, want a %s and its Node", slice.Name, got, slice.OwnerReferences, model)
		}
	}
}

func TestDevicesArePublishedInPlaceOfTheirResources(t *testing.T) {
	o := options(t, 8)
	write(t, o.OfferingsFile, fmt.Sprintf(withGPUs, "H100"))
	p, events := run(t, o)
	r := request(p, "gpu-published")
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	n := nodeOf(t, o.Clusters["east"], r.ID)
	want := []corev1.ResourceName{"cpu", "nvidia.com/hostdev", "pods"}
	for _, resources := range []corev1.ResourceList{n.Status.Capacity, n.Status.Allocatable} {
		if got := slices.Sorted(maps.Keys(resources)); !slices.Equal(got, want) {
			t.Errorf("the Node registers with %v, want %v", got, want)
		}
	}
	expectGPUs(t, o.Clusters["east"], n, "H100")
	if err := p.Terminate(t.Context(), r.Ref); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Terminated, r.ID)
}

func TestANodeKeepsItsDevicesAfterARestartWithOtherOfferings(t *testing.T) {
	o := options(t, 8)
	write(t, o.OfferingsFile, fmt.Sprintf(withGPUs, "A100"))
	earlier, err := New(o) // it does not run, so it publishes nothing
	if err != nil {
		t.Fatal(err)
	}
	old := request(earlier, "gpu-old")
	if err := earlier.register(t.Context(), earlier.clusters["east"], earlier.newMachine(old), old); err != nil {
		t.Fatal(err)
	}

	write(t, o.OfferingsFile, fmt.Sprintf(withGPUs, "H100"))
	p, events := run(t, o)
	if err := p.Launch(t.Context(), request(p, "gpu-new")); err != nil {
		t.Fatal(err)
	}
	c := o.Clusters["east"]
	for id, model := range map[string]string{"gpu-old": "A100", "gpu-new": "H100"} {
		expectGPUs(t, c, nodeOf(t, c, id), model)
		if err := p.Terminate(t.Context(), provider.Ref{ID: id, Cluster: "east"}); err != nil {
			t.Fatal(err)
		}
		events.Next(provider.Terminated, id)
	}
}
