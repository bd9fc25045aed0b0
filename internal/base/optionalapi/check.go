// Package optionalapi checks whether a kind can be watched. An informer that cannot list its kind never syncs, and controller-runtime then starts
// no controller at all, and ends the program after two minutes. So the informer of a kind that others install is started only after Check.
package optionalapi

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// timeout bounds a check. The client repeats a list while the API server cannot fill its own cache.
const timeout = 10 * time.Second

// Check returns an error if the kind is not served (see meta.IsNoMatchError), or cannot be listed: the client has no permission, or a
// conversion webhook fails. live must not be a cache.
func Check(ctx context.Context, live client.Reader, kind schema.GroupVersionKind) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var list metav1.PartialObjectMetadataList
	list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
	// The API server answers from its cache, for which it has to read all objects, and sends none of them.
	cached := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}
	if err := live.List(ctx, &list, cached, client.HasLabels{"fleet.lucy.sh/no-such-label"}); err != nil {
		return fmt.Errorf("listing %s: %w", kind.GroupKind(), err)
	}
	return nil
}

// Await makes every replica of a manager repeat Check until it passes, and then call listable. An error of listable ends the manager. failed
// gets the error of each check, and returns the pause before the next one.
func Await(mgr manager.Manager, clk clock.Clock, kind schema.GroupVersionKind, failed func(error) time.Duration, listable func() error) error {
	return mgr.Add(everyReplica{RunnableFunc: func(ctx context.Context) error {
		for {
			err := Check(ctx, mgr.GetAPIReader(), kind)
			if err == nil {
				return listable()
			}
			select {
			case <-ctx.Done():
				return nil
			case <-clk.After(failed(err)):
			}
		}
	}})
}

// everyReplica is a runnable that does not wait for leader election.
type everyReplica struct{ manager.RunnableFunc }

// NeedLeaderElection implements manager.LeaderElectionRunnable.
func (everyReplica) NeedLeaderElection() bool { return false }
