package integration

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// Three large nodes become too large for their pods. The services move to a small node and always have a Ready pod. The Job keeps its node.
// A replica whose quota allows no successor keeps running, and returns to its ReplicaSet when its drain ends.
func TestConsolidationCausesNoOutage(t *testing.T) {
	pools := []string{"services", "job", "quota"}
	offerings := "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n"
	for _, pool := range pools {
		for _, cpu := range []int{4, 16} { // so dear that the saving pays for any eviction
			offerings += fmt.Sprintf("- {name: %s-%d, allocatable: {cpu: \"%[2]d\"}, cost: %[2]d000, labels: {pool: %[1]s}, domains: [{name: a, stock: 2}]}\n", pool, cpu)
		}
	}
	startFleet(t, fleetOptions{offerings: offerings, manager: func(c *configv1alpha1.ManagerConfiguration) {
		c.Reclaim.EvictionRetry = &metav1.Duration{Duration: 500 * time.Millisecond} // only to save time
	}})
	ns := namespace(t, "no-outage")
	limited := namespace(t, "no-outage-quota")
	in := func(pool string) podOption {
		return func(s *corev1.PodSpec) { s.NodeSelector = map[string]string{"pool": pool} }
	}
	var fillers []client.Object
	for _, pool := range pools {
		fillers = append(fillers, replicas(t, ns, "filler-"+pool, 1, requests("cpu", "12"), in(pool)))
	}
	for _, filler := range fillers {
		waitRunning(t, ns, filler.GetName(), 1)
	}
	outages := watchOutages(t, "duo", "solo", "guarded", "bare", "limited")
	small := requests("cpu", "500m")
	create(t, &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: limited, Name: "one"},
		Spec: corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("1")}}})
	create(t, &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "solo"}, Spec: policyv1.PodDisruptionBudgetSpec{
		MaxUnavailable: ptr.To(intstr.FromInt32(1)), Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "solo"}}}})
	create(t, &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "guarded"}, Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: ptr.To(intstr.FromInt32(1)), Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "guarded"}}}})
	workloads := []client.Object{
		slowDeployment(t, ns, "guarded", 1, small, in("services")),
		slowDeployment(t, ns, "duo", 2, small, in("services")), slowDeployment(t, ns, "solo", 1, small, in("services")),
		replicas(t, ns, "bare", 1, small, in("services")), slowDeployment(t, limited, "limited", 1, small, in("quota")),
		job(t, ns, "migration", 1, requests("cpu", "3"), in("job")),
	}
	services := map[string]int{"duo": 2, "solo": 1, "guarded": 1, "bare": 1}
	for app, n := range services {
		waitRunning(t, ns, app, n)
	}
	migration := waitRunning(t, ns, "migration", 1)[0]
	only := &waitRunning(t, limited, "limited", 1)[0]
	set := metav1.GetControllerOf(only)
	for _, filler := range fillers {
		remove(t, filler)
	}

	waitFor := func(what string, done func(*corev1.Pod) bool) {
		eventually(t, what, func(ctx context.Context) (bool, string) {
			var now corev1.Pod
			err := env.client.Get(ctx, client.ObjectKeyFromObject(only), &now)
			return err == nil && done(&now), fmt.Sprint(err, now.Annotations, now.OwnerReferences)
		})
	}
	waitFor("the replica with the quota is released", drain.Released)
	protect := fmt.Sprintf(`{"metadata":{"annotations":{%q:"true"}}}`, eviction.AnnotationDoNotDisrupt)
	if err := env.client.Patch(t.Context(), only, client.RawPatch(types.MergePatchType, []byte(protect))); err != nil {
		t.Fatal(err)
	}
	waitFor("it is restored", func(p *corev1.Pod) bool {
		return !drain.Released(p) && len(p.OwnerReferences) == 1 && metav1.GetControllerOf(p).UID == set.UID &&
			p.Annotations[controlplane.StartForAnnotation] != ""
	})
	eventually(t, "the services have only the small node", func(ctx context.Context) (bool, string) {
		found, failure := nodes(ctx)
		kinds := valuesOf(found, corev1.LabelInstanceTypeStable)
		return kinds["services-4"] == 1 && kinds["services-16"] == 0, fmt.Sprint(kinds, failure)
	})
	for app, n := range services {
		waitRunning(t, ns, app, n)
	}

	if down := outages(); len(down) > 0 {
		t.Errorf("these services lost their last Ready pod: %v", down)
	}
	if now := waitRunning(t, ns, "migration", 1)[0]; now.UID != migration.UID {
		t.Errorf("the Job's pod %s was replaced by %s", migration.Name, now.Name)
	}
	for _, w := range workloads {
		if err := env.client.Get(t.Context(), client.ObjectKeyFromObject(w), w); err != nil || w.GetGeneration() != 1 {
			t.Errorf("%s has the generation %d, want 1 (%v)", w.GetName(), w.GetGeneration(), err)
		}
	}
}

// slowDeployment creates a Deployment whose pods take a second to become Ready.
func slowDeployment(t *testing.T, ns, name string, n int32, options ...podOption) *appsv1.Deployment {
	t.Helper()
	meta := metav1.ObjectMeta{Labels: map[string]string{"app": name}, Annotations: map[string]string{controlplane.StartForAnnotation: "1s"}}
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}, Spec: appsv1.DeploymentSpec{
		Replicas: &n, Selector: &metav1.LabelSelector{MatchLabels: meta.Labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: meta, Spec: podSpec(options...)},
	}}
	create(t, d)
	return d
}

// watchOutages follows each change of the pods with these values of the label app. The result returns those that have lost their last Ready pod.
func watchOutages(t *testing.T, apps ...string) func() []string {
	var mu sync.Mutex
	ready := map[string]sets.Set[types.UID]{}
	down := sets.New[string]()
	for _, app := range apps {
		ready[app] = sets.New[types.UID]()
	}
	see := func(object any, exists bool) {
		mu.Lock()
		defer mu.Unlock()
		p, _ := object.(*corev1.Pod)
		if p == nil || ready[p.Labels["app"]] == nil {
			return
		}
		if pods := ready[p.Labels["app"]]; exists && eviction.IsReady(p) {
			pods.Insert(p.UID)
		} else if pods.Has(p.UID) && pods.Delete(p.UID).Len() == 0 {
			down.Insert(p.Labels["app"])
		}
	}
	follow(t, cache.Options{Scheme: env.client.Scheme()}, toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) { see(o, true) }, UpdateFunc: func(_, o any) { see(o, true) }, DeleteFunc: func(o any) { see(o, false) },
	}, &corev1.Pod{})
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return sets.List(down)
	}
}

// The manager's ServiceAccount can release a pod from its ReplicaSet and restore it, but cannot change its owners in another way.
func TestSecurityManagerOnlyReleasesPods(t *testing.T) {
	const policy = "drover-manager-pods"
	manager := as(t, system, "drover-manager")
	ns := namespace(t, "released")
	nobody := func(s *corev1.PodSpec) { s.SchedulerName = "nobody" }
	set := replicas(t, ns, "web", 1, nobody)
	alone := pod(t, ns, "alone", nobody)
	var pods corev1.PodList
	eventually(t, "the ReplicaSet has its pod", func(ctx context.Context) (bool, string) {
		failure := list(ctx, &pods, client.InNamespace(ns), client.MatchingLabels{"app": "web"})
		return len(pods.Items) == 1, failure
	})
	patch := func(p *corev1.Pod, released string, owners ...string) error {
		body := fmt.Sprintf(`{"metadata":{"annotations":{%q:%s},"ownerReferences":[%s]}}`, fleetv1alpha1.AnnotationReleased, released, strings.Join(owners, ","))
		return manager.Patch(t.Context(), p.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(body)), client.DryRunAll)
	}
	owner := func(kind string, uid types.UID, controller bool) string {
		return fmt.Sprintf(`{"apiVersion":"apps/v1","kind":%q,"name":"web","uid":%q,"controller":%t}`, kind, uid, controller)
	}
	p := &pods.Items[0]
	former := owner("ReplicaSet", set.UID, false)
	holder := owner("Deployment", "1", true)
	if err := patch(p, `"web"`, former, holder); err != nil {
		t.Errorf("releasing a pod: %v", err)
	}
	refused(t, "releasing a pod without the annotation", policy, patch(p, "null", former, holder))
	refused(t, "removing the ReplicaSet", policy, patch(p, `"web"`, holder))
	refused(t, "handing a pod to a Job", policy, patch(p, `"web"`, former, owner("Job", "1", true)))
	refused(t, "giving a pod its first owner", policy, patch(alone, `"web"`, holder))
}
