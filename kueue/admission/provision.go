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

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/lag"
)

func (it *item) booking(c *cluster) *booking.Booking {
	owner := metav1.OwnerReference{
		APIVersion: kueue.SchemeGroupVersion.String(), Kind: "Workload", Name: it.object.Name, UID: it.object.UID,
	}
	round := strconv.FormatInt(it.w.Reserved.Unix(), 10)
	return booking.New(c.Cluster, it.object.Namespace, owner, checkID(it.check), round, it.podSets(), it.pods)
}

// A provisioner maintains the bookings of checks in mode Provision, for one pass.
type provisioner struct {
	client  client.Client
	cluster *cluster
}

// provision requests nodes, and returns Ready when they are Ready. It returns a decision even with an error.
func (p provisioner) provision(ctx context.Context, it *item, world World) (Decision, error) {
	c, w := p.cluster, &it.w
	if d, done := trivial(w); done {
		return d, nil
	}
	b := it.booking(c)
	if what := b.TooMany(); what != "" {
		return Decision{State: kueue.CheckStateRejected, Reason: ReasonTooManyPods, Message: "can never be provisioned: " + what}, nil
	}
	stock, sets := newStock(w, world), w.concerned()
	placement := world.Room.Place(b.PodSets)
	if !placement.Complete() {
		for _, set := range sets {
			if d, refused := stock.refuse(set, stock.matching(set)); refused {
				if !world.hintsComplete() {
					return d, nil // another offering may be added soon
				}
				return d, booking.Release(ctx, p.client, c.Requests[w.Key])
			}
		}
	}
	if err := b.Write(ctx, p.client); err != nil {
		placement.GiveBack()
		return wait(w, world, ReasonProvisioning, fmt.Sprintf("needs %s; %v", asks(sets[0]), err)), err
	}
	_, _, acknowledged := b.Count()
	taken := fmt.Sprintf("the autoscaler has acknowledged %d of %d requests", acknowledged, placement.Wanted)
	if !placement.Complete() {
		why := fmt.Sprintf("needs %s; Ready nodes have room for %d of %d pods, %s", asks(sets[0]), placement.Placed, placement.Wanted, taken)
		if eta := expected(stock.fresh(stock.matching(sets[0]))); eta > 0 {
			why += ", a node takes about " + eta.String()
		}
		return wait(w, world, ReasonProvisioning, why), nil
	}
	// Until the autoscaler has acknowledged the demand, it may reclaim these nodes as surplus.
	if acknowledged < placement.Wanted && slices.ContainsFunc(c.Nodes(), func(n *corev1.Node) bool {
		return capacity.IsManaged(n.Labels) && slices.Contains(placement.Nodes, n.Name)
	}) {
		return wait(w, world, ReasonProvisioning, fmt.Sprintf("needs %s; Ready nodes have room, and %s", asks(sets[0]), taken)), nil
	}
	nodes := strings.Join(placement.Nodes[:min(len(placement.Nodes), 5)], ", ")
	if len(placement.Nodes) > 5 {
		nodes += ", …"
	}
	onNodes := map[string]int32{}
	for _, set := range sets {
		onNodes[set.Name] = set.Count
	}
	return Decision{
		State: kueue.CheckStateReady, Reason: ReasonNodesReady, Updates: updates(w, nil, onNodes),
		Message: fmt.Sprintf("%d nodes are Ready and have room: %s", len(placement.Nodes), nodes),
	}, nil
}

// expected returns the shortest provisioning time of the hints; 0: unknown.
func expected(hints []*Hint) time.Duration {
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
		// The configuration may change while workloads wait.
		needed[it.w.Key] = it.w.Config.Mode == fleetv1alpha1.CapacityCheckProvision && c.check(it.check).problem == ""
	}
	for _, it := range q.passed {
		if len(c.Requests[it.w.Key]) > 0 {
			errs = append(errs, lag.IgnoreStale(it.booking(c).TransferToPods(ctx, p.client)))
			needed[it.w.Key] = it.waits
		}
	}
	for key, requests := range c.Requests {
		if ofCheck := !strings.HasPrefix(key, booking.KeyOf("", "")); ofCheck && !needed[key] {
			errs = append(errs, booking.Release(ctx, p.client, requests))
		}
	}
	return errors.Join(errs...)
}
