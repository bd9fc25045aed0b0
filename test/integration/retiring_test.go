package integration

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// Of three nodes that are less than half full, one retires. New pods avoid it, a scale-down empties it, and it is removed without an eviction.
func TestARetiringNodeRunsEmpty(t *testing.T) {
	startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) { c.Policy.EvictionPrice = ptr.To(1e6) }})
	ns := namespace(t, "retiring")
	batch := replicas(t, ns, "batch", 3, requests("cpu", "9"))
	waitRunning(t, ns, "batch", 3)
	web := costedDeployment(t, ns, "web", 9, nil, requests("cpu", "2"))
	waitRunning(t, ns, "web", 9)
	own := map[string]string{corev1.PodDeletionCost: "7"}
	cache := costedDeployment(t, ns, "cache", 3, own, requests("cpu", "1")) // each node has one core left
	waitRunning(t, ns, "cache", 3)

	remove(t, batch)
	var retiring string
	eventually(t, "one node retires, and its three pods of web have a cost", func(ctx context.Context) (bool, string) {
		all, failure := nodes(ctx)
		marked := slices.DeleteFunc(all, func(n corev1.Node) bool { return !slices.ContainsFunc(n.Spec.Taints, retire.IsTaint) })
		pods, _ := running(ctx, ns, "web")
		steered := hostsOf(slices.DeleteFunc(pods, func(p corev1.Pod) bool { return retire.DeletionCost(&p) >= 0 }))
		if len(marked) != 1 {
			return false, fmt.Sprintf("%d nodes retire %s", len(marked), failure)
		}
		retiring = marked[0].Name
		figures, _ := retire.FiguresOf(&marked[0])
		return figures.SavingPerHour == 1 && maps.Equal(steered, map[string]int{retiring: 3}), fmt.Sprint(figures, steered)
	})

	drawn := pod(t, ns, "drawn", requests("cpu", "100m"), func(s *corev1.PodSpec) {
		s.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
			PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{{Weight: 100, Preference: corev1.NodeSelectorTerm{
				MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{retiring}}},
			}}}}}
	})
	eventually(t, "a pod that prefers the retiring node is bound", func(ctx context.Context) (bool, string) {
		err := env.client.Get(ctx, client.ObjectKeyFromObject(drawn), drawn)
		return err == nil && drawn.Spec.NodeName != "", fmt.Sprint(err)
	})
	if drawn.Spec.NodeName == retiring {
		t.Fatal("a new pod runs on the retiring node")
	}
	scale := func(n int) []corev1.Pod {
		if err := env.client.Patch(t.Context(), web, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, n))); err != nil {
			t.Fatal(err)
		}
		return waitRunning(t, ns, "web", n)
	}
	if hosts := hostsOf(scale(10)); hosts[retiring] != 3 {
		t.Fatalf("after a scale-up, the pods by node are %v, want 3 on %s", hosts, retiring)
	}
	left := scale(7) // without a cost, the ReplicaSet would begin with the fuller node
	if hosts := hostsOf(left); hosts[retiring] != 0 {
		t.Fatalf("after a scale-down, the pods by node are %v, want none on %s", hosts, retiring)
	}
	for _, p := range waitRunning(t, ns, "cache", 3) {
		if _, ours := p.Annotations[fleetv1alpha1.AnnotationDeletionCost]; ours || retire.DeletionCost(&p) != 7 {
			t.Errorf("pod %s with a user's cost has the annotations %v", p.Name, p.Annotations)
		}
	}

	remove(t, cache)
	if slices.ContainsFunc(waitNodes(t, 2), func(n corev1.Node) bool { return n.Name == retiring }) {
		t.Errorf("the retiring node %s stays", retiring)
	}
	if after := waitRunning(t, ns, "web", 7); !slices.EqualFunc(left, after, func(a, b corev1.Pod) bool { return a.UID == b.UID }) {
		t.Error("a pod of web was replaced")
	}
}

// costedDeployment creates a Deployment whose pods have the annotations.
func costedDeployment(t *testing.T, ns, name string, n int32, annotations map[string]string, options ...podOption) *appsv1.Deployment {
	t.Helper()
	labels := map[string]string{"app": name}
	d := &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name},
		Spec: appsv1.DeploymentSpec{
			Replicas: ptr.To(n),
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels, Annotations: annotations}, Spec: podSpec(options...)},
		},
	}
	create(t, d)
	return d
}
