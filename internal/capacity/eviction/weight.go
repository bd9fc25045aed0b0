package eviction

import (
	"fmt"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

const (
	// OrdinaryWeight is the weight of a pod without an annotation.
	OrdinaryWeight = 1
	// MaxWeight bounds the weight of a pod, so that sums stay exact enough to compare.
	MaxWeight = 1_000_000
)

// Weight returns how much the pod's eviction counts: the value of its annotation, else that of its namespace, else OrdinaryWeight.
func (p *Pod) Weight(c Cluster) float64 {
	if weight, weighed := p.annotatedWeight(c); weighed {
		return weight
	}
	return OrdinaryWeight
}

func (p *Pod) annotatedWeight(c Cluster) (weight float64, weighed bool) {
	if p.weighed || c.Namespace == nil {
		return p.weight, p.weighed
	}
	if ns := c.Namespace(p.Workload.Namespace); ns != nil {
		weight, weighed, _ = parseWeight(ns.Annotations) // CheckWeight reports the error
	}
	return weight, weighed
}

// CheckWeight returns an error with the field and the value if a pod or namespace has an invalid weight. Such a weight counts as absent.
func CheckWeight(o metav1.Object) error {
	_, _, err := parseWeight(o.GetAnnotations())
	return err
}

func parseWeight(annotations map[string]string) (weight float64, weighed bool, err error) {
	value, set := annotations[fleetv1alpha1.AnnotationEvictionWeight]
	if !set {
		return 0, false, nil
	}
	if weight, err := strconv.ParseFloat(value, 64); err == nil && weight >= 0 && weight <= MaxWeight {
		return weight, true, nil
	}
	return 0, false, fmt.Errorf("metadata.annotations[%s]: %.40q: must be a number from 0 to %d", fleetv1alpha1.AnnotationEvictionWeight, value, MaxWeight)
}
