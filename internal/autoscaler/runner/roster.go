package runner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/store"
)

// This file is the autoscaler's part of "drover-autoscaler state forget", which reaches it only through the store. So the command works in the same
// way with a stopped autoscaler, a standby and several replicas, and needs no certificate. For that, each replica writes one object and lists one
// folder in each policy.surveyPeriod. Other replicas free the stock later: when no replica has reported the cluster for 15 s, and it has no record.

// roster is the state of UpdateRoster.
type roster struct {
	// contacts are the stored ones of this replica. They are nil until they are read.
	contacts *store.Contacts
	// removed are the marked clusters that the engine has forgotten already, while the provider has not.
	removed map[string]bool
}

// savesPerSilence is how often the contacts are saved in Policy.SilentAfter at least, so that a cluster that reports never looks silent.
const savesPerSilence = 4

func (r *Runner) updateRosterPeriodically(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := r.UpdateRoster(ctx); err != nil && ctx.Err() == nil {
			r.Log.Error(err, "Looking for clusters that have left the fleet, will retry")
		}
		var period time.Duration
		r.Read(func(_ time.Time, e *engine.Engine) {
			period = min(e.Policy().SurveyPeriod, e.Policy().SilentAfter/savesPerSilence)
		})
		select {
		case <-ctx.Done():
		case <-r.clock.After(max(period, time.Second)):
		}
	}
	return ctx.Err()
}

// UpdateRoster forgets the clusters that have left the fleet, and stores when the others have last reported.
func (r *Runner) UpdateRoster(ctx context.Context) error {
	return errors.Join(r.forgetMarked(ctx), r.forgetSilentPeers(ctx), r.saveContacts(ctx))
}

func (r *Runner) forgetMarked(ctx context.Context) error {
	marks, err := r.Store.Marks(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(r.roster.removed, func(cluster string, _ bool) bool {
		_, marked := marks[cluster]
		return !marked
	})
	var errs []error
	for cluster, mark := range marks {
		err := r.Replicas.Work(ctx, cluster, func(ctx context.Context) error { return r.forget(ctx, cluster, mark) })
		if err != nil && !errors.Is(err, engine.ErrNotOwned) {
			errs = append(errs, fmt.Errorf("forgetting cluster %q: %w", cluster, err))
		}
	}
	return errors.Join(errs...)
}

// forget removes a cluster from the engine, the store and the provider, and then deletes its mark.
func (r *Runner) forget(ctx context.Context, cluster string, mark store.Mark) error {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	if !mark.Forced && r.keepIfReporting(cluster) {
		r.Log.Info("Keeping a cluster that was to be forgotten, because it reports again", "cluster", cluster)
		return r.Store.Unmark(ctx, cluster)
	}
	if !r.roster.removed[cluster] {
		if err := r.removeCluster(ctx, cluster); err != nil {
			return err
		}
		r.roster.removed[cluster] = true
		r.Log.Info("Forgot a cluster that has left the fleet; none of its machines was terminated", "cluster", cluster)
	}
	var hasReturned bool
	r.Read(func(_ time.Time, e *engine.Engine) { hasReturned = e.Knows(cluster) })
	if forgetter, is := r.provider.(provider.ClusterForgetter); is && !hasReturned {
		if err := forgetter.ForgetCluster(ctx, cluster); err != nil {
			return fmt.Errorf("telling the provider: %w", err)
		}
	}
	if err := r.Store.Unmark(ctx, cluster); err != nil {
		return err
	}
	delete(r.roster.removed, cluster)
	return nil
}

// keepIfReporting returns true if a cluster has reported lately. Its state is then stored again, as the command has deleted it. The stored
// contacts are a little behind, so a report that the command has not seen may be a little younger than Policy.SilentAfter. It does not count.
func (r *Runner) keepIfReporting(cluster string) (reports bool) {
	r.With(func(now time.Time, e *engine.Engine) {
		r.cache.drain(e.Seen)
		reports = e.Knows(cluster) && now.Sub(e.ReportedAt(cluster)) < e.Policy().SilentAfter/2
		if reports {
			e.StoreAgain(cluster)
		}
	})
	return reports
}

// removeCluster removes a cluster from the engine. It deletes the stored objects again, as they may have been saved since the command ran.
func (r *Runner) removeCluster(ctx context.Context, cluster string) error {
	r.restoring.Lock() // a load would bring the cluster back
	defer r.restoring.Unlock()
	var known, idle bool
	r.Read(func(_ time.Time, e *engine.Engine) {
		known = e.Knows(cluster)
		idle = e.HaltLeaving(cluster)
	})
	if !known {
		return nil
	}
	if !idle {
		return errors.New("a plan or a save is in progress")
	}
	if err := r.Store.DeleteCluster(ctx, cluster); err != nil {
		return err
	}
	r.With(func(now time.Time, e *engine.Engine) {
		e.RemoveCluster(now, cluster)
		r.dropCalls(func(id string) bool { return id == cluster })
	})
	return nil
}

// forgetSilentPeers stops counting the machines of clusters that no replica reports, and that have no record either.
func (r *Runner) forgetSilentPeers(ctx context.Context) error {
	var silent []string
	r.Read(func(_ time.Time, e *engine.Engine) { silent = e.SilentPeers() })
	for _, cluster := range silent {
		exists, err := r.Store.HasRecord(ctx, cluster)
		if err != nil {
			return err
		}
		if !exists {
			r.With(func(now time.Time, e *engine.Engine) { e.RemoveSilentPeer(now, cluster) })
		}
	}
	return nil
}

// saveContacts stores the contacts if they have changed. For a cluster that has not reported to this process, it keeps the stored time.
func (r *Runner) saveContacts(ctx context.Context) error {
	if r.roster.contacts == nil {
		stored, err := r.Store.Contacts(ctx, r.Replicas.Member())
		if err != nil {
			return err
		}
		r.roster.contacts = &stored
	}
	last := r.roster.contacts.ReportedAt
	next := store.Contacts{ReportedAt: map[string]time.Time{}}
	changed := false
	r.Read(func(_ time.Time, e *engine.Engine) {
		r.cache.drain(e.Seen)
		next.SilentAfterSeconds = e.Policy().SilentAfter.Seconds()
		for _, id := range e.Clusters() {
			if at := e.ReportedAt(id); at.After(last[id]) {
				next.ReportedAt[id] = at
				changed = true
			} else if !last[id].IsZero() {
				next.ReportedAt[id] = last[id]
			}
		}
	})
	if !changed {
		return nil
	}
	if err := r.Store.SaveContacts(ctx, r.Replicas.Member(), next); err != nil {
		return err
	}
	r.roster.contacts = &next
	return nil
}
