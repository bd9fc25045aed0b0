package podneeds

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// Attempts says on which nodes the scheduler has failed to place the pending pods of each need.
type Attempts struct {
	// Machines are the machines whose nodes have last become usable, the newest first.
	Machines []string
	// Needs has the last attempt of each need, by ID. A need is left out if none of its pods has failed, or if one has a scheduler
	// error. A failed binding is such an error, and it shows that the scheduler has found a node.
	Needs map[string]Attempt
}

// Attempt is the last attempt of the scheduler for the pods of a need. The members of a group share theirs.
type Attempt struct {
	// Untried is how many of the first Attempts.Machines the attempt may have missed. It has seen all other machines.
	Untried int32
	// Outdated: its message counts fewer usable nodes than there are, so a working scheduler will write another one.
	Outdated bool
}

// attempt is what the condition PodScheduled of a pending pod says about the scheduler's last attempt.
type attempt struct {
	// isError: the attempt has ended with an error. The other fields are then zero.
	isError bool
	// seenAt is the value of openNodes.clock when the message has changed.
	seenAt uint64
	// hasCount: the message has kube-scheduler's reasons for all nodes. usable is then how many nodes it counts that had no cordon or untolerated taint.
	hasCount bool
	usable   int32
	// missed is how many nodes that were usable at seenAt the message does not count. It is negative if the scheduler was ahead.
	missed int32
}

// podAttempt is the attempt of one pod.
type podAttempt struct {
	attempt
	message string
	// tolerations are those of the pod. A profile lacks some that the scheduler applies.
	tolerations []corev1.Toleration
}

// rowAttempt is an attempt that pods of a row have.
type rowAttempt struct {
	attempt
	row *row
}

// attempts follows the attempts for the pending pods that have a request.
type attempts struct {
	pods counter[rowAttempt]
	// tolerations has those of one pod for each key of pods.
	tolerations map[rowAttempt][]corev1.Toleration
	nodes       openNodes
	version     uint64
}

func newAttempts() attempts {
	return attempts{pods: counter[rowAttempt]{}, tolerations: map[rowAttempt][]corev1.Toleration{}, nodes: newOpenNodes()}
}

// restrictedNodes matches the reasons of the scheduler's first two filters, with their numbers of nodes.
var restrictedNodes = regexp.MustCompile(`(\d+) node\(s\) (?:were unschedulable|had untolerated taint)`)

// noNodesMessage is the message of kube-scheduler for a cluster without nodes.
const noNodesMessage = "no nodes available to schedule pods"

// skippedNodes is in the reason for the nodes that are not in the result of a PreFilter plugin.
const skippedNodes = "didn't satisfy plugin(s)"

// usableIn returns how many nodes a message counts that had no cordon and no untolerated taint.
func usableIn(message string) (usable int32, hasCount bool) {
	head := noNode.FindStringSubmatch(message)
	if head == nil {
		return 0, message == noNodesMessage
	}
	reasons, _, _ := strings.Cut(message[len(head[0]):], ". ") // the texts of PostFilter plugins follow
	if !counted.MatchString(reasons) || strings.Contains(reasons, skippedNodes) {
		return 0, false // a PreFilter plugin has kept the filters from some nodes, so their taints are not counted
	}
	usable = count(head[1])
	for _, match := range restrictedNodes.FindAllStringSubmatch(reasons, -1) {
		usable -= count(match[1])
	}
	return usable, true
}

// of returns the attempt of a pod that has changed. It returns nil if the scheduler has not failed to place the pod.
func (a *attempts) of(pod *corev1.Pod, known *pod) *podAttempt {
	condition := conditions.Unscheduled(pod)
	switch {
	case condition == nil || pod.Spec.NodeName != "":
		return nil
	case condition.Reason == corev1.PodReasonSchedulerError:
		return &podAttempt{attempt: attempt{isError: true}}
	case condition.Reason != corev1.PodReasonUnschedulable:
		return nil
	}
	if last := known.attempt; last != nil && !last.isError && last.message == condition.Message {
		return last
	}
	at := &podAttempt{attempt: attempt{seenAt: a.nodes.clock}, message: condition.Message, tolerations: pod.Spec.Tolerations}
	at.usable, at.hasCount = usableIn(condition.Message)
	if at.hasCount {
		at.missed = a.nodes.countUsable(known.row, at.tolerations) - at.usable
	}
	return at
}

// count replaces the attempt with which a pod is counted. The row is nil if it does not count.
func (a *attempts) count(p *pod, w *row) {
	var next *rowAttempt
	if w != nil && p.attempt != nil {
		next = &rowAttempt{attempt: p.attempt.attempt, row: w}
		a.pods.add(*next, 1)
		if a.pods[*next] == 1 {
			a.tolerations[*next] = p.attempt.tolerations
			a.version++
		}
	}
	if last := p.countedAttempt; last != nil {
		a.pods.add(*last, -1)
		if a.pods[*last] == 0 {
			delete(a.tolerations, *last)
			a.version++
		}
	}
	p.countedAttempt = next
}

// setNode takes the new state of a node.
func (a *attempts) setNode(n *node) {
	if changed := a.nodes.set(n); changed && len(a.pods) > 0 {
		a.version++
	}
}

// Attempts returns the scheduler's last attempts. machineOf returns the machine of a node by its name, or "" if it has none.
func (r *Rollup) Attempts(machineOf func(node string) string) Attempts {
	a := &r.attempts
	if len(a.pods) == 0 {
		return Attempts{}
	}
	newestFirst := a.nodes.newestFirst()
	last := a.lastOfEachSubject()
	out := Attempts{Needs: map[string]Attempt{}}
	// machinesAmong[i] is how many of the first i nodes have a machine.
	machinesAmong := []int32{0}
	for _, w := range r.rows {
		at, failed := last[subjectOf(w)]
		if !failed || at.isError || w.pending == 0 || w.omitted {
			continue
		}
		untried := a.untriedNodes(at, newestFirst)
		for len(machinesAmong) <= untried {
			if machine := machineOf(newestFirst[len(machinesAmong)-1].name); machine != "" {
				out.Machines = append(out.Machines, machine)
			}
			machinesAmong = append(machinesAmong, int32(len(out.Machines)))
		}
		outdated := at.hasCount && at.usable < a.nodes.countUsable(at.row, a.tolerations[at])
		out.Needs[w.id] = Attempt{Untried: machinesAmong[untried], Outdated: outdated}
	}
	return out
}

// subject is what the scheduler tries as a whole: a group, or else the pods of a row.
type subject struct{ group, row string }

func subjectOf(w *row) subject {
	if group := w.profile.Group; group != nil {
		return subject{group: group.Name}
	}
	return subject{row: w.id}
}

// lastOfEachSubject returns the attempt that has seen most nodes, or an error if there is one.
func (a *attempts) lastOfEachSubject() map[subject]rowAttempt {
	ascending := slices.SortedFunc(maps.Keys(a.pods), func(x, y rowAttempt) int {
		return cmp.Or(CompareBools(x.isError, y.isError), cmp.Compare(x.seenAt, y.seenAt), CompareBools(x.hasCount, y.hasCount),
			cmp.Compare(y.missed, x.missed), cmp.Compare(x.usable, y.usable), cmp.Compare(x.row.id, y.row.id))
	})
	last := map[subject]rowAttempt{}
	for _, at := range ascending {
		last[subjectOf(at.row)] = at
	}
	return last
}

// untriedNodes returns how many of the first nodes an attempt may have missed. Those are the nodes that have become usable for its pods
// since its message. Pods and nodes have separate watches, so the count in the message corrects that order in both directions.
func (a *attempts) untriedNodes(at rowAttempt, newestFirst []*openNode) int {
	tolerations := a.tolerations[at]
	// ends has the position after each such node.
	var ends []int
	earlierLeft := at.missed
	for i, n := range newestFirst {
		if n.lastOpenedAt() <= at.seenAt && earlierLeft <= 0 {
			break
		}
		switch {
		case !Tolerates(tolerations, n.taints):
		case n.usableSince(tolerations, at.row.profile.Resources) > at.seenAt:
			ends = append(ends, i+1)
		case earlierLeft > 0:
			earlierLeft--
			ends = append(ends, i+1)
		}
	}
	seenEarly := max(int(-at.missed), 0)
	if len(ends) <= seenEarly {
		return 0
	}
	return ends[len(ends)-seenEarly-1]
}
