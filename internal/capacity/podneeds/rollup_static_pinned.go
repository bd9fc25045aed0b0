package podneeds

import (
	"cmp"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/digest"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// This file finds the pinned pods: those that neither an offering nor a machine can run. No launch helps such a pod, and Drover never drains
// a static node. So the static nodes that can run it are reserved: see rollup_static_reserved.go.
//
// The result follows from the cluster's objects, so it is the same after a restart.

// systemPriority is that of system-cluster-critical, the lower one of Kubernetes' own PriorityClasses. Pods with these preempt other pods,
// so they need no reserved node.
const systemPriority = 2_000_000_000

// pinning has what the search for pinned pods needs, besides the pods and the volumes.
type pinning struct {
	offerings []offering
	// templates has the profiles of the pods that workloads will create.
	templates map[eviction.Workload]*Profile
}

// offering is a Template with the result of its method Room.
type offering struct {
	Template
	room capacity.Resources
}

// SetOfferings replaces the kinds of nodes that the autoscaler can launch. Without them, only the machines show which pods a launch would help.
func (r *Rollup) SetOfferings(templates []Template) {
	r.pinning.offerings = make([]offering, len(templates))
	for i, t := range templates {
		r.pinning.offerings[i] = offering{Template: t, room: t.Room()}
	}
}

// UpsertCronJob adds or updates a CronJob. It reads which nodes its pods can run on.
func (r *Rollup) UpsertCronJob(c *batchv1.CronJob) {
	r.pinning.setTemplate(eviction.Workload{Namespace: c.Namespace, Kind: "CronJob", Name: c.Name}, &c.Spec.JobTemplate.Spec.Template.Spec)
}

// DeleteCronJob removes a CronJob if it is known.
func (r *Rollup) DeleteCronJob(key types.NamespacedName) {
	r.pinning.setTemplate(eviction.Workload{Namespace: key.Namespace, Kind: "CronJob", Name: key.Name}, nil)
}

// setTemplate replaces the template of a workload. spec is nil for a deleted workload.
func (x *pinning) setTemplate(w eviction.Workload, spec *corev1.PodSpec) {
	delete(x.templates, w)
	if spec == nil || strings.HasPrefix(spec.PriorityClassName, "system-") {
		return
	}
	p := Profile{Resources: RequestsOf(spec), Tolerations: spec.Tolerations}
	p.setSets(canonicalSets(requirementSetsOf(spec)))
	if spec.NodeName != "" {
		p = p.WithRequirements(capacity.Requirement{Key: fieldNodeName, Operator: capacity.OperatorIn, Values: []string{spec.NodeName}})
	}
	x.templates[w] = new(p.WithDeviceTolerations())
}

// isOffered reports whether a new node could run a pod, as far as its labels, taints and size decide.
func (x *pinning) isOffered(p *Profile) bool {
	return slices.ContainsFunc(x.offerings, func(o offering) bool { return p.Resources.Fits(o.room) && o.Admits(*p) })
}

// candidate is a kind of pods that no offering can run. Exactly one of row, workload and claims says where it comes from.
type candidate struct {
	profile  *Profile
	row      *row
	workload eviction.Workload
	claims   []types.NamespacedName
}

// unofferedPods returns the pods that exist or are to be expected, and that no offering can run. These are the pods in any phase, the
// templates of the workloads without a Ready pod, and the pods that need a bound volume.
func (r *Rollup) unofferedPods() (all []candidate) {
	add := func(c candidate) {
		if c.profile.Priority < systemPriority && !r.pinning.isOffered(c.profile) {
			all = append(all, c)
		}
	}
	for _, w := range r.rows {
		add(candidate{profile: &w.profile, row: w})
	}
	for workload, profile := range r.pinning.templates {
		// Admission can change a pod, so a pod is better evidence than its template.
		if len(r.evictions.serving[workload]) == 0 {
			add(candidate{profile: profile, workload: workload})
		}
	}
	for _, c := range r.running.podsOfVolumes() {
		add(*c)
	}
	return all
}

// podsOfVolumes returns a candidate for each node affinity of bound volumes. It needs nothing else of a node.
func (s *running) podsOfVolumes() map[string]*candidate {
	tolerant := Profile{Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}}
	byAffinity := map[string]*candidate{}
	var key digest.Encoder
	for name, claim := range s.claims {
		if object := s.local.claims[claim]; object != nil && eviction.EndsWithItsPod(object) {
			continue
		}
		v := s.volumes[claim][name]
		if len(v.Requirements)+len(v.AnyOf) == 0 {
			continue
		}
		key = key[:0]
		encodeRequirements(&key, v.Requirements)
		for _, set := range v.AnyOf {
			encodeRequirements(&key, set)
		}
		c := byAffinity[string(key)]
		if c == nil {
			c = &candidate{profile: new(tolerant.WithVolumes([]Volume{v}))}
			byAffinity[string(key)] = c
		}
		c.claims = append(c.claims, claim)
	}
	return byAffinity
}

// describe names the object that a candidate comes from.
func (r *Rollup) describe(c candidate) string {
	switch {
	case c.workload.Kind != "":
		return c.workload.String()
	case c.row == nil:
		return "PersistentVolumeClaim " + slices.MinFunc(c.claims, compareNames).String()
	}
	var names []string
	for _, p := range r.pods {
		if p.row == c.row || p.countedIn() == c.row {
			names = append(names, "Pod "+p.key.String())
		}
	}
	slices.Sort(names)
	return cmp.Or(cmp.Or(names...), "a CapacityRequest or CapacityBuffer")
}
