// Package podsets turns a Workload and a choice of flavors into pod sets that can be placed on nodes: what each pod needs, how many pods
// there are, and which of them have to share a domain. The admission check, the ProvisioningRequest class and the dispatcher use it.
//
// It does no I/O and decides nothing. Start reading at Read.
package podsets

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// Set is a pod set of a workload in its flavors.
type Set struct {
	// PodSet has the pod's own needs, the labels and tolerations of its flavors, and its topology.
	nodefit.PodSet
	// Own are the requests of the template itself, without what only Kueue's resource usage has.
	Own capacity.Resources
	// NodeLabels are the labels that its flavors select.
	NodeLabels map[string]string
	// Template and Assignment are what the set was read from. They must not be changed.
	Template   *corev1.PodTemplateSpec
	Assignment *kueue.PodSetAssignment
}

// Read returns the pod sets that have an assignment, in the order of the workload. The assignments may come from status.admission or any others;
// only their Name is required. flavors has the ResourceFlavors by name, and one that is missing selects no nodes.
//
// Pod sets that have to share a domain, such as the leader and the workers of a LeaderWorkerSet, have the same Profile.Group.
func Read(wl *kueue.Workload, assignments []kueue.PodSetAssignment, flavors map[string]*kueue.ResourceFlavor, devices demand.Devices) []Set {
	var sets []Set
	for i := range wl.Spec.PodSets {
		spec := &wl.Spec.PodSets[i]
		j := slices.IndexFunc(assignments, func(a kueue.PodSetAssignment) bool { return a.Name == spec.Name })
		if j < 0 {
			continue
		}
		a := &assignments[j]
		template := spec.Template
		template.Spec = CheckedSpec(wl, spec, template.Spec, HasTopology(a, flavors))
		pod := demand.PodOf(wl.Namespace, &template, devices)
		set := Set{
			PodSet:   nodefit.PodSet{Name: string(spec.Name), Profile: podneeds.ProfileOfPod(pod), Count: ptr.Deref(a.Count, spec.Count)},
			Template: &template, Assignment: a, NodeLabels: map[string]string{},
		}
		set.Own = set.Profile.Resources.Clone()
		set.Profile.Priority = ptr.Deref(wl.Spec.Priority, set.Profile.Priority)
		set.addUsage()
		set.addFlavors(flavors)
		set.Count = min(set.Count, Wanted(wl, spec))
		if t := TopologyOf(spec.TopologyRequest, pod.Annotations); t.Required() {
			// Use a group of the workload, as its pods do not exist yet.
			t.Apply(&set.PodSet, wl.Namespace+"/workload/"+wl.Name+"/", set.Name)
		}
		sets = append(sets, set)
	}
	return sets
}

// Named returns a pod set of the workload; nil if there is none, or if wl is nil.
func Named(wl *kueue.Workload, name string) *kueue.PodSet {
	if wl == nil {
		return nil
	}
	i := slices.IndexFunc(wl.Spec.PodSets, func(s kueue.PodSet) bool { return string(s.Name) == name })
	if i < 0 {
		return nil
	}
	return &wl.Spec.PodSets[i]
}

// LacksClass reports whether pods have claims, and none of their DeviceClasses exists.
func LacksClass(p *podneeds.Profile) bool { return p.Devices != nil && len(p.Devices.Counts) == 0 }

// charged are the resources that LimitRanges and RuntimeClasses may add to a pod.
var charged = map[corev1.ResourceName]bool{
	corev1.ResourceCPU: true, corev1.ResourceMemory: true, corev1.ResourceEphemeralStorage: true,
}

// addUsage raises the requests to Kueue's resource usage, which includes defaults of LimitRanges and the overhead of RuntimeClasses. It
// leaves out resources that exist only in the quota (transformations, device classes) and that no node has. The devices of claims stay as
// they are, as Kueue may charge several classes under one name.
func (s *Set) addUsage() {
	pods := int64(max(s.Count, 1))
	for name, v := range capacity.ResourcesOf(s.Assignment.ResourceUsage) {
		if claims := s.Profile.Devices; claims != nil && claims.Counts[name] > 0 {
			continue
		}
		if each, asked := s.Profile.Resources[name]; asked || charged[name] {
			s.Profile.Resources[name] = max(each, (v+pods-1)/pods)
		}
	}
}

func (s *Set) addFlavors(flavors map[string]*kueue.ResourceFlavor) {
	for _, resource := range slices.Sorted(maps.Keys(s.Assignment.Flavors)) {
		flavor := flavors[string(s.Assignment.Flavors[resource])]
		if flavor == nil {
			continue
		}
		maps.Copy(s.NodeLabels, flavor.Spec.NodeLabels)
		s.Profile = Select(s.Profile, flavor.Spec.NodeLabels)
		s.Profile.Tolerations = append(s.Profile.Tolerations, flavor.Spec.Tolerations...)
	}
	s.Profile = s.Profile.Canonical()
}

// ForRoom returns the sets that have pods, for placement on nodes. Each group has all of its pods as MinCount.
func ForRoom(sets []Set) []nodefit.PodSet {
	var out []nodefit.PodSet
	for i := range sets {
		if sets[i].Count > 0 {
			out = append(out, sets[i].PodSet)
		}
	}
	AllOrNone(out)
	return out
}

// Stages says which pod sets of a workload run one after another.
type Stages struct {
	// Sets has the names of those that have to run at the same time, in the order of their starts.
	Sets [][]string
	// Awaited are those whose completion another one awaits. The others may run to the end.
	Awaited []string
}
