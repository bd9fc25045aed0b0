package podsets

import (
	"k8s.io/apimachinery/pkg/labels"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// AnnotationDispatchedNodes is set by the dispatcher on a Workload, and MultiKueue copies it to the worker. It has labels of the nodes that
// were chosen in the dispatched flavors, as key=value, separated by commas.
const AnnotationDispatchedNodes = "fleet.lucy.sh/dispatched-nodes"

// DispatchedNodes returns the labels of AnnotationDispatchedNodes; none if it cannot be read.
func DispatchedNodes(wl *kueue.Workload) labels.Set {
	if set, err := labels.ConvertSelectorToLabelsMap(wl.Annotations[AnnotationDispatchedNodes]); err == nil && len(set) > 0 {
		return set
	}
	return nil
}

// Select returns the profile for nodes that have the labels.
func Select(p podneeds.Profile, nodes labels.Set) podneeds.Profile {
	var reqs []capacity.Requirement
	for key, value := range nodes {
		reqs = append(reqs, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}})
	}
	return p.WithRequirements(reqs...)
}
