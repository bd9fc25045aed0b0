// Package nodepool reads Karpenter's NodePools, for the autoscaler and for `kubectl drover plan`. It does no I/O.
//
// Start reading at Parse, and then at Pool.Offerings.
package nodepool

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// LimitTakenOver is the entry that the autoscaler adds to the limits of a NodePool, with the value -1. Every instance type has 0 of
// this resource, which exceeds the limit. So Karpenter launches no node for the NodePool, and the user's own limits stay as they are.
const LimitTakenOver = fleetv1alpha1.AnnotationTakenOver

const staticNote = "spec.replicas: Drover does not manage a NodePool with a fixed number of nodes"

// Pool is a NodePool.
type Pool struct {
	Name  string
	Class configv1alpha1.NodeClassReference
	// Static: the NodePool has a fixed number of replicas. It has no offerings.
	Static bool
	// Notes name the fields that Drover cannot honour.
	Notes []string

	labels       map[string]string
	taints       []corev1.Taint
	requirements []capacity.Requirement
	minValues    map[string]int32
	weight       int32
	group        provider.NodeGroup
	// repairBudgets are those that apply to the node repair of Karpenter 1.15.
	repairBudgets []configv1alpha1.DisruptionBudget
}

// spec has all fields of a NodePool's spec that Drover knows.
type spec struct {
	Template struct {
		Metadata struct {
			Labels      map[string]string `json:"labels"`
			Annotations map[string]string `json:"annotations"`
		} `json:"metadata"`
		Spec struct {
			Taints                 []corev1.Taint                    `json:"taints"`
			StartupTaints          []corev1.Taint                    `json:"startupTaints"`
			Requirements           []requirement                     `json:"requirements"`
			NodeClassRef           configv1alpha1.NodeClassReference `json:"nodeClassRef"`
			TerminationGracePeriod string                            `json:"terminationGracePeriod"`
			ExpireAfter            string                            `json:"expireAfter"`
		} `json:"spec"`
	} `json:"template"`
	Disruption disruption                  `json:"disruption"`
	Limits     map[corev1.ResourceName]any `json:"limits"`
	Weight     int32                       `json:"weight"`
	Replicas   *int64                      `json:"replicas"`
}

type disruption struct {
	ConsolidateAfter    string   `json:"consolidateAfter"`
	ConsolidationPolicy string   `json:"consolidationPolicy"`
	Budgets             []budget `json:"budgets"`
}

type budget struct {
	configv1alpha1.DisruptionBudget `json:",inline"`
	Reasons                         []string `json:"reasons"`
}

// Parse reads a NodePool of karpenter.sh/v1. It may be from a file, without the defaults of the API server.
func Parse(object *unstructured.Unstructured) (*Pool, error) {
	p := &Pool{Name: object.GetName()}
	if err := p.read(object); err != nil {
		return nil, fmt.Errorf("NodePool %s: %w", p.Name, err)
	}
	return p, nil
}

func (p *Pool) read(object *unstructured.Unstructured) error {
	var in struct {
		Spec spec `json:"spec"`
	}
	err := runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(map[string]any{"spec": object.Object["spec"]}, &in, true)
	if unknown, is := runtime.AsStrictDecodingError(err); is {
		for _, field := range unknown.Errors() {
			p.note("%v: Drover plans without it", field)
		}
	} else if err != nil {
		return fmt.Errorf("spec: %w", err)
	}
	s := &in.Spec
	template := &in.Spec.Template.Spec
	p.Class = template.NodeClassRef
	p.labels = s.Template.Metadata.Labels
	p.taints = template.Taints
	p.weight = s.Weight
	if p.Class.Group == "" || p.Class.Kind == "" || p.Class.Name == "" {
		return fmt.Errorf("spec.template.spec.nodeClassRef: %+v: group, kind and name are required", p.Class)
	}
	p.Static = s.Replicas != nil
	if p.Static {
		p.note(staticNote)
	}
	p.group = provider.NodeGroup{Name: "NodePool " + p.Name, Requirements: []capacity.Requirement{equals(LabelNodePool, p.Name)},
		Limits: capacity.Resources{}}
	delete(s.Limits, LimitTakenOver)
	for name, value := range s.Limits {
		limit, err := fleetv1alpha1.ParseQuantity(fmt.Sprint(value))
		if err != nil {
			return fmt.Errorf("spec.limits[%s]: %q is not a quantity", name, fmt.Sprint(value))
		}
		p.group.Limits[name] = capacity.ResourcesOf(corev1.ResourceList{name: limit})[name] // also a limit of 0
	}
	if err := p.readRequirements(template.Requirements); err != nil {
		return err
	}
	return p.readDisruption(s.Disruption)
}

// causes are the removals that each of Karpenter's disruption reasons stands for.
var causes = map[string][]capacity.RemovalCause{
	"Empty":         {capacity.RemovalSurplus},
	"Underutilized": {capacity.RemovalConsolidated},
	"Drifted":       {capacity.RemovalReplaced},
}

func (p *Pool) readDisruption(d disruption) (err error) {
	switch d.ConsolidationPolicy {
	case "", "WhenEmptyOrUnderutilized", "Balanced":
	case "WhenEmpty":
		p.group.OnlyEmpty = true
	default:
		p.group.OnlyEmpty = true
		p.note("spec.disruption.consolidationPolicy: %q is unknown: Drover removes only empty nodes", d.ConsolidationPolicy)
	}
	p.group.NeverConsolidate = d.ConsolidateAfter == "Never"
	if !p.group.NeverConsolidate {
		if p.group.ConsolidateAfter, err = time.ParseDuration(cmp.Or(d.ConsolidateAfter, "0s")); err != nil {
			return fmt.Errorf("spec.disruption.consolidateAfter: %w", err)
		}
	}
	if d.Budgets == nil {
		d.Budgets = []budget{{DisruptionBudget: configv1alpha1.DisruptionBudget{Nodes: intstr.FromString("10%")}}}
	}
	for i, b := range d.Budgets {
		out := provider.Budget{DisruptionBudget: b.DisruptionBudget}
		out.Nodes = intstr.Parse(b.Nodes.String()) // Karpenter has numbers as strings
		if _, err := cron.ParseStandard(b.Schedule); b.Schedule != "" && (err != nil || b.Duration == nil) {
			out.DisruptionBudget = configv1alpha1.DisruptionBudget{}
			p.note("spec.disruption.budgets[%d].schedule: %q is invalid or has no duration: the budget allows no disruption", i, b.Schedule)
		}
		for _, reason := range b.Reasons {
			if causes[reason] == nil && reason != reasonUnhealthy {
				p.note("spec.disruption.budgets[%d].reasons: %q is unknown: Drover removes no node for this reason", i, reason)
			}
			out.Causes = append(out.Causes, causes[reason]...)
		}
		if len(b.Reasons) == 0 || len(out.Causes) > 0 {
			p.group.Budgets = append(p.group.Budgets, out)
		}
		if len(b.Reasons) == 0 || b.namesUnhealthy() {
			p.repairBudgets = append(p.repairBudgets, out.DisruptionBudget)
		}
	}
	// Before Karpenter 1.15, a budget without reasons limits no repair. Only the new reason shows that the NodePool was written for 1.15.
	if slices.ContainsFunc(d.Budgets, budget.namesUnhealthy) {
		p.group.RepairBudgets = p.repairBudgets
	}
	return nil
}

func (p *Pool) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

// ClassLabel returns the key of the label that names the node class of a node.
func ClassLabel(class configv1alpha1.NodeClassReference) string {
	return class.Group + "/" + strings.ToLower(class.Kind)
}

// Weight returns spec.weight.
func (p *Pool) Weight() int32 { return p.weight }

// HasMinValues reports whether a requirement has minValues that Drover follows.
func (p *Pool) HasMinValues() bool { return len(p.minValues) > 0 }

// AllowsCapacityType reports whether the requirements allow a capacity type, such as spot.
func (p *Pool) AllowsCapacityType(capacityType string) bool {
	labels := map[string]string{LabelCapacityType: capacityType}
	for _, r := range p.requirements {
		if r.Key == LabelCapacityType && !r.Matches(labels) {
			return false
		}
	}
	return true
}
