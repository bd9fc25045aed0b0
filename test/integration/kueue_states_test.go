package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// TestKueueStates tests all state changes of a workload with the check, on the real Kueue manager. Each ends in the right state,
// without a reservation that is left over.
func TestKueueStates(t *testing.T) {
	all := startKueueAlone(t)

	t.Run("without atomic provisioning a gang launches first, or is rejected, by configuration", func(t *testing.T) {
		k := all.in(t, "kueue-gang")
		k.hint("gpu", 9)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{CheckPeriod: of(time.Second)}, "64", "gpu")
		gang := func(j *batchv1.Job) {
			j.Spec.Template.Labels = map[string]string{eviction.LabelPodGroup: j.Name}
		}
		k.job("launches", 2, "8", gang)
		k.untilMessage("launches", "its nodes are launched first, as no matching offering supports atomic provisioning")
		k.untilRequests("Workload", 2)
		k.remove("launches")
		k.untilRequests("Workload", 0)

		k.changeHint("gpu", func(ac *fleetv1alpha1.AvailableCapacity) {
			ac.Spec.SupportsAtomicProvisioning = true
			ac.Spec.AvailableCount = 1
		})
		k.job("waits", 2, "8", gang)
		k.untilMessage("waits", "for only 1 pod")
		k.changeHint("gpu", func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.AvailableCount = 2 })
		k.untilAdmitted("waits")
		k.promises("gpu", 2)

		k.changeHint("gpu", func(ac *fleetv1alpha1.AvailableCapacity) {
			ac.Spec.SupportsAtomicProvisioning = false
			ac.Spec.AvailableCount = 9
		})
		k.job("refused", 2, "8", gang)
		k.untilMessage("refused", "no matching offering supports atomic provisioning")
		k.configure(func(c *fleetv1alpha1.CapacityCheckConfigSpec) { c.AtomicProvisioning = fleetv1alpha1.AtomicReject })
		k.untilRejected("refused", "at the same time; no matching offering supports atomic provisioning")
		k.remove("waits")
		k.promises("gpu", 0)
	})

	t.Run("devices of a ResourceClaimTemplate count", func(t *testing.T) {
		k := all.in(t, deviceClass)
		class := &resourcev1.DeviceClass{ObjectMeta: metav1.ObjectMeta{Name: k.ns}, Spec: resourcev1.DeviceClassSpec{
			ExtendedResourceName: ptr.To("nvidia.com/gpu"),
		}}
		four := &resourcev1.ResourceClaimTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: k.ns, Name: "four"}}
		four.Spec.Spec.Devices.Requests = []resourcev1.DeviceRequest{{
			Name: "gpu", Exactly: &resourcev1.ExactDeviceRequest{DeviceClassName: class.Name, Count: 4},
		}}
		k.create(class, four)
		t.Cleanup(func() {
			ctx, cancel := cleanupContext()
			defer cancel()
			if err := k.client.Delete(ctx, class); err != nil {
				t.Error(err)
			}
		})
		k.hint("gpu", 1)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{CheckPeriod: of(time.Second)}, "64", "gpu")
		k.job("train", 2, "4", func(j *batchv1.Job) {
			j.Spec.Template.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "more", ResourceClaimTemplateName: &four.Name}}
		})
		k.untilMessage("train", "needs 2 × 8 nvidia.com/gpu in flavor gpu; no node has room for a pod, and machines can be launched for only 1 pod")
		k.hint("gpu", 2)
		k.untilAdmitted("train")
	})

	t.Run("with partial admission, the check waits for the minimum", func(t *testing.T) {
		k := all.in(t, "kueue-partial")
		k.hint("gpu", 1)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{CheckPeriod: of(time.Second)}, "32", "gpu")
		k.job("train", 8, "8", func(j *batchv1.Job) {
			j.Annotations = map[string]string{"kueue.x-k8s.io/job-min-parallelism": "2"}
		})
		k.untilMessage("train", "needs 2 × 8 nvidia.com/gpu in flavor gpu; no node has room for a pod, and machines can be launched for only 1 pod")
		k.hint("gpu", 3)
		k.untilAdmitted("train")
		k.promises("gpu", 2)
		k.remove("train")
		k.promises("gpu", 0)
	})

	t.Run("several pod sets in several flavors each need their own nodes", func(t *testing.T) {
		k := all.in(t, "kueue-sets")
		k.hint("gpu-a", 2)
		k.hint("gpu-b", 1)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{CheckPeriod: of(time.Second)}, "16", "gpu-a", "gpu-b")
		k.plainWorkload("pair", 2, 2)
		k.untilPlain("pair", "waits for its second flavor", func(wl *kueue.Workload) bool {
			return strings.Contains(wl.Status.AdmissionChecks[0].Message, "needs 2 × 8 nvidia.com/gpu in flavor gpu-b; no node has room")
		})
		k.promises("gpu-a", 0) // there is no partial reservation
		k.hint("gpu-b", 2)
		wl := k.untilPlain("pair", "is admitted", func(wl *kueue.Workload) bool { return is(wl, kueue.WorkloadAdmitted) })
		for i, want := range []kueue.ResourceFlavorReference{"gpu-a", "gpu-b"} {
			if got := wl.Status.Admission.PodSetAssignments[i].Flavors["nvidia.com/gpu"]; got != want {
				t.Errorf("pod set %d is on flavor %s, expected %s", i, got, want)
			}
		}
		k.promises("gpu-a", 2)
		k.promises("gpu-b", 2)
		if err := k.client.Delete(t.Context(), wl); err != nil {
			t.Fatal(err)
		}
		k.promises("gpu-a", 0)
		k.promises("gpu-b", 0)
	})

	t.Run("a deleted check ends all reservations", func(t *testing.T) {
		k := all.in(t, "kueue-check")
		k.hint("gpu", 2)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{CheckPeriod: of(time.Second)}, "64", "gpu")
		k.job("runs", 2, "8")
		k.untilAdmitted("runs")
		k.promises("gpu", 2)
		k.job("waits", 2, "8")
		k.untilMessage("waits", "no machine is left to launch")
		k.changeQueue(func(cq *kueue.ClusterQueue) { cq.Spec.AdmissionChecksStrategy = nil })
		if err := k.client.Delete(t.Context(), &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: k.ns}}); err != nil {
			t.Fatal(err)
		}
		k.untilAdmitted("waits") // by quota alone
		k.promises("gpu", 0)
	})

	t.Run("with stale hints, the queue goes on with what fits on Ready nodes", func(t *testing.T) {
		k := all.in(t, "kueue-open")
		k.hint("gpu", 1)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{StaleAfter: of(3 * time.Second), CheckPeriod: of(time.Second)}, "64", "gpu")
		k.job("train", 2, "8")
		k.untilMessage("train", "needs 2 × 8 nvidia.com/gpu in flavor gpu; the autoscaler has not confirmed its stock since ")
		k.node("stale-1", "gpu")
		k.job("next", 1, "8")
		k.untilAdmitted("next")
		k.remove("train")
		k.remove("next")
		k.promises("gpu", 0)
	})

	t.Run("existing nodes are reserved for one workload only", func(t *testing.T) {
		k := all.in(t, "kueue-there")
		k.hint("gpu", 0)
		k.node("gpu-1", "gpu")
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{CheckPeriod: of(time.Second)}, "64", "gpu")
		k.job("first", 1, "8")
		k.untilAdmitted("first")
		k.job("second", 1, "8")
		k.untilMessage("second", "needs 1 × 8 nvidia.com/gpu in flavor gpu; no node has room for a pod, and no machine is left to launch")
		k.fleet.kill("manager")
		k.hint("gpu", 1) // the node stays reserved for the first workload, also after a restart
		k.untilAdmitted("second")
		k.promises("gpu", 1)
		k.remove("first")
		k.remove("second")
		k.promises("gpu", 0)
	})

	t.Run("a manager that is killed while nodes are launched requests and admits once", func(t *testing.T) {
		k := all.in(t, "kueue-killed")
		k.hint("gpu", 0)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{Mode: fleetv1alpha1.CapacityCheckProvision, CheckPeriod: of(time.Second)}, "64", "gpu")
		c, err := client.NewWithWatch(env.cp.Config(), client.Options{Scheme: k.client.Scheme()})
		if err != nil {
			t.Fatal(err)
		}
		w, err := c.Watch(t.Context(), &fleetv1alpha1.CapacityRequestList{}, client.InNamespace(k.ns))
		if err != nil {
			t.Fatal(err)
		}
		seen := make(chan map[string]bool, 1)
		go func() {
			made := map[string]bool{}
			for e := range w.ResultChan() {
				if cr, ok := e.Object.(*fleetv1alpha1.CapacityRequest); ok {
					made[string(cr.UID)] = true
				}
			}
			seen <- made
		}()
		k.job("train", 2, "8")
		k.untilMessage("train", "Ready nodes have room for 0 of 2 pods")
		k.fleet.kill("manager")
		k.node("gpu-1", "gpu")
		k.untilMessage("train", "Ready nodes have room for 1 of 2 pods")
		k.fleet.kill("manager")
		k.node("gpu-2", "gpu")
		k.untilAdmitted("train")
		k.fleet.kill("manager")
		// The pods have no node yet, so their nodes are still reserved after the restart.
		k.job("late", 1, "8")
		k.untilMessage("late", "Ready nodes have room for 0 of 1 pod")
		k.untilRequests("Pod", 2)
		k.untilRequests("Workload", 1)
		w.Stop()
		if made := <-seen; len(made) < 2 || len(made) > 3 {
			t.Errorf("%d requests were made for three pods", len(made))
		}
		k.remove("train")
		k.untilAdmitted("late")
		k.remove("late")
		k.untilRequests("Workload", 0)
	})

	t.Run("Kueue keeps the quota of a Retry until its delay is over", func(t *testing.T) {
		k := all.in(t, "kueue-itself")
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "8", "gpu")
		k.byHand("by-hand")
		k.changeQueue(func(cq *kueue.ClusterQueue) {
			cq.Spec.AdmissionChecksStrategy.AdmissionChecks = []kueue.AdmissionCheckStrategyRule{{Name: "by-hand"}}
		})
		k.untilReserved("retried", 1)
		const delay = 4
		k.answer("retried", "by-hand", kueue.CheckStateRetry, ptr.To[int32](delay))
		var evicted, retried time.Time
		eventually(t, "the workload is evicted", func(ctx context.Context) (bool, string) {
			wls, err := k.workloads(ctx)
			if err != nil {
				return false, err.Error()
			}
			wl := wls["retried"]
			for _, s := range wl.Status.AdmissionChecks {
				if s.State == kueue.CheckStateRetry {
					retried = s.LastTransitionTime.Time
				}
			}
			if c := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadEvicted); c != nil {
				evicted = c.LastTransitionTime.Time
			}
			return !evicted.IsZero(), summary(wls)
		})
		// The API stores whole seconds.
		if held := evicted.Sub(retried); held < (delay-1)*time.Second {
			t.Errorf("quota was released %s after a Retry with a delay of %d s: this Kueue does what its API says, and the check "+
				"could use the state Retry (see internal/kueue/workloads/requeue.go and docs/kueue.md)", held, delay)
		}
	})
}

// configure changes the configuration of the check.
func (k *kueueCluster) configure(change func(*fleetv1alpha1.CapacityCheckConfigSpec)) {
	k.t.Helper()
	config := &fleetv1alpha1.CapacityCheckConfig{}
	k.edit(client.ObjectKey{Name: k.ns}, config, func() { change(&config.Spec) })
}

func (k *kueueCluster) changeQueue(change func(*kueue.ClusterQueue)) {
	k.t.Helper()
	cq := &kueue.ClusterQueue{}
	k.edit(client.ObjectKey{Name: k.ns}, cq, func() { change(cq) })
}

func (k *kueueCluster) changeHint(name string, change func(*fleetv1alpha1.AvailableCapacity)) {
	k.t.Helper()
	ac := &fleetv1alpha1.AvailableCapacity{}
	k.edit(client.ObjectKey{Namespace: system, Name: name}, ac, func() { change(ac) })
}

// edit patches an object.
func (k *kueueCluster) edit(key client.ObjectKey, o client.Object, change func()) {
	k.t.Helper()
	if err := k.client.Get(k.t.Context(), key, o); err != nil {
		k.t.Fatal(err)
	}
	before := o.DeepCopyObject().(client.Object)
	change()
	if err := k.client.Patch(k.t.Context(), o, client.MergeFrom(before)); err != nil {
		k.t.Fatal(err)
	}
}

// plainWorkload returns a workload without a Job, with a pod set of eight GPUs per pod for each count.
func (k *kueueCluster) plainWorkload(name string, counts ...int32) {
	k.t.Helper()
	wl := &kueue.Workload{ObjectMeta: metav1.ObjectMeta{Namespace: k.ns, Name: name}, Spec: kueue.WorkloadSpec{QueueName: "queue"}}
	for i, n := range counts {
		wl.Spec.PodSets = append(wl.Spec.PodSets, kueue.PodSet{
			Name: kueue.PodSetReference(fmt.Sprintf("set-%d", i)), Count: n,
			Template: corev1.PodTemplateSpec{Spec: corev1.PodSpec{
				RestartPolicy: corev1.RestartPolicyNever,
				Containers: []corev1.Container{{Name: "c", Image: "i", Resources: corev1.ResourceRequirements{
					Requests: corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("8")},
				}}},
			}},
		})
	}
	k.create(wl)
}

// untilPlain waits for a state of a workload without a Job.
func (k *kueueCluster) untilPlain(name, what string, wanted func(*kueue.Workload) bool) *kueue.Workload {
	k.t.Helper()
	wl := &kueue.Workload{}
	eventually(k.t, name+" "+what, func(ctx context.Context) (bool, string) {
		if err := k.client.Get(ctx, client.ObjectKey{Namespace: k.ns, Name: name}, wl); err != nil {
			return false, err.Error()
		}
		return len(wl.Status.AdmissionChecks) > 0 && wanted(wl), summary(map[string]*kueue.Workload{name: wl})
	})
	return wl
}

// untilReserved creates a Job and waits until it has quota.
func (k *kueueCluster) untilReserved(name string, pods int32) {
	k.t.Helper()
	k.job(name, pods, "8")
	eventually(k.t, name+" has quota", func(ctx context.Context) (bool, string) {
		wls, err := k.workloads(ctx)
		return err == nil && is(wls[name], kueue.WorkloadQuotaReserved), summary(wls)
	})
}

// untilRejected waits until Kueue has deactivated the workload because of the check, with the reason in an Event.
func (k *kueueCluster) untilRejected(name, proof string) {
	k.t.Helper()
	eventually(k.t, name+" is deactivated with a reason", func(ctx context.Context) (bool, string) {
		wls, err := k.workloads(ctx)
		if err != nil || wls[name] == nil {
			return false, fmt.Sprint(err)
		}
		events, err := k.events(ctx)
		return err == nil && !ptr.Deref(wls[name].Spec.Active, true) && !is(wls[name], kueue.WorkloadQuotaReserved) &&
			strings.Contains(events, proof), summary(wls) + events
	})
}

func (k *kueueCluster) untilEvent(parts ...string) {
	k.t.Helper()
	eventually(k.t, fmt.Sprintf("there is an Event with %q", parts), func(ctx context.Context) (bool, string) {
		events, err := k.events(ctx)
		if err != nil {
			return false, err.Error()
		}
		for _, line := range strings.Split(events, "\n") {
			has := true
			for _, part := range parts {
				has = has && strings.Contains(line, part)
			}
			if has {
				return true, ""
			}
		}
		return false, events
	})
}

// untilRequests waits until the namespace has n CapacityRequests that are owned by an object of the kind.
func (k *kueueCluster) untilRequests(owner string, n int) {
	k.t.Helper()
	eventually(k.t, fmt.Sprintf("%d requests are owned by a %s", n, owner), func(ctx context.Context) (bool, string) {
		var crs fleetv1alpha1.CapacityRequestList
		if err := k.client.List(ctx, &crs, client.InNamespace(k.ns)); err != nil {
			return false, err.Error()
		}
		owners := map[string]int{}
		for _, cr := range crs.Items {
			for _, ref := range cr.OwnerReferences {
				owners[ref.Kind]++
			}
		}
		return owners[owner] == n, fmt.Sprint(owners)
	})
}

// byHand creates an AdmissionCheck whose state the test sets.
func (k *kueueCluster) byHand(name string) {
	k.t.Helper()
	check := &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: kueue.AdmissionCheckSpec{ControllerName: "drover.test/by-hand"}}
	k.create(check)
	before := check.DeepCopy()
	apimeta.SetStatusCondition(&check.Status.Conditions, metav1.Condition{
		Type: kueue.AdmissionCheckActive, Status: metav1.ConditionTrue, Reason: "Active", Message: "answered by the test",
	})
	if err := k.client.Status().Patch(k.t.Context(), check, client.MergeFrom(before)); err != nil {
		k.t.Fatal(err)
	}
}

// answer sets the state of a check of the Job's workload.
func (k *kueueCluster) answer(job, check string, state kueue.CheckState, requeueAfter *int32) {
	k.t.Helper()
	eventually(k.t, fmt.Sprintf("check %s of %s is %s", check, job, state), func(ctx context.Context) (bool, string) {
		wls, err := k.workloads(ctx)
		if err != nil || wls[job] == nil {
			return false, fmt.Sprint(err)
		}
		wl := wls[job]
		before := wl.DeepCopy()
		for i := range wl.Status.AdmissionChecks {
			if s := &wl.Status.AdmissionChecks[i]; string(s.Name) == check {
				s.State = state
				s.RequeueAfterSeconds = requeueAfter
				s.LastTransitionTime = metav1.Now()
				s.Message = "answered by the test"
				err = k.client.Status().Patch(ctx, wl, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
				return err == nil, fmt.Sprint(err)
			}
		}
		return false, summary(wls)
	})
}
