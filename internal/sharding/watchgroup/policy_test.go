package watchgroup

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// If an update changes a label, it is refused with the reason. If it leaves the labels out, they stay. Neither needs a coordinator.
func TestLabelsAreNotEditedByHand(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	o := e.create(e.object(parentKind, "p", optIn))
	want := read(o)
	if err := e.relabel(o, another(o).virtualNode); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), sharding.LabelVirtualNode) ||
		!strings.Contains(err.Error(), want.virtualNode) {
		t.Errorf("an edit ended with %v", err)
	}
	bucket := client.RawPatch("application/merge-patch+json",
		fmt.Appendf(nil, `{"metadata":{"labels":{"loadbalance.k8s.io/vn-bucket":%q}}}`, another(o).bucket))
	if err := e.c.Patch(t.Context(), o.DeepCopy(), bucket); !apierrors.IsForbidden(err) ||
		!strings.Contains(err.Error(), sharding.LabelBucket) || !strings.Contains(err.Error(), want.bucket) {
		t.Errorf("an edit of the bucket ended with %v", err)
	}
	if err := e.relabel(o, ""); err != nil {
		t.Errorf("leaving the label out ended with %v", err)
	}
	o.SetLabels(map[string]string{"mine": "kept"})
	if err := e.c.Update(t.Context(), o); err != nil {
		t.Errorf("putting the object without labels ended with %v", err)
	}
	if got := read(e.get(o)); got != want || o.GetLabels()["mine"] != "kept" {
		t.Errorf("it carries %v, want %v", o.GetLabels(), want)
	}
	stranger := e.create(e.object(parentKind, "stranger", nil))
	if err := e.relabel(stranger, "5"); err != nil {
		t.Errorf("%v", err)
	}
	if got := read(e.get(stranger)); got != (labels{}) {
		t.Errorf("a label that was put on by hand stays: %v", got)
	}
	e.stop()
	if err := e.relabel(o, another(o).virtualNode); !apierrors.IsForbidden(err) {
		t.Errorf("an edit while no coordinator runs ended with %v", err)
	}
	o.SetLabels(nil)
	if err := e.c.Update(t.Context(), o); err != nil {
		t.Errorf("putting the object without labels while no coordinator runs ended with %v", err)
	}
	if got := read(e.get(o)); got != want {
		t.Errorf("it carries %v, want %v", got, want)
	}
	// The policies protect only what the coordinator may patch, so an administrator can remove labels as docs/sharded-controller.md describes.
	if err := e.c.Delete(t.Context(), &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "test-family"}}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the labels can be removed", func() string {
		o.SetLabels(nil)
		if err := e.c.Update(t.Context(), o); err != nil || read(e.get(o)) != (labels{}) {
			return fmt.Sprintf("it carries %v (%v)", read(o), err)
		}
		return ""
	})
}

// Server-side apply removes fields that the same manager has applied before and now leaves out, but not the labels.
func TestServerSideApplyKeepsLabels(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	apply := func(l map[string]string) error {
		o := e.object(parentKind, "p", optIn)
		o.SetLabels(l)
		return e.c.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(o), client.FieldOwner("somebody"))
	}
	if err := apply(map[string]string{sharding.LabelVirtualNode: "5", "mine": "kept"}); err != nil {
		t.Fatal(err)
	}
	o := e.get(e.object(parentKind, "p", nil))
	e.wantLabels(o, e.key(parentKind, "p"))
	if err := apply(map[string]string{"mine": "kept"}); err != nil {
		t.Errorf("applying without the labels ended with %v", err)
	}
	e.wantLabels(e.get(o), e.key(parentKind, "p"))
	if err := apply(map[string]string{sharding.LabelVirtualNode: another(o).virtualNode}); err == nil {
		t.Error("an edit by server-side apply is accepted")
	}
	e.wantLabels(e.get(o), e.key(parentKind, "p"))
}

// Labels with which an object is created are removed, also while no coordinator runs. The next coordinator labels the object.
func TestLabelsThatACreationBringsAreRemovedWithoutACoordinator(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	e.stop()
	o := e.object(parentKind, "p", optIn)
	o.SetLabels(map[string]string{sharding.LabelVirtualNode: "none", sharding.LabelBucket: "1", "mine": "kept"})
	e.create(o)
	if read(o) != (labels{}) || o.GetLabels()["mine"] != "kept" {
		t.Errorf("it is created with %v", o.GetLabels())
	}
	start(t, asCoordinator(), Options{Coordinate: true, Backfill: true})
	eventually(t, "it is labelled", func() string {
		if read(e.get(o)) == (labels{}) {
			return "not yet"
		}
		return ""
	})
	e.wantLabels(o, e.key(parentKind, "p"))
}

// A client can also write labels through the status of a built-in kind. The policies apply there, too.
func TestLabelsAreNotEditedThroughASubresource(t *testing.T) {
	e := deploy(t, all, func(s *lbv1alpha1.WatchGroupSpec) {
		s.Resources = append(s.Resources, lbv1alpha1.Resource{Resource: "pods", OptIn: lbv1alpha1.OptInAnnotated})
	})
	grant(t, e.c, "test-pods", rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"pods"},
		Verbs: []string{"get", "list", "watch", "patch"}})
	e.guarded()
	pods := 0
	newPod := func(annotations map[string]string) *corev1.Pod {
		pods++
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: e.namespace, Name: fmt.Sprintf("p-%d", pods), Annotations: annotations},
			Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "none"}}, NodeName: "nowhere",
				ServiceAccountName: "default"},
		}
		return pod
	}
	pod := newPod(optIn)
	if err := e.c.Create(t.Context(), pod); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the Pod is labelled", func() string {
		if err := e.c.Get(t.Context(), client.ObjectKeyFromObject(pod), pod); err != nil || read(pod) == (labels{}) {
			return fmt.Sprintf("it carries %v (%v)", read(pod), err)
		}
		return ""
	})
	labelled := read(pod)
	stranger := newPod(nil)
	if err := e.c.Create(t.Context(), stranger); err != nil {
		t.Fatal(err)
	}
	edit := client.RawPatch("application/merge-patch+json",
		fmt.Appendf(nil, `{"metadata":{"labels":{"loadbalance.k8s.io/vn":%q}},"status":{"message":"edited"}}`, another(pod).virtualNode))
	eventually(t, "an edit by the status is refused", func() string {
		if err := e.c.Status().Patch(t.Context(), pod.DeepCopy(), edit, client.DryRunAll); !apierrors.IsForbidden(err) ||
			!strings.Contains(err.Error(), sharding.LabelVirtualNode) {
			return fmt.Sprintf("it ended with %v", err)
		}
		return ""
	})
	if err := e.c.Status().Patch(t.Context(), stranger, edit); err != nil || read(stranger) != (labels{}) {
		t.Errorf("a first label by the status ended with %v, and %v", err, read(stranger))
	}
	status := client.RawPatch("application/merge-patch+json", []byte(`{"status":{"message":"as kubelet writes"}}`))
	for o, want := range map[*corev1.Pod]labels{pod: labelled, stranger: {}} {
		if err := e.c.Status().Patch(t.Context(), o, status); err != nil || read(o) != want {
			t.Errorf("a status of %s ended with %v, and %v", o.Name, err, read(o))
		}
	}
}

func TestAGroupSaysWhetherItsLabelsAreProtected(t *testing.T) {
	for want, setUp := range map[metav1.ConditionStatus]func(*testing.T) *everything{
		metav1.ConditionFalse: func(t *testing.T) *everything { return deploy(t, all, nil) },
		metav1.ConditionTrue: func(t *testing.T) *everything {
			c, ns := api(t)
			return &everything{t: t, c: c, namespace: ns, group: newGroup(t, c, ns, family),
				process: start(t, apiServer, Options{Coordinate: true, Backfill: true})}
		},
	} {
		t.Run(string(want), func(t *testing.T) {
			e := setUp(t)
			eventually(t, "the condition Unprotected is set", func() string {
				if c := meta.FindStatusCondition(e.status().Conditions, lbv1alpha1.ConditionUnprotected); c == nil || c.Status != want {
					return fmt.Sprint(c)
				}
				return ""
			})
		})
	}
}
