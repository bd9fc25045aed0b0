package capacityrequest

import (
	"context"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	fwk "k8s.io/kube-scheduler/framework"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/newnode"
	"github.com/drover-sh/drover/internal/demand/podgroups"
)

// reasonWaiting is the reason of the event that a pod gets when it begins to wait.
const reasonWaiting = "WaitingForNewNode"

// preemptionPoll is how often a pod is checked whose wait is over while its last preemption still runs. No event shows the end of a preemption
// that evicts nothing.
const preemptionPoll = 50 * time.Millisecond

// newNodeWaits tracks the pods that wait for a new node instead of preempting, and activates each when its wait is over. It is safe for
// concurrent use.
//
// The members of a gang share their wait. Otherwise each would only begin its own after the one before it has preempted.
type newNodeWaits struct {
	dependencies
	// length is the argument preferNewNodeFor.
	length     time.Duration
	handle     fwk.Handle
	judge      *demand.Judge
	pods       corelisters.PodLister
	podIndexer cache.Indexer
	// due has the pods whose wait may be over.
	due workqueue.TypedDelayingInterface[podRef]

	mu sync.Mutex
	// byPod has the waits of pending pods. A request has the wait, too, but it is written later, or not at all.
	byPod map[types.UID]*podWait
	// preemption is the profile's DefaultPreemption, once the guard has joined it.
	preemption fwk.PreEnqueuePlugin
}

type podRef struct {
	types.NamespacedName
	uid types.UID
}

func refOf(pod *corev1.Pod) podRef {
	return podRef{NamespacedName: types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}, uid: pod.UID}
}

type podWait struct {
	newnode.Wait
	// requestedIn is the phase in which the pod's request was last built.
	requestedIn newnode.Phase
	// activated is true once the pod was activated for the end of its wait.
	activated bool
}

func newWaits(length time.Duration, handle fwk.Handle, judge *demand.Judge, deps dependencies) *newNodeWaits {
	pods := handle.SharedInformerFactory().Core().V1().Pods()
	return &newNodeWaits{
		dependencies: deps,
		length:       length,
		handle:       handle,
		judge:        judge,
		pods:         pods.Lister(),
		podIndexer:   pods.Informer().GetIndexer(),
		due:          workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[podRef]{Clock: deps.clock}),
		byPod:        map[types.UID]*podWait{},
	}
}

// await is for a pod whose victims would lose work. It reports whether the pod waits, and begins the wait if that is the first time.
func (w *newNodeWaits) await(pod *corev1.Pod) (wait newnode.Wait, isWaiting bool) {
	if !w.launches.waitForSync() {
		return newnode.Wait{}, false
	}
	wait, found := w.waitOf(pod)
	if !found {
		wait, found = w.begin(pod)
	}
	return wait, found && wait.PhaseAt(w.clock.Now()) == newnode.Waiting
}

// begin gives a wait to the pod and to the other members of its gang, unless no new node can be there in time.
func (w *newNodeWaits) begin(pod *corev1.Pod) (wait newnode.Wait, begun bool) {
	members := w.withGang(pod)
	wait, found := w.waitOfAny(members)
	if !found {
		if !w.judge.CanUse(pod, w.offerings().Timely) {
			return newnode.Wait{}, false
		}
		wait = newnode.Begin(w.clock.Now(), w.length)
	}
	for _, member := range members {
		isNew := w.record(member, wait)
		if isNew && wait.PhaseAt(w.clock.Now()) == newnode.Waiting {
			w.handle.EventRecorder().Eventf(member, nil, corev1.EventTypeNormal, reasonWaiting, "Preempting", "%s", wait.Message())
		}
	}
	return wait, true
}

// withGang returns the pod and the other pending members of its gang.
func (w *newNodeWaits) withGang(pod *corev1.Pod) []*corev1.Pod {
	members := []*corev1.Pod{pod}
	objs, _ := w.podIndexer.ByIndex(gangIndex, podgroups.KeyOf(pod)) // ByIndex only fails for an unknown index
	for _, obj := range objs {
		if other := obj.(*corev1.Pod); other.UID != pod.UID && isPending(other) {
			members = append(members, other)
		}
	}
	return members
}

func (w *newNodeWaits) offerings() newnode.Offerings {
	market := newnode.Market{Offered: w.templates(), Templates: w.judge.Offerings(), Upcoming: w.launches.upcomingNodes()}
	return market.Within(w.length, w.clock.Now())
}

// waitOf returns the pod's wait, which an earlier leader may have begun.
func (w *newNodeWaits) waitOf(pod *corev1.Pod) (wait newnode.Wait, found bool) {
	if stored, found := newnode.WaitOf(w.launches.waitingRequestOf(pod)); found {
		w.record(pod, stored)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if known := w.byPod[pod.UID]; known != nil {
		return known.Wait, true
	}
	return newnode.Wait{}, false
}

func (w *newNodeWaits) waitOfAny(pods []*corev1.Pod) (wait newnode.Wait, found bool) {
	for _, pod := range pods {
		if wait, found := w.waitOf(pod); found {
			return wait, true
		}
	}
	return newnode.Wait{}, false
}

// record stores a wait, and queues the pod for its end. If the pod has a wait already, record can only refuse it.
func (w *newNodeWaits) record(pod *corev1.Pod, wait newnode.Wait) (isNew bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	known := w.byPod[pod.UID]
	if known == nil {
		w.byPod[pod.UID] = &podWait{Wait: wait}
		w.queueForEnd(refOf(pod), wait)
		return true
	}
	if wait.Refused && !known.Refused {
		known.Refused = true
		w.queueForEnd(refOf(pod), known.Wait)
	}
	return false
}

func (w *newNodeWaits) queueForEnd(ref podRef, wait newnode.Wait) {
	if wait.Refused {
		w.due.Add(ref)
		return
	}
	w.due.AddAfter(ref, wait.Until.Sub(w.clock.Now()))
}

// refuse ends the wait of a pod that cannot expect a node, and the waits of its gang. It does nothing if the pod does not wait.
func (w *newNodeWaits) refuse(pod *corev1.Pod) {
	wait, found := w.waitOf(pod)
	if !found || wait.Refused {
		return
	}
	wait.Refused = true
	for _, member := range w.withGang(pod) {
		w.record(member, wait)
	}
}

// requestChanged handles a request with spec.preemptAfter.
func (w *newNodeWaits) requestChanged(request *fleetv1alpha1.CapacityRequest) {
	for _, owner := range request.OwnerReferences {
		w.due.Add(podRef{NamespacedName: types.NamespacedName{Namespace: request.Namespace, Name: owner.Name}, uid: owner.UID})
	}
}

func (w *newNodeWaits) forget(uid types.UID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.byPod, uid)
}

// amendRequest adds the pod's wait to its request. While the pod waits, the request also names the offerings that are too slow.
func (w *newNodeWaits) amendRequest(pod *corev1.Pod, request *fleetv1alpha1.CapacityRequest) {
	wait, found := w.waitOf(pod)
	if !found {
		return
	}
	request.Spec.PreemptAfter = &metav1.Time{Time: wait.Until}
	phase := wait.PhaseAt(w.clock.Now())
	if phase == newnode.Waiting {
		canUse := func(offerings []podneeds.Template) bool { return w.judge.CanUse(pod, offerings) }
		request.Spec.SlowOfferings = w.offerings().TooSlowFor(podneeds.ProfileOfRequest(&request.Spec), canUse)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if known := w.byPod[pod.UID]; known != nil {
		known.requestedIn = phase
	}
}

// hasOutdatedRequest reports whether the pod's wait has begun or ended since the last call of amendRequest.
func (w *newNodeWaits) hasOutdatedRequest(pod *corev1.Pod) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	known := w.byPod[pod.UID]
	return known != nil && known.requestedIn != known.PhaseAt(w.clock.Now())
}

// run activates pods until ctx ends.
func (w *newNodeWaits) run(ctx context.Context) {
	stop := context.AfterFunc(ctx, w.due.ShutDown)
	defer stop()
	for {
		ref, shutdown := w.due.Get()
		if shutdown {
			return
		}
		w.activateIfOver(ctx, ref)
		w.due.Done(ref)
	}
}

func (w *newNodeWaits) activateIfOver(ctx context.Context, ref podRef) {
	pod, err := w.pods.Pods(ref.Namespace).Get(ref.Name)
	if err != nil || pod.UID != ref.uid || !isPending(pod) {
		w.forget(ref.uid)
		return
	}
	if pod.Spec.SchedulerName != w.handle.ProfileName() {
		return // the plugin of that profile has the wait
	}
	wait, found := w.waitOf(pod)
	if !found {
		return
	}
	if wait.PhaseAt(w.clock.Now()) == newnode.Waiting {
		w.queueForEnd(ref, wait)
		return
	}
	if w.isPreempting(ctx, pod) {
		w.due.AddAfter(ref, preemptionPoll)
		return
	}
	if w.markActivated(pod.UID) {
		w.announceEnd(pod, wait)
		w.handle.Activate(w.logger, map[string]*corev1.Pod{string(pod.UID): pod})
	}
}

func (w *newNodeWaits) setPreemption(plugin fwk.PreEnqueuePlugin) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.preemption = plugin
}

// isPreempting reports whether DefaultPreemption keeps the pod out of the queue, so that an activation would be lost. It also does that while
// the guard skips the evictions of the pod's PodGroup.
func (w *newNodeWaits) isPreempting(ctx context.Context, pod *corev1.Pod) bool {
	w.mu.Lock()
	preemption := w.preemption
	w.mu.Unlock()
	return preemption != nil && !preemption.PreEnqueue(ctx, pod).IsSuccess()
}

// markActivated returns true the first time that it is called for a wait.
func (w *newNodeWaits) markActivated(uid types.UID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	known := w.byPod[uid]
	if known == nil || known.activated {
		return false
	}
	known.activated = true
	return true
}

// announceEnd tells PlannedNodes that it must no longer keep the pod out of the queue. It holds only pods that have a request.
func (w *newNodeWaits) announceEnd(pod *corev1.Pod, wait newnode.Wait) {
	request := w.launches.waitingRequestOf(pod)
	if request == nil || w.written == nil {
		return
	}
	if wait.Refused {
		// The request does not show a refusal that this process has found itself.
		request = request.DeepCopy()
		request.Spec.PreemptAfter = &metav1.Time{Time: w.clock.Now()}
	}
	w.written(request)
}
