package plan

import (
	"math"
	"math/bits"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// vector has amounts of resources by their index in a resourceSpace. Resources that no need requests are left out. Those
// that no node has share one index, so that any number of them costs no memory.
type vector []int64

// unlimited is the amount of a resource that a node does not limit. Calculations with it do not overflow.
const unlimited = int64(1) << 50

// manyPods bounds the pods of one need on one node, to avoid overflows.
const manyPods = int32(1) << 24

// Fixed indexes of a resourceSpace: the number of pods, and resources that no node has.
const (
	podsIndex = iota
	unofferedIndex
)

// resourceSpace numbers the resources.
type resourceSpace struct {
	names []corev1.ResourceName
}

// spaceOf returns the space with the fixed indexes and further resources.
func spaceOf(names []corev1.ResourceName) *resourceSpace {
	return &resourceSpace{names: append([]corev1.ResourceName{corev1.ResourcePods, ""}, names...)}
}

// request returns what one pod takes of a node, including its place in "pods". It also returns the first requested resource
// that no node has.
func (s *resourceSpace) request(r capacity.Resources) (v vector, unoffered corev1.ResourceName) {
	v = make(vector, len(s.names))
	for name, amount := range r {
		if amount <= 0 {
			continue
		}
		if i := slices.Index(s.names, name); i >= 0 && i != unofferedIndex {
			v[i] = amount
		} else if unoffered == "" || name < unoffered {
			unoffered = name
		}
	}
	v[podsIndex] = max(1, v[podsIndex])
	return v, unoffered
}

// capacity returns what a node has. The number of pods is unlimited if the node does not limit it.
func (s *resourceSpace) capacity(r capacity.Resources) vector {
	v := make(vector, len(s.names))
	for i, name := range s.names {
		if i != unofferedIndex {
			v[i] = min(r[name], unlimited)
		}
	}
	if _, limited := r[corev1.ResourcePods]; !limited {
		v[podsIndex] = unlimited
	}
	return v
}

// within reports whether v is at most free, for all resources.
func (v vector) within(free vector) bool {
	for i := range v {
		if v[i] > free[i] {
			return false
		}
	}
	return true
}

// fitCount returns how many pods of d fit into free, by resources.
func fitCount(free vector, d *demand) int32 {
	for _, i := range d.dims {
		if free[i] < d.request[i] {
			return 0 // most hosts are full, and divisions are slow
		}
	}
	n := int64(manyPods)
	for _, i := range slices.Backward(d.dims) { // the number of pods is rarely the limit
		if high, low := bits.Mul64(uint64(n), uint64(d.request[i])); high > 0 || low > uint64(free[i]) {
			n = free[i] / d.request[i]
		}
	}
	return int32(n)
}

// subtract subtracts a request. The amounts are capped to avoid an overflow.
func (v vector) subtract(request vector) {
	for i := range v {
		v[i] = max(v[i]-min(request[i], unlimited), -unlimited)
	}
}

func (v vector) reduce(part float64, of vector) {
	for i := range v {
		v[i] -= int64(part * float64(of[i]))
	}
}

// take subtracts n pods of d from free; a negative n returns them.
func take(free vector, d *demand, n int32) {
	for _, i := range d.dims {
		free[i] -= int64(n) * d.request[i]
	}
}

// size returns how much of the largest node one pod takes, of the resource that it takes most of.
func size(request, largest vector) float64 {
	part := 0.0
	for i := range request {
		switch {
		case request[i] == 0 || i == podsIndex:
		case largest[i] <= 0:
			return math.Inf(1)
		default:
			part = max(part, float64(request[i])/float64(largest[i]))
		}
	}
	return part
}
