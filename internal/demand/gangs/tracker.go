// Package gangs decides how a roll-up counts the pods of Volcano and KAI. These schedulers put every pod into a PodGroup, so only the
// PodGroup shows whether a pod is in a gang, and whether its queue lets it run. The pods' CapacityRequests say neither.
// For Kubernetes' own PodGroups, it adds the room on static nodes, and the minimum of running members.
//
// It does no I/O, and imports no module of these projects. Start reading at Tracker.Apply.
package gangs

import (
	"errors"
	"maps"
	"reflect"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// ErrNotFound is the error of an object that does not exist.
var ErrNotFound = errors.New("it does not exist")

// Tracker has the pods that name a PodGroup, and the objects that they depend on. It is not safe for concurrent use.
type Tracker struct {
	pods map[types.NamespacedName]*corev1.Pod
	// groups has the same pods by keyOf.
	groups map[Key]sets.Set[*corev1.Pod]
	// settled has the gangs whose pods are up to date in rollup, which is that of the last Apply.
	settled map[Key]gang
	// changedRequests are the namespaces whose gangs the next Apply decides again.
	changedRequests map[string]bool
	rollup          *podneeds.Rollup
	// watched are kept until they are deleted. answers are kept while a pod depends on them.
	watched, answers map[Key]object
	// consulted are the objects that the last Apply has looked for.
	consulted sets.Set[Key]
	// forbidden has the errors of kinds that may not be listed.
	forbidden map[Kind]error
	// now and verdict are those of SetVerdicts.
	now      time.Time
	verdict  func(need string) plan.VerdictState
	seenRoom map[Key]*seenRoom
}

// NewTracker returns an empty Tracker.
func NewTracker() *Tracker {
	return &Tracker{pods: map[types.NamespacedName]*corev1.Pod{}, watched: map[Key]object{}, answers: map[Key]object{}, forbidden: map[Kind]error{},
		groups: map[Key]sets.Set[*corev1.Pod]{}, settled: map[Key]gang{}}
}

func nameOf(pod *corev1.Pod) types.NamespacedName {
	return types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}
}

// keyOf returns the pod's PodGroup, or the zero Key if it has none.
func keyOf(pod *corev1.Pod) Key {
	if key, found := groupOf(pod); found {
		return key
	}
	return Key{}
}

// SetPod takes any pod, which must not be changed afterwards. It reports whether the result of Apply may change.
func (t *Tracker) SetPod(pod *corev1.Pod) bool {
	last := t.pods[nameOf(pod)]
	group := keyOf(pod)
	if last == nil && group == (Key{}) {
		return false
	}
	t.DeletePod(nameOf(pod))
	t.pods[nameOf(pod)] = pod
	if t.groups[group] == nil {
		t.groups[group] = sets.New[*corev1.Pod]()
	}
	t.groups[group].Insert(pod)
	t.unsettle(group)
	if last == nil || last.Spec.NodeName == "" || podneeds.IsTerminal(pod) {
		return true
	}
	return group != keyOf(last)
}

// DeletePod reports whether the pod was known.
func (t *Tracker) DeletePod(key types.NamespacedName) bool {
	pod := t.pods[key]
	if pod == nil {
		return false
	}
	delete(t.pods, key)
	group := keyOf(pod)
	t.groups[group].Delete(pod)
	if len(t.groups[group]) == 0 {
		delete(t.groups, group)
	}
	t.unsettle(group)
	return true
}

// Set takes an object from a watch or a list. It reports whether the result of Apply may change.
func (t *Tracker) Set(kind Kind, u *unstructured.Unstructured) bool {
	key := Key{Kind: kind, Namespace: u.GetNamespace(), Name: u.GetName()}
	last, known := t.watched[key]
	delete(t.forbidden, kind)
	t.unsettle(key)
	t.watched[key] = parse(kind, u)
	return !known || !reflect.DeepEqual(last, t.watched[key])
}

// Forbid answers for all objects of a kind until the next Set, so that they are not read one by one.
func (t *Tracker) Forbid(kind Kind, err error) { t.forbidden[kind] = err }

// Delete takes the deletion of an object.
func (t *Tracker) Delete(key Key) {
	t.unsettle(key)
	delete(t.watched, key)
	delete(t.answers, key)
	if t.consulted.Has(key) {
		t.Answer(key, nil, ErrNotFound)
	}
}

// Answer takes the result of reading one of Result.Unseen. An object from Set takes precedence.
func (t *Tracker) Answer(key Key, u *unstructured.Unstructured, err error) {
	t.unsettle(key)
	if err != nil {
		t.answers[key] = object{err: err}
		return
	}
	t.answers[key] = parse(key.Kind, u)
}

func (t *Tracker) find(key Key) (object, bool) {
	if o, found := t.watched[key]; found {
		return o, true
	}
	if err := t.forbidden[key.Kind]; err != nil {
		return object{err: err}, true
	}
	o, found := t.answers[key]
	return o, found
}

// InGang reports whether a pod is in a gang of Volcano or KAI. That is assumed until its PodGroup has been looked for.
func (t *Tracker) InGang(pod *corev1.Pod) bool {
	key, found := groupOf(pod)
	if !found || key.Kind == nativeGroup {
		return false
	}
	o, seen := t.find(key)
	return !seen || (o.err == nil && o.group.minMember > 1)
}

// Cause is why a pending pod does not count.
type Cause int

// The causes.
const (
	// Waiting: an object has not been read yet, or requests are missing.
	Waiting Cause = iota
	// Refused: the scheduler would not run the pod, whatever nodes there are.
	Refused
	// HasRoom: the pod fits on a node that is not managed.
	HasRoom
)

// Hold says why a pending pod does not count.
type Hold struct {
	Cause   Cause
	Message string
}

// Result is what Apply has found. Its pods are those given to SetPod.
type Result struct {
	// Unseen are objects that the watches do not have. A watch may be late, so the caller has to read each, and call Answer.
	Unseen []Key
	Held   map[*corev1.Pod]Hold
	// Warnings name an object that cannot be read, for each pending pod that is served without it.
	Warnings map[*corev1.Pod]string
}

// Apply sets the GangMember of each pod. Call it before each Snapshot, so that a gang changes as a whole.
func (t *Tracker) Apply(r *podneeds.Rollup) Result {
	t.unsettleNamespaces()
	if t.rollup != r {
		clear(t.settled)
		t.rollup = r
	}
	t.consulted = sets.New[Key]()
	p := newPass(t, r)
	for _, g := range p.gangs() {
		if g.key.Kind == nativeGroup {
			p.decideNative(g)
		} else {
			p.decide(g)
		}
		t.settle(g)
	}
	maps.DeleteFunc(t.answers, func(key Key, _ object) bool { return !t.consulted.Has(key) })
	t.seenRoom = p.seenRoom
	return p.Result
}
