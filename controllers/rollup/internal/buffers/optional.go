package buffers

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/controllers/rollup/internal/control"
)

// crdPeriod is how often the manager looks for a CRD that was not installed when it started.
const crdPeriod = time.Minute

// optionalController handles all objects of a kind in one pass. The kind's CRD may not be installed. The controller runs on every replica,
// as the roll-up depends on it, but only the leader writes.
type optionalController struct {
	keys  control.Keys
	leads atomic.Bool
	// synced: the first pass is done, or the CRD is not installed.
	synced atomic.Bool
}

// specProblem returns the message of a condition for an invalid object.
func specProblem(err error) string {
	if invalid := (*capacity.FieldError)(nil); errors.As(err, &invalid) {
		return control.Truncate("spec." + invalid.Error())
	}
	return control.Truncate(err.Error())
}

// everyReplica is a runnable that does not wait for leader election.
type everyReplica struct{ manager.RunnableFunc }

// NeedLeaderElection implements manager.LeaderElectionRunnable.
func (everyReplica) NeedLeaderElection() bool { return false }

// add adds the controller, if necessary as soon as the CRD is installed.
func (p *optionalController) add(mgr manager.Manager, clk clock.Clock, kind client.Object, watch func(*builder.Builder) *builder.Builder,
	r reconcile.Reconciler) error {
	gvk, err := apiutil.GVKForObject(kind, mgr.GetScheme())
	if err != nil {
		return fmt.Errorf("adding a controller: %w", err)
	}
	start := func() error {
		options := p.keys.Options(1)
		options.NeedLeaderElection = ptr.To(false)
		p.keys.Enqueue(control.PassKey)
		return watch(p.keys.Controller(mgr, 1)).WithOptions(options).Complete(r)
	}
	lead := manager.RunnableFunc(func(context.Context) error {
		p.leads.Store(true)
		p.keys.Enqueue(control.PassKey)
		return nil
	})
	_, err = mgr.GetRESTMapper().RESTMapping(gvk.GroupKind(), gvk.Version)
	if err == nil {
		err = start()
	} else if meta.IsNoMatchError(err) {
		p.synced.Store(true)
		err = mgr.Add(everyReplica{func(ctx context.Context) error {
			for control.Sleep(ctx, clk, crdPeriod) {
				if _, err := mgr.GetRESTMapper().RESTMapping(gvk.GroupKind(), gvk.Version); err == nil {
					return start()
				}
			}
			return nil
		}})
	}
	if err == nil {
		err = mgr.Add(lead)
	}
	if err != nil {
		return fmt.Errorf("adding the controller of %s: %w", gvk.Kind, err)
	}
	return nil
}
