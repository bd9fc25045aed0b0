package podneeds

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// check is one of the comparisons of a pod with a template, in their order.
type check int

const (
	checkLabels check = iota
	checkTaints
	checkSize
	checkTopology
)

// misfit has all that keeps a pod off the nodes of a template.
type misfit struct {
	template *Template
	unmet    []capacity.Requirement
	taints   []corev1.Taint
	lacking  []corev1.ResourceName
	// topologyKeys are labels that the pod spreads over, and that the nodes lack.
	topologyKeys []string
}

// noTemplate rejects pods that fit no template. The whole profile is compared, as a new node has to pass every filter. The
// message names the template that would fit after the smallest change to the pod, and all that has to change.
func noTemplate(p Profile, templates []Template, topologyLabelMissing bool) *Decision {
	if templates == nil {
		return nil
	}
	if len(templates) == 0 {
		return no(ReasonNoOffering, "no AvailableCapacity exists: the autoscaler offers no nodes at all")
	}
	for i := range templates {
		if templates[i].Admits(p) && templates[i].misfit(p, topologyLabelMissing).changes() == 0 {
			return nil
		}
	}
	misfits := make([]misfit, len(templates))
	for i := range templates {
		misfits[i] = templates[i].misfit(p, topologyLabelMissing)
	}
	nearest := slices.MinFunc(misfits, compareMisfits)
	reason, problem := nearest.problem()
	if slices.ContainsFunc(misfits, func(m misfit) bool { return m.firstFailed() > nearest.firstFailed() }) {
		problem = "no offering fits the pod"
	}
	message := problem + "; " + nearest.describe(p) + nearest.equals(misfits, p)
	// Only the user knows whether a smaller request or another offering is the smaller change.
	large := slices.DeleteFunc(misfits, func(m misfit) bool { return len(m.lacking) > 0 })
	if len(nearest.lacking) > 0 && len(large) > 0 {
		other := slices.MinFunc(large, compareMisfits)
		message += fmt.Sprintf("; %s is large enough, but %s", other.template.Name, other.details(p))
	}
	return &Decision{Reason: reason, Message: message}
}

func (t *Template) misfit(p Profile, topologyLabelMissing bool) misfit {
	m := misfit{template: t, unmet: t.nearestUnmet(p), lacking: p.Resources.Lacking(t.Room())}
	for i := range t.Taints {
		if !Tolerates(p.Tolerations, t.Taints[i:i+1]) {
			m.taints = append(m.taints, t.Taints[i])
		}
	}
	for _, s := range p.Spread {
		hard := s.WhenUnsatisfiable == corev1.DoNotSchedule
		if topologyLabelMissing && hard && !t.CouldMeet(capacity.Requirement{Key: s.TopologyKey, Operator: capacity.OperatorExists}) {
			m.topologyKeys = append(m.topologyKeys, s.TopologyKey)
		}
	}
	return m
}

// compareMisfits sorts the smallest change first. To do without a resource, such as a GPU, is the largest change.
func compareMisfits(a, b misfit) int {
	return cmp.Or(CompareBools(a.lacksResource(), b.lacksResource()), cmp.Compare(a.changes(), b.changes()),
		cmp.Compare(b.firstFailed(), a.firstFailed()), cmp.Compare(len(a.lacking), len(b.lacking)), cmp.Compare(b.amount(), a.amount()),
		cmp.Compare(a.template.Name, b.template.Name))
}

// changes counts what has to change in the pod: each requirement, each spread, the tolerations, and the requests.
func (m misfit) changes() int {
	return len(m.unmet) + len(m.topologyKeys) + min(len(m.taints), 1) + min(len(m.lacking), 1)
}

func (m misfit) lacksResource() bool {
	return slices.ContainsFunc(m.lacking, func(name corev1.ResourceName) bool { return m.template.Allocatable[name] == 0 })
}

// amount returns how much a node has of the first resource that is too small.
func (m misfit) amount() int64 {
	if len(m.lacking) == 0 {
		return 0
	}
	return m.template.Allocatable[m.lacking[0]]
}

func (m misfit) firstFailed() check {
	switch {
	case len(m.unmet) > 0:
		return checkLabels
	case len(m.taints) > 0:
		return checkTaints
	case len(m.lacking) > 0:
		return checkSize
	}
	return checkTopology
}

// problem returns the reason for the first failed check. The text is true if no template passes that check.
func (m misfit) problem() (reason, text string) {
	switch m.firstFailed() {
	case checkLabels:
		return ReasonNoOfferingMatches, "no offering meets the pod's node selector, affinity and volumes"
	case checkTaints:
		return ReasonNoOfferingTolerated, "the pod tolerates the taints of no offering that it could use"
	case checkSize:
		return ReasonNoOfferingLargeEnough, "no offering that the pod could use is large enough"
	}
	return ReasonNoOfferingHasTopology, "the pod has to be spread over " + strings.Join(m.topologyKeys, " and ") +
		", and no offering that it could use is labelled for that"
}

func (m misfit) describe(p Profile) string {
	if m.firstFailed() == checkTaints {
		return m.template.Name + " " + m.details(p)
	}
	return "the nearest, " + m.template.Name + ", " + m.details(p)
}

// equals names a few other templates that need only the same toleration. Templates have no stock, so the nearest one may be sold out.
func (m misfit) equals(misfits []misfit, p Profile) string {
	if m.firstFailed() != checkTaints || m.changes() > 1 {
		return ""
	}
	var names []string
	for _, other := range misfits {
		if other.template != m.template && other.changes() == 1 && other.details(p) == m.details(p) {
			names = append(names, other.template.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	const mostNamed = 3
	slices.Sort(names)
	return "; the same holds for " + strings.Join(names[:min(len(names), mostNamed)], ", ")
}

// details lists all that has to change, as the rest of a sentence about the template.
func (m misfit) details(p Profile) string {
	var parts []string
	if len(m.unmet) > 0 {
		parts = append(parts, "fails "+joined(m.unmet, capacity.Requirement.String))
	}
	if len(m.taints) > 0 {
		parts = append(parts, "carries "+joined(m.taints, func(t corev1.Taint) string { return t.ToString() })+" (add a toleration)")
	}
	if len(m.lacking) > 0 {
		asked := p.Resources.Strings()
		has := m.template.Allocatable.Strings()
		parts = append(parts, "has "+joined(m.lacking, func(r corev1.ResourceName) string {
			return fmt.Sprintf("%s of %s where the pod requests %s", cmp.Or(has[string(r)], "none"), r, asked[string(r)])
		}))
	}
	if len(m.topologyKeys) > 0 {
		parts = append(parts, "lacks the label "+strings.Join(m.topologyKeys, ", "))
	}
	return strings.Join(parts, ", and ")
}

func joined[T any](list []T, text func(T) string) string {
	texts := make([]string, len(list))
	for i := range list {
		texts[i] = text(list[i])
	}
	return strings.Join(texts, ", ")
}
