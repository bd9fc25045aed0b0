package admission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/lag"
	"github.com/drover-sh/drover/kueue/internal/marks"
	"github.com/drover-sh/drover/kueue/internal/room"
)

func (it *item) owner() metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: kueue.SchemeGroupVersion.String(), Kind: "Workload", Name: it.object.Name, UID: it.object.UID}
}

func (it *item) booking(c *cluster) *booking.Booking {
	round := strconv.FormatInt(it.w.Reserved.Unix(), 10)
	return booking.New(c.Cluster, it.object.Namespace, it.owner(), marks.CheckID(it.check), round, it.podSets(), it.pods)
}

// A provisioner maintains the bookings of workloads whose nodes are launched first, for one pass.
type provisioner struct {
	client  client.Client
	cluster *cluster
	// spare are the spare requests that workloads want, by key.
	spare map[string]*booking.Booking
}

// provision requests nodes, and returns Ready when they are Ready. It returns a decision even with an error.
func (p provisioner) provision(ctx context.Context, it *waiter, a *assessment, world World) (Decision, error) {
	w := &it.w
	need := needs(w.concerned()[0])
	b := it.booking(p.cluster)
	if what := b.TooMany(); what != "" {
		return Decision{State: kueue.CheckStateRejected, Reason: ReasonTooManyPods, Message: "can never be provisioned: " + what}, nil
	}
	if a.outlook != roomOnNodes {
		booking.Narrow(b, world.taken.For(w.strictQueue, b.PodSets).Ready())
	}
	err := errors.Join(p.releaseSpare(ctx, it.item), b.Write(ctx, p.client))
	if err != nil {
		it.history.refusal = refusal{err.Error(), it.refusal.times + 1}
	}
	it.surprised = (err != nil) != (it.refusal.times > 0)
	if it.refusal.times <= 1 {
		it.keep(a, world)
	}
	if it.refusal.times > 0 {
		it.start = ""
		return wait(w, world, ReasonProvisioning, need+it.refusal.text), err
	}
	_, _, acknowledged := b.Count()
	taken := fmt.Sprintf("the autoscaler has acknowledged %d of %d requests", acknowledged, a.wanted)
	if a.outlook != roomOnNodes {
		why := fmt.Sprintf("%sReady nodes have room for %d of %d pods, %s", need, a.ready, a.wanted, taken)
		if eta := provisioningTime(a.hints); eta > 0 {
			why += ", a node takes about " + eta.String()
		}
		if a.outlook == noCapacity || !it.standing(a) {
			why += "; " + strings.TrimPrefix(a.text, need)
		}
		return it.wait(a, world, true, why), err
	}
	names := room.NodesOf(a.room)
	// Until the autoscaler has acknowledged the demand, it may reclaim these nodes as surplus.
	if acknowledged < a.wanted && slices.ContainsFunc(p.cluster.Nodes(), func(n *corev1.Node) bool {
		_, used := slices.BinarySearch(names, n.Name)
		return used && capacity.IsManaged(n.Labels)
	}) {
		why := need + "Ready nodes have room, and " + taken
		if !it.standing(a) && !world.Now.Before(it.launchEnds()) {
			return retry(w, world, reasonLaunchTimeout, why, w.Config.LaunchTimeout.Duration), err
		}
		return it.wait(&assessment{reason: ReasonProvisioning}, world, true, why), err
	}
	nodes := strings.Join(names[:min(len(names), 5)], ", ")
	if len(names) > 5 {
		nodes += ", …"
	}
	return Decision{
		State: kueue.CheckStateReady, Reason: ReasonNodesReady, Updates: a.updates,
		Message: fmt.Sprintf("%d nodes are Ready and have room: %s", len(names), nodes),
	}, err
}

// withdraw deletes the requests of a workload that still has its quota.
func (p provisioner) withdraw(ctx context.Context, it *waiter) error {
	return booking.Withdraw(ctx, p.client, p.cluster.Cluster, it.w.Key)
}

// provisioningTime returns the shortest provisioning time of the hints; 0: unknown.
func provisioningTime(hints []*Hint) time.Duration {
	var eta time.Duration
	for _, h := range hints {
		if h.Ready > 0 && (eta == 0 || h.Ready < eta) {
			eta = h.Ready
		}
	}
	return eta
}

// updateRequests hands over CapacityRequests to new pods, and deletes those that are not needed any more: their workload has
// left the check, all of its pods run, or the promise has timed out.
func (p provisioner) updateRequests(ctx context.Context, q *queue) error {
	var errs []error
	c, needed := p.cluster, map[string]bool{}
	for _, it := range q.waiting {
		needed[it.w.Key] = true // the decision about it may withdraw them
	}
	for _, it := range q.passed {
		if len(c.Requests[it.w.Key]) > 0 {
			errs = append(errs, lag.IgnoreStale(it.booking(c).TransferToPods(ctx, p.client)))
			needed[it.w.Key] = it.waits
		}
	}
	for key, requests := range c.Requests {
		if ofCheck := !strings.HasPrefix(key, booking.KeyOf("", "")); ofCheck && !isSpare(key) && !needed[key] {
			errs = append(errs, booking.Release(ctx, p.client, requests))
		}
	}
	return errors.Join(errs...)
}
