// Package feedposition has what the writer and the readers of a FeedPosition have to agree on: which counts a launch lowers, whether a count
// includes it, and the hash of a list of offerings. It does no I/O. Start reading at Includes.
package feedposition

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Comparable reports whether both positions exist, and one process has given them.
func Comparable(a, b *fleetv1alpha1.FeedPosition) bool {
	return a != nil && b != nil && a.Session == b.Session
}

// Includes reports whether the positions show that a count was lowered by a launch.
func Includes(count, launch *fleetv1alpha1.FeedPosition) bool {
	return Comparable(count, launch) && count.Sequence >= launch.Sequence
}

// Offering is an AvailableCapacity with its template.
type Offering struct {
	*fleetv1alpha1.AvailableCapacity
	Template podneeds.Template
}

// Matching returns the offerings whose nodes have these labels. It leaves out summaries, as an offering with a machine is listed by itself.
func Matching(all []Offering, labels map[string]string) (matching []Offering) {
	for i := range all {
		if t := &all[i].Template; !t.Summary && t.Yields(labels) {
			matching = append(matching, all[i])
		}
	}
	return matching
}

// Sources returns the offerings from which a machine may be, and whether the labels show that it is from the only one of them. If they
// match none, any known stock may have had the machine.
func Sources(all []Offering, labels map[string]string) (sources []Offering, certain bool) {
	sources = Matching(all, labels)
	if len(sources) > 0 {
		return sources, len(sources) == 1
	}
	for i := range all {
		if all[i].Spec.Stock != fleetv1alpha1.StockUnknown {
			sources = append(sources, all[i])
		}
	}
	return sources, false
}

// NamesHash returns the value of AvailableCapacitySpec.NamesHash.
func NamesHash(names []string) string {
	sum := sha256.Sum256([]byte(strings.Join(slices.Sorted(slices.Values(names)), ",")))
	return hex.EncodeToString(sum[:8])
}
