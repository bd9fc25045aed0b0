package simulate

import (
	"fmt"
	"slices"
	"strings"
)

// needNames has the sorted names of the workloads by the IDs of their needs. Workloads with equal pods share a need, so the autoscaler
// cannot tell for which of them it launches a node.
type needNames map[string][]string

func (n needNames) add(id, workload string) {
	if at, known := slices.BinarySearch(n[id], workload); !known {
		n[id] = slices.Insert(n[id], at, workload)
	}
}

// describe returns the workloads that have had the need, or else its ID.
func (n needNames) describe(id string) string {
	switch names := n[id]; len(names) {
	case 0:
		return id
	case 1, 2:
		return strings.Join(names, " or ")
	default:
		return fmt.Sprintf("%s or %d similar workloads", names[0], len(names)-1)
	}
}
