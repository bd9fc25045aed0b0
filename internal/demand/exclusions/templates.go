package exclusions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

// AnnotationOffering marks a template node. It has the name of the offering.
const AnnotationOffering = "drover.sh/template-of"

// maxTemplates bounds the template nodes of all offerings, but each offering may have minTemplates.
const maxTemplates, minTemplates = 8192, 8

// templates has a template node for each offering and domain.
type templates struct {
	// nodes are sorted by offering.
	nodes []template
	// domainKeys are the labels of domains, those with the fewest values first.
	domainKeys []string
	// partial: some offerings are only known by a summary, which describes no real node.
	partial bool
}

// template is a node that could be launched.
type template struct {
	offering *podneeds.Template
	info     fwk.NodeInfo
}

func (t template) labels() map[string]string { return t.info.Node().Labels }

// suits reports whether the node meets the rules of a profile that concern only the node itself.
func (t template) suits(p *podneeds.Profile) bool {
	return p.MatchesLabels(t.labels()) && podneeds.Tolerates(p.Tolerations, t.offering.Taints) && len(p.Resources.Lacking(t.offering.Room())) == 0
}

// templatesOf returns nil if there are no offerings.
func templatesOf(offered []*fleetv1alpha1.AvailableCapacity) *templates {
	if len(offered) == 0 {
		return nil
	}
	t := &templates{}
	values := map[string]int{}
	for _, ac := range slices.SortedFunc(slices.Values(offered), func(a, b *fleetv1alpha1.AvailableCapacity) int { return cmp.Compare(a.Name, b.Name) }) {
		offering := podneeds.TemplateOf(ac)
		if offering.Summary {
			t.partial = true
			continue
		}
		offering.Requirements = withoutAliases(offering.Requirements)
		for i, domain := range domainsOf(&offering, max(minTemplates, maxTemplates/len(offered))) {
			info := framework.NewNodeInfo()
			info.SetNode(nodeOf(&offering, fmt.Sprint("template-", ac.Name, "-", i), domain))
			t.nodes = append(t.nodes, template{offering: &offering, info: info})
		}
		for _, r := range offering.Requirements {
			if isDomain(r) {
				values[r.Key] = max(values[r.Key], len(r.Values))
			}
		}
	}
	t.domainKeys = slices.SortedFunc(maps.Keys(values), func(a, b string) int { return cmp.Or(values[a]-values[b], strings.Compare(a, b)) })
	return t
}

// withoutAliases removes the labels that repeat another one. They are no domains of their own.
func withoutAliases(all []capacity.Requirement) []capacity.Requirement {
	return slices.DeleteFunc(slices.Clone(all), func(r capacity.Requirement) bool {
		return slices.ContainsFunc(all, func(other capacity.Requirement) bool {
			return other.Key != r.Key && other.Key == wellknown.Standard(r.Key) && slices.Equal(other.Values, r.Values)
		})
	})
}

// isDomain reports whether a requirement of an offering lists the values of a label of its domains.
func isDomain(r capacity.Requirement) bool {
	return r.Operator == capacity.OperatorIn && r.Key != corev1.LabelInstanceTypeStable
}

// domainsOf returns the labels of the offering's domains. AvailableCapacity does not say which rack is in which zone, so these are all
// combinations. To stay within the limit, it leaves out the labels with the most values.
func domainsOf(offering *podneeds.Template, limit int) []labels.Set {
	domains := []labels.Set{nil}
	for _, r := range slices.SortedStableFunc(slices.Values(offering.Requirements), func(a, b capacity.Requirement) int { return len(a.Values) - len(b.Values) }) {
		if !isDomain(r) || len(domains)*len(r.Values) > limit {
			continue
		}
		var next []labels.Set
		for _, domain := range domains {
			for _, value := range r.Values {
				next = append(next, labels.Merge(domain, labels.Set{r.Key: value}))
			}
		}
		domains = next
	}
	return domains
}

// defaultPods is the kubelet's default limit of pods.
const defaultPods = 110

// nodeOf returns a Ready node without pods.
func nodeOf(offering *podneeds.Template, name string, domain labels.Set) *corev1.Node {
	all := wellknown.AddAliases(labels.Merge(offering.Labels, domain))
	all[corev1.LabelHostname] = name
	all[fleetv1alpha1.LabelProvisioned] = name
	all[fleetv1alpha1.LabelMachine] = name
	allocatable := corev1.ResourceList{corev1.ResourcePods: *resource.NewQuantity(defaultPods, resource.DecimalSI)}
	maps.Copy(allocatable, offering.Allocatable.List())
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: all, Annotations: map[string]string{AnnotationOffering: offering.Name}},
		Spec:       corev1.NodeSpec{Taints: offering.Taints},
		Status: corev1.NodeStatus{Capacity: allocatable, Allocatable: allocatable,
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
}
