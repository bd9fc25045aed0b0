package engine

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// Saved is the content of a state store.
type Saved struct {
	RollUps []*RollUp
	Records []*Record
	// Corrupt has the errors of clusters with an unreadable object.
	Corrupt map[string]error
	// Own selects the clusters that were loaded; nil: all.
	Own func(cluster string) bool
}

// Restore loads the state that an earlier process has stored. Calls that the provider had not accepted are still in the
// queue. Times in the future, from a clock that was wrong, are replaced by now, so that they delay no deadline.
//
// A cluster with unreadable state is held, as continuing without it could launch all of its machines again. Once the objects
// are restored or removed, Restore may be called again. It does not change the other clusters.
func (e *Engine) Restore(now time.Time, saved Saved) {
	skip := map[string]bool{}
	for id, c := range e.clusters {
		if skip[id] = c.halted == nil || saved.Own != nil && !saved.Own(id); !skip[id] {
			c.halted, e.touched[id] = nil, true
		}
	}
	for id, err := range saved.Corrupt {
		if !skip[id] {
			e.cluster(id, now).halted, skip[id] = err, true
		}
	}
	for _, r := range saved.RollUps {
		if !skip[r.Cluster] {
			c := e.cluster(r.Cluster, now)
			c.demand.set(now, r)
			c.demand.ignoresPlans = r.Message.GetIgnoresPlans()
			c.publish()
			c.wake(now)
		}
	}
	for _, record := range saved.Records {
		if !skip[record.Cluster] {
			e.cluster(record.Cluster, now).restore(now, record)
		}
	}
}

func (c *cluster) restore(now time.Time, record *Record) {
	c.brakes.grants, c.setbacks.all, c.sessions.former, c.reclaims.all = record.Grants, record.Setbacks, record.Former, nil
	c.outlook.returnedAt = now
	c.contact.movedAt = notAfter(now, record.MovedAt)
	c.machines.corrections.set(record.Corrections)
	c.devices.restore(now, record.Devices, record.DeviceTemplates)
	for i, g := range record.Grants {
		record.Grants[i].At = notAfter(now, g.At)
	}
	// The targets of a consolidation are not stored, but they are among the machines that keep their pods.
	targets := map[string]map[string]int32{}
	for _, stored := range record.Machines {
		if stored.Allotment.Keeps > 0 {
			targets[stored.ID] = stored.Allotment.Pods
		}
		if other := c.owner[stored.ID]; other != "" && other != c.id {
			c.halted = fmt.Errorf("machine %q is also recorded for cluster %q", stored.ID, other)
			break
		} else if other != "" { // Restore is called again
			c.machines.drop(now, c.machines.byID[stored.ID])
		}
		if record.Version < typedVersion {
			stored.readSentences()
		}
		if record.Version < guardsVersion { // each adopted machine was found
			stored.Found = stored.Adopted
		}
		m := stored.machine(now, record.Shapes[stored.Shape])
		m.setNodeLabels(record.labelsAt(stored.NodeLabels))
		if stored.Interrupted { // only the list says whether the provider drains it
			c.machines.handover.listFirst(now, c.scope)
		}
		if c.machines.add(m); m.State == Failed && m.LaunchedAt.IsZero() {
			c.machines.backoffs.fail(m.Since, m, strings.TrimPrefix(m.Message, failedPrefix))
		}
	}
	for _, stored := range record.Reclaims {
		r := &instruction{Removal: surplusRemoval, ID: stored.ID, Reason: stored.Reason, pool: pool{stored.Offering, stored.Domain},
			Want: stored.Want, Excluded: map[string]bool{}, Machine: stored.Machine}
		maps.Copy(r.Excluded, stored.Excluded)
		if m := c.machines.byID[r.Machine]; m != nil && m.cause == capacity.RemovalInterrupted {
			r.Cause, r.Forced = m.cause, stored.Below != nil
		} else if r.Machine != "" {
			if r.Removal = replacement; m != nil && isRenewed(m) {
				r.Removal = renewal
			}
		} else if stored.Below != nil {
			continue // which cluster gets the machines is not stored, and it claims them again
		} else {
			r.targets = targets
		}
		c.reclaims.all = append(c.reclaims.all, r)
	}
	for _, m := range c.machines.sorted() {
		if m.State == Reclaiming && c.reclaims.byID(m.Reclaim) == nil {
			c.reclaims.withdraw(now, m, "no other cluster needs it any more")
		}
	}
	if c.halted == nil { // otherwise they would never expire; they stay in the store
		c.reservations.restore(now, record.Reservations)
	}
	if record.flat != nil {
		record.flat.restore(now, c)
	}
	c.publish()
	c.wake(now)
}

func (s *reservations) restore(now time.Time, records []reservationRecord) {
	for _, stored := range records {
		r, machines := &reservation{reservationKey: reservationKey{stored.Dispatcher, stored.ID}}, map[pool]int32{}
		for _, m := range stored.Machines {
			addTo(machines, pool{m.Offering, m.Domain}, m.Count)
		}
		r.until, s.all = notAfter(now.Add(maxTTL), stored.Until), append(s.all, r)
		s.set(now, r, machines)
	}
}

func notAfter(now, t time.Time) time.Time {
	if t.After(now) {
		return now
	}
	return t
}

func (r *machineRecord) machine(now time.Time, shape shapeRecord) *machine {
	m := &machine{
		Request: provider.Request{Ref: provider.Ref{ID: r.ID}, Offering: shape.Offering, Domain: shape.Domain, Labels: shape.Labels,
			Allocatable: shape.Allocatable, Taints: shape.Taints, RequestedAt: notAfter(now, r.RequestedAt), Template: shape.Template, Group: r.Group},
		departure: departure{causedAt: now, Replaced: r.Replacement, Renewed: r.Renewed, Reclaim: r.Reclaim, Drained: r.Drained},
		Cost:      shape.Cost, State: r.State, Since: notAfter(now, r.Since), LaunchedAt: notAfter(now, r.LaunchedAt), ProviderID: r.ProviderID,
		NodeName: r.NodeName, Message: r.Message, Allotment: r.Allotment, Released: r.Released, Learned: r.Learned, grownAt: now, offered: true,
		Adopted: r.Adopted, Retried: r.Retried, Found: r.Found, closure: closure{Closed: r.Closed, TurnSince: notAfter(now, r.TurnSince)},
		OutageSince: notAfter(now, r.OutageSince),
	}
	if m.replacedAsOutdated() {
		m.outdated = m.Replaced.Detail
	}
	m.delay(now)
	m.unplanned = m.adopted()
	switch {
	case r.Interrupted:
		m.cause = capacity.RemovalInterrupted
	case m.replaced():
		m.cause = capacity.RemovalReplaced
	case r.Leaving:
		m.cause = capacity.RemovalPreempted
	case r.State == Reclaiming:
		m.cause = capacity.RemovalSurplus
	}
	return m
}

// ErrNotOwned is the error of calls for a cluster that this replica does not own or has not loaded yet. The caller retries.
var ErrNotOwned = errors.New("the cluster is moving between replicas of the autoscaler")

// Forget starts no more work for a cluster. It returns true once all work for the cluster has ended and its state is removed.
func (e *Engine) Forget(now time.Time, id string) bool {
	c := e.clusters[id]
	if c == nil {
		return true
	}
	if c.halted = ErrNotOwned; c.pending.working || c.turn.planning {
		return false
	}
	e.ownToForeign(now, c)
	for _, m := range c.machines.sorted() {
		c.machines.drop(now, m)
	}
	c.reservations.clear(now)
	e.agenda.forget(c.scope)
	delete(e.touched, id)
	delete(e.unlisted, id)
	delete(e.clusters, id)
	return true
}
