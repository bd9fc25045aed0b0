package nodepool

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

// Labels of Karpenter's nodes.
const (
	LabelNodePool = "karpenter.sh/nodepool"
	// LabelPartition is on the nodes of a placement group with partitions.
	LabelPartition = "karpenter.k8s.aws/placement-group-partition"
	// LabelCapacityType is on-demand, spot or reserved.
	LabelCapacityType = "karpenter.sh/capacity-type"
)

// standard maps the labels of Kubernetes that describe an instance, and their aliases, to today's names.
var standard = map[string]string{
	corev1.LabelTopologyZone: corev1.LabelTopologyZone, corev1.LabelFailureDomainBetaZone: corev1.LabelTopologyZone,
	"topology.ebs.csi.aws.com/zone": corev1.LabelTopologyZone, "topology.disk.csi.azure.com/zone": corev1.LabelTopologyZone,
	corev1.LabelTopologyRegion: corev1.LabelTopologyRegion, corev1.LabelFailureDomainBetaRegion: corev1.LabelTopologyRegion,
	corev1.LabelInstanceTypeStable: corev1.LabelInstanceTypeStable, corev1.LabelInstanceType: corev1.LabelInstanceTypeStable,
	corev1.LabelArchStable: corev1.LabelArchStable, "beta.kubernetes.io/arch": corev1.LabelArchStable,
	corev1.LabelOSStable: corev1.LabelOSStable, "beta.kubernetes.io/os": corev1.LabelOSStable,
	corev1.LabelWindowsBuild: corev1.LabelWindowsBuild,
}

// WellKnown reports whether Karpenter or its cloud provider decides the value of a label. All other labels are the user's.
func WellKnown(key string, class configv1alpha1.NodeClassReference) bool {
	domain, _, _ := strings.Cut(key, "/")
	return standard[key] != "" || domain == class.Group || domain == "karpenter.sh" || domain == "topology.k8s.aws"
}

type requirement struct {
	Key       string            `json:"key"`
	Operator  capacity.Operator `json:"operator"`
	Values    []string          `json:"values"`
	MinValues int32             `json:"minValues"`
}

func equals(key, value string) capacity.Requirement {
	return capacity.Requirement{Key: cmp.Or(standard[key], key), Operator: capacity.OperatorIn, Values: []string{value}}
}

// readRequirements reads the requirements of the template. Its labels are requirements, too.
func (p *Pool) readRequirements(all []requirement) error {
	for i, in := range all {
		r, err := in.convert()
		if err != nil {
			return fmt.Errorf("spec.template.spec.requirements[%d].%w", i, err)
		}
		p.requirements = append(p.requirements, r)
		switch {
		case in.MinValues <= 1:
		case !WellKnown(r.Key, p.Class) || r.Key == LabelCapacityType || strings.HasPrefix(r.Key, "topology."):
			p.note("spec.template.spec.requirements[%d].minValues: %d: Drover chooses one value of %s for each node", i, in.MinValues, in.Key)
		case p.minValues == nil:
			p.minValues = map[string]int32{r.Key: in.MinValues}
		default:
			p.minValues[r.Key] = max(p.minValues[r.Key], in.MinValues)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(p.labels)) {
		p.requirements = append(p.requirements, equals(key, p.labels[key]))
	}
	return nil
}

// convert returns the requirement with the operators of Kubernetes, which has no Gte and Lte.
func (in requirement) convert() (capacity.Requirement, error) {
	r := capacity.Requirement{Key: cmp.Or(standard[in.Key], in.Key), Operator: in.Operator, Values: in.Values}
	switch r.Operator {
	case capacity.OperatorIn, capacity.OperatorNotIn, capacity.OperatorExists, capacity.OperatorDoesNotExist:
		return r, nil
	case capacity.OperatorGt, capacity.OperatorLt, "Gte", "Lte":
	default:
		return r, fmt.Errorf("operator: %q is unknown", r.Operator)
	}
	bound, err := strconv.ParseUint(strings.Join(r.Values, ","), 10, 62)
	switch {
	case err != nil:
		return r, fmt.Errorf("values: %q: must be one whole number that is not negative", r.Values)
	case r.Operator == "Gte" && bound == 0:
		r.Operator = capacity.OperatorExists
		r.Values = nil
	case r.Operator == "Gte":
		r.Operator = capacity.OperatorGt
		r.Values = []string{strconv.FormatUint(bound-1, 10)}
	case r.Operator == "Lte":
		r.Operator = capacity.OperatorLt
		r.Values = []string{strconv.FormatUint(bound+1, 10)}
	}
	return r, nil
}

// OwnLabels returns the keys of the user's labels in the NodePool's template and requirements.
func (p *Pool) OwnLabels() (keys []string) {
	for _, r := range p.requirements {
		if !WellKnown(r.Key, p.Class) {
			keys = append(keys, r.Key)
		}
	}
	return keys
}

// Forbids reports whether the requirements exclude a node. ofType has the labels of its instance type, for those that the node lacks. A
// missing label of the user is ignored.
func (p *Pool) Forbids(node, ofType map[string]string) bool {
	return slices.ContainsFunc(p.requirements, func(r capacity.Requirement) bool {
		if _, has := node[r.Key]; has {
			return !r.Matches(node)
		}
		return WellKnown(r.Key, p.Class) && !r.Matches(ofType)
	})
}
