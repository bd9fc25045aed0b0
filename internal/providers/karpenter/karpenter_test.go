package karpenter

import (
	"context"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/fake"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/autoscaler/provider/providertest"
	"github.com/drover-sh/drover/internal/harness/machines"
	"github.com/drover-sh/drover/internal/harness/objectstest"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Type and zone of Karpenter's kwok cloud provider.
var env = objectstest.Env{
	Chart: "karpenter", Programs: []string{"karpenter"}, Machines: nodeClaims,
	Offerings: `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: small
  instanceType: c-4x-amd64-linux
  labels: {karpenter.sh/capacity-type: on-demand, team: blue}
  allocatable: {cpu: "3", memory: 6Gi}
  taints: [{key: dedicated, value: x, effect: NoSchedule}]
  cost: 1
  domains: [{name: test-zone-b, stock: 1000}]
`,
	CRDs: func(root string) ([]string, error) {
		_, crds, err := machines.KarpenterModule(root)
		return crds, err
	},
	Controllers: func(root string, group *process.Group, kubeconfig string) (*machines.Controllers, error) {
		return machines.NewKarpenter(root, group, kubeconfig, "")
	},
	Prepare: func(ctx context.Context, client dynamic.Interface, _ string, _ []configv1alpha1.Offering) error {
		class := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "karpenter.kwok.sh/v1alpha1", "kind": "KWOKNodeClass", "metadata": map[string]any{"name": "default"}, "spec": map[string]any{}}}
		_, err := client.Resource(nodeClasses).Create(ctx, class, metav1.CreateOptions{})
		return err
	},
	New: func(kubeconfig, offerings string) (provider.Interface, error) {
		return New(&configv1alpha1.KarpenterProvider{Cluster: objectstest.Cluster, Kubeconfig: kubeconfig, OfferingsFile: offerings,
			NodeClass:              configv1alpha1.NodeClassReference{Group: "karpenter.kwok.sh", Kind: "KWOKNodeClass", Name: "default"},
			TerminationGracePeriod: &metav1.Duration{Duration: time.Minute}}, logr.Discard())
	},
}

var nodeClasses = schema.GroupVersionResource{Group: "karpenter.kwok.sh", Version: "v1alpha1", Resource: "kwoknodeclasses"}

func TestMain(m *testing.M) { os.Exit(env.Run(m)) }

func TestConformance(t *testing.T) { providertest.Run(t, env.Subject) }

// A NodeClaim that cannot launch blocks Karpenter's own provisioning.
func TestAClaimThatCannotLaunchIsDeletedAtOnce(t *testing.T) {
	p := env.Start(t, providertest.Faults{LaunchFailure: "the quota is used up"})
	if err := p.Launch(t.Context(), env.Request("no-quota")); err != nil {
		t.Fatal(err)
	}
	if e := p.Next(provider.LaunchFailed, "no-quota"); !strings.Contains(e.Message, "the quota is used up") {
		t.Errorf("the event is %+v", e)
	}
	env.Empty(t)
}

func TestTheTemplateDependsOnTheNodeClass(t *testing.T) {
	p := env.Start(t, providertest.Faults{})
	template := func() string {
		p.Next(provider.InventoryChanged, "")
		offerings, err := p.Offerings(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return offerings[0].Template
	}
	before := template()
	patch := []byte(`{"spec":{"nodeRegistrationDelay":"1s"}}`)
	if _, err := env.Client.Resource(nodeClasses).Patch(t.Context(), "default", types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	if after := template(); !strings.HasPrefix(before, "default-") || !strings.HasPrefix(after, "default-") || after == before {
		t.Errorf("the template was %q, and is %q", before, after)
	}
}

func TestATemplateChangesOnceWhenItsImagesFollowItsSpec(t *testing.T) {
	k := &standalone{}
	for i, step := range []struct {
		spec, image          string
		generation, observed int64
		changes              bool
	}{
		{"a", "ami-1", 1, 1, true},
		{"a", "ami-1", 1, 1, false},
		{"b", "ami-1", 2, 1, false},
		{"b", "ami-2", 2, 2, true},
		{"b", "ami-3", 2, 2, true},
	} {
		class := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"userData": step.spec}, "status": map[string]any{
			"amis": []any{step.image}, "conditions": []any{map[string]any{"type": "Ready", "status": "True", "observedGeneration": step.observed}}}}}
		class.SetGeneration(step.generation)
		if got := changesTemplate(k, class); got != step.changes {
			t.Errorf("step %d: changed %v, want %v", i, got, step.changes)
		}
	}
}

// A cluster may have a hundred thousand events of pods when thousands of launches fail.
func TestEventsOfPodsAreNotRead(t *testing.T) {
	client := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{events: "EventList"})
	k := &claims{client: client}
	for _, namespace := range []string{"default", "team"} {
		event := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Event", "message": "in " + namespace}}
		event.SetName("m-1")
		if _, err := client.Resource(events).Namespace(namespace).Create(t.Context(), event, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if why, err := k.Deleted(t.Context(), provider.Ref{ID: "m-1"}, &unstructured.Unstructured{Object: map[string]any{}}); err != nil || why != "in default" {
		t.Errorf("the reason is %q, %v", why, err)
	}
}

// Changes that do not affect new nodes must not replace all machines.
func TestTheTemplateIgnoresUnrelatedChanges(t *testing.T) {
	k := &standalone{}
	for _, step := range []struct {
		name, userData, subnet, group, ready string
		images                               []any
		changes                              bool
	}{
		{"first", "a", "subnet-1", "sg-1", "True", []any{map[string]any{"id": "ami-1"}}, true},
		{"another subnet", "a", "subnet-2", "sg-1", "True", []any{map[string]any{"id": "ami-1"}}, false},
		{"the image is deprecated", "a", "subnet-2", "sg-1", "True", []any{map[string]any{"id": "ami-1", "deprecated": true}}, false},
		{"no image is found", "a", "subnet-2", "sg-1", "False", nil, false},
		{"it is found again", "a", "subnet-2", "sg-1", "True", []any{map[string]any{"id": "ami-1"}}, false},
		{"another image", "a", "subnet-2", "sg-1", "True", []any{map[string]any{"id": "ami-2"}}, true},
		{"another security group", "a", "subnet-2", "sg-2", "True", []any{map[string]any{"id": "ami-2"}}, true},
		{"another script", "b", "subnet-2", "sg-2", "True", []any{map[string]any{"id": "ami-2"}}, true},
	} {
		class := &unstructured.Unstructured{Object: map[string]any{
			"spec": map[string]any{"userData": step.userData, "subnetSelectorTerms": []any{map[string]any{"id": step.subnet}}},
			"status": map[string]any{"amis": step.images, "securityGroups": []any{map[string]any{"id": step.group}},
				"conditions": []any{map[string]any{"type": "Ready", "status": step.ready}}}}}
		if got := changesTemplate(k, class); got != step.changes {
			t.Errorf("%s: changed %v, want %v", step.name, got, step.changes)
		}
	}
}

// On AWS, labels are part of the launch templates, which machines have to share. On GCP, the name of a NodePool is required.
// Without a capacity type, Karpenter would launch spot instances.
func TestNodeClaimsByCloud(t *testing.T) {
	in := func(key, value string) any {
		return map[string]any{"key": key, "operator": "In", "values": []any{value}}
	}
	for group, want := range map[string]map[string]string{
		"karpenter.k8s.aws":   {"team": "blue", fleetv1alpha1.LabelProvisioned: "true"},
		"karpenter.azure.com": {"team": "blue", fleetv1alpha1.LabelProvisioned: "true"},
		"karpenter.k8s.gcp":   {"team": "blue", fleetv1alpha1.LabelProvisioned: "true", labelNodePool: "drover"},
	} {
		client := fake.NewSimpleDynamicClient(runtime.NewScheme())
		k := &standalone{claims: &claims{client: client, config: &configv1alpha1.KarpenterProvider{
			NodeClass: configv1alpha1.NodeClassReference{Group: group, Kind: "NodeClass", Name: "default"}}}}
		want[group+"/nodeclass"] = "default" // Karpenter terminates only Nodes with this label
		meta := metav1.ObjectMeta{Name: "m-1", Labels: map[string]string{fleetv1alpha1.LabelProvisioned: "m-1"}}
		if err := k.Create(t.Context(), provider.Request{Labels: map[string]string{"team": "blue", corev1.LabelTopologyZone: "a"}}, meta); err != nil {
			t.Fatal(err)
		}
		claim, err := client.Resource(nodeClaims).Get(t.Context(), "m-1", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if got := claim.GetLabels(); !maps.Equal(got, want) {
			t.Errorf("%s: the labels are %v, want %v", group, got, want)
		}
		got, _, _ := unstructured.NestedSlice(claim.Object, "spec", "requirements")
		if diff := cmp.Diff([]any{in(corev1.LabelTopologyZone, "a"), in(labelCapacityType, "on-demand")}, got); diff != "" {
			t.Errorf("%s: the requirements (-want +got):\n%s", group, diff)
		}
	}
}

func changesTemplate(k *standalone, class *unstructured.Unstructured) bool {
	last := k.class.Load()
	return k.setClass(class) && (last == nil || digest(last) != digest(k.class.Load()))
}
