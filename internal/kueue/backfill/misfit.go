package backfill

import (
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/waiting"
)

// This file finds the workloads that Kueue has tried, and would not admit with any amount of free quota. Kueue gives its reason only as
// text. A text that is not known here leaves the workload at the head, as in plain StrictFIFO.

func refusalMessage(wl *kueue.Workload) string {
	return conditionOf(wl, kueue.WorkloadQuotaReserved).Message
}

// needsUncovered reports whether Kueue has refused a workload for a resource that the queue still has no quota for. Only Kueue knows which
// resources its configuration ignores.
func needsUncovered(wl *kueue.Workload, q flavors.Queue) bool {
	for _, request := range wl.Status.ResourceRequests {
		for name := range request.Resources {
			if !isCovered(q, name) && strings.Contains(refusalMessage(wl), string(name)+" unavailable") {
				return true
			}
		}
	}
	return false
}

// isInvalid reports whether Kueue has refused the requests of a workload's pods.
func isInvalid(wl *kueue.Workload) bool {
	message := refusalMessage(wl)
	return strings.HasPrefix(message, "resources validation failed") || strings.HasPrefix(message, "resources didn't satisfy")
}

// hasNoFlavor reports whether Kueue has refused each flavor for a workload, and none of them for its quota.
func hasNoFlavor(wl *kueue.Workload) bool {
	message := refusalMessage(wl)
	return strings.Contains(message, " assign flavors to pod set ") && !strings.Contains(message, "insufficient ")
}

// hasNoDomain reports whether Kueue has found no room for a head in the flavors with a topology, while no workload used them. Until then the end
// of a workload may free a rack, so the head keeps its reservation. The finding stays until the flavors have more nodes.
func (w *workloadMemory) hasNoDomain(in *objects, e *entry, isHead bool, now time.Time) bool {
	nodes := 0
	for name := range e.topologies {
		nodes += in.nodes[name]
	}
	if w.tooFewNodes != nil && nodes > *w.tooFewNodes {
		w.tooFewNodes = nil
	}
	isAlone := isHead && wasTried(e.object) && hasNoFlavor(e.object) && !waiting.IsSetAside(e.object) && !in.usesAny(e.topologies)
	if lasted(&w.aloneSince, isAlone, now) > admissionTimeout {
		w.tooFewNodes = &nodes
	}
	return w.tooFewNodes != nil
}

// usesAny reports whether a workload of any queue has quota in one of the flavors.
func (in *objects) usesAny(names sets.Set[string]) bool {
	for i := range in.workloads {
		wl := &in.workloads[i]
		if wl.Status.Admission == nil || is(wl, kueue.WorkloadFinished) {
			continue
		}
		for _, assignment := range wl.Status.Admission.PodSetAssignments {
			for _, flavor := range assignment.Flavors {
				if names.Has(string(flavor)) {
					return true
				}
			}
		}
	}
	return false
}
