package capacityrequest

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest/fake"
	"k8s.io/klog/v2"
	extenderv1 "k8s.io/kube-scheduler/extender/v1"
	fwk "k8s.io/kube-scheduler/framework"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/newnode"
)

func offeringThatStartsIn(name string, start time.Duration) *fleetv1alpha1.AvailableCapacity {
	return &fleetv1alpha1.AvailableCapacity{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: fleetv1alpha1.AvailableCapacitySpec{
			AvailableCount: 10, Availability: fleetv1alpha1.AvailabilityHigh, EstimatedProvisioningTime: &metav1.Duration{Duration: start},
			Resources: fleetv1alpha1.ResourceList{"cpu": resource.MustParse("4"), "pods": resource.MustParse("110")},
		},
	}
}

// outsideCycle is the handle as a goroutine outside the scheduling cycle may use it.
type outsideCycle struct {
	fwk.Handle
	t *testing.T
}

func (h outsideCycle) SnapshotSharedLister() fwk.SharedLister {
	h.t.Error("the snapshot is read outside the scheduling cycle")
	return h.Handle.SnapshotSharedLister()
}

func TestAGroupThatPreemptsInTheBackgroundRequestsItsNodesWithoutTheSnapshot(t *testing.T) {
	members := []*corev1.Pod{member("m0").Obj(), member("m1").Obj()}
	r := newRig(t, rigOptions{
		pods: members, nodes: []*corev1.Node{node("static").Obj()},
		templates: []*fleetv1alpha1.AvailableCapacity{offeringThatStartsIn("fast", time.Second)},
	})
	r.framework.AddWaitingPod(member("m1").Node("static").Obj(), map[string]time.Duration{"Gang": time.Hour})
	r.plugin.handle = outsideCycle{Handle: r.plugin.handle, t: t}
	victim := member("victim").Namespace("other").Node("static").Obj()
	if !r.plugin.guard.awaitAll(members[:1], &extenderv1.Victims{Pods: []*corev1.Pod{victim}}) {
		t.Fatal("the group does not wait")
	}
	r.waitForWrites(t)
	if diff := cmp.Diff([]string{"m0"}, r.api.podNames()); diff != "" {
		t.Errorf("pods with a request (-want +got):\n%s", diff)
	}
}

func TestAnEarlierRequestGetsTheSlowOfferingsWhenTheWaitBegins(t *testing.T) {
	pod := pendingPod("urgent").Obj()
	nodes := []*corev1.Node{node("a").Obj()}
	options := rigOptions{
		pods: []*corev1.Pod{pod}, nodes: nodes, api: newMemory(),
		templates: []*fleetv1alpha1.AvailableCapacity{offeringThatStartsIn("fast", time.Second), offeringThatStartsIn("slow", time.Hour)},
	}
	for _, waits := range []bool{false, true} {
		r := newRig(t, options)
		if waits {
			r.plugin.waits.await(pod)
		}
		r.plugin.PostFilter(t.Context(), nil, pod, on(nodes, noCPU()))
		r.waitForWrites(t)
	}
	spec := options.api.requests[demand.Name(pod.Name, pod.UID)].Spec
	if !cmp.Equal(spec.SlowOfferings, []string{"slow"}) || len(spec.Exclusions) > 0 {
		t.Errorf("the request has the slow offerings %v, and the exclusions %v", spec.SlowOfferings, spec.Exclusions)
	}
}

// endingPreemption acts as a DefaultPreemption whose preemption ends after it has kept a pod out of the queue once, and as that queue.
type endingPreemption struct {
	fwk.Handle
	hasEnded bool
	admitted int
}

func (e *endingPreemption) Name() string { return "DefaultPreemption" }

func (e *endingPreemption) PreEnqueue(context.Context, *corev1.Pod) *fwk.Status {
	if e.hasEnded {
		return nil
	}
	e.hasEnded = true
	return fwk.NewStatus(fwk.UnschedulableAndUnresolvable)
}

func (e *endingPreemption) Activate(klog.Logger, map[string]*corev1.Pod) {
	if e.PreEnqueue(context.Background(), nil).IsSuccess() {
		e.admitted++
	}
}

func TestAPodIsActivatedOnlyAfterItsSkippedPreemptionHasEnded(t *testing.T) {
	pod := pendingPod("urgent").Obj()
	waits := newRig(t, rigOptions{pods: []*corev1.Pod{pod}}).plugin.waits
	defer waits.due.ShutDown()
	scheduler := &endingPreemption{Handle: waits.handle}
	waits.handle = scheduler
	waits.setPreemption(scheduler)
	waits.record(pod, newnode.Wait{Refused: true})
	for !waits.byPod[pod.UID].activated {
		ref, _ := waits.due.Get()
		waits.activateIfOver(t.Context(), ref)
		waits.due.Done(ref)
	}
	if scheduler.admitted != 1 {
		t.Errorf("the pod has entered the queue %d times, want once", scheduler.admitted)
	}
}

func TestTheLogSaysThatNoPodWaitsWithoutTheInformers(t *testing.T) {
	var logged []string
	logger := funcr.New(func(_, args string) { logged = append(logged, args) }, funcr.Options{})
	client := &fake.RESTClient{}
	launches := newLaunchInformers(client, "ns", newTemplateInformer(client, "ns", nil), nil)
	expired, cancel := context.WithTimeout(klog.NewContext(t.Context(), logger), 0)
	defer cancel()
	launches.awaitStart(expired)
	if launches.waitForSync() || len(logged) != 1 || !strings.Contains(logged[0], "without waiting for a new node") {
		t.Errorf("synced: %t, and the log has %q", launches.waitForSync(), logged)
	}
}
