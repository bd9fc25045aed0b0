package simulate

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/internal/removal/drain"
)

// deployment is the controller of a Deployment, and of its ReplicaSets.
type deployment struct {
	w      *workload
	object *appsv1.Deployment
	// sets has the ReplicaSets, the newest last. There are several during a rolling update.
	sets []*replicaSet
	// replicas and rollouts are the workload's numbers at the last sync.
	replicas, rollouts int
}

type replicaSet struct {
	*revision
	object          *appsv1.ReplicaSet
	replicas, ready int
}

func newDeployment(w *workload) *deployment {
	object := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace(), Name: w.Name}}
	d := &deployment{w: w, object: object}
	object.Spec.Replicas = &w.replicas
	object.Spec.Template = w.Template
	object.Spec.Strategy.Type = w.Strategy
	w.store(object)
	// A scenario may describe a single ReplicaSet, and select its pods by this label.
	d.add(cmp.Or(w.Template.Labels[appsv1.DefaultDeploymentUniqueLabelKey], revisionHash(w.Name, 0)))
	return d
}

func (d *deployment) add(hash string) {
	object := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: d.w.namespace(), Name: d.w.Name + "-" + hash}}
	r := newRevision(object, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"), &d.w.Template,
		labels.Set{appsv1.DefaultDeploymentUniqueLabelKey: hash})
	object.Spec.Selector = &metav1.LabelSelector{MatchLabels: r.template.Labels}
	d.w.store(object)
	d.sets = append(d.sets, &replicaSet{revision: r, object: object})
}

func (d *deployment) sync() {
	if d.replicas != d.w.Replicas {
		d.w.c.rollup.UpsertDeployment(d.object) // its replicas change in place, without an event
	}
	if d.rollouts != d.w.rollouts {
		d.add(revisionHash(d.w.Name, d.w.rollouts))
	}
	newest := d.sets[len(d.sets)-1]
	switch {
	case d.w.Strategy == appsv1.RecreateDeploymentStrategyType:
		d.recreate()
	case len(d.sets) == 1:
		newest.replicas = d.w.Replicas
	default:
		if d.replicas != d.w.Replicas {
			d.resize()
		}
		d.roll()
	}
	d.replicas = d.w.Replicas
	d.rollouts = d.w.rollouts
	d.sets = slices.DeleteFunc(d.sets, func(s *replicaSet) bool {
		d.w.scale(s.revision, s.replicas)
		if s == newest || s.replicas > 0 {
			return false
		}
		d.w.c.objects.remove(s.object)
		d.w.touch()
		return true
	})
}

// recreate deletes all old pods, and lets the newest ReplicaSet start its pods when they have stopped.
func (d *deployment) recreate() {
	for _, s := range d.sets {
		s.replicas = 0
	}
	newest := d.sets[len(d.sets)-1]
	if !slices.ContainsFunc(d.w.pods, func(p *pod) bool { return p.revision != newest.revision }) {
		newest.replicas = d.w.Replicas
	}
}

// limits returns how many pods may exist during a rolling update, and how many have to be Ready. maxSurge is 25% rounded up, and
// maxUnavailable 25% rounded down.
func (d *deployment) limits() (most, least int) {
	n := d.w.Replicas
	return n + (n+3)/4, n - n/4
}

func (d *deployment) total() (replicas int) {
	for _, s := range d.sets {
		replicas += s.replicas
	}
	return replicas
}

// resize scales the ReplicaSets in proportion to their sizes, if the Deployment is scaled during a rolling update.
func (d *deployment) resize() {
	before := d.total()
	if before == 0 {
		return
	}
	after, _ := d.limits()
	largest := slices.MaxFunc(d.sets, func(a, b *replicaSet) int { return a.replicas - b.replicas })
	if largest.replicas == before {
		after = d.w.Replicas // the update has not begun
	}
	for _, s := range d.sets {
		s.replicas = s.replicas * after / before
	}
	largest.replicas += after - d.total()
}

// roll takes a step of a rolling update: the newest ReplicaSet grows and the others shrink, as far as the limits allow.
func (d *deployment) roll() {
	old := d.sets[:len(d.sets)-1]
	newest := d.sets[len(d.sets)-1]
	most, least := d.limits()
	newest.replicas = min(d.w.Replicas, newest.replicas+max(0, most-d.total()))
	spare := -least // Ready pods that may be deleted
	for _, s := range d.sets {
		s.ready = 0
		for _, p := range d.w.pods {
			s.ready += count(p.revision == s.revision && p.phase == ready && !drain.Released(p.Pod))
		}
		s.ready = min(s.ready, s.replicas)
		spare += s.ready
	}
	// Old pods that are not Ready go first, but only as many as new pods have become Ready.
	allowed := d.total() - least - (newest.replicas - newest.ready)
	for _, s := range old {
		n := max(0, min(allowed, s.replicas-s.ready))
		s.replicas -= n
		allowed -= n
	}
	for _, s := range old {
		n := max(0, min(spare, s.replicas))
		s.replicas -= n
		spare -= n
	}
}
