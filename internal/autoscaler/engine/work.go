package engine

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

// Work is what the caller has to do for one cluster. The caller has to store the state first. Then it acknowledges the cluster's inputs,
// and then it sends the feed and makes the calls.
//
// Each cluster has at most one Work in progress, until the caller calls Done. So a slow or failing cluster does not delay other clusters.
type Work struct {
	Cluster string
	// Record and RollUp have to be stored, in this order. Each is nil if it has not changed. They share maps and slices with the engine, so do
	// not modify them.
	Record *checkpoint.Record
	RollUp *rollups.RollUp
	// Feed is true if the cluster's feed may have changed.
	Feed bool
	// Calls lists the calls to make to the provider. The caller repeats each call until the provider accepts it, and reports each result with
	// Accepted.
	Calls []Call
}

// Call is a call to the provider. It either launches all waiting machines of one pool, or terminates one machine.
type Call struct {
	Launch   bool
	Requests []provider.Request
}

const (
	// maxWork is the maximum number of Works that Ready returns. It is limited because the engine is locked during the call.
	maxWork = 256
	// storeRetry is the pause after a failed write to the state store.
	storeRetry = time.Second
)

// outbox hands out the Work of each cluster, and receives its results.
type outbox struct {
	// touched is the set of clusters that may have Work. It is the same map as scope.Shared.Touched.
	touched  map[string]bool
	clusters map[string]*cluster
}

// Ready returns the Work that can start now, at most one for each cluster. It also returns when to call Ready again for any delayed Work, or
// the zero time if there is none.
func (o outbox) Ready(now time.Time) (out []Work, next time.Time) {
	for _, id := range slices.Sorted(maps.Keys(o.touched)) {
		c := o.clusters[id]
		switch {
		case c.Pending.WorkInProgress || c.halted != nil || !hasWork(&c.Pending):
			delete(o.touched, id) // nothing can start now; Done and Restore add the cluster again
		case len(out) == maxWork:
			return out, now
		case now.Before(c.Pending.NotBefore):
			next = timeutil.Earliest(next, c.Pending.NotBefore)
		default:
			out = append(out, o.startWork(c))
		}
	}
	return out, next
}

func hasWork(p *scope.Pending) bool {
	return p.StoresRollUp || p.StoresRecord || p.PublishesFeed || len(p.Calls) > 0
}

// startWork turns everything that is pending for a cluster into a Work, and marks that Work as in progress.
func (o outbox) startWork(c *cluster) Work {
	pending := &c.Pending
	machinesToCall := pending.Calls
	pending.Calls = map[string]bool{}
	w := Work{Cluster: c.ID, Feed: pending.PublishesFeed, Calls: o.callsFor(c, machinesToCall)}
	if pending.StoresRecord {
		w.Record = c.record()
	}
	if pending.StoresRollUp {
		w.RollUp = c.demand.RollUpToStore()
	}
	pending.StoresRollUp = false
	pending.StoresRecord = false
	pending.PublishesFeed = false
	pending.WorkInProgress = true
	pending.CallsInProgress = machinesToCall
	return w
}

// callsFor returns the provider calls that launch or terminate the given machines. One call launches all new machines of a pool.
func (o outbox) callsFor(c *cluster, machineIDs map[string]bool) (calls []Call) {
	hasLaunchCall := map[inventory.Pool]bool{}
	for _, id := range slices.Sorted(maps.Keys(machineIDs)) {
		// o.Terminate only builds a call. If the machine does not have to be terminated, the call is empty and is not added to the result.
		call := o.Terminate(c.ID, id)
		m := c.machines.ByID[id]
		if m != nil && m.InFlight() && !hasLaunchCall[m.Pool()] {
			call = o.Launch(c.ID, m.Offering, m.Domain)
			hasLaunchCall[m.Pool()] = true
		}
		if len(call.Requests) > 0 {
			calls = append(calls, call)
		}
	}
	return calls
}

// Done reports that the caller has finished a Work. The provider calls may still be running: Accepted reports their results.
//
// A non-nil err means that the state could not be stored, and that the caller did nothing else. The whole Work is then repeated after a
// pause.
func (o outbox) Done(now time.Time, w Work, err error) {
	c := o.clusters[w.Cluster]
	if err == nil {
		c.Pending.NotBefore = time.Time{}
	} else {
		retryWork(now, c, w, err)
	}
	c.Pending.WorkInProgress = false
	c.Pending.CallsInProgress = nil
	o.touched[c.ID] = true
}

// retryWork makes the content of a failed Work pending again, and delays the cluster's next Work.
func retryWork(now time.Time, c *cluster, w Work, err error) {
	pending := &c.Pending
	if isFirstFailure := pending.NotBefore.IsZero(); isFirstFailure {
		c.Note("", "nothing is acknowledged or done for the cluster until its state can be stored: "+err.Error())
	}
	maps.Copy(pending.Calls, pending.CallsInProgress)
	for id := range pending.Calls {
		if m := c.machines.ByID[id]; m != nil {
			m.Delay(now)
		}
	}
	pending.StoresRecord = pending.StoresRecord || w.Record != nil
	pending.StoresRollUp = pending.StoresRollUp || w.RollUp != nil
	pending.PublishesFeed = pending.PublishesFeed || w.Feed
	pending.NotBefore = now.Add(storeRetry)
}

// Launch returns the call that launches a cluster's new machines in a pool. A machine must be stored before it is launched. So the call
// leaves out machines that are not stored yet, and a later Work launches them.
func (o outbox) Launch(cluster, offering, domain string) Call {
	call := Call{Launch: true}
	c := o.clusters[cluster]
	if c == nil || c.halted != nil || c.NoProvider {
		return call
	}
	// Machines with the same Group have to be launched in the same call. A machine without a Group is treated as a group of one.
	groupOf := func(m *machine.Machine) string { return cmp.Or(m.Group, m.ID) }
	needsCall := map[string]bool{}
	unstored := map[string]bool{}
	machines := c.machines.In(inventory.Pool{Offering: offering, Domain: domain})
	for _, m := range machines {
		if needsLaunchCall(m) {
			needsCall[groupOf(m)] = true
		}
		if c.isUnstored(m.ID) {
			unstored[groupOf(m)] = true
		}
	}
	for _, m := range machines {
		groupIsReady := needsCall[groupOf(m)] && !unstored[groupOf(m)]
		if m.InFlight() && groupIsReady {
			request := m.Request
			request.FromDrivers = c.devices.FromDrivers(m)
			request.Unrequested = c.devices.Unrequested(m)
			request.Taints = taintsToLaunch(m, c.Offering(m.Offering))
			call.Requests = append(call.Requests, request)
		}
	}
	return call
}

// taintsToLaunch returns the taints of a machine's request. If the machine is known to be simulated, it also gets that taint of its offering
// o, which may be nil: the launch may be older than the taint. kwok refuses a request without it, as that may be for a real machine.
func taintsToLaunch(m *machine.Machine, o *provider.Offering) []corev1.Taint {
	if o == nil || !simulated.IsMachine(m.ProviderID, m.ID) || slices.ContainsFunc(m.Taints, simulated.IsTaint) {
		return m.Taints
	}
	if at := slices.IndexFunc(o.Taints, simulated.IsTaint); at >= 0 {
		return append(slices.Clip(m.Taints), o.Taints[at])
	}
	return m.Taints
}

// needsLaunchCall reports whether a new machine still has to be launched: it is still wanted, and the provider has not accepted a call for it
// yet.
func needsLaunchCall(m *machine.Machine) bool {
	isNew := m.InFlight() && !m.BeingAdopted()
	return isNew && m.AcceptedAt.IsZero() && m.LaunchCheck == machine.LaunchNeeded
}

// isUnstored reports whether the provider call for a machine has to wait until the machine's state is stored.
func (c *cluster) isUnstored(machineID string) bool {
	return c.Pending.Calls[machineID] || c.Pending.CallsInProgress[machineID]
}

// Terminate returns the call that terminates a machine. The call has no request if the machine must not be terminated, or if its
// state is not stored yet.
func (o outbox) Terminate(cluster, id string) (call Call) {
	c, m := o.find(provider.Ref{ID: id, Cluster: cluster})
	if m == nil || c.halted != nil || c.NoProvider || c.isUnstored(id) {
		return call
	}
	// If MayEnd forbids the termination for now, it is retried after the next time that the provider lists its machines.
	if m.Ending() && !c.machines.IsForeign(id) && c.machines.NodeHealth.MayEnd(m) {
		call.Requests = []provider.Request{m.Request}
	}
	return call
}

// find returns a machine and its cluster. The machine is nil if it does not exist.
func (o outbox) find(ref provider.Ref) (*cluster, *machine.Machine) {
	if c := o.clusters[ref.Cluster]; c != nil {
		return c, c.machines.ByID[ref.ID]
	}
	return nil, nil
}

// Accepted records the provider's answer to a call. err is nil if the provider has accepted the call. An error is logged once for the
// whole call.
func (o outbox) Accepted(now time.Time, call Call, err error) {
	errorLogged := false
	for _, r := range call.Requests {
		c, m := o.find(r.Ref)
		if m == nil {
			continue
		}
		isObsoleteLaunch := call.Launch && !m.InFlight()
		isObsoleteTermination := !call.Launch && m.InFlight()
		if isObsoleteLaunch || isObsoleteTermination {
			continue
		}
		if err != nil && !errorLogged {
			errorLogged = true
			c.machines.Remark(m, "the provider did not accept the call: "+err.Error())
		}
		c.recordCallResult(now, m, call.Launch, err)
	}
}

// recordCallResult updates a machine with the result of a call to launch or terminate it.
func (c *cluster) recordCallResult(now time.Time, m *machine.Machine, isLaunch bool, err error) {
	if isLaunch && errors.Is(err, provider.ErrUnknownCluster) {
		// The provider does not know the cluster, so a retry would not help. Pause all launches, and forget the machine, which never existed.
		c.demand.Block(now, provider.ErrUnknownCluster.Error()) // tenants read this, so it lacks the provider's own text
		c.machines.RemoveDeleted(now, m, "not launched: "+err.Error())
		return
	}
	message := ""
	if err != nil {
		message = machine.NoAnswer + err.Error()
		m.Delay(now)
	} else {
		m.AcceptedAt = timeutil.Earliest(m.AcceptedAt, now)
		m.DelayedAt = time.Time{}
		m.Final = m.Drained && m.Ending() // an accepted termination after a drain cannot be taken back
	}
	if !isLaunch {
		c.machines.TerminateAnswered(m, err)
	}
	m.Retried = isLaunch && err != nil
	if isLaunch && m.Message != message {
		m.Message = message
		c.SchedulePublish()
	}
}

// RetryCall has to be called if a provider call could not be added to the call queue. It adds the call to the cluster's next Work, and delays
// that Work by storeRetry. If the call is a launch, the error is shown in the machine's row in the feed.
func (o outbox) RetryCall(now time.Time, call Call, err error) {
	for _, r := range call.Requests {
		c, m := o.find(r.Ref)
		if m == nil {
			continue
		}
		c.Pending.NotBefore = now.Add(storeRetry)
		m.Delay(now)
		c.machines.Call(m)
		if m.State == machine.Requested && !m.Retried {
			m.Retried = true
			m.Message = machine.NotQueued + err.Error()
			c.SchedulePublish()
		}
	}
}

// Stored reports whether all changes to a cluster's state have been written to the store. It returns true for an unknown cluster.
func (o outbox) Stored(id string) bool {
	c := o.clusters[id]
	if c == nil {
		return true
	}
	hasUnstoredChanges := c.Pending.StoresRecord || c.Pending.StoresRollUp
	return !hasUnstoredChanges && !c.Pending.WorkInProgress
}
