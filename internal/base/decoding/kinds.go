package decoding

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// DescribeCounts returns the numbers of objects by kind as text, such as "2 Deployments, 1 Job".
func DescribeCounts(counts map[string]int) string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		name := kind
		if counts[kind] != 1 {
			name = Plural(kind)
		}
		parts = append(parts, fmt.Sprint(counts[kind], " ", name))
	}
	return strings.Join(parts, ", ")
}

// Plural returns the English plural of a kind, for messages.
func Plural(kind string) string {
	switch {
	case strings.HasSuffix(kind, "ss"):
		return kind + "es"
	case strings.HasSuffix(kind, "s"): // a plural already, such as Endpoints
		return kind
	case strings.HasSuffix(kind, "y") && !strings.HasSuffix(kind, "ay") && !strings.HasSuffix(kind, "ey"):
		return strings.TrimSuffix(kind, "y") + "ies"
	default:
		return kind + "s"
	}
}
