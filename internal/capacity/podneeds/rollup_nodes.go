package podneeds

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

type node struct {
	name        string
	known       bool
	doNotDrain  bool
	draining    bool
	cordoned    bool
	ready       bool // and not being deleted
	retiring    bool
	avoided     bool // it has a PreferNoSchedule taint
	labels      map[string]string
	taints      []corev1.Taint
	allocatable corev1.ResourceList
	features    []string // its status.declaredFeatures
	created     time.Time
	pods        map[types.NamespacedName]*pod
	// isManaged is IsManaged of the labels. Each survey asks that for the node of each pod.
	isManaged bool
	// survey is its part of the last SurveyAt. It is nil after a change of the node or its pods.
	survey *nodeSurvey
	// room is the result of free. It is nil after such a change, too.
	room capacity.Resources
	// holdsTemplates: its pods would also fit if those that have shrunk had the size of their templates. It is valid while sized is set.
	holdsTemplates, sized bool
}

func (n *node) invalidate() {
	n.survey = nil
	n.room = nil
	n.sized = false
}

func (n *node) managed() bool { return n != nil && n.isManaged }

func (n *node) lost() bool { return n.managed() && !n.known }

func (n *node) static() bool { return n.known && !n.managed() }

// UpsertNode adds or updates a node. Of the status, it reads only the allocatable resources, the declared features and the condition Ready.
func (r *Rollup) UpsertNode(n *corev1.Node) {
	known := r.node(n.Name)
	known.allocatable = n.Status.Allocatable
	if ready := IsReady(n) && n.DeletionTimestamp == nil; ready != known.ready {
		known.ready = ready
		r.mirrorPods.invalidate()
	}
	if len(r.features) > 0 && (!slices.Equal(known.features, n.Status.DeclaredFeatures) || !known.created.Equal(n.CreationTimestamp.Time)) {
		r.version++
	}
	known.features = n.Status.DeclaredFeatures
	known.created = n.CreationTimestamp.Time
	known.invalidate()
	if protected := DoNotDrainReason(n) != ""; protected != known.doNotDrain {
		known.doNotDrain = protected
		r.version++
	}
	if known.cordoned != n.Spec.Unschedulable {
		known.cordoned = n.Spec.Unschedulable
		for _, p := range known.pods {
			r.recount(p.owner)
		}
	}
	taints := n.Spec.Taints
	known.retiring = slices.ContainsFunc(taints, func(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintRetiring })
	known.avoided = slices.ContainsFunc(taints, isPreference)
	if known.avoided {
		taints = slices.DeleteFunc(slices.Clone(taints), isPreference)
	}
	r.setNode(known, true, n.Labels, taints)
}

// DeleteNode removes a node if it is known. Pods that are still bound to it stop counting.
func (r *Rollup) DeleteNode(name string) {
	if n := r.nodes[name]; n != nil {
		r.setNode(n, false, nil, nil)
		r.dropNode(n)
	}
}

// LoseNode is DeleteNode for a node that was deleted from its cluster. Kubernetes deletes its pods about a minute later, and only then do their
// controllers replace them. So if the node was managed, pods with a controller count until they are gone, which a count from scratch would not show.
func (r *Rollup) LoseNode(name string) {
	n := r.nodes[name]
	if !n.managed() {
		r.DeleteNode(name)
		return
	}
	r.setNode(n, false, map[string]string{fleetv1alpha1.LabelProvisioned: ""}, nil)
	r.dropNode(n)
}

func (r *Rollup) setNode(n *node, known bool, labels map[string]string, taints []corev1.Taint) {
	managed := n.managed()
	static := n.static()
	lost := n.lost()
	changed := n.known != known || !maps.Equal(n.labels, labels) || !slices.EqualFunc(n.taints, taints, sameTaint)
	n.known = known
	n.labels = labels
	n.isManaged = IsManaged(labels)
	n.taints = taints
	r.attempts.setNode(n)
	n.draining = n.managed() && slices.ContainsFunc(taints, func(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintReclaiming })
	r.daemons.changePending(changed && len(r.daemons.pending) > 0)
	if managed != n.managed() || lost != n.lost() {
		for _, p := range n.pods {
			r.recount(p.owner)
		}
	}
	if changed && (static || n.static()) {
		clear(r.views.byID)
	}
	if changed {
		r.mirrorPods.invalidate()
		for _, p := range n.pods {
			r.evictions.listings.forget(p.terms.Workload)
		}
	}
	if changed && (r.NeedsSurvey() || len(r.sets.byID)+len(r.features) > 0) {
		r.version++
	}
}

// isPreference reports whether a taint keeps no pod away. Such a taint, like that of a retiring node, is no reason for a new roll-up.
func isPreference(t corev1.Taint) bool { return t.Effect == corev1.TaintEffectPreferNoSchedule }

func sameTaint(a, b corev1.Taint) bool {
	return a.Key == b.Key && a.Value == b.Value && a.Effect == b.Effect
}
