package model

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// Vector has amounts of resources by their index in a ResourceSpace. Resources that no need requests are left out. Those
// that no node has share one index, so that any number of them costs no memory.
type Vector []int64

// Unlimited is the amount of a resource that a node does not limit. Calculations with it do not overflow.
const Unlimited = int64(1) << 50

// ManyPods bounds the pods of one need on one node, to avoid overflows.
const ManyPods = int32(1) << 24

// Fixed indexes of a ResourceSpace: the number of pods, and resources that no node has.
const (
	PodsIndex = iota
	UnofferedIndex
)

// ResourceSpace numbers the resources.
type ResourceSpace struct {
	Names []corev1.ResourceName
}

// SpaceOf returns the space with the fixed indexes and further resources.
func SpaceOf(names []corev1.ResourceName) *ResourceSpace {
	return &ResourceSpace{Names: append([]corev1.ResourceName{corev1.ResourcePods, ""}, names...)}
}

// request returns what one pod takes of a node, including its place in "pods". It also returns the first requested resource
// that no node has.
func (s *ResourceSpace) request(r capacity.Resources) (v Vector, unoffered corev1.ResourceName) {
	v = make(Vector, len(s.Names))
	for name, amount := range r {
		if amount <= 0 {
			continue
		}
		if i := slices.Index(s.Names, name); i >= 0 && i != UnofferedIndex {
			v[i] = amount
		} else if unoffered == "" || name < unoffered {
			unoffered = name
		}
	}
	v[PodsIndex] = max(1, v[PodsIndex])
	return v, unoffered
}

// Capacity returns what a node has. The number of pods is unlimited if the node does not limit it.
func (s *ResourceSpace) Capacity(r capacity.Resources) Vector {
	v := make(Vector, len(s.Names))
	for i, name := range s.Names {
		if i != UnofferedIndex {
			v[i] = min(r[name], Unlimited)
		}
	}
	if _, limited := r[corev1.ResourcePods]; !limited {
		v[PodsIndex] = Unlimited
	}
	return v
}

// Within reports whether v is at most free, for all resources.
func (v Vector) Within(free Vector) bool {
	for i := range v {
		if v[i] > free[i] {
			return false
		}
	}
	return true
}

// PartWithin returns the largest part of v, from 0 to 1, that is at most free.
func (v Vector) PartWithin(free Vector) float64 {
	part := 1.0
	for i := range v {
		if v[i] > 0 {
			part = min(part, float64(max(free[i], 0))/float64(v[i]))
		}
	}
	return part
}

// Fits reports whether a pod of the need fits into free, by resources.
func Fits(free Vector, need *Need) bool {
	for _, i := range need.RequestedIndexes {
		if free[i] < need.Request[i] {
			return false
		}
	}
	return true
}

// FitCount returns how many pods of the need fit into free, by resources.
func FitCount(free Vector, need *Need) int32 {
	if !Fits(free, need) {
		return 0
	}
	pods := int64(ManyPods)
	for _, i := range need.RequestedIndexes {
		// Many processors divide floats faster than integers. The result is exact, as free is at most Unlimited, and so below 2^53.
		pods = min(pods, int64(float64(free[i])/float64(need.Request[i])))
	}
	return int32(pods)
}

// subtract subtracts a request. The amounts are capped to avoid an overflow.
func (v Vector) subtract(request Vector) {
	for i := range v {
		v[i] = max(v[i]-min(request[i], Unlimited), -Unlimited)
	}
}

// Reduce subtracts a part of another vector.
func (v Vector) Reduce(part float64, of Vector) {
	for i := range v {
		v[i] -= int64(part * float64(of[i]))
	}
}

// Take subtracts n pods of the need from free; a negative n returns them.
func Take(free Vector, need *Need, n int32) {
	for _, i := range need.RequestedIndexes {
		free[i] -= int64(n) * need.Request[i]
	}
}

// size returns how much of the largest node one pod takes, of the resource that it takes most of.
func size(request, largest Vector) float64 {
	part := 0.0
	for i := range request {
		switch {
		case request[i] == 0 || i == PodsIndex:
		case largest[i] <= 0:
			return math.Inf(1)
		default:
			part = max(part, float64(request[i])/float64(largest[i]))
		}
	}
	return part
}
