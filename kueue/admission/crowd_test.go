package admission

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/provisioning"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file has a full cluster with a long queue, and the few steps of Kueue that a pass needs.

const crowdGPU = "nvidia.com/gpu"

var crowdFlavors = []string{"h100", "a100", "l4"}

// crowdSpec describes a crowd. Each node runs two jobs with a time limit, and there is no stock.
type crowdSpec struct {
	waiting, nodes, queues int
	// sizes is how many different requests of CPUs the pods have. They also differ in GPUs and in their number, and a third are gangs.
	sizes    int
	strategy kueue.QueueingStrategy
	config   fleetv1alpha1.CapacityCheckConfigSpec
	// class makes the workloads wait for ProvisioningRequests.
	class bool
	// preempts lets the queues preempt lower priorities, and gives the workloads the usage that this needs.
	preempts bool
	// change is applied to each waiting workload. It may be nil.
	change func(*crowd, *kueue.Workload)
}

type crowd struct {
	*Controller
	crowdSpec
	t     testing.TB
	cache *plainCache
	clock *clocktesting.FakePassiveClock
	dice  *rand.Rand
	// jobs counts the workloads that were created, and evictions those that were evicted while they ran.
	jobs, evictions int
}

func newCrowd(t testing.TB, spec crowdSpec, seed uint64) *crowd {
	c := &crowd{
		crowdSpec: spec, t: t, cache: &plainCache{objects: map[string]map[client.ObjectKey]client.Object{}},
		clock: clocktesting.NewFakePassiveClock(now), dice: rand.New(rand.NewPCG(seed, 0)),
	}
	metrics, err := newMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	c.Controller = &Controller{
		client: c.cache, apiReader: c.cache, recorder: &events.FakeRecorder{}, metrics: metrics,
		clock: c.clock, random: func() float64 { return 0 }, writeWorkers: 1,
		cluster: booking.ClusterReader{Namespace: "fleet-system", Devices: booking.DevicesOf(c.cache)},
	}
	c.Controller.class = &provisioning.Class{
		Client: c.cache, Live: c.cache, Clock: c.clock, Recorder: c.recorder,
		Defaults: provisioning.Terms{ProvisionTimeout: 10 * time.Minute, BookingTTL: 10 * time.Minute},
	}
	c.reset()
	c.addQueues()
	for i := range spec.nodes {
		n := h100(fmt.Sprint("n", i))
		n.Labels["type"] = crowdFlavors[i%len(crowdFlavors)]
		n.Labels["rack"] = fmt.Sprint(i / 24)
		c.put(n)
		for range 2 {
			wl := c.newJob(1, 4, n.Labels["type"])
			wl.Annotations = map[string]string{"node": n.Name}
			c.put(wl)
		}
	}
	c.pass()
	c.playKueue()
	for range spec.waiting {
		c.arrive()
	}
	return c
}

func (c *crowd) put(objects ...client.Object) {
	for _, o := range objects {
		_ = c.cache.put(o)
	}
}

func (c *crowd) addQueues() {
	c.put(theCheck(c.config, 0)[:2]...)
	c.put(&kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "class"}, Spec: kueue.AdmissionCheckSpec{ControllerName: kueue.ProvisioningRequestControllerName}})
	group := kueue.ResourceGroup{CoveredResources: []corev1.ResourceName{crowdGPU}}
	for _, name := range crowdFlavors {
		offering := theOffering(0)
		offering.Name = name
		offering.Spec.Requirements[0].Values = []string{name}
		c.put(offering, &kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{"type": name}}})
		group.Flavors = append(group.Flavors, kueue.FlavorQuotas{Name: kueue.ResourceFlavorReference(name),
			Resources: []kueue.ResourceQuota{{Name: crowdGPU, NominalQuota: resource.MustParse("1M")}}})
	}
	var preemption *kueue.ClusterQueuePreemption
	if c.preempts {
		preemption = &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}
	}
	for i := range c.queues {
		c.put(&kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("q", i)}, Spec: kueue.ClusterQueueSpec{
			QueueingStrategy: c.strategy, ResourceGroups: []kueue.ResourceGroup{group}, Preemption: preemption,
			AdmissionChecksStrategy: &kueue.AdmissionChecksStrategy{AdmissionChecks: []kueue.AdmissionCheckStrategyRule{{Name: "check"}}},
		}})
	}
}

// newJob returns the workload of a Job that has just got its quota.
func (c *crowd) newJob(pods int32, gpus int64, flavor string) *kueue.Workload {
	c.jobs++
	wl := reservedFor(fmt.Sprint("job-", c.jobs), pods, 0)
	wl.Namespace = fmt.Sprint("team-", c.jobs%c.queues)
	wl.Labels = map[string]string{"queue": fmt.Sprint("q", c.jobs%c.queues)}
	wl.OwnerReferences = []metav1.OwnerReference{{APIVersion: "batch/v1", Kind: "Job", Name: wl.Name, UID: "of-" + wl.UID, Controller: new(true)}}
	wl.Spec.MaximumExecutionTimeSeconds = new(600 + c.dice.Int32N(6000))
	template := &wl.Spec.PodSets[0].Template
	template.Labels = map[string]string{"job-name": wl.Name}
	template.Spec.Containers[0].Args = []string{"train", wl.Name}
	template.Spec.Containers[0].Resources.Requests = corev1.ResourceList{
		crowdGPU: *resource.NewQuantity(gpus, resource.DecimalSI), corev1.ResourceCPU: *resource.NewMilliQuantity(1000+c.dice.Int64N(int64(c.sizes)), resource.DecimalSI),
	}
	c.reserve(wl, flavor)
	return wl
}

func (c *crowd) setCondition(wl *kueue.Workload, kind string, status metav1.ConditionStatus) {
	apimeta.SetStatusCondition(&wl.Status.Conditions, metav1.Condition{Type: kind, Status: status, LastTransitionTime: metav1.NewTime(c.clock.Now())})
}

func (c *crowd) reserve(wl *kueue.Workload, flavor string) {
	wl.Status = kueue.WorkloadStatus{
		Admission: &kueue.Admission{ClusterQueue: kueue.ClusterQueueReference(wl.Labels["queue"]), PodSetAssignments: []kueue.PodSetAssignment{{
			Name: "main", Count: new(wl.Spec.PodSets[0].Count),
			Flavors: map[corev1.ResourceName]kueue.ResourceFlavorReference{crowdGPU: kueue.ResourceFlavorReference(flavor)},
		}}},
		AdmissionChecks: []kueue.AdmissionCheckState{{Name: "check", State: kueue.CheckStatePending}},
	}
	if c.preempts {
		set := &wl.Spec.PodSets[0]
		gpus := set.Template.Spec.Containers[0].Resources.Requests[crowdGPU]
		usage := resource.NewQuantity(gpus.Value()*int64(set.Count), resource.DecimalSI)
		wl.Status.Admission.PodSetAssignments[0].ResourceUsage = corev1.ResourceList{crowdGPU: *usage}
	}
	c.setCondition(wl, kueue.WorkloadQuotaReserved, metav1.ConditionTrue)
}

func anyOf[T any](dice *rand.Rand, values ...T) T { return values[dice.IntN(len(values))] }

// arrive adds a waiting workload. A quarter of them are old enough to collect.
func (c *crowd) arrive() {
	wl := c.newJob(anyOf[int32](c.dice, 1, 1, 2, 4), anyOf[int64](c.dice, 2, 4, 8), anyOf(c.dice, crowdFlavors...))
	wl.CreationTimestamp = metav1.NewTime(c.clock.Now().Add(-time.Duration(c.dice.IntN(400)) * time.Second))
	if c.dice.IntN(3) == 0 {
		wl.Spec.PodSets[0].Template.Labels[eviction.LabelPodGroup] = wl.Name
	}
	if c.change != nil {
		c.change(c, wl)
	}
	if c.crowdSpec.class {
		c.addRequest(wl)
	}
	c.put(wl)
}

func (c *crowd) addRequest(wl *kueue.Workload) {
	ofClass(wl)
	meta := metav1.ObjectMeta{
		Namespace: wl.Namespace, Name: wl.Name + "-class-1", UID: "request-" + wl.UID, CreationTimestamp: metav1.NewTime(c.clock.Now()),
		OwnerReferences: []metav1.OwnerReference{{APIVersion: kueue.SchemeGroupVersion.String(), Kind: "Workload", Name: wl.Name, UID: wl.UID, Controller: new(true)}},
	}
	template := &corev1.PodTemplate{ObjectMeta: meta, Template: *wl.Spec.PodSets[0].Template.DeepCopy()}
	template.Template.Spec.NodeSelector = map[string]string{"type": string(wl.Status.Admission.PodSetAssignments[0].Flavors[crowdGPU])}
	c.put(template, &autoscalingv1.ProvisioningRequest{ObjectMeta: meta, Spec: autoscalingv1.ProvisioningRequestSpec{
		ProvisioningClassName: booking.ClassName,
		PodSets:               []autoscalingv1.PodSet{{PodTemplateRef: autoscalingv1.Reference{Name: meta.Name}, Count: wl.Spec.PodSets[0].Count}},
	}})
}

func (c *crowd) pass() ctrl.Result {
	result, err := c.Reconcile(context.Background(), ctrl.Request{})
	if err != nil {
		c.t.Fatal(err)
	}
	return result
}

// objectsOf returns the objects of a kind, sorted. They must not be changed.
func objectsOf[T client.Object](c *crowd, kind string) (out []T) {
	for _, o := range c.cache.objects[kind] {
		out = append(out, o.(T))
	}
	slices.SortFunc(out, func(a, b T) int {
		return cmp.Or(cmp.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetNamespace(), b.GetNamespace()))
	})
	return out
}

// playKueue admits the workloads that have passed the check, and takes the quota from those that were sent back or preempted.
func (c *crowd) playKueue() {
	for _, wl := range objectsOf[*kueue.Workload](c, "Workload") {
		runs := apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted)
		if wl.Status.Admission == nil || (runs && workloads.HasActiveQuota(wl)) {
			continue
		}
		wl = wl.DeepCopy()
		if runs {
			c.evictions++
			c.deletePods(wl.Name)
			c.setCondition(wl, kueue.WorkloadAdmitted, metav1.ConditionFalse)
		}
		switch state := wl.Status.AdmissionChecks[0]; {
		case !workloads.HasActiveQuota(wl) || state.State == kueue.CheckStateRetry:
			wl.Status.Admission = nil
			c.setCondition(wl, kueue.WorkloadQuotaReserved, metav1.ConditionFalse)
		case state.State == kueue.CheckStateReady:
			c.setCondition(wl, kueue.WorkloadAdmitted, metav1.ConditionTrue)
			c.createPods(wl, state.PodSetUpdates)
		default:
			continue
		}
		c.put(wl)
	}
}

// createPods creates the pods of a workload. Only those of the first jobs get a node.
func (c *crowd) createPods(wl *kueue.Workload, updates []kueue.PodSetUpdate) {
	for i := range wl.Spec.PodSets[0].Count {
		pod := builders.Pod(wl.Namespace, fmt.Sprint(wl.Name, "-", i)).Obj()
		pod.UID = types.UID(pod.Name)
		pod.OwnerReferences = wl.OwnerReferences
		pod.Spec = *wl.Spec.PodSets[0].Template.Spec.DeepCopy()
		pod.Spec.NodeName = wl.Annotations["node"]
		for _, u := range updates {
			pod.Annotations = u.Annotations
		}
		c.put(pod)
	}
}

// endJob deletes an admitted workload and its pods.
func (c *crowd) endJob() {
	pods := objectsOf[*corev1.Pod](c, "Pod")
	if len(pods) == 0 {
		return
	}
	pod := anyOf(c.dice, pods...)
	job := pod.GetOwnerReferences()[0].Name
	c.deletePods(job)
	delete(c.cache.objects["Workload"], client.ObjectKey{Namespace: pod.Namespace, Name: job})
}

func (c *crowd) deletePods(job string) {
	maps.DeleteFunc(c.cache.objects["Pod"], func(_ client.ObjectKey, pod client.Object) bool { return pod.GetOwnerReferences()[0].Name == job })
}

// edit changes a random object of a kind.
func edit[T client.Object](c *crowd, kind string, change func(T)) {
	if all := objectsOf[T](c, kind); len(all) > 0 {
		o := anyOf(c.dice, all...).DeepCopyObject().(T)
		change(o)
		c.put(o)
	}
}

func (c *crowd) cordonNode() {
	edit(c, "Node", func(n *corev1.Node) { n.Spec.Unschedulable = !n.Spec.Unschedulable })
}

func (c *crowd) addStock() {
	edit(c, "AvailableCapacity", func(offering *fleetv1alpha1.AvailableCapacity) { offering.Spec.AvailableCount++ })
}

func (c *crowd) writeStatus() {
	edit(c, "Workload", func(wl *kueue.Workload) { wl.Status.AdmissionChecks[0].Message = "" })
}

func withVolume(c *crowd, wl *kueue.Workload) {
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: wl.Namespace, Name: "data"}}
	claim.Spec.VolumeName = "data"
	claim.Status.Phase = corev1.ClaimBound
	claim.Annotations = map[string]string{"pv.kubernetes.io/bind-completed": "yes"}
	if c.cache.objects["PersistentVolumeClaim"][client.ObjectKeyFromObject(claim)] == nil {
		c.put(claim, &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "data"}})
	}
	wl.Spec.PodSets[0].Template.Spec.Volumes = []corev1.Volume{{
		Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}},
	}}
}

func inRack(_ *crowd, wl *kueue.Workload) {
	wl.Spec.PodSets[0].TopologyRequest = &kueue.PodSetTopologyRequest{Required: new("rack")}
}

func onePodPerNode(_ *crowd, wl *kueue.Workload) {
	wl.Spec.PodSets[0].Template.Spec.Affinity = builders.Pod("", "").PodAntiAffinity(corev1.LabelHostname, "job-name", wl.Name).Obj().Spec.Affinity
}

// timedOut makes nine in ten workloads begin a back-off.
func timedOut(c *crowd, wl *kueue.Workload) {
	if c.jobs%10 > 0 {
		wl.Status.Conditions[0].LastTransitionTime.Time = c.clock.Now().Add(-time.Hour)
	}
}

// withoutQuota leaves nine in ten workloads in Kueue's queue.
func withoutQuota(c *crowd, wl *kueue.Workload) {
	if c.jobs%10 > 0 {
		wl.Status.Admission = nil
		c.setCondition(wl, kueue.WorkloadQuotaReserved, metav1.ConditionFalse)
	}
}

// BenchmarkBacklog measures the CPU time of a pass in a full cluster: the first one, one without a change, and one after a single change.
//
//	go test -run '^$' -bench 'Backlog/./plain|Promises' -benchtime 15x ./kueue/admission
//
// The time includes the snapshot and the garbage collector. The cluster has 300 nodes with two running jobs each, ten queues and three flavors. The
// waiting workloads have about 100 shapes, and time limits. A later pass is the mean of the passes with and without a change, as a garbage
// collection may fall into either. One run on two cores of an AMD EPYC, at a load average of 16 to 21, gave:
//
//	waiting workloads   first pass   each later pass   kept between passes
//	100                 0.25 s       0.22 s            5 MiB
//	1,000               0.79 s       0.37 s            15 MiB
//	10,000              4.5 s        0.83 s            112 MiB
//
// In BenchmarkReservations, which has fewer shapes and no time limits, a pass took 0.91 s.
func BenchmarkBacklog(b *testing.B) {
	loads := []struct {
		name   string
		adjust func(*crowdSpec)
	}{
		{"plain", func(*crowdSpec) {}},
		{"many sizes", func(s *crowdSpec) { s.sizes = 100 }},
		{"many nodes", func(s *crowdSpec) { s.nodes = 3000 }},
		{"StrictFIFO", func(s *crowdSpec) { s.strategy = kueue.StrictFIFO }},
		{"racks", func(s *crowdSpec) { s.change = inRack }},
		{"volumes", func(s *crowdSpec) { s.change = withVolume }},
		{"anti-affinity", func(s *crowdSpec) { s.change = onePodPerNode }},
		{"back-offs", func(s *crowdSpec) { s.change = timedOut }},
		{"without quota", func(s *crowdSpec) { s.change = withoutQuota }},
		{"mode Provision", func(s *crowdSpec) { s.config = provisionMode }},
		{"ProvisioningRequests", func(s *crowdSpec) { s.class = true }},
	}
	for _, waiting := range []int{100, 1000, 10000} {
		for _, load := range loads {
			spec := crowdSpec{waiting: waiting, nodes: 300, queues: 10, sizes: 3}
			load.adjust(&spec)
			b.Run(fmt.Sprint(waiting, "/", load.name), func(b *testing.B) { measureBacklog(b, newCrowd(b, spec, 1)) })
		}
	}
}

func measureBacklog(b *testing.B, c *crowd) {
	first := timePass(b, c.Controller)
	c.playKueue()
	c.pass()
	changes := []func(){c.endJob, c.arrive, c.cordonNode, c.addStock, c.writeStatus}
	var unchanged, changed time.Duration
	for i := 0; b.Loop(); i++ {
		unchanged += timePass(b, c.Controller)
		changes[i%len(changes)]()
		changed += timePass(b, c.Controller)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(first.Seconds()*1000, "ms/first")
	b.ReportMetric(unchanged.Seconds()*1000/float64(b.N), "ms/unchanged")
	b.ReportMetric(heapOf(c), "MiB")
	b.ReportMetric(changed.Seconds()*1000/float64(b.N), "ms/changed")
}

// heapOf returns the MiB that the controller keeps between passes, and resets it.
func heapOf(c *crowd) float64 {
	live := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc) / (1 << 20)
	}
	before := live()
	c.reset()
	kept := before - live()
	runtime.KeepAlive(c)
	return kept
}

// BenchmarkReservations is BenchmarkBacklog for an unchanged pass in which 10,000 workloads wait, and 5,000 more have a reservation.
func BenchmarkReservations(b *testing.B) {
	p := crowdedPass(b, 10000, 300, false)
	var unchanged time.Duration
	for b.Loop() {
		unchanged += timePass(b, p)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(unchanged.Seconds()*1000/float64(b.N), "ms/unchanged")
}
