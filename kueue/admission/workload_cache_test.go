package admission

import (
	"context"
	"encoding/json"
	"flag"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	resourcev1 "k8s.io/api/resource/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/provisioning"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

var crowdSeeds = flag.Uint64("crowd-seeds", 4, "how many random clusters TestAPassDecidesTheSameWithoutWhatItHasKept tries")

// withoutVersions lists workloads without their versions. A pass then keeps no reading of them, and shares no assessment between them.
type withoutVersions struct{ *plainCache }

func (c withoutVersions) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	err := c.plainCache.List(ctx, list, opts...)
	if all, is := list.(*kueue.WorkloadList); is {
		for i := range all.Items {
			all.Items[i].ResourceVersion = ""
		}
	}
	return err
}

func (c withoutVersions) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	err := c.plainCache.Get(ctx, key, o, opts...)
	if wl, is := o.(*kueue.Workload); is {
		wl.ResourceVersion = ""
	}
	return err
}

func withPod(change func(*corev1.PodSpec)) func(*crowd, *kueue.Workload) {
	return func(_ *crowd, wl *kueue.Workload) { change(&wl.Spec.PodSets[0].Template.Spec) }
}

// anyWorkload gives a workload one of the things on which its reading depends.
func anyWorkload(c *crowd, wl *kueue.Workload) {
	plain := func(*crowd, *kueue.Workload) {}
	anyOf(c.dice, plain, plain, plain, withVolume, inRack, onePodPerNode, timedOut,
		withPod(func(pod *corev1.PodSpec) { pod.RuntimeClassName = new("sandbox") }),
		withPod(func(pod *corev1.PodSpec) { pod.PriorityClassName = "urgent" }),
		withPod(func(pod *corev1.PodSpec) {
			pod.ResourceClaims = []corev1.PodResourceClaim{{Name: "nic", ResourceClaimTemplateName: new("nic")}}
		}),
		func(_ *crowd, wl *kueue.Workload) { wl.Spec.PodSets[0].MinCount = new(int32(1)) },
		func(_ *crowd, wl *kueue.Workload) { wl.Spec.Priority = new(int32(5)) },
		func(_ *crowd, wl *kueue.Workload) { wl.Spec.MaximumExecutionTimeSeconds = nil },
	)(c, wl)
}

// toggle creates an object, or deletes it if it exists.
func (c *crowd) toggle(kind string, o client.Object) {
	if c.cache.objects[kind][client.ObjectKeyFromObject(o)] == nil {
		c.put(o)
	} else {
		delete(c.cache.objects[kind], client.ObjectKeyFromObject(o))
	}
}

func (c *crowd) changeAnything() {
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Name: name} }
	taint := corev1.Taint{Key: anyOf(c.dice, crowdGPU, "team"), Effect: corev1.TaintEffectNoSchedule}
	anyOf(c.dice, c.endJob, c.endJob, c.arrive, c.arrive, c.cordonNode, c.addStock, c.writeStatus,
		func() {
			edit(c, "Workload", func(wl *kueue.Workload) {
				if wl.Status.Admission == nil {
					c.reserve(wl, anyOf(c.dice, crowdFlavors...))
				}
			})
		},
		func() {
			edit(c, "AvailableCapacity", func(offering *fleetv1alpha1.AvailableCapacity) {
				offering.Spec.Stock = anyOf(c.dice, exact, rounded, unknown)
				offering.Spec.NodeTemplate.Taints = anyOf(c.dice, nil, []corev1.Taint{taint})
				offering.Spec.AvailableCount = c.dice.Int32N(3)
			})
		},
		func() {
			edit(c, "ResourceFlavor", func(f *kueue.ResourceFlavor) {
				f.Spec.NodeLabels["type"] = anyOf(c.dice, f.Name, "h100")
				f.Spec.Tolerations = anyOf(c.dice, nil, []corev1.Toleration{{Key: "team", Operator: corev1.TolerationOpExists}})
			})
		},
		func() {
			edit(c, "ClusterQueue", func(q *kueue.ClusterQueue) {
				q.Spec.QueueingStrategy = anyOf(c.dice, kueue.BestEffortFIFO, kueue.BestEffortFIFO, kueue.StrictFIFO)
				q.Spec.Preemption = anyOf(c.dice, nil, &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority})
				q.Spec.ResourceGroups[0].Flavors[c.dice.IntN(3)].Resources[0].NominalQuota = resource.MustParse(anyOf(c.dice, "8", "1M"))
			})
		},
		func() {
			edit(c, "CapacityCheckConfig", func(config *fleetv1alpha1.CapacityCheckConfig) {
				config.Spec = anyOf(c.dice, defaultSpec, defaultSpec, provisionMode)
			})
		},
		func() { edit(c, "Node", func(n *corev1.Node) { n.Spec.Taints = []corev1.Taint{taint} }) },
		func() {
			edit(c, "PersistentVolumeClaim", func(v *corev1.PersistentVolumeClaim) { v.Spec.VolumeName = anyOf(c.dice, "", "data") })
		},
		func() {
			c.toggle("RuntimeClass", &nodev1.RuntimeClass{ObjectMeta: named("sandbox"), Scheduling: &nodev1.Scheduling{NodeSelector: map[string]string{"rack": "9"}}})
		},
		func() {
			c.toggle("PriorityClass", &schedulingv1.PriorityClass{ObjectMeta: named("urgent"), Value: 100})
		},
		func() { c.toggle("DeviceClass", &resourcev1.DeviceClass{ObjectMeta: named("nic")}) },
		func() {
			template := &resourcev1.ResourceClaimTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "team-0", Name: "nic"}}
			template.Spec.Spec.Devices.Requests = []resourcev1.DeviceRequest{{Name: "nic", Exactly: &resourcev1.ExactDeviceRequest{DeviceClassName: "nic"}}}
			c.toggle("ResourceClaimTemplate", template)
		},
	)()
}

// passTime also confirms the offerings, except for some long pauses.
func (c *crowd) passTime() {
	c.clock.SetTime(c.clock.Now().Add(anyOf(c.dice, 0, time.Second, 6*time.Second, 40*time.Second, 4*time.Minute)))
	for _, offering := range objectsOf[*fleetv1alpha1.AvailableCapacity](c, "AvailableCapacity") {
		if c.dice.IntN(8) > 0 {
			offering = offering.DeepCopy()
			offering.Status.ObservedTime = new(metav1.NewTime(c.clock.Now()))
			c.put(offering)
		}
	}
}

// written returns a line for each object that a pass writes.
func (c *crowd) written() (lines []string) {
	for _, kind := range []string{"Workload", "CapacityRequest", "ProvisioningRequest"} {
		for _, o := range objectsOf[client.Object](c, kind) {
			o = o.DeepCopyObject().(client.Object)
			o.SetResourceVersion("")
			text, err := json.Marshal(o)
			if err != nil {
				c.t.Fatal(err)
			}
			lines = append(lines, string(text))
		}
	}
	return lines
}

func TestAPassDecidesTheSameWithoutWhatItHasKept(t *testing.T) {
	evictions := 0
	for seed := range *crowdSeeds {
		spec := crowdSpec{waiting: 30, nodes: 6, queues: 2, sizes: 1, change: anyWorkload, class: seed%4 == 3, preempts: seed%3 != 0}
		keeping := newCrowd(t, spec, seed)
		fresh := newCrowd(t, spec, seed)
		fresh.client = withoutVersions{fresh.cache}
		fresh.Controller.class.(*provisioning.Class).Client = fresh.client
		for step := range 40 {
			fresh.workloads = workloads.NewStore(fresh.client, fresh.cache, checks.ControllerName) // it would take each write for the newest
			var next []time.Duration
			for _, c := range []*crowd{keeping, fresh} {
				c.cache.sorted = true
				c.passTime()
				c.changeAnything()
				c.changeAnything()
				next = append(next, c.pass().RequeueAfter)
				c.playKueue()
			}
			got := keeping.written()
			want := fresh.written()
			if !slices.Equal(got, want) || next[0] != next[1] {
				t.Fatalf("seed %d, step %d: the next passes are in %v, and the objects\n%s\nshould be\n%s", seed, step, next, without(got, want), without(want, got))
			}
		}
		evictions += keeping.evictions
	}
	t.Log(evictions, "running workloads were evicted")
	if evictions == 0 {
		t.Error("no seed has led to a preemption")
	}
}

func without(lines, others []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) }), "\n")
}

func allocatedBy(run func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

// A pass allocates about 25 KiB for each workload here. One that only reads them again allocates about 70.
func TestAPassDoesNotReadAndAssessUnchangedWorkloadsAgain(t *testing.T) {
	for name, change := range map[string]func(*crowd, *kueue.Workload){"plain": nil, "volumes": withVolume, "back-offs": timedOut} {
		const waiting = 300
		c := newCrowd(t, crowdSpec{waiting: waiting, nodes: 6, queues: 1, sizes: 1, change: change}, 1)
		for range 2 {
			c.pass()
			c.playKueue()
		}
		c.pass()
		for i, change := range []func(){func() {}, c.endJob, c.arrive, c.cordonNode, c.addStock, c.writeStatus} {
			change()
			each := allocatedBy(func() { c.pass() }) / waiting
			t.Logf("%s, change %d: %d KiB for each waiting workload", name, i, each>>10)
			if each > 45<<10 {
				t.Errorf("%s, change %d: a pass allocates %d KiB for each waiting workload", name, i, each>>10)
			}
		}
	}
}
