package gangs

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan"
)

// rootQueue stands for the whole cluster, so its capability is no reason against new nodes.
const rootQueue = "root"

// quota is the use of a Queue of Volcano that has a limit. The status of a PodGroup does not tell a full queue from a small cluster.
type quota struct {
	queue
	name string
	// unreadable is why the limits are unknown, or nil. They then allow no pod.
	unreadable error
	// bound is the sum of the pods with a node, for which the Queue's status may be late. reserved is that of the admitted pending pods.
	bound, reserved capacity.Resources
}

// ErrNotListed marks the error of a command that could not list a kind. The manager has other rights, so it may know the objects.
var ErrNotListed = errors.New("this command cannot list them")

// isUnreadable reports whether the error means that an object may exist, and that the manager cannot read it.
func isUnreadable(err error) bool {
	return err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrNotListed)
}

// readQuotas finds the limits of the gang's queue and its parents, and charges the bound members to them.
func (p *pass) readQuotas(g *gang) {
	visited := sets.New("", rootQueue)
	for name := g.queue; !visited.Has(name); {
		visited.Insert(name)
		o, _ := p.read(g, Key{Kind: volcanoQueue, Name: name})
		if o.err != nil || o.queue.closed || len(o.queue.capability) > 0 {
			if p.quotas[name] == nil {
				p.quotas[name] = &quota{queue: o.queue, name: name, unreadable: o.err}
			}
			g.quotas = append(g.quotas, p.quotas[name])
		}
		name = o.queue.parent
	}
	for _, q := range g.quotas {
		q.bound = q.bound.Add(g.boundRequests)
	}
}

// withinQuota returns the members for which the queues have room: the minimum or none, and then one by one. It holds the others.
func (p *pass) withinQuota(g *gang, members []*member) []*member {
	if len(g.quotas) == 0 || !slices.ContainsFunc(members, func(m *member) bool { return m.Requested }) {
		return members
	}
	if len(members) <= g.missing() && p.allAre(plan.VerdictShort, members) {
		// It may never get them, so it charges only copies of the queues, and keeps no other gang waiting.
		for i, q := range g.quotas {
			g.quotas[i] = new(*q)
		}
	}
	least := max(g.missing(), 1)
	admitted := slices.Clone(members[:least])
	if refusal := g.reserve(requestsOf(admitted...)); refusal != "" {
		p.hold(Refused, refusal, g.pending...)
		return nil
	}
	for _, m := range members[least:] {
		if refusal := g.reserve(requestsOf(m)); refusal != "" {
			p.hold(Refused, refusal, m)
			continue
		}
		admitted = append(admitted, m)
	}
	return admitted
}

// reserve charges all of the gang's queues, or returns why one refuses.
func (g *gang) reserve(requests capacity.Resources) string {
	for _, q := range g.quotas {
		if refusal := q.refusal(requests); refusal != "" {
			return refusal
		}
	}
	for _, q := range g.quotas {
		q.reserved = q.reserved.Add(requests)
	}
	return ""
}

func (q *quota) refusal(requests capacity.Resources) string {
	if q.unreadable != nil {
		return fmt.Sprintf("Volcano's queue %s cannot be read: %v", q.name, q.unreadable)
	}
	if q.closed {
		return fmt.Sprintf("Volcano's queue %s is closed", q.name)
	}
	for _, name := range slices.Sorted(maps.Keys(q.capability)) {
		left := q.capability[name] - q.reserved[name] - max(q.bound[name], q.allocated[name])
		if requests[name] > max(left, 0) {
			return fmt.Sprintf("the capability of Volcano's queue %s has too little %s left", q.name, name)
		}
	}
	return ""
}

// requestsOf includes the number of pods.
func requestsOf(members ...*member) capacity.Resources {
	sum := capacity.Resources{}
	for _, m := range members {
		sum = sum.Add(m.Profile.Resources)
	}
	sum[corev1.ResourcePods] = int64(len(members))
	return sum
}
