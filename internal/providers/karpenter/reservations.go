package karpenter

import (
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

// reservations is what the clusters of a fleet know together about their capacity reservations. Each Karpenter sees the launches and
// terminations of the others up to two minutes late, so its metrics do not tell. It is safe for concurrent use.
type reservations struct {
	// declared are the sizes in the configuration. Like all maps of reservations, it has their IDs as keys.
	declared map[string]int32
	clusters int

	mu sync.Mutex
	// byCluster has the last count of each cluster, also while that cannot be reached.
	byCluster map[string]map[string]use
	learned   map[string]learnedSize
	freed     []freedMachine
	// waiting are the launches that have been repeated. failedAt is when one has failed nevertheless, in a cluster without a machine there.
	waiting  sets.Set[provider.Ref]
	failedAt map[access]time.Time
}

type access struct{ cluster, reservation string }

// use counts the launched NodeClaims of a reservation. The autoscaler does not know those of Karpenter.
type use struct{ all, karpenters int32 }

// learnedSize is the most machines that a reservation has had since it last refused one.
type learnedSize struct {
	machines  int32
	refusedAt time.Time
}

// learnedFor is how long a learned size holds. Then another launch shows whether the reservation has grown. The autoscaler's pause after the
// refusal has ended long before.
const learnedFor = unclearGap

// freedMachine is a reserved machine that a cluster has terminated lately.
type freedMachine struct {
	access
	instanceType string
	at           time.Time
	// awaitedBy is the machine of another cluster that is to get its place.
	awaitedBy provider.Ref
}

// suits reports whether a launch would take the machine's place. An offering of a file need not name its reservation.
func (f freedMachine) suits(request provider.Request) bool {
	if id := request.Labels[labelReservation]; id != "" {
		return id == f.reservation
	}
	return f.instanceType == request.Labels[corev1.LabelInstanceTypeStable]
}

func newReservations(declared map[string]int32, clusters int) *reservations {
	return &reservations{declared: declared, clusters: clusters, byCluster: map[string]map[string]use{}, learned: map[string]learnedSize{},
		waiting: sets.New[provider.Ref](), failedAt: map[access]time.Time{}}
}

// count takes all NodeClaims of a cluster, and returns the stock of each reservation for the whole fleet. It leaves out those of an unknown
// size that no cluster uses.
func (r *reservations) count(now time.Time, cluster string, all byName) map[string]int32 {
	own := usesOf(all)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetFreed(now)
	for id, last := range r.byCluster[cluster] { // free is not called for the machines of Karpenter
		for range min(last.all-own[id].all, last.karpenters-own[id].karpenters) {
			r.freed = append(r.freed, freedMachine{access: access{cluster: cluster, reservation: id}, at: now})
		}
	}
	r.byCluster[cluster] = own
	sums := map[string]use{}
	stocks := map[string]int32{}
	for _, uses := range r.byCluster {
		for id, u := range uses {
			sums[id] = use{all: sums[id].all + u.all, karpenters: sums[id].karpenters + u.karpenters}
			stocks[id] = ec2.NoLimit
		}
	}
	sizes := r.learn(now, sums)
	maps.Copy(sizes, r.declared)
	for id, size := range sizes {
		stocks[id] = max(size-sums[id].karpenters, 0)
	}
	// The cause may be in this cluster, as in a zonal shift. Others must not give up one machine after another for it.
	for a, at := range r.failedAt {
		if a.cluster == cluster && now.Sub(at) < learnedFor {
			stocks[a.reservation] = 0
		}
	}
	return stocks
}

// inUse reports whether any cluster has a machine in the reservation.
func (r *reservations) inUse(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, uses := range r.byCluster {
		if uses[id].all > 0 {
			return true
		}
	}
	return false
}

// learn returns the sizes that refusals have shown. There are none before the machines of all clusters are known.
func (r *reservations) learn(now time.Time, sums map[string]use) map[string]int32 {
	maps.DeleteFunc(r.learned, func(_ string, l learnedSize) bool { return now.Sub(l.refusedAt) >= learnedFor })
	sizes := map[string]int32{}
	for id, l := range r.learned {
		l.machines = max(l.machines, sums[id].all)
		r.learned[id] = l
		if l.machines > 0 && len(r.byCluster) == r.clusters {
			sizes[id] = l.machines
		}
	}
	return sizes
}

func usesOf(all byName) map[string]use {
	uses := map[string]use{}
	for _, claim := range all {
		id := label(claim, labelReservation)
		if id == "" || text(claim.Object, "status", "providerID") == "" {
			continue
		}
		u := uses[id]
		u.all++
		if !marked(claim) {
			u.karpenters++
		}
		uses[id] = u
	}
	return uses
}

// free records the end of a machine with these labels.
func (r *reservations) free(now time.Time, ref provider.Ref, labels map[string]string) {
	if labels[labelCapacityType] != capacityReserved {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetFreed(now)
	r.waiting.Delete(ref)
	r.freed = append(r.freed, freedMachine{
		access:       access{cluster: ref.Cluster, reservation: labels[labelReservation]},
		instanceType: labels[corev1.LabelInstanceTypeStable],
		at:           now,
	})
}

func (r *reservations) forgetFreed(now time.Time) {
	r.freed = slices.DeleteFunc(r.freed, func(f freedMachine) bool { return now.Sub(f.at) >= unclearFor })
}

// refuse records that a reservation had no room for a launch. It reports whether that may be wrong, as another cluster has just freed a
// machine. If such a launch failed, the other cluster would take the machine back.
func (r *reservations) refuse(now time.Time, request provider.Request) (doubtful bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetFreed(now)
	if slices.ContainsFunc(r.freed, func(f freedMachine) bool { return f.awaitedBy == request.Ref }) {
		return true
	}
	for i, f := range r.freed {
		if f.awaitedBy.ID == "" && f.cluster != request.Cluster && f.suits(request) {
			r.waiting.Insert(request.Ref)
			r.freed[i].awaitedBy = request.Ref
			return true
		}
	}
	id := request.Labels[labelReservation]
	if r.waiting.Has(request.Ref) && r.byCluster[request.Cluster][id].all == 0 {
		r.failedAt[access{cluster: request.Cluster, reservation: id}] = now
	} else if id != "" {
		r.learned[id] = learnedSize{refusedAt: now}
	}
	r.waiting.Delete(request.Ref)
	return false
}

// giveUp lets other launches wait for the freed machine that this one has waited for.
func (r *reservations) giveUp(ref provider.Ref) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting.Delete(ref)
	for i := range r.freed {
		if r.freed[i].awaitedBy == ref {
			r.freed[i].awaitedBy = provider.Ref{}
		}
	}
}
