// Package describe writes pods and resources as text for the messages of the admission check. Start reading at Pods.
package describe

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"

	"github.com/drover-sh/drover/capacity"
)

// Pods returns what a pod set needs, for example "64 × 8 nvidia.com/gpu in flavor gpu-h100".
func Pods(count int32, requests capacity.Resources, flavor string) string {
	name, amount := Dominant(requests)
	text := Count(count, "pod")
	if name != "" {
		text = fmt.Sprintf("%d × %s", count, Quantity(name, amount))
	}
	if flavor != "" {
		text += " in flavor " + flavor
	}
	return text
}

// Requirements returns requirements on labels, after a space; empty if there are none.
func Requirements(requirements []capacity.Requirement) string {
	if len(requirements) == 0 {
		return ""
	}
	var parts []string
	for _, r := range requirements {
		parts = append(parts, r.String())
	}
	return " " + strings.Join(parts, ", ")
}

// Dominant returns the resource that best describes the size of a pod: a device if there is one, else cpu, else the first by name.
func Dominant(r capacity.Resources) (name corev1.ResourceName, amount int64) {
	for _, n := range slices.Sorted(maps.Keys(r)) {
		if Rank(n) < Rank(name) {
			name = n
		}
	}
	return name, r[name]
}

// IsDevice reports whether a resource is an extended one.
func IsDevice(name corev1.ResourceName) bool { return strings.Contains(string(name), "/") }

// Rank is lower for a resource that says more about a pod or a node: devices, then CPUs, then the others.
func Rank(name corev1.ResourceName) int {
	switch {
	case IsDevice(name):
		return 0
	case name == corev1.ResourceCPU:
		return 1
	case name == "":
		return 3
	}
	return 2
}

// CompareSizes compares resources by their dominant ones. Any device is more than any number of CPUs.
func CompareSizes(a, b capacity.Resources) int {
	nameOfA, amountOfA := Dominant(a)
	nameOfB, amountOfB := Dominant(b)
	return cmp.Or(cmp.Compare(Rank(nameOfB), Rank(nameOfA)), cmp.Compare(amountOfA, amountOfB))
}

// Count returns a number with its noun, for example "1 pod" or "2 pods".
func Count[N int | int32 | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Quantity returns an amount with its resource, for example "8 nvidia.com/gpu".
func Quantity(name corev1.ResourceName, amount int64) string {
	return cmp.Or(capacity.Resources{name: amount}.Strings()[string(name)], "0") + " " + strings.TrimPrefix(string(name), resourcev1.ResourceDeviceClassPrefix)
}
