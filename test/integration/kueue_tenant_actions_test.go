package integration

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/kueue/admission"
)

const gpusPerNode = 8

// stocks has the stock by "zone" or "zone/rack".
type stocks map[string]int32

func gpuOffering(name string, cost float64, stock stocks) configv1alpha1.Offering {
	o := configv1alpha1.Offering{
		Name: name, Cost: cost,
		Allocatable: map[string]string{"cpu": "64", "memory": "512Gi", "nvidia.com/gpu": fmt.Sprint(gpusPerNode)},
	}
	for _, domain := range slices.Sorted(maps.Keys(stock)) {
		o.Domains = append(o.Domains, configv1alpha1.OfferingDomain{Name: domain, Stock: stock[domain]})
	}
	return o
}

// offer replaces the tenant's offerings, and waits until the autoscaler has read them.
func (n *tenant) offer(offerings ...configv1alpha1.Offering) {
	n.t.Helper()
	// No count changes if a stock shrinks while all of it is in use. So an offering that no flavor selects marks each revision.
	n.revision++
	own := []configv1alpha1.Offering{gpuOffering(fmt.Sprint(n.ns, "-revision-", n.revision), 1000, stocks{"a": 1})}
	for _, o := range offerings {
		o.Name = n.ns + "-" + o.Name
		o.Labels = map[string]string{tenantLabel: n.ns}
		own = append(own, o)
	}
	n.writeOfferings(own)
	eventually(n.t, "each offering has an AvailableCapacity", func(context.Context) (bool, string) {
		var hints fleetv1alpha1.AvailableCapacityList
		n.read(&hints)
		for _, o := range own {
			if !slices.ContainsFunc(hints.Items, func(hint fleetv1alpha1.AvailableCapacity) bool { return hint.Name == o.Name }) {
				return false, "none for " + o.Name
			}
		}
		return true, ""
	})
}

func (n *tenant) writeOfferings(own []configv1alpha1.Offering) {
	n.t.Helper()
	c := n.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offerings[n.ns] = own
	all := configv1alpha1.OfferingList{TypeMeta: metav1.TypeMeta{APIVersion: "config.drover.sh/v1alpha1", Kind: "OfferingList"}}
	for _, name := range slices.Sorted(maps.Keys(c.offerings)) {
		all.Offerings = append(all.Offerings, c.offerings[name]...)
	}
	text, err := yaml.Marshal(all)
	if err != nil {
		n.t.Fatal(err)
	}
	n.fleet.setOfferings(n.t, string(text))
}

// queueOption changes a ClusterQueue and its only flavor before they are created.
type queueOption func(*kueue.ClusterQueueSpec, *kueue.ResourceFlavorSpec)

// addQueue creates a queue whose flavor has all offerings of the tenant. Without options, it has ample quota and no check. Jobs go to the
// one with the name "queue" by default.
func (n *tenant) addQueue(name string, options ...queueOption) {
	n.t.Helper()
	meta := metav1.ObjectMeta{Name: n.ns + "-" + name}
	flavor := &kueue.ResourceFlavor{ObjectMeta: meta, Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{tenantLabel: n.ns}}}
	cq := &kueue.ClusterQueue{ObjectMeta: meta, Spec: kueue.ClusterQueueSpec{
		NamespaceSelector: &metav1.LabelSelector{},
		ResourceGroups: []kueue.ResourceGroup{{
			CoveredResources: []corev1.ResourceName{"nvidia.com/gpu", corev1.ResourceCPU},
			Flavors: []kueue.FlavorQuotas{{Name: kueue.ResourceFlavorReference(flavor.Name), Resources: []kueue.ResourceQuota{
				{Name: "nvidia.com/gpu", NominalQuota: resource.MustParse("512")},
				{Name: corev1.ResourceCPU, NominalQuota: resource.MustParse("512")},
			}}},
		}},
	}}
	for _, option := range options {
		option(&cq.Spec, &flavor.Spec)
	}
	n.create(flavor, cq, &kueue.LocalQueue{
		ObjectMeta: metav1.ObjectMeta{Namespace: n.ns, Name: name},
		Spec:       kueue.LocalQueueSpec{ClusterQueue: kueue.ClusterQueueReference(cq.Name)},
	})
}

func strictFIFO(cq *kueue.ClusterQueueSpec, _ *kueue.ResourceFlavorSpec) {
	cq.QueueingStrategy = kueue.StrictFIFO
}

func preempting(cq *kueue.ClusterQueueSpec, _ *kueue.ResourceFlavorSpec) {
	cq.Preemption = &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}
}

// reclaiming has to come after preempting.
func reclaiming(policy kueue.PreemptionPolicy) queueOption {
	return func(cq *kueue.ClusterQueueSpec, _ *kueue.ResourceFlavorSpec) {
		cq.Preemption = cmp.Or(cq.Preemption, &kueue.ClusterQueuePreemption{})
		cq.Preemption.ReclaimWithinCohort = policy
	}
}

// inCohort is a queueOption for the tenant's cohort, whose members use the flavor of the queue with the name "queue".
func (n *tenant) inCohort(cq *kueue.ClusterQueueSpec, _ *kueue.ResourceFlavorSpec) {
	cq.CohortName = kueue.CohortReference(n.ns)
	cq.ResourceGroups[0].Flavors[0].Name = kueue.ResourceFlavorReference(n.ns + "-queue")
}

// followStock makes the quotas of these queues follow the stock.
func (n *tenant) followStock(queues ...string) {
	n.t.Helper()
	for _, name := range queues {
		patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"true"}}}`, followsAnnotation)
		if err := n.client.Patch(n.t.Context(), n.clusterQueue(name), client.RawPatch(types.MergePatchType, patch)); err != nil {
			n.t.Fatal(err)
		}
	}
}

func (n *tenant) changeQueue(name string, change func(*kueue.ClusterQueueSpec)) {
	n.t.Helper()
	cq := n.clusterQueue(name)
	if err := n.client.Get(n.t.Context(), client.ObjectKeyFromObject(cq), cq); err != nil {
		n.t.Fatal(err)
	}
	before := cq.DeepCopy()
	change(&cq.Spec)
	if err := n.client.Patch(n.t.Context(), cq, client.MergeFrom(before)); err != nil {
		n.t.Fatal(err)
	}
}

func quotaOfNodes(nodes int32) queueOption {
	return func(cq *kueue.ClusterQueueSpec, _ *kueue.ResourceFlavorSpec) {
		cq.ResourceGroups[0].Flavors[0].Resources[0].NominalQuota = *resource.NewQuantity(int64(nodes)*gpusPerNode, resource.DecimalSI)
	}
}

// newCheck creates Drover's admission check.
func (n *tenant) newCheck(config fleetv1alpha1.CapacityCheckConfigSpec) queueOption {
	n.t.Helper()
	n.create(&fleetv1alpha1.CapacityCheckConfig{ObjectMeta: metav1.ObjectMeta{Name: n.ns}, Spec: config})
	return n.newAdmissionCheck(n.ns+"-check", kueue.AdmissionCheckSpec{
		ControllerName: admission.ControllerName,
		Parameters:     &kueue.AdmissionCheckParametersReference{APIGroup: fleetv1alpha1.GroupName, Kind: "CapacityCheckConfig", Name: n.ns},
	})
}

func (n *tenant) newDefaultCheck() queueOption {
	n.t.Helper()
	return n.newCheck(fleetv1alpha1.CapacityCheckConfigSpec{})
}

// newClass creates Kueue's ProvisioningRequest check with Drover's class.
func (n *tenant) newClass() queueOption {
	n.t.Helper()
	n.create(&kueue.ProvisioningRequestConfig{
		ObjectMeta: metav1.ObjectMeta{Name: n.ns},
		Spec:       kueue.ProvisioningRequestConfigSpec{ProvisioningClassName: admission.ProvisioningClassName},
	})
	return n.newAdmissionCheck(n.ns+"-class", kueue.AdmissionCheckSpec{
		ControllerName: kueue.ProvisioningRequestControllerName,
		Parameters:     &kueue.AdmissionCheckParametersReference{APIGroup: kueue.SchemeGroupVersion.Group, Kind: "ProvisioningRequestConfig", Name: n.ns},
	})
}

func (n *tenant) newAdmissionCheck(name string, spec kueue.AdmissionCheckSpec) queueOption {
	n.t.Helper()
	n.create(&kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec})
	return func(cq *kueue.ClusterQueueSpec, _ *kueue.ResourceFlavorSpec) {
		strategy := cmp.Or(cq.AdmissionChecksStrategy, &kueue.AdmissionChecksStrategy{})
		strategy.AdmissionChecks = append(strategy.AdmissionChecks, kueue.AdmissionCheckStrategyRule{Name: kueue.AdmissionCheckReference(name)})
		cq.AdmissionChecksStrategy = strategy
	}
}

// offerRacks creates an atomic offering, and a queue for it with Topology Aware Scheduling and the class.
func (n *tenant) offerRacks(stock stocks) {
	n.t.Helper()
	o := gpuOffering("gpu", 30, stock)
	o.Atomic = true
	n.offer(o)
	n.createForTest(&kueue.Topology{ObjectMeta: metav1.ObjectMeta{Name: n.ns}, Spec: kueue.TopologySpec{
		Levels: []kueue.TopologyLevel{{NodeLabel: fleetv1alpha1.LabelRack}, {NodeLabel: corev1.LabelHostname}},
	}})
	n.addQueue("queue", n.newClass(), func(_ *kueue.ClusterQueueSpec, flavor *kueue.ResourceFlavorSpec) {
		flavor.TopologyName = new(kueue.TopologyReference(n.ns))
	})
}

// addVolume creates the claim for volumeIn, and waits until it is bound.
func (n *tenant) addVolume(zone string) {
	n.t.Helper()
	name := n.ns + "-" + zone
	size := corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Ti")}
	modes := []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany}
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.PersistentVolumeSpec{
		Capacity: size, AccessModes: modes,
		PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "disk.example.com", VolumeHandle: name}},
		NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{zone}}},
		}}}},
	}}
	n.createForTest(volume)
	// If Kubernetes sees the claim first, it binds it only 15 seconds later.
	eventually(n.t, "the volume is available", func(ctx context.Context) (bool, string) {
		err := n.client.Get(ctx, client.ObjectKeyFromObject(volume), volume)
		return volume.Status.Phase == corev1.VolumeAvailable, fmt.Sprint(volume.Status.Phase, " ", err)
	})
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: n.ns, Name: zone}, Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: modes, VolumeName: name, StorageClassName: new(""), Resources: corev1.VolumeResourceRequirements{Requests: size},
	}}
	n.create(claim)
	eventually(n.t, "the claim is bound", func(ctx context.Context) (bool, string) {
		err := n.client.Get(ctx, client.ObjectKeyFromObject(claim), claim)
		return claim.Status.Phase == corev1.ClaimBound, fmt.Sprint(claim.Status.Phase, " ", err)
	})
}

type jobOption = func(*batchv1.Job)

// addJob creates a Job for Drover's scheduler. Without options, each pod needs a whole node.
func (n *tenant) addJob(name string, pods int32, options ...jobOption) {
	n.t.Helper()
	n.job(name, pods, fmt.Sprint(gpusPerNode), append([]jobOption{withDroverScheduler}, options...)...)
}

func withDroverScheduler(j *batchv1.Job) { j.Spec.Template.Spec.SchedulerName = "drover-scheduler" }

// urgentPods raises the priority for Kueue and for the scheduler.
func urgentPods(j *batchv1.Job) { j.Spec.Template.Spec.PriorityClassName = urgentClass }

// urgentWorkload raises the priority only for Kueue.
func urgentWorkload(j *batchv1.Job) { j.Labels["kueue.x-k8s.io/priority-class"] = urgentClass }

func inQueue(name string) jobOption {
	return func(j *batchv1.Job) { j.Labels[queueLabel] = name }
}

func podsNeed(count int32, name corev1.ResourceName) jobOption {
	return func(j *batchv1.Job) {
		amount := corev1.ResourceList{name: *resource.NewQuantity(int64(count), resource.DecimalSI)}
		j.Spec.Template.Spec.Containers[0].Resources = corev1.ResourceRequirements{Requests: amount, Limits: amount}
	}
}

func volumeIn(zone string) jobOption {
	return func(j *batchv1.Job) {
		j.Spec.Template.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: zone},
		}}}
	}
}

func requiresRack(j *batchv1.Job) {
	j.Spec.Template.Annotations = map[string]string{kueue.PodSetRequiredTopologyAnnotation: fleetv1alpha1.LabelRack}
}

func prefersRack(j *batchv1.Job) {
	j.Spec.Template.Annotations = map[string]string{kueue.PodSetPreferredTopologyAnnotation: fleetv1alpha1.LabelRack}
}

// endJob deletes a Job or a JobSet. It also deletes the Workload, as the garbage collector finds a new CRD only after up to 30 seconds.
func (n *tenant) endJob(name string) {
	n.t.Helper()
	wl := n.state().workloads[name]
	if wl != nil && wl.OwnerReferences[0].Kind == "JobSet" {
		n.kubectl("delete", "jobset", name, "--wait=false")
	} else {
		n.remove(name)
	}
	if wl != nil {
		if err := n.client.Delete(n.t.Context(), wl); client.IgnoreNotFound(err) != nil {
			n.t.Fatal(err)
		}
	}
}

// endJobs waits until the jobs are gone.
func (n *tenant) endJobs(names []string) {
	n.t.Helper()
	for _, name := range names {
		n.endJob(name)
	}
	n.await("all jobs are gone", func(s tenantState) bool {
		services := len(s.running("service"))
		return len(s.workloads) == services && len(s.pods) == services
	})
}

// loseNode deletes a node. It also deletes its pods, which Kubernetes would do about a minute later.
func (n *tenant) loseNode(name string) {
	n.t.Helper()
	if err := n.client.Delete(n.t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}); client.IgnoreNotFound(err) != nil {
		n.t.Fatal(err)
	}
	onNode := client.MatchingFields{"spec.nodeName": name}
	if err := n.client.DeleteAllOf(n.t.Context(), &corev1.Pod{}, client.InNamespace(n.ns), onNode, client.GracePeriodSeconds(0)); err != nil {
		n.t.Fatal(err)
	}
	n.await("node "+name+" is gone", func(s tenantState) bool { return s.nodes[name] == nil })
}
