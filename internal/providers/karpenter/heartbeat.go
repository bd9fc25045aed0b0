package karpenter

import (
	"context"
	"sync/atomic"
	"time"

	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"

	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
	"github.com/drover-sh/drover/internal/providers/objects"
)

// heartbeat renews the Lease while the autoscaler stores the manager's roll-ups, and the manager finds no unserved pods.
// Only the passes use it, except for served.
type heartbeat struct {
	// lease is nil if none is configured.
	lease *nodepoollease.Lease
	after time.Duration
	// served: a roll-up was stored since the last renewal.
	served atomic.Bool
	// stuck: the last pass could not lift a limit. The Lease then has to expire, so that the manager does it.
	stuck             bool
	readAt, renewedAt time.Time
	failure           error
}

func openLease(kubeconfig, namespace string, now time.Time) (*nodepoollease.Lease, error) {
	config, err := objects.RESTConfig(kubeconfig)
	if err != nil {
		return nil, err
	}
	return leaseIn(config, namespace, now)
}

func leaseIn(config *rest.Config, namespace string, now time.Time) (*nodepoollease.Lease, error) {
	config = rest.CopyConfig(config)
	config.Timeout = callTimeout
	client, err := coordinationclient.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	return nodepoollease.NewLease(client.Leases(namespace), now), nil
}

// beat reads and renews the Lease, at most once in passPeriod.
func (h *heartbeat) beat(ctx context.Context, now time.Time) {
	if h.lease == nil || now.Sub(h.readAt) < passPeriod {
		return
	}
	h.readAt = now
	h.failure = h.lease.Read(ctx, now)
	if h.failure != nil || h.stuck || h.lease.Unserved() != "" || !h.served.Load() {
		return
	}
	h.failure = h.lease.Renew(ctx, now, h.after)
	if h.failure == nil {
		h.served.Store(false)
		h.renewedAt = now
	}
}

// facts returns those that are the same for all NodePools.
func (h *heartbeat) facts(now time.Time) nodepoollease.Facts {
	if h.lease == nil {
		return nodepoollease.Facts{After: h.after, Serving: true, Steady: true}
	}
	f := nodepoollease.Facts{After: h.after, Serving: h.failure == nil && now.Sub(h.renewedAt) < h.after/2, Steady: h.lease.Steady()}
	switch {
	case !h.lease.Expired(now):
	case h.failure != nil:
		f.Urgent = h.failure.Error()
	case h.lease.Unserved() != "":
		f.Urgent = h.lease.Unserved()
	default:
		f.Urgent = "drover-manager or drover-autoscaler has not worked for " + h.after.String() + "; see their logs"
	}
	return f
}

func (h *heartbeat) givenBack(now time.Time) bool { return h.lease != nil && h.lease.GivenBack(now) }
