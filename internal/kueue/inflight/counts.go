// Package inflight says where a machine is while the objects disagree. A count (AvailableCapacity), UpcomingNodes and Nodes are written and
// watched separately, so for a while a machine may be in two of them, or in none.
//
// For a launch, the positions in the feed decide: start reading at Launches.Compare. waits.go has the one timer for objects without a common
// order, and the rule for machines that return to the stock. The package does no I/O.
//
// The manager numbers the messages of the feed, and writes that position to UpcomingNodes and AvailableCapacity. The check and the quota
// subtract the launches that are newer than a count. A timer would not do: the objects of one message arrive in any order, so it would be too
// short on a loaded API server, and would delay each admission on an idle one. In return, each message with a launch causes a write of the
// count. After a restart, the check assumes that the manager's clock is not ahead of the API server's.
package inflight

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/feedposition"
)

// Lag is by how many launches a count is behind.
type Lag struct {
	// Newer have used machines that it still shows. Unsure may have.
	Newer, Unsure int32
}

// Launches remembers machines by their IDs, as an UpcomingNode may be gone before the count that includes it arrives.
type Launches map[string]*launch

type launch struct {
	*fleetv1alpha1.UpcomingNode
	// counted: a count was seen that includes it, so all later ones do.
	counted bool
}

// Compare returns the lag of each count that has a position, by name.
func (l Launches) Compare(available []fleetv1alpha1.AvailableCapacity, upcoming []fleetv1alpha1.UpcomingNode, nodes []*corev1.Node) map[string]*Lag {
	c := newComparison(available)
	present := map[string]bool{}
	for i := range upcoming {
		u := upcoming[i]
		l[u.Name] = cmp.Or(l[u.Name], &launch{})
		l[u.Name].UpcomingNode = &u
		present[u.Name] = true
	}
	for _, n := range nodes {
		if !podneeds.IsManaged(n.Labels) || !n.CreationTimestamp.After(c.oldest) {
			continue
		}
		id := cmp.Or(n.Labels[fleetv1alpha1.LabelMachine], n.Labels[fleetv1alpha1.LabelProvisioned])
		present[id] = true
		if l[id] == nil {
			c.addNode(n)
		}
	}
	for id, each := range l {
		if lags := !each.counted && c.addLaunch(each); !lags && !present[id] {
			delete(l, id)
		}
	}
	return c.lags
}

// comparison has the counts with positions.
type comparison struct {
	offerings []feedposition.Offering
	lags      map[string]*Lag
	// oldest is the earliest of their confirmations.
	oldest time.Time
}

func newComparison(available []fleetv1alpha1.AvailableCapacity) *comparison {
	c := &comparison{lags: map[string]*Lag{}}
	for i := range available {
		if ac := &available[i]; ac.Spec.Position != nil {
			c.offerings = append(c.offerings, feedposition.Offering{AvailableCapacity: ac, Template: podneeds.TemplateOf(ac)})
			c.lags[ac.Name] = &Lag{}
			c.oldest = timeutil.Earliest(c.oldest, confirmed(ac))
		}
	}
	return c
}

func confirmed(ac *fleetv1alpha1.AvailableCapacity) time.Time {
	return ptr.Deref(ac.Status.ObservedTime, metav1.Time{}).Time
}

// addLaunch adds a launch to the lag of the counts that may not include it, and reports whether there are any. If the positions cannot
// decide, a count includes it when it is confirmed after the launch.
func (c *comparison) addLaunch(l *launch) (lags bool) {
	sources, certain := feedposition.Sources(c.offerings, l.Spec.Labels)
	for _, o := range sources {
		switch {
		case feedposition.Includes(o.Spec.Position, l.Spec.Position):
		case certain && feedposition.Comparable(o.Spec.Position, l.Spec.Position):
			c.lags[o.Name].Newer++
			lags = true
		case !confirmed(o.AvailableCapacity).After(l.CreationTimestamp.Time):
			c.lags[o.Name].Unsure++
			lags = true
		}
	}
	l.counted = certain && !lags
	return lags
}

// addNode is addLaunch for a machine whose UpcomingNode was never seen, as after a restart.
func (c *comparison) addNode(n *corev1.Node) {
	for _, o := range feedposition.Matching(c.offerings, n.Labels) {
		if n.CreationTimestamp.After(confirmed(o.AvailableCapacity)) {
			c.lags[o.Name].Unsure++
		}
	}
}

// Complete reports whether each offering of the feed has a confirmed object. The manager writes them one by one, and the newest has the
// hash of all names.
func Complete(available []fleetv1alpha1.AvailableCapacity) bool {
	var names, withOthers []string
	var newest *fleetv1alpha1.AvailableCapacitySpec
	for i := range available {
		ac := &available[i]
		withOthers = append(withOthers, ac.Name) // the manager leaves a name to another writer that has it
		if ac.Spec.Position == nil || ac.Labels[fleetv1alpha1.LabelManagedBy] != fleetv1alpha1.ManagedByManager || ac.DeletionTimestamp != nil {
			continue
		}
		if ac.Status.ObservedTime == nil || (newest != nil && !feedposition.Comparable(newest.Position, ac.Spec.Position)) {
			return false
		}
		names = append(names, ac.Name)
		if newest == nil || ac.Spec.Position.Sequence > newest.Position.Sequence {
			newest = &ac.Spec
		}
	}
	return newest == nil || newest.NamesHash == feedposition.NamesHash(names) || newest.NamesHash == feedposition.NamesHash(withOthers)
}
