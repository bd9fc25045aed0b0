package sharednodes

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	schedulercache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// fakeScheduler lets a test choose when the tracker and the snapshot get an event.
type fakeScheduler struct {
	fwk.Handle
	t         *testing.T
	store     cache.Indexer
	plugin    *sharedNodes
	snapshot  *schedulercache.Snapshot
	activated []string
}

func (s *fakeScheduler) SnapshotSharedLister() fwk.SharedLister { return s.snapshot }

func (s *fakeScheduler) Activate(_ klog.Logger, pods map[string]*corev1.Pod) {
	for _, pod := range pods {
		s.activated = append(s.activated, pod.Name)
	}
}

// withPreemptor returns a scheduler whose pod "urgent" is nominated for node a.
func withPreemptor(t *testing.T) (*fakeScheduler, *corev1.Pod) {
	s := &fakeScheduler{t: t, store: cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil)}
	pods := corelisters.NewPodLister(s.store)
	s.plugin = &sharedNodes{handle: s, pods: pods, tracker: newTracker(pods, clock.RealClock{})}
	s.plugin.tracker.addProfile("own")
	urgent := builders.Pod("ns", "urgent").UID("urgent").Scheduler("own").Nominated("a").Obj()
	s.observe(urgent)
	return s, urgent
}

// observe gives a pod to the informer's store and to the tracker, but not to the snapshot.
func (s *fakeScheduler) observe(pod *corev1.Pod) {
	if err := s.store.Add(pod); err != nil {
		s.t.Fatal(err)
	}
	newPodHandler(klog.Background(), s.plugin.tracker, s).OnAdd(pod, false)
}

// fail ends an attempt whose snapshot has node a with these pods.
func (s *fakeScheduler) fail(pod *corev1.Pod, inSnapshot ...*corev1.Pod) {
	s.snapshot = schedulercache.NewSnapshot(inSnapshot, []*corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "a"}}})
	s.plugin.PostFilter(s.t.Context(), framework.NewCycleState(), pod, framework.NewDefaultNodeToStatus())
}

// expectActivated checks the pods that were activated since the last call.
func (s *fakeScheduler) expectActivated(when string, want ...string) {
	s.t.Helper()
	if !slices.Equal(s.activated, want) {
		s.t.Errorf("%s: activated %v, want %v", when, s.activated, want)
	}
	s.activated = nil
}

func podOfAnotherScheduler() *builders.PodBuilder {
	return builders.Pod("ns", "theirs").UID("theirs").Scheduler("another")
}

func TestAPreemptorIsRetriedUntilTheSnapshotHasTheNewcomer(t *testing.T) {
	s, urgent := withPreemptor(t)
	newcomer := podOfAnotherScheduler().Node("a").Obj()
	s.observe(newcomer)
	s.expectActivated("after the binding", "urgent")
	s.fail(urgent)
	s.expectActivated("after an attempt that missed the binding", "urgent")
	s.fail(urgent, newcomer)
	s.expectActivated("after an attempt that saw it")
}

func TestAPreemptorIsNotRetriedForANewcomerThatIsGone(t *testing.T) {
	s, urgent := withPreemptor(t)
	newcomer := podOfAnotherScheduler().Node("a").Obj()
	s.observe(newcomer)
	s.expectActivated("after the binding", "urgent")
	if err := s.store.Delete(newcomer); err != nil {
		t.Fatal(err)
	}
	s.fail(urgent)
	s.expectActivated("after the deletion")
}

func TestAPreemptorIsRetriedOnceForANominationOnItsNode(t *testing.T) {
	s, _ := withPreemptor(t)
	s.observe(podOfAnotherScheduler().Nominated("b").Obj())
	s.expectActivated("after a nomination for another node")
	s.observe(podOfAnotherScheduler().Nominated("a").Obj())
	s.expectActivated("after a nomination for its node", "urgent")
	s.observe(podOfAnotherScheduler().Nominated("a").Label("changed", "true").Obj())
	s.expectActivated("after another change of that pod")
}
