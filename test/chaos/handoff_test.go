package chaos

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
)

// While both members are busy and all watches are delayed by a second, one member leaves, returns, and is suspended for longer
// than its Lease. Without the barrier, the next owner would miss writes that the previous one made after the list. Without
// waiting for running reconciles, the previous owner would still work on Virtual Nodes that it has released.
func TestHandoffsOfBusyMembers(t *testing.T) {
	c := start(t, options{handoff: lbv1alpha1.HandoffExclusive, members: 2, coordinators: 1, work: 100 * time.Millisecond})
	u := newUsers(c, 1)
	u.create(60)
	both := func(ctx context.Context) error { return c.settled(ctx, 2) }
	one := func(ctx context.Context) error { return c.settled(ctx, 1) }
	c.eventually("the Virtual Nodes are evenly assigned", both)
	c.eventually("every Parent has its Child", c.complete)

	ctx, stopUpdates := context.WithCancel(t.Context())
	defer stopUpdates()
	var wait sync.WaitGroup
	wait.Go(func() { u.updateConstantly(ctx) })
	delay := func(by time.Duration) {
		for _, m := range c.members {
			m.proxy.setDelay(by)
		}
	}
	delay(time.Second)
	c.eventually("members have updated Children", func(ctx context.Context) error {
		var list v1alpha1.ChildList
		if err := c.client.List(ctx, &list); err != nil {
			return err
		}
		if !slices.ContainsFunc(list.Items, func(o v1alpha1.Child) bool { return strings.HasPrefix(o.Spec.Value, "update") }) {
			return errors.New("no Child has been changed yet")
		}
		return nil
	})
	moving := c.members[0]
	moving.stop()
	c.eventually("one member owns everything after the other has left", one)
	moving.start()
	c.eventually("they are evenly assigned again", both)
	moving.signal(syscall.SIGSTOP)
	c.eventually("one member owns everything after the other was suspended", one)
	moving.signal(syscall.SIGCONT)
	c.eventually("they are evenly assigned at the end", both)
	stopUpdates()
	wait.Wait()
	delay(0)
	c.eventually("every Parent has exactly one Child", c.complete)

	records := c.history()
	t.Logf("%d Virtual Nodes were granted after a write that the list did not contain", afterLists(records))
	c.report(records, slices.DeleteFunc(check(records), func(v history.Violation) bool {
		return v.Invariant == history.I7 // holds only without changes
	}))
}

// afterLists counts the Virtual Nodes that were granted after the previous owner had written a Child which was not in the next
// owner's list.
func afterLists(records []history.Record) (n int) {
	type place struct {
		session string
		vn      sharding.VirtualNode
	}
	type write struct {
		index   int
		session string
	}
	filled := make(map[place]int)
	wrote := make(map[sharding.VirtualNode]write)
	for i, r := range records {
		switch {
		case r.Kind == history.Filled && r.Resource == children:
			for vn := range r.VNs.All() {
				filled[place{r.Session, vn}] = i
			}
		case r.Kind == history.Wrote && r.Resource == children && r.Actor == history.Reconciler:
			wrote[r.VN] = write{i, r.Session}
		case r.Kind == history.Granted:
			for vn := range r.VNs.All() {
				at, listed := filled[place{r.Session, vn}]
				if w, ok := wrote[vn]; ok && listed && w.session != r.Session && w.index > at {
					n++
				}
			}
		}
	}
	return n
}
