package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"gocloud.dev/blob/memblob"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/plan"
)

// runner does the work of the engine like the Runner of the autoscaler, but at once.
type runner struct {
	agenda   *agenda
	cloud    *cloud
	clusters map[string]*cluster
	policy   scope.Policy
	engine   *engine.Engine
	ids      int
	records  map[string]*checkpoint.Record
	rollUps  map[string]*rollups.RollUp
	timeline []Decision
	links    map[string]*link
	// heartbeat is how often the managers and the autoscaler repeat their messages.
	heartbeat time.Duration
	// retried has the calls that wait in the queue.
	retried map[callKey]bool
	// listsAlways: machines are listed periodically, as in production.
	listsAlways bool
}

func newRunner(policy configv1alpha1.PolicyConfig, agenda *agenda, cloud *cloud, clusters map[string]*cluster) *runner {
	r := &runner{agenda: agenda, cloud: cloud, clusters: clusters, policy: scope.PolicyFrom(policy),
		records: map[string]*checkpoint.Record{}, rollUps: map[string]*rollups.RollUp{}, links: map[string]*link{}, retried: map[callKey]bool{},
		heartbeat: heartbeat}
	cloud.notify = func(e provider.Event) {
		if !r.down() && !cloud.faults.has(providerSilent) {
			r.engine.Event(agenda.now, e)
		}
	}
	return r
}

func (r *runner) down() bool { return r.cloud.faults.has(autoscalerDown) }

func (r *runner) list(clusters []string) {
	for _, id := range clusters {
		if !r.down() && !r.cloud.faults.has(providerFails) {
			r.engine.Survey(r.agenda.now, r.agenda.now, id, r.cloud.list(id))
		}
	}
}

// listUntilGone is for a termination that the engine has held back. It repeats the call only after a list.
func (r *runner) listUntilGone(cluster, machine string) {
	if r.cloud.machines[machine] == nil {
		return
	}
	r.agenda.after(r.policy.SurveyPeriod, func() {
		if r.cloud.machines[machine] != nil {
			r.list([]string{cluster})
			r.listUntilGone(cluster, machine)
		}
	})
}

// expectFaults repeats messages and lists as often as in production. Without faults nothing is lost, and they would only slow the run down.
func (r *runner) expectFaults() {
	var config configv1alpha1.ManagerConfiguration
	config.Default()
	r.heartbeat = config.RollUp.Period.Duration
	r.listsAlways = true
	r.agenda.every(r.policy.SurveyPeriod, func() { r.list(r.engine.Clusters()) })
}

// turn runs the autoscaler once. It returns when to run it again if there is no input, at the latest at the end.
func (r *runner) turn(end time.Time) time.Time {
	if r.down() {
		return end
	}
	now := r.agenda.now
	r.list(r.engine.TakeClustersToList(nil))
	if due := r.engine.PassDue(); !due.IsZero() && !due.After(now) {
		r.engine.Pass(now)
	}
	work, delayed := r.engine.Ready(now)
	for _, w := range work {
		if r.cloud.faults.has(stateUnwritable) && (w.Record != nil || w.RollUp != nil) {
			r.engine.Done(now, w, errors.New("the store cannot be written"))
			r.agenda.after(time.Second, func() {}) // for the next attempt
			continue
		}
		if w.Record != nil {
			r.records[w.Cluster] = w.Record
		}
		if w.RollUp != nil {
			r.rollUps[w.Cluster] = w.RollUp
		}
		r.engine.Done(now, w, nil)
		for _, call := range w.Calls {
			r.call(keyOf(call))
		}
		if w.Feed {
			r.links[w.Cluster].publish(r.engine.Feed(now, w.Cluster))
		}
	}
	for _, n := range r.engine.Notes() {
		r.note(n)
		if n.To == "Terminating" && n.From != n.To && !r.listsAlways {
			r.listUntilGone(n.Cluster, n.Subject)
		}
	}
	next := end
	for _, t := range []time.Time{delayed, r.engine.PassDue()} {
		if !t.IsZero() && !t.After(now) {
			t = now.Add(time.Millisecond)
		}
		if !t.IsZero() && t.Before(next) {
			next = t
		}
	}
	return next
}

// callKey names the pool of a launch, or the machine to terminate.
type callKey struct {
	cluster, machine string
	pool
}

func keyOf(call engine.Call) callKey {
	r := call.Requests[0]
	if call.Launch {
		return callKey{cluster: r.Cluster, pool: pool{offering: r.Offering, domain: r.Domain}}
	}
	return callKey{cluster: r.Cluster, machine: r.ID}
}

// callRetry is the pause before a call that has failed is repeated.
const callRetry = 15 * time.Second

// call calls the provider until it accepts. As in production, the engine is asked for the call each time.
func (r *runner) call(key callKey) {
	if r.try(key) || r.retried[key] {
		return
	}
	r.retried[key] = true
	r.agenda.after(callRetry, func() {
		delete(r.retried, key)
		r.call(key)
	})
}

func (r *runner) try(key callKey) (done bool) {
	if r.down() {
		return false
	}
	call := r.engine.Terminate(key.cluster, key.machine)
	if key.machine == "" {
		call = r.engine.Launch(key.cluster, key.offering, key.domain)
	}
	if len(call.Requests) == 0 {
		return true
	}
	err := r.cloud.carryOut(call)
	r.engine.Accepted(r.agenda.now, call, err)
	return err == nil
}

// needID matches the words of a note that may be the ID of a need.
var needID = regexp.MustCompile(`[0-9a-f]{16,}`)

func (r *runner) note(n scope.Note) {
	d := Decision{Time: r.agenda.now.Sub(epoch).Round(time.Millisecond).String(), Cluster: n.Cluster, What: n.Subject, Why: n.Why}
	if n.From != n.To {
		d.What = fmt.Sprintf("%s: %s", n.Subject, cmp.Or(n.To, "Gone"))
	}
	if c := r.clusters[n.Cluster]; c != nil {
		d.Why = needID.ReplaceAllStringFunc(n.Why, c.needs.describe)
	}
	r.timeline = append(r.timeline, d)
}

// restart starts a new autoscaler with the stored state.
func (r *runner) restart(ctx context.Context) error {
	state := store.New(memblob.OpenBucket(nil))
	var err error
	for _, record := range r.records {
		err = cmp.Or(err, state.SaveRecord(ctx, record))
	}
	for _, rollUp := range r.rollUps {
		err = cmp.Or(err, state.SaveRollUp(ctx, rollUp))
	}
	saved, loadErr := state.Load(ctx, nil)
	if err := cmp.Or(err, loadErr, state.Close()); err != nil {
		return fmt.Errorf("restarting the autoscaler: %w", err)
	}
	r.engine = engine.New(r.policy, plan.Fleet, func() string {
		r.ids++
		return fmt.Sprintf("%010d", r.ids)
	})
	r.engine.Restore(r.agenda.now, saved)
	r.engine.SetOfferings(r.agenda.now, r.cloud.offerings)
	for _, id := range slices.Sorted(maps.Keys(r.clusters)) {
		r.links[id].feed = nil
		r.clusters[id].manager.reconnect()
	}
	return nil
}
