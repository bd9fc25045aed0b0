package simulate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"gocloud.dev/blob/memblob"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity/plan"
)

// runner does the work of the engine like autoscaler.Runner, but at once and without failures.
type runner struct {
	agenda   *agenda
	cloud    *cloud
	clusters map[string]*cluster
	policy   autoscaler.Policy
	engine   *autoscaler.Engine
	ids      int
	records  map[string]*autoscaler.Record
	rollUps  map[string]*autoscaler.RollUp
	timeline []Decision
}

func newRunner(policy configv1alpha1.PolicyConfig, agenda *agenda, cloud *cloud, clusters map[string]*cluster) *runner {
	r := &runner{agenda: agenda, cloud: cloud, clusters: clusters, policy: autoscaler.PolicyFrom(policy),
		records: map[string]*autoscaler.Record{}, rollUps: map[string]*autoscaler.RollUp{}}
	cloud.notify = func(e provider.Event) { r.engine.Event(agenda.now, e) }
	return r
}

// turn runs the autoscaler once. It returns when to run it again if there is no input, at the latest at the end.
func (r *runner) turn(end time.Time) time.Time {
	now := r.agenda.now
	if due := r.engine.PassDue(); !due.IsZero() && !due.After(now) {
		r.engine.Pass(now)
	}
	work, delayed := r.engine.Ready(now)
	for _, w := range work {
		if w.Record != nil {
			r.records[w.Cluster] = w.Record
		}
		if w.RollUp != nil {
			r.rollUps[w.Cluster] = w.RollUp
		}
		r.engine.Done(now, w, nil)
		for _, call := range w.Calls {
			r.call(call.Launch, call.Requests[0])
		}
		if w.Feed {
			r.clusters[w.Cluster].manager.receive(r.engine.Feed(now, w.Cluster))
		}
	}
	for _, n := range r.engine.Notes() {
		r.note(n)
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

// call calls the provider. As in production, the Work only names the pool or the machine, and the engine is asked for the call.
func (r *runner) call(launch bool, key provider.Request) {
	var call autoscaler.Call
	if launch {
		call = r.engine.Launch(key.Cluster, key.Offering, key.Domain)
	} else {
		call = r.engine.Terminate(key.Cluster, key.ID)
	}
	for _, request := range call.Requests {
		if launch {
			r.cloud.launch(request)
		} else {
			r.cloud.terminate(request.Ref)
		}
	}
	r.engine.Accepted(r.agenda.now, call, nil)
}

// needID matches the words of a note that may be the ID of a need.
var needID = regexp.MustCompile(`[0-9a-f]{16,}`)

func (r *runner) note(n autoscaler.Note) {
	d := Decision{Time: r.agenda.now.Sub(epoch).Round(time.Millisecond).String(), Cluster: n.Cluster, What: n.Subject, Why: n.Why}
	if n.From != n.To {
		d.What = fmt.Sprintf("%s: %s", n.Subject, cmp.Or(n.To, "Gone"))
	}
	if c := r.clusters[n.Cluster]; c != nil {
		d.Why = needID.ReplaceAllStringFunc(n.Why, func(id string) string { return cmp.Or(c.needs[id], id) })
	}
	r.timeline = append(r.timeline, d)
}

// restart starts a new autoscaler with the stored state.
func (r *runner) restart(ctx context.Context) error {
	store := autoscaler.NewStore(memblob.OpenBucket(nil))
	var err error
	for _, record := range r.records {
		err = cmp.Or(err, store.SaveRecord(ctx, record))
	}
	for _, rollUp := range r.rollUps {
		err = cmp.Or(err, store.SaveRollUp(ctx, rollUp))
	}
	saved, loadErr := store.Load(ctx, nil)
	if err := cmp.Or(err, loadErr, store.Close()); err != nil {
		return fmt.Errorf("restarting the autoscaler: %w", err)
	}
	r.engine = autoscaler.NewEngine(r.policy, plan.Fleet, func() string {
		r.ids++
		return fmt.Sprintf("%010d", r.ids)
	})
	r.engine.Restore(r.agenda.now, saved)
	r.engine.SetOfferings(r.agenda.now, r.cloud.offerings)
	for _, id := range slices.Sorted(maps.Keys(r.clusters)) {
		r.clusters[id].manager.reconnect()
	}
	return nil
}
