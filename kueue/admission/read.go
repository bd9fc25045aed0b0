package admission

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/demand"
	"github.com/drover-sh/drover/kueue/internal/booking"
)

// check is an AdmissionCheck of our controller with its parameters.
type check struct {
	object *kueue.AdmissionCheck
	config fleetv1alpha1.CapacityCheckConfigSpec
	// problem is why the parameters are invalid.
	problem string
}

// cluster is the input of one pass.
type cluster struct {
	*booking.Cluster
	checks  []*check
	hints   []Hint
	flavors map[string]*kueue.ResourceFlavor
	queues  map[string]*kueue.ClusterQueue
}

func (c *cluster) check(name string) *check {
	i := slices.IndexFunc(c.checks, func(k *check) bool { return k.object.Name == name })
	return c.checks[i]
}

// readCluster adds the checks, hints, flavors and queues to what both controllers read.
func readCluster(ctx context.Context, reader client.Reader, in *booking.Cluster) (*cluster, error) {
	var (
		checks  kueue.AdmissionCheckList
		flavors kueue.ResourceFlavorList
		queues  kueue.ClusterQueueList
	)
	if err := booking.List(ctx, reader, []client.ObjectList{&checks, &flavors, &queues}); err != nil {
		return nil, err
	}
	c := &cluster{Cluster: in, flavors: map[string]*kueue.ResourceFlavor{}, queues: map[string]*kueue.ClusterQueue{}}
	for i := range checks.Items {
		if checks.Items[i].Spec.ControllerName != ControllerName {
			continue
		}
		k := &check{object: &checks.Items[i]}
		var err error
		if k.config, k.problem, err = readParameters(ctx, reader, k.object.Spec.Parameters); err != nil {
			return nil, fmt.Errorf("reading the parameters of AdmissionCheck %s: %w", k.object.Name, err)
		}
		c.checks = append(c.checks, k)
	}
	for i := range c.Available {
		if c.Available[i].DeletionTimestamp == nil {
			c.hints = append(c.hints, HintOf(&c.Available[i], c.Daemons))
		}
	}
	for i := range flavors.Items {
		c.flavors[flavors.Items[i].Name] = &flavors.Items[i]
	}
	for i := range queues.Items {
		c.queues[queues.Items[i].Name] = &queues.Items[i]
	}
	return c, nil
}

// readParameters reads a check's configuration. An invalid reference is returned as a problem of the check, not as an error of the pass.
func readParameters(ctx context.Context, reader client.Reader, ref *kueue.AdmissionCheckParametersReference,
) (spec fleetv1alpha1.CapacityCheckConfigSpec, problem string, err error) {
	var config fleetv1alpha1.CapacityCheckConfig
	switch {
	case ref == nil:
	case ref.APIGroup != fleetv1alpha1.GroupName || ref.Kind != "CapacityCheckConfig":
		problem = fmt.Sprintf("parameters: %s %q of group %q is not a CapacityCheckConfig of group %s",
			ref.Kind, ref.Name, ref.APIGroup, fleetv1alpha1.GroupName)
	default:
		err = reader.Get(ctx, client.ObjectKey{Name: ref.Name}, &config)
		if apierrors.IsNotFound(err) {
			problem, err = fmt.Sprintf("parameters: there is no CapacityCheckConfig %q", ref.Name), nil
		}
	}
	return config.Spec.WithDefaults(), problem, err
}

func (c *cluster) workload(wl *kueue.Workload, k *check, state *kueue.AdmissionCheckState) Workload {
	w := Workload{
		Key: booking.KeyOf(checkID(k.object.Name), wl.UID), UID: wl.UID, Name: wl.Namespace + "/" + wl.Name,
		Priority: ptr.Deref(wl.Spec.Priority, 0), Queued: wl.CreationTimestamp.Time,
		Retries: max(ptr.Deref(state.RetryCount, 0), retriesOf(wl)), Config: k.config,
		Running: apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted),
	}
	if cond := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadQuotaReserved); cond != nil {
		w.Reserved = cond.LastTransitionTime.Time
	}
	onFlavors := c.onFlavors(string(wl.Status.Admission.ClusterQueue), k.object.Name)
	for i := range wl.Spec.PodSets {
		set := &wl.Spec.PodSets[i]
		j := slices.IndexFunc(wl.Status.Admission.PodSetAssignments, func(a kueue.PodSetAssignment) bool { return a.Name == set.Name })
		if j < 0 {
			continue
		}
		out := c.podSet(wl, set, &wl.Status.Admission.PodSetAssignments[j], onFlavors)
		out.reserve(wl, k.object.Name)
		w.PodSets = append(w.PodSets, out)
	}
	return w
}

// reserve records the updates of other checks: Kueue rejects a workload for good if two checks set the same key.
func (p *PodSet) reserve(wl *kueue.Workload, check string) {
	for i := range wl.Status.AdmissionChecks {
		s := &wl.Status.AdmissionChecks[i]
		if string(s.Name) == check {
			continue
		}
		for _, u := range s.PodSetUpdates {
			if string(u.Name) == p.Name {
				maps.Copy(p.Pinned, u.NodeSelector)
				maps.Copy(p.Annotated, u.Annotations)
			}
		}
	}
}

// onFlavors returns the flavors for which a queue uses the check; none: all.
func (c *cluster) onFlavors(queue, check string) []kueue.ResourceFlavorReference {
	cq := c.queues[queue]
	if cq == nil || cq.Spec.AdmissionChecksStrategy == nil {
		return nil
	}
	for _, rule := range cq.Spec.AdmissionChecksStrategy.AdmissionChecks {
		if string(rule.Name) == check {
			return rule.OnFlavors
		}
	}
	return nil
}

func (c *cluster) podSet(wl *kueue.Workload, set *kueue.PodSet, a *kueue.PodSetAssignment,
	onFlavors []kueue.ResourceFlavorReference) PodSet {
	profile := capacity.ProfileOfPod(demand.PodOf(wl.Namespace, &set.Template, c.Devices))
	profile.Priority = ptr.Deref(wl.Spec.Priority, profile.Priority)
	out := PodSet{
		Name: string(set.Name), Count: ptr.Deref(a.Count, set.Count), Concerned: len(onFlavors) == 0,
		Own: profile.Resources.Clone(), Pinned: map[string]string{}, Annotated: map[string]string{},
	}
	maps.Copy(out.Pinned, set.Template.Spec.NodeSelector)
	maps.Copy(out.Annotated, set.Template.Annotations)
	// Kueue's resource usage includes defaults of LimitRanges and the overhead of RuntimeClasses, but also resources that
	// exist only in the quota (transformations, device classes) and that no node has.
	for name, v := range capacity.ResourcesOf(a.ResourceUsage) {
		if _, asked := profile.Resources[name]; !asked && !charged[name] {
			continue
		}
		each := (v + int64(max(out.Count, 1)) - 1) / int64(max(out.Count, 1))
		profile.Resources[name] = max(profile.Resources[name], each)
	}
	var reqs []capacity.Requirement
	for _, resource := range slices.Sorted(maps.Keys(a.Flavors)) {
		name := a.Flavors[resource]
		out.Concerned = out.Concerned || slices.Contains(onFlavors, name)
		flavor := c.flavors[string(name)]
		if flavor == nil {
			continue
		}
		out.Selected = out.Selected || len(flavor.Spec.NodeLabels) > 0
		for key, value := range flavor.Spec.NodeLabels {
			out.Pinned[key] = value
			reqs = append(reqs, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}})
		}
		profile.Tolerations = append(profile.Tolerations, flavor.Spec.Tolerations...)
	}
	if t := set.TopologyRequest; t != nil && t.Required != nil {
		// Use a group of the workload, as its pods do not exist yet.
		profile.Group = &capacity.Group{
			Name:        wl.Namespace + "/workload/" + wl.Name + "/" + string(set.Name),
			TopologyKey: *t.Required,
		}
	}
	out.Profile = profile.WithRequirements(reqs...)
	name, _ := dominant(out.Profile.Resources)
	out.Flavor = string(a.Flavors[name])
	if out.Flavor == "" && len(a.Flavors) > 0 {
		out.Flavor = string(a.Flavors[slices.Sorted(maps.Keys(a.Flavors))[0]])
	}
	out.Extra = extraTolerations(&out, c.hints)
	return out
}

// charged are the resources that LimitRanges and RuntimeClasses may add to a pod.
var charged = map[corev1.ResourceName]bool{
	corev1.ResourceCPU: true, corev1.ResourceMemory: true, corev1.ResourceEphemeralStorage: true,
}
