package karpenterfallback

import (
	"cmp"
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/drover-sh/drover/internal/demand/podgroups"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

const (
	checkPeriod = 5 * time.Second
	// patience is how long a request or a verdict may take before it counts as missing.
	patience = 3 * checkPeriod
)

// follower checks the pods periodically, and writes the result to the Lease.
type follower struct {
	env       operator.Env
	status    *nodepoollease.Status
	feed      func() *fleetclient.State
	asked     func() map[string]int32
	groups    *podgroups.Cache
	lease     *nodepoollease.Lease
	synthetic *syntheticRequests
	verdicts  awaitedVerdicts
	// idle: no NodePool is taken over, and the Lease names no unserved pods.
	idle bool
}

// Start implements manager.Runnable.
func (f *follower) Start(ctx context.Context) error {
	var watches wait.Group
	defer watches.Wait()
	watching := false
	for operator.Sleep(ctx, f.env.Clock, checkPeriod) {
		taken := f.status.AnyTaken()
		if taken && !watching { // other clusters do not pay for these watches
			watching = true
			watches.StartWithContext(ctx, f.groups.Run)
			continue
		}
		if err := f.check(ctx, taken); err != nil && ctx.Err() == nil {
			f.env.GetLogger().Error(err, "Checking whether pending pods are served, will retry")
		}
	}
	return nil
}

func (f *follower) check(ctx context.Context, taken bool) error {
	if f.idle && !taken {
		return nil
	}
	f.idle = false
	unserved, err := f.findUnserved(ctx, taken)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	now := f.env.Clock.Now()
	if err := f.lease.Read(ctx, now); err != nil {
		return err
	}
	err = f.lease.SetUnserved(ctx, now, unserved)
	f.idle = err == nil && !taken
	return err
}

// findUnserved describes the pods that need a fallback; empty if there are none.
func (f *follower) findUnserved(ctx context.Context, taken bool) (string, error) {
	if !taken {
		f.synthetic.replace(nil)
		f.verdicts = awaitedVerdicts{}
		return "", nil
	}
	ignored, err := f.synthetic.update(ctx)
	if err != nil {
		return "", err
	}
	state := cmp.Or(f.feed(), &fleetclient.State{})
	switch {
	case f.verdicts.overdue(f.env.Clock.Now(), f.asked(), state.Answered):
		return "pending pods get neither a launch nor an answer from drover-autoscaler; see its log, and that of drover-manager", nil
	case ignored:
		return "pods of kube-scheduler are pending, and backstop.enabled or backstop.schedulerNames of drover-manager excludes them", nil
	}
	return "", nil
}
