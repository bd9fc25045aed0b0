package admission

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

// asks returns what a pod set needs, for example "64 × 8 nvidia.com/gpu in flavor gpu-h100".
func asks(set *PodSet) string {
	name, amount := dominant(set.Profile.Resources)
	what := "pods"
	if name != "" {
		what = "× " + quantity(name, amount)
	}
	text := fmt.Sprintf("%d %s", set.Count, what)
	if set.Flavor != "" {
		text += " in flavor " + set.Flavor
	}
	return text
}

// needs returns the start of a message about a pod set that waits.
func needs(set *PodSet) string { return "needs " + asks(set) + "; " }

// demanded returns the pods' requirements on labels.
func demanded(set *PodSet) string {
	if len(set.Profile.Requirements) == 0 {
		return ""
	}
	var parts []string
	for _, r := range set.Profile.Requirements {
		parts = append(parts, r.String())
	}
	return " " + strings.Join(parts, ", ")
}

// dominant returns the resource that best describes the size of a pod: a device if there is one, else cpu, else the first by name.
func dominant(r capacity.Resources) (name corev1.ResourceName, amount int64) {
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

// quantity returns an amount with its resource, for example "8 nvidia.com/gpu".
func quantity(name corev1.ResourceName, amount int64) string {
	return cmp.Or(capacity.Resources{name: amount}.Strings()[string(name)], "0") + " " + string(name)
}

// seconds returns a duration as text, for example "40 s".
func seconds(d time.Duration) string { return fmt.Sprintf("%d s", int64(math.Ceil(d.Seconds()))) }
