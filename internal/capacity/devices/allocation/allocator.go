// Package allocation asks Kubernetes' allocator which pods get their devices on a node. It has no allocator of its own and does no I/O. Answers
// are cached in the process, so the allocator runs once for a kind of claim and a state of the devices. Start reading at fill, then OfNodes.
package allocation

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/dynamic-resource-allocation/cel"
	"k8s.io/dynamic-resource-allocation/structured"
	"k8s.io/utils/lru"
	"k8s.io/utils/ptr"
)

const (
	// maxPods bounds the pods that are tried on one node. Some devices can be shared without a limit.
	maxPods = 256
	// maxSteps and maxCost bound the allocator's search and the cost of the CEL expressions for one answer. A time limit would make
	// answers depend on the machine.
	maxSteps, maxCost = 50_000, 5_000_000
	// maxAnswers bounds the cache.
	maxAnswers = 20_000
	// maxSelectors bounds the cache of compiled CEL expressions.
	maxSelectors = 500
)

var (
	answers   = lru.New(maxAnswers)
	selectors = cel.NewCache(maxSelectors, cel.Features{EnableConsumableCapacity: true, EnableListTypeAttributes: true})
	// features are all that the allocator has. An API server without one of them drops its fields.
	features = structured.Features{AdminAccess: true, ConsumableCapacity: true, DeviceBindingAndStatus: true, DeviceTaints: true,
		ListTypeAttributes: true, PartitionableDevices: true, PrioritizedList: true}
)

// cached returns the result of compute, which must depend only on the key. Each type of key has one type of result.
func cached[K comparable, V any](key K, compute func() V) V {
	if known, found := answers.Get(key); found {
		return known.(V)
	}
	value := compute()
	answers.Add(key, value)
	return value
}

// grant is a device, or a share of one, that a claim has got.
type grant = resourcev1.DeviceRequestAllocationResult

// state is the devices of a node, and which of them are taken.
type state struct {
	*inventory
	classes *Classes
	taken   []grant
	// takenID is equal only for equal lists.
	takenID string
}

// answer is what the allocator gives equal pods, one after the other, until it finds nothing more.
type answer struct {
	// pods has the result for each claim of each pod.
	pods [][]resourcev1.AllocationResult
	// err is why it has failed before that.
	err error
}

// fill returns the answer for so many pods with a demand. It is too large for the cache: room, after and unit keep what they need of it.
func (s state) fill(d demand, pods int32) (a answer) {
	claims, err := d.claims(s.classes)
	if err != nil {
		return answer{err: err}
	}
	drivers, cost, err := s.examine(claims)
	if err != nil {
		return answer{err: err}
	}
	published := slices.DeleteFunc(slices.Clone(s.slices), func(slice *resourcev1.ResourceSlice) bool { return !drivers.Has(slice.Spec.Driver) })
	converted, err := forAllocator(published)
	if err != nil {
		return answer{err: err}
	}
	allocated := newAllocated(s.taken)
	ctx := &budget{Context: context.Background(), steps: maxSteps}
	for range min(int(pods), maxPods, max(1, int(maxCost/max(cost, 1)))) {
		results, err := s.allocate(ctx, converted, allocated, claims)
		if results == nil {
			a.err = err
			break
		}
		a.pods = append(a.pods, results)
		for i := range results {
			addGrants(allocated, results[i].Devices.Results)
		}
	}
	return a
}

// question is what an answer depends on.
type question struct {
	inventory, classes, taken, demand string
	pods                              int32
}

func (s state) question(d demand, pods int32) question {
	return question{inventory: s.id, classes: s.classes.id, taken: s.takenID, demand: d.id(), pods: min(pods, maxPods)}
}

// room returns how many of so many pods get their devices, and the allocator's error if that is why none does.
func (s state) room(d demand, pods int32) (int32, error) {
	type key question
	type result struct {
		pods int32
		err  error
	}
	tried := int32(1) << bits.Len32(uint32(min(pods, maxPods)-1)) // a power of two, so that few questions differ
	r := cached(key(s.question(d, tried)), func() result {
		a := s.fill(d, tried)
		return result{pods: int32(len(a.pods)), err: a.failure()}
	})
	return min(r.pods, pods), r.err
}

// allocate calls the allocator for one pod. It returns nil if the pod does not get all devices.
func (s state) allocate(ctx context.Context, published []*allocatorSlice, allocated structured.AllocatedState,
	claims []*resourcev1.ResourceClaim) (results []resourcev1.AllocationResult, err error) {
	// The allocator relies on the API server's validation, which templates and CapacityRequests have not passed.
	defer func() {
		if cause := recover(); cause != nil {
			results = nil
			err = fmt.Errorf("the claims or the devices are invalid: %v", cause)
		}
	}()
	// An allocator caches the free counters, so it is valid for one state only.
	allocator, err := structured.NewAllocator(ctx, features, allocated, classLister{classes: s.classes}, published, selectors)
	if err != nil {
		return nil, err
	}
	node := &corev1.Node{}
	node.Name = s.node
	results, err = allocator.Allocate(ctx, node, claims)
	if errors.Is(err, errTooManySteps) {
		return nil, errTooManySteps
	}
	return results, err
}

// examine returns the drivers whose devices the allocator has to look at, and what it costs to evaluate the selectors once for all devices.
func (s state) examine(claims []*resourcev1.ResourceClaim) (drivers sets.Set[string], cost uint64, err error) {
	drivers = sets.New[string]()
	for _, r := range requestsOf(claims) {
		for i := range r.alternatives {
			m := s.match(&r.alternatives[i])
			drivers.Insert(m.drivers...)
			cost += m.cost
			if cost > maxCost {
				return nil, 0, fmt.Errorf("request %s: the selectors cost more than %d for the devices of one node", r.name, maxCost)
			}
		}
	}
	return drivers, cost, nil
}

// after returns the state in which so many pods with a demand have their devices, as far as they get any.
func (s state) after(d demand, pods int32) state {
	type key question
	got := cached(key(s.question(d, pods)), func() (grants []grant) {
		for _, result := range slices.Concat(s.fill(d, pods).pods...) {
			grants = append(grants, result.Devices.Results...)
		}
		return grants
	})
	if len(got) > 0 {
		s.taken = slices.Concat(s.taken, got)
		s.takenID = digest(s.takenID, d.id(), fmt.Sprint(pods))
	}
	return s
}

func newAllocated(taken []grant) structured.AllocatedState {
	allocated := structured.AllocatedState{AllocatedDevices: sets.New[structured.DeviceID](),
		AllocatedSharedDeviceIDs: sets.New[sharedID](), AggregatedCapacity: structured.NewConsumedCapacityCollection()}
	addGrants(allocated, taken)
	return allocated
}

func addGrants(allocated structured.AllocatedState, grants []grant) {
	for i := range grants {
		g := &grants[i]
		switch device := structured.MakeDeviceID(g.Driver, g.Pool, g.Device); {
		case ptr.Deref(g.AdminAccess, false): // other claims can still get the device
		case g.ShareID == nil:
			allocated.AllocatedDevices.Insert(device)
		default:
			allocated.AllocatedSharedDeviceIDs.Insert(sharedIDOf(device, g.ShareID))
			allocated.AggregatedCapacity.Insert(structured.NewDeviceConsumedCapacity(device, g.ConsumedCapacity))
		}
	}
}

var errTooManySteps = fmt.Errorf("the allocator has found no devices in %d steps", maxSteps)

// budget is a context that ends after a number of steps. The allocator calls Err before each step of its search.
type budget struct {
	context.Context
	steps int
}

func (b *budget) Err() error {
	b.steps--
	if b.steps < 0 {
		return errTooManySteps
	}
	return nil
}

// failure returns the error of an answer without pods. After the first pod, an error only ends the search.
func (a answer) failure() error {
	if len(a.pods) > 0 {
		return nil
	}
	return a.err
}
