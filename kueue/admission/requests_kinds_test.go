package admission

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/provisioning"
)

// ofWorkload returns a rig with a workload that has quota, and the request that Kueue makes for it.
func ofWorkload(t *testing.T, annotations map[string]string, sets ...kueue.PodSet) (*requestRig, *autoscalingv1.ProvisioningRequest, *kueue.Workload) {
	t.Helper()
	wl := &kueue.Workload{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "w", UID: "w", Annotations: annotations},
		Spec:       kueue.WorkloadSpec{PodSets: sets},
		Status: kueue.WorkloadStatus{Admission: &kueue.Admission{}, Conditions: []metav1.Condition{
			{Type: kueue.WorkloadQuotaReserved, Status: metav1.ConditionTrue, LastTransitionTime: metav1.Time{Time: now}},
		}},
	}
	pr := provisioningRequest("pr")
	pr.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(wl, kueue.SchemeGroupVersion.WithKind("Workload"))}
	objects := []client.Object{wl, pr}
	for i, set := range sets {
		template := podTemplate(gpuPod("8").Obj().Spec)
		wl.Spec.PodSets[i].Template = template.Template
		template.Name = "ppt-pr-" + string(set.Name)
		objects = append(objects, template)
		pr.Spec.PodSets = append(pr.Spec.PodSets, autoscalingv1.PodSet{Count: set.Count, PodTemplateRef: autoscalingv1.Reference{Name: template.Name}})
		wl.Status.Admission.PodSetAssignments = append(wl.Status.Admission.PodSetAssignments, kueue.PodSetAssignment{Name: set.Name, Count: &set.Count})
	}
	return newRequestRig(t, objects...), pr, wl
}

// change updates a workload, which a pass may have written.
func (r *requestRig) change(t *testing.T, wl *kueue.Workload, change func()) {
	t.Helper()
	if err := r.Client.Get(t.Context(), client.ObjectKeyFromObject(wl), wl); err != nil {
		t.Fatal(err)
	}
	change()
	status := wl.Status.DeepCopy()
	if err := r.Client.Update(t.Context(), wl); err != nil {
		t.Fatal(err)
	}
	wl.Status = *status
	if err := r.Client.Status().Update(t.Context(), wl); err != nil {
		t.Fatal(err)
	}
}

// setActive sets spec.active. The request of an inactive workload is withheld.
func (r *requestRig) setActive(t *testing.T, wl *kueue.Workload, active bool) {
	t.Helper()
	r.change(t, wl, func() { wl.Spec.Active = &active })
}

func (r *requestRig) add(t *testing.T, o client.Object) {
	t.Helper()
	o.SetUID(types.UID(o.GetName()))
	o.SetCreationTimestamp(metav1.Time{Time: now.Add(time.Minute)})
	if err := r.Client.Create(t.Context(), o); err != nil {
		t.Fatal(err)
	}
}

// addNodes adds nodes with the numbers from and up to in a rack of zone a.
func (r *requestRig) addNodes(t *testing.T, rack string, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		name := fmt.Sprint(rack, "-", i)
		r.add(t, builders.Node(name).Label("zone", "a").Label("rack", rack).Machine(name).
			Allocatable("cpu", "96", "memory", "1000Gi", "nvidia.com/gpu", "8", "pods", "110").Ready().Obj())
	}
}

// demand acknowledges the requests, and counts them by topology key, size of the gang and requirements. It also counts their groups.
func (r *requestRig) demand(t *testing.T) (kinds map[string]int, groups int) {
	t.Helper()
	kinds = map[string]int{}
	names := map[string]bool{}
	for _, cr := range r.acknowledge(t) {
		kind := fmt.Sprint(cr.Spec.Group.TopologyKey, "/", cr.Spec.Group.MinCount)
		for _, q := range cr.Spec.Requirements {
			kind += fmt.Sprint(" ", q.Key, q.Values)
		}
		kinds[kind]++
		names[cr.Spec.Group.Name] = true
	}
	return kinds, len(names)
}

func (r *requestRig) expectDemand(t *testing.T, want map[string]int, groups int) {
	t.Helper()
	r.pass(t)
	if kinds, n := r.demand(t); !cmp.Equal(kinds, want) || n != groups {
		t.Fatalf("the requests are %v in %d groups, expected %v in %d", kinds, n, want, groups)
	}
}

func (r *requestRig) expectProvisioned(t *testing.T, pr *autoscalingv1.ProvisioningRequest, want metav1.ConditionStatus) {
	t.Helper()
	r.pass(t)
	if c := r.condition(t, pr, autoscalingv1.Provisioned); c.Status != want || slices.ContainsFunc(pr.Status.Conditions, isFinal) {
		t.Fatalf("the conditions are %v, expected Provisioned=%s and no final one", pr.Status.Conditions, want)
	}
}

func isFinal(c metav1.Condition) bool {
	return c.Status == metav1.ConditionTrue && c.Type != autoscalingv1.Accepted && c.Type != autoscalingv1.Provisioned
}

func inRacksOf(size int32, whole *string) *kueue.PodSetTopologyRequest {
	return &kueue.PodSetTopologyRequest{Required: whole, PodSetSliceRequiredTopology: new("rack"), PodSetSliceSize: &size}
}

func TestLeaderAndWorkersAreOneGroupWithoutAnnotations(t *testing.T) {
	together := &kueue.PodSetTopologyRequest{Required: new("rack"), PodSetGroupName: new("g")}
	r, _, _ := ofWorkload(t, nil, kueue.PodSet{Name: "leader", Count: 1, TopologyRequest: together},
		kueue.PodSet{Name: "worker", Count: 3, TopologyRequest: together})
	r.expectDemand(t, map[string]int{"rack/4": 4}, 1)
}

func TestEachSliceIsBookedInOneRackAndTakenOverByItsPods(t *testing.T) {
	r, pr, _ := ofWorkload(t, nil, kueue.PodSet{Name: "a", Count: 4, TopologyRequest: inRacksOf(2, nil)},
		kueue.PodSet{Name: "b", Count: 2, TopologyRequest: inRacksOf(2, nil)})
	r.expectDemand(t, map[string]int{"rack/2": 6}, 3)
	r.addNodes(t, "r1", 0, 3)
	r.addNodes(t, "r2", 0, 3)
	r.expectProvisioned(t, pr, metav1.ConditionFalse)
	r.addNodes(t, "r2", 3, 4)
	r.expectProvisioned(t, pr, metav1.ConditionTrue)

	slice := map[string]string{} // by pod
	for i, p := range []struct {
		set              string
		jobs, job, index int
	}{{"b", 1, 0, 1}, {"a", 2, 1, 0}, {"a", 2, 0, 1}, {"a", 2, 1, 1}, {"b", 1, 0, 0}, {"a", 2, 0, 0}} {
		pod := builders.Pod("ns", fmt.Sprint("pod-", i)).Requests("nvidia.com/gpu", "8").Annotation(autoscalingv1.ProvisioningRequestPodAnnotationKey, "pr").Obj()
		pod.Labels = map[string]string{
			"kueue.x-k8s.io/podset": p.set, "jobset.sigs.k8s.io/replicatedjob-replicas": strconv.Itoa(p.jobs),
			"jobset.sigs.k8s.io/job-index": strconv.Itoa(p.job), "batch.kubernetes.io/job-completion-index": strconv.Itoa(p.index),
		}
		slice[pod.Name] = fmt.Sprint(p.set, p.job)
		r.add(t, pod)
	}
	r.pass(t)
	ofGroup := map[string]string{}
	for _, cr := range r.acknowledge(t) {
		mine := slice[cr.OwnerReferences[0].Name]
		if other, is := ofGroup[cr.Spec.Group.Name]; mine == "" || (is && other != mine) {
			t.Errorf("group %s has pods of the slices %q and %q", cr.Spec.Group.Name, other, mine)
		}
		ofGroup[cr.Spec.Group.Name] = mine
	}
}

func TestSlicesInOneZoneAreRequestedSinglyIfTheZoneHasUnsuitableRacks(t *testing.T) {
	r, pr, _ := ofWorkload(t, nil, kueue.PodSet{Name: "a", Count: 4, TopologyRequest: inRacksOf(2, new("zone"))})
	r.expectDemand(t, map[string]int{"zone/4": 4}, 1)
	r.addNodes(t, "r1", 0, 3)
	r.expectDemand(t, map[string]int{"zone/4": 4}, 1)
	r.addNodes(t, "r2", 0, 1)
	r.expectDemand(t, map[string]int{"rack/2 zone[a]": 4}, 2)

	if err := r.Client.Delete(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "r1-2"}}); err != nil { // a surplus one
		t.Fatal(err)
	}
	r.expectDemand(t, map[string]int{"rack/2 zone[a]": 4}, 2)
	r.addNodes(t, "r2", 1, 2)
	r.expectProvisioned(t, pr, metav1.ConditionTrue)
	if got := pr.Status.ProvisioningClassDetails[provisioning.DetailDomain]; got != "a" {
		t.Errorf("the domain is %q, expected the zone", got)
	}
}

func TestTheRequestOfAnElasticJobBooksTheAddedPodsAndEndsOnlyAfterAdmission(t *testing.T) {
	r, pr, wl := ofWorkload(t, map[string]string{
		kueue.WorkloadSliceNameAnnotation: "first", "kueue.x-k8s.io/workload-slice-replacement-for": "ns/first",
	}, kueue.PodSet{Name: "main", Count: 7})
	for i := range 3 {
		r.add(t, builders.Pod("ns", fmt.Sprint("pod-", i)).Annotation(kueue.WorkloadSliceNameAnnotation, "first").Node("full").Obj())
	}
	clock := r.Clock.(*clocktesting.FakePassiveClock)
	r.expectDemand(t, map[string]int{"/4": 4}, 1)
	clock.SetTime(now.Add(r.Defaults.ProvisionTimeout))
	r.expectProvisioned(t, pr, metav1.ConditionFalse)
	r.expectDemand(t, map[string]int{}, 0)
	clock.SetTime(now.Add(2 * r.Defaults.ProvisionTimeout))
	r.expectDemand(t, map[string]int{"/4": 4}, 1)

	r.change(t, wl, func() { wl.Spec.PodSets[0].Count = 5 })
	r.expectDemand(t, map[string]int{"/2": 2}, 1)
	r.addNodes(t, "r1", 0, 2)
	r.expectProvisioned(t, pr, metav1.ConditionTrue)

	if err := r.Client.DeleteAllOf(t.Context(), &corev1.Node{}); err != nil {
		t.Fatal(err)
	}
	clock.SetTime(now.Add(2 * time.Hour))
	r.expectProvisioned(t, pr, metav1.ConditionTrue)

	r.change(t, wl, func() {
		wl.Status.Conditions = append(wl.Status.Conditions, metav1.Condition{Type: kueue.WorkloadAdmitted, Status: metav1.ConditionTrue})
	})
	r.pass(t)
	if c := r.condition(t, pr, autoscalingv1.BookingExpired); c.Status != metav1.ConditionTrue {
		t.Errorf("after the admission the conditions are %v, expected BookingExpired", pr.Status.Conditions)
	}
}

// Kueue would queue the variant again, and evict the one that runs.
func TestTheRequestOfAVariantDoesNotFail(t *testing.T) {
	r, pr, wl := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 2})
	wl.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(&metav1.ObjectMeta{Name: "parent"}, kueue.SchemeGroupVersion.WithKind("Workload"))}
	if err := r.Client.Update(t.Context(), wl); err != nil {
		t.Fatal(err)
	}
	r.Clock.(*clocktesting.FakePassiveClock).SetTime(now.Add(r.Defaults.ProvisionTimeout))
	r.expectProvisioned(t, pr, metav1.ConditionFalse)
	r.expectDemand(t, map[string]int{"/2": 2}, 1) // its turn may come only now
	cluster, err := r.controller.cluster.Read(t.Context(), r.Client)
	if err != nil {
		t.Fatal(err)
	}
	requests, err := r.Begin(t.Context(), cluster)
	if err != nil {
		t.Fatal(err)
	}
	if got := requests.Waiting()[0].Timeout; got != r.Defaults.ProvisionTimeout {
		t.Errorf("the pass is told the timeout %s, want %s", got, r.Defaults.ProvisionTimeout)
	}
}

func TestARequestGetsNoNodeThatIsKeptForAGang(t *testing.T) {
	r, gang, wl := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 2})
	small := provisioningRequest("small", 1)
	small.UID = "small"
	small.CreationTimestamp.Time = now.Add(-time.Second)
	small.Spec.PodSets[0].PodTemplateRef = gang.Spec.PodSets[0].PodTemplateRef
	if err := r.Client.Create(t.Context(), small); err != nil {
		t.Fatal(err)
	}
	r.add(t, theOffering(1))
	r.addNodes(t, "r1", 0, 1)
	r.pass(t)
	r.acknowledge(t)
	r.expectProvisioned(t, small, metav1.ConditionFalse)
	r.setActive(t, wl, false)
	r.expectProvisioned(t, small, metav1.ConditionTrue)
}

func TestAWorkloadGetsNodesThatTheAutoscalerHasNotLaunched(t *testing.T) {
	r, pr, _ := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 1})
	r.addNodes(t, "r1", 0, 1)
	var node corev1.Node
	if err := r.Client.Get(t.Context(), client.ObjectKey{Name: "r1-0"}, &node); err != nil {
		t.Fatal(err)
	}
	delete(node.Labels, fleetv1alpha1.LabelMachine)
	delete(node.Labels, fleetv1alpha1.LabelProvisioned)
	if err := r.Client.Update(t.Context(), &node); err != nil {
		t.Fatal(err)
	}
	r.pass(t)
	r.acknowledge(t)
	r.expectProvisioned(t, pr, metav1.ConditionTrue)
}

func TestTheTemplateOfAWithheldRequestIsReadOnceAndAgainBeforeItsUse(t *testing.T) {
	r, _, wl := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 1})
	reads := 0
	cpus := "1"
	r.Live = interceptor.NewClient(r.Live.(client.WithWatch), interceptor.Funcs{
		Get: func(_ context.Context, _ client.WithWatch, _ client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			reads++
			o.(*corev1.PodTemplate).Template.Spec = builders.Pod("", "").Requests("cpu", cpus).Obj().Spec
			return nil
		},
	})
	r.setActive(t, wl, false)
	for range 3 {
		r.pass(t)
	}
	if reads != 1 {
		t.Errorf("the template was read %d times", reads)
	}
	r.setActive(t, wl, true)
	cpus = "2"
	r.pass(t)
	r.pass(t)
	if requests := r.acknowledge(t); len(requests) != 1 || podneeds.ProfileOfRequest(&requests[0].Spec).Resources["cpu"] != 2000 {
		t.Errorf("the requests do not have the new template: %+v", requests)
	}
}

func TestARequestThatIsSeenBeforeItsWorkloadWaitsForIt(t *testing.T) {
	r, _, wl := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 1})
	if err := r.Client.Delete(t.Context(), wl); err != nil {
		t.Fatal(err)
	}
	r.pass(t)
	if requests := r.acknowledge(t); len(requests) > 0 {
		t.Errorf("%d nodes are requested without a turn", len(requests))
	}
	wl.ResourceVersion = ""
	if err := r.Client.Create(t.Context(), wl); err != nil {
		t.Fatal(err)
	}
	r.pass(t)
	if requests := r.acknowledge(t); len(requests) != 1 {
		t.Errorf("%d nodes are requested for one pod", len(requests))
	}
}
