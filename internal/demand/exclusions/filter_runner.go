// Package exclusions finds the new nodes that the scheduler rejects for a rule that a profile does not express. It runs the scheduler's Filter
// plugins on a template node of each offering and domain, and describes the rejected ones as podneeds.Exclusion.
//
// It never writes an object, and never calls extenders. The plugin CapacityRequest and the simulator write its answers into requests.
//
// Start reading at FilterRunner.Ask.
//
// # Why, and at what cost
//
// The planner cannot know every rule. Without an answer it needs trials, which cost money and time. The calls take up to 2% of the scheduler's
// time, so pods that differ only by their name, index or claim share an answer. Pods with exclusions are retried every 30 seconds, as no event
// announces that a filter would accept a new node.
//
//   - Extenders, node names from a PreFilter plugin, and pod groups in PodGroupPostFilter are not asked. Nor are the filters for attach limits,
//     storage capacity and declared features, which need a real node.
//   - A filter that fails is ignored. So is one that rejects all templates, and the pod then gets the event NewNodesRejected.
//   - Above 8,192 templates, the labels with the most values are left out. So are exclusions that do not fit into a request.
package exclusions

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/utils/clock"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

const (
	// maxAge is how long an answer is used. It is shorter than a launch, so the filters are asked again if a new node did not help.
	maxAge = 5 * time.Second
	// timeShare: all questions together take at most 1/timeShare of the scheduler's time. It also makes the answer of slow filters last longer.
	timeShare = 50
	// retryPeriod is how often Due returns the pods of an answer that rejects nodes, and those that the budget has left without one.
	retryPeriod = 30 * time.Second
)

// FilterRunner asks the filters of one scheduler profile, and has the answers for its pending pods. Only the scheduling cycle may call Ask. The
// other methods are safe for concurrent use.
type FilterRunner struct {
	filters  filters
	offered  func() []*fleetv1alpha1.AvailableCapacity
	describe func(*corev1.Pod) podneeds.Profile
	clock    clock.PassiveClock
	// templates are built from the AvailableCapacity of version built. Only Ask uses them.
	templates *templates
	built     int
	budget    budget // only Ask uses it

	mu sync.Mutex
	// version counts the changes of AvailableCapacity.
	version int
	byKey   map[key]*question
	byPod   map[types.UID]*question
	// byProfile has the question that was last answered, by the ID of the profile.
	byProfile map[string]*question
}

// question is asked once for all pods with the same key.
type question struct {
	key  key
	pods map[types.UID]*corev1.Pod
	// answer is nil while the offerings are unknown. It is used until expires, and only for the AvailableCapacity of this version.
	answer  *demand.Answer
	version int
	expires time.Time
	// asked: the answer is that of the filters for these pods. deferred: the budget did not allow the last question.
	asked, deferred bool
	// retried is when the filters were last asked, or Due last returned the pods.
	retried time.Time
}

// NewFilterRunner returns a FilterRunner. offered lists AvailableCapacity, and describe returns the profile of a pod.
func NewFilterRunner(
	framework Framework, offered func() []*fleetv1alpha1.AvailableCapacity, describe func(*corev1.Pod) podneeds.Profile, clock clock.PassiveClock,
) *FilterRunner {
	return &FilterRunner{filters: filters{framework: framework}, offered: offered, describe: describe, clock: clock,
		byKey: map[key]*question{}, byPod: map[types.UID]*question{}, byProfile: map[string]*question{}}
}

// Ask handles a pod that the filters have rejected on all nodes, with the state of that cycle. It returns the pods whose Answer may have changed.
func (a *FilterRunner) Ask(ctx context.Context, state fwk.CycleState, pod *corev1.Pod) (changed []*corev1.Pod) {
	plugins := a.filters.unexpressed(ctx, state, pod, a.current)
	if len(plugins) == 0 {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.leave(pod.UID) {
			return []*corev1.Pod{pod}
		}
		return nil
	}
	profile := a.describe(pod)
	q, joined, valid := a.join(pod, key{template: templateOf(pod), profile: profile.ID()}, a.clock.Now())
	if joined {
		changed = []*corev1.Pod{pod}
	}
	if valid {
		return changed
	}
	t := a.current()
	if t == nil {
		return changed
	}
	var answer *demand.Answer
	began := a.clock.Now()
	now := began
	allowed := a.budget.allows(began, q.asked)
	if allowed {
		answer = a.filters.ask(ctx, state, pod, profile, plugins, t)
		now = a.clock.Now()
		a.budget.spend(began, now)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	if allowed {
		q.asked = true
		a.byProfile[q.key.profile] = q
	} else {
		answer = a.substitute(q)
	}
	if !reflect.DeepEqual(q.answer, answer) {
		changed = slices.Collect(maps.Values(q.pods))
	}
	q.answer = answer
	q.deferred = !allowed
	q.version = a.built
	q.retried = now
	q.expires = now.Add(max(maxAge, timeShare*now.Sub(began)))
	return changed
}

// substitute returns the answer to a question that cannot be asked now: its last one, else the exclusions of its profile, else none.
func (a *FilterRunner) substitute(q *question) *demand.Answer {
	if q.asked {
		return q.answer
	}
	if like := a.byProfile[q.key.profile]; like != nil {
		return &demand.Answer{Exclusions: like.answer.Exclusions}
	}
	return &demand.Answer{}
}

// join returns the question of the pod. joined: it had none or another one. valid: the answer can be used.
func (a *FilterRunner) join(pod *corev1.Pod, key key, now time.Time) (q *question, joined, valid bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	q = a.byKey[key]
	if q == nil {
		q = &question{key: key, pods: map[types.UID]*corev1.Pod{}, version: a.version, retried: now}
		a.byKey[key] = q
	}
	joined = a.byPod[pod.UID] != q
	if joined {
		a.leave(pod.UID)
	}
	a.byPod[pod.UID] = q
	q.pods[pod.UID] = pod
	return q, joined, q.answer != nil && q.version == a.version && now.Before(q.expires)
}

// leave removes the pod from its question, and reports whether it had one.
func (a *FilterRunner) leave(uid types.UID) bool {
	q := a.byPod[uid]
	if q == nil {
		return false
	}
	delete(a.byPod, uid)
	delete(q.pods, uid)
	if len(q.pods) == 0 {
		delete(a.byKey, q.key)
	}
	return true
}

// current returns the templates of the current offerings; nil while these are unknown.
func (a *FilterRunner) current() *templates {
	a.mu.Lock()
	version := a.version
	a.mu.Unlock()
	if a.templates == nil || a.built != version {
		a.templates = templatesOf(a.offered())
		a.built = version
	}
	return a.templates
}

// OfferingsChanged ends all answers, as AvailableCapacity describes other nodes.
func (a *FilterRunner) OfferingsChanged() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.version++
}

// Answer returns the last answer for the pod, or for equal pods if the scheduler has not tried it. It is empty if there was nothing to ask,
// and nil while the offerings are unknown.
func (a *FilterRunner) Answer(pod *corev1.Pod) *demand.Answer {
	a.mu.Lock()
	defer a.mu.Unlock()
	q := a.byPod[pod.UID]
	if q == nil && len(a.byKey) > 0 {
		q = a.byKey[key{template: templateOf(pod), profile: a.describe(pod).ID()}]
	}
	if q == nil {
		return &demand.Answer{}
	}
	return q.answer
}

// Due forgets the pods that are not pending any more, and returns those that the scheduler should try again. Only a scheduling cycle can
// renew an answer, and no event tells the scheduler that a filter would accept a node that does not exist.
func (a *FilterRunner) Due(pending func(*corev1.Pod) bool) map[string]*corev1.Pod {
	now := a.clock.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	due := map[string]*corev1.Pod{}
	for _, q := range a.byKey {
		rejects := q.answer != nil && (len(q.answer.Exclusions) > 0 || q.answer.Warning != "")
		retry := q.version != a.version || ((rejects || q.deferred) && now.Sub(q.retried) >= retryPeriod && !now.Before(q.expires))
		if retry {
			q.version = a.version
			q.retried = now
			q.expires = now
		}
		for uid, pod := range q.pods {
			if !pending(pod) {
				a.leave(uid)
			} else if retry {
				due[string(uid)] = pod
			}
		}
	}
	maps.DeleteFunc(a.byProfile, func(_ string, q *question) bool { return len(q.pods) == 0 })
	return due
}
