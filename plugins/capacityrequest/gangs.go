package capacityrequest

import (
	"context"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/podgroups"
)

// gangIndex is the name of the index of pods by their PodGroup. Its keys come from podgroups.KeyOf.
const gangIndex = "capacityrequest.drover.sh/gang"

// gangRequester writes requests for all members of a gang when one member fails. It works in the background, outside the scheduling cycle.
//
// When one member fails, Coscheduling rejects the whole gang, and the scheduler does not call PostFilter for the other members. If only the
// failed member got a request, the gang's nodes would be launched one after another.
type gangRequester struct {
	// queue holds the keys of the gangs in which a member has failed.
	queue      workqueue.TypedInterface[string]
	podIndexer cache.Indexer
	groups     demand.Groups
	writer     *demand.Writer
	// decide determines whether a new node could help a pod.
	decide func(*corev1.Pod, []podneeds.Rejection) podneeds.Decision

	mu sync.Mutex
	// failures maps the key of each queued gang to its latest failure.
	failures map[string]gangFailure
}

// gangFailure describes a failed scheduling attempt of one member of a gang.
type gangFailure struct {
	member     *corev1.Pod
	rejections []podneeds.Rejection
	// onStaticNodes holds the members that are waiting at Permit on a node that the autoscaler does not manage.
	onStaticNodes sets.Set[types.UID]
}

func newGangRequester(
	podIndexer cache.Indexer, groups demand.Groups, writer *demand.Writer,
	decide func(*corev1.Pod, []podneeds.Rejection) podneeds.Decision,
) *gangRequester {
	return &gangRequester{
		queue:      workqueue.NewTyped[string](),
		podIndexer: podIndexer,
		groups:     groups,
		writer:     writer,
		decide:     decide,
		failures:   map[string]gangFailure{},
	}
}

func gangIndexFunc(obj any) ([]string, error) {
	pod, ok := obj.(*corev1.Pod)
	if !ok {
		return nil, nil
	}
	if gangKey := podgroups.KeyOf(pod); gangKey != "" {
		return []string{gangKey}, nil
	}
	return nil, nil
}

// enqueue queues a gang in which a member has failed. If the gang is already queued, the new failure replaces the old one.
func (g *gangRequester) enqueue(gangKey string, failure gangFailure) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failures[gangKey] = failure
	g.queue.Add(gangKey)
}

// updateRequests updates the requests of the gang's pending members after its PodGroup was created or changed. This is needed because
// requests are often written before the PodGroup is in the cache.
func (g *gangRequester) updateRequests(gangKey string) {
	objs, err := g.podIndexer.ByIndex(gangIndex, gangKey)
	if err != nil {
		return // cannot happen, because the index exists
	}
	for _, obj := range objs {
		if pod, ok := obj.(*corev1.Pod); ok && isPending(pod) {
			g.writer.Verify(pod)
		}
	}
}

// run processes the queue until ctx ends.
func (g *gangRequester) run(ctx context.Context) {
	stop := context.AfterFunc(ctx, g.queue.ShutDown)
	defer stop()
	for g.processNextGang() {
	}
}

// processNextGang waits for a gang in the queue and processes it. It returns false when the queue is shut down.
func (g *gangRequester) processNextGang() bool {
	gangKey, shutdown := g.queue.Get()
	if shutdown {
		return false
	}
	defer g.queue.Done(gangKey)

	g.mu.Lock()
	failure := g.failures[gangKey]
	delete(g.failures, gangKey)
	g.mu.Unlock()

	g.requestCapacity(gangKey, failure)
	return true
}

// requestCapacity passes the gang's members to the writer. It only requests capacity if new nodes would let the gang reach its minimum size.
//
// If no new node can help a pod, the writer emits an event for it instead of a request.
func (g *gangRequester) requestCapacity(gangKey string, failure gangFailure) {
	if !g.decide(failure.member, failure.rejections).Request {
		g.writer.Enqueue(failure.member, failure.rejections) // the writer only emits an event for this pod
		return
	}
	others := g.classifyOtherMembers(gangKey, failure)
	if others.canReachMinCount {
		g.writer.Enqueue(failure.member, failure.rejections)
		for _, pod := range others.needNode {
			g.writer.Enqueue(pod, nil)
		}
	}
	// Have the writer emit an event for each member that no new node would help. The scheduler may never call PostFilter for these members.
	for _, pod := range others.cannotBeHelped {
		g.writer.Enqueue(pod, nil)
	}
}

// otherMembers describes a gang's members, except for the one whose scheduling attempt failed.
type otherMembers struct {
	// needNode holds the members that a new node would help.
	needNode []*corev1.Pod
	// cannotBeHelped holds the members that would stay pending even with a new node.
	cannotBeHelped []*corev1.Pod
	// canReachMinCount is true if new nodes would let enough members run to reach the gang's minimum size. The failed member counts too.
	canReachMinCount bool
}

// classifyOtherMembers finds out which other members of the gang a new node would help.
func (g *gangRequester) classifyOtherMembers(gangKey string, failure gangFailure) otherMembers {
	objs, err := g.podIndexer.ByIndex(gangIndex, gangKey)
	if err != nil {
		return otherMembers{canReachMinCount: true} // cannot happen, because the index exists
	}
	var group demand.GroupFacts
	if g.groups != nil {
		group = g.groups.GroupOf(failure.member)
	}
	var others otherMembers
	runnable := int32(1) // the failed member
	for _, obj := range objs {
		pod, ok := obj.(*corev1.Pod)
		if !ok || pod.UID == failure.member.UID {
			continue
		}
		if pod.DeletionTimestamp != nil || podneeds.IsTerminal(pod) {
			continue
		}
		if pod.Spec.NodeName != "" || failure.onStaticNodes.Has(pod.UID) {
			runnable++
			continue
		}
		decision := g.decide(pod, nil)
		if decision.Request {
			runnable++
			others.needNode = append(others.needNode, pod)
		} else if !decision.Silent {
			others.cannotBeHelped = append(others.cannotBeHelped, pod)
		}
	}
	others.canReachMinCount = runnable >= group.MinCount
	return others
}
