package sharded

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// A Record is one action of a member, such as the start of a reconcile. Its method String returns it as one line, and it can be encoded as JSON.
type Record = history.Record

// Options configure a Group. In a Pod that has POD_NAME, POD_NAMESPACE and POD_UID in its environment, set only WatchGroup.
type Options struct {
	// WatchGroup is the name of the WatchGroup. If it is empty, the manager is not sharded.
	WatchGroup string
	// Namespace is the namespace of the WatchGroup. It defaults to the namespace of the Pod.
	Namespace string
	// Member is the name of this process in the group. It has to be unique, and should be the same after a restart. In a Pod it has to be
	// the name of the Pod, which is the default. Elsewhere it defaults to the name of the host.
	Member string
	// Pod identifies the Pod in which this process runs. By default, it is read from POD_NAME, POD_UID and CONTAINER_NAME.
	Pod Pod
	// Weight is this member's share of the Virtual Nodes, relative to the weights of the other members. It is at most 1000. Zero
	// means 1.
	Weight int
	// LeaveTimeout is how long a leaving member waits for other members to take over. It has to be shorter than the manager's
	// GracefulShutdownTimeout. It defaults to 10 seconds. If it is negative, the member does not leave: its Lease expires, as after a crash.
	LeaveTimeout time.Duration
	// Record, if set, is called for each action of the member. It is meant for tests and for debugging. Several goroutines call it, under
	// the member's lock: it has to be quick and safe for concurrent use, and must not call this package.
	Record func(Record)

	// MaxLiveReads limits how many reads of the group's kinds go to the API server at the same time. Zero means 16.
	MaxLiveReads int
	// Resync schedules the periodic reconciles of the group's kinds.
	Resync Resync
}

// A Pod identifies the Pod in which a member runs.
type Pod = membership.Pod

const defaultMaxLiveReads = 16

func (o Options) withDefaults() Options {
	o.MaxLiveReads = cmp.Or(o.MaxLiveReads, defaultMaxLiveReads)
	return o
}

func (o Options) membershipOptions() membership.Options {
	return membership.Options{
		WatchGroup:   o.WatchGroup,
		Namespace:    o.Namespace,
		Member:       o.Member,
		Pod:          o.Pod,
		Weight:       o.Weight,
		LeaveTimeout: o.LeaveTimeout,
		Record:       o.Record,
	}
}

// validate returns the errors of all invalid options, joined into one error.
func (o Options) validate() error {
	var errs []error
	if o.MaxLiveReads < 0 {
		errs = append(errs, fmt.Errorf("MaxLiveReads: %d is negative", o.MaxLiveReads))
	}
	errs = append(errs, o.Resync.validate("Resync"))
	errs = append(errs, o.membershipOptions().WithDefaults().Validate())
	return errors.Join(errs...)
}
