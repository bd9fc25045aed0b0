// Package describe writes pods, resources and durations as text for the messages of the admission check. Start reading at Pods.
package describe

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// Pods returns what a pod set needs, for example "64 × 8 nvidia.com/gpu in flavor gpu-h100".
func Pods(count int32, requests capacity.Resources, flavor string) string {
	name, amount := Dominant(requests)
	what := "pods"
	if name != "" {
		what = "× " + Quantity(name, amount)
	}
	text := fmt.Sprintf("%d %s", count, what)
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
	rank := func(n corev1.ResourceName) int {
		switch {
		case strings.Contains(string(n), "/"):
			return 0
		case n == corev1.ResourceCPU:
			return 1
		}
		return 2
	}
	for _, n := range slices.Sorted(maps.Keys(r)) {
		if name == "" || rank(n) < rank(name) {
			name = n
		}
	}
	return name, r[name]
}

// Quantity returns an amount with its resource, for example "8 nvidia.com/gpu".
func Quantity(name corev1.ResourceName, amount int64) string {
	return cmp.Or(capacity.Resources{name: amount}.Strings()[string(name)], "0") + " " + string(name)
}

// Seconds returns a duration as text, for example "40 s".
func Seconds(d time.Duration) string { return fmt.Sprintf("%d s", int64(math.Ceil(d.Seconds()))) }
