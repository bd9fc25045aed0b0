package admission

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/booking"
)

// plainCache is a client that costs what a manager's cache costs. The fake client encodes every object that it lists, which would hide the
// cost of the pass.
type plainCache struct {
	client.Client
	writes sync.Mutex
	// objects are by the name of their type, then by namespace and name.
	objects map[string]map[client.ObjectKey]client.Object
	version int
	// sorted makes it list by name, so that a run can be repeated.
	sorted bool
}

func (c *plainCache) put(o client.Object) error {
	c.writes.Lock()
	defer c.writes.Unlock()
	kind := reflect.TypeOf(o).Elem().Name()
	if c.objects[kind] == nil {
		c.objects[kind] = map[client.ObjectKey]client.Object{}
	}
	c.version++
	o.SetResourceVersion(fmt.Sprint(c.version))
	c.objects[kind][client.ObjectKeyFromObject(o)] = o.DeepCopyObject().(client.Object)
	return nil
}

func (c *plainCache) Get(_ context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	kind := reflect.TypeOf(o).Elem().Name()
	var found runtime.Object = c.objects[kind][key]
	if found == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: kind}, key.Name)
	}
	if new(client.GetOptions).ApplyOptions(opts).UnsafeDisableDeepCopy == nil {
		found = found.DeepCopyObject()
	}
	reflect.ValueOf(o).Elem().Set(reflect.ValueOf(found).Elem())
	return nil
}

func (c *plainCache) Delete(_ context.Context, o client.Object, _ ...client.DeleteOption) error {
	c.writes.Lock()
	defer c.writes.Unlock()
	delete(c.objects[reflect.TypeOf(o).Elem().Name()], client.ObjectKeyFromObject(o))
	return nil
}

func (c *plainCache) List(_ context.Context, list client.ObjectList, opts ...client.ListOption) error {
	var o client.ListOptions
	o.ApplyOptions(opts)
	var items []runtime.Object
	for _, item := range c.objects[reflect.ValueOf(list).Elem().FieldByName("Items").Type().Elem().Name()] {
		switch {
		case o.LabelSelector != nil && !o.LabelSelector.Matches(labels.Set(item.GetLabels())):
		case o.UnsafeDisableDeepCopy != nil:
			items = append(items, item)
		default:
			items = append(items, item.DeepCopyObject())
		}
	}
	if c.sorted {
		slices.SortFunc(items, func(a, b runtime.Object) int {
			return cmp.Compare(a.(client.Object).GetName(), b.(client.Object).GetName())
		})
	}
	return apimeta.SetList(list, items)
}

func (c *plainCache) Create(_ context.Context, o client.Object, _ ...client.CreateOption) error {
	o.SetUID(types.UID(o.GetName()))
	o.SetCreationTimestamp(metav1.NewTime(now))
	return c.put(o)
}

func (c *plainCache) Patch(_ context.Context, o client.Object, _ client.Patch, _ ...client.PatchOption) error {
	return c.put(o)
}

func (c *plainCache) Status() client.SubResourceWriter { return plainStatus{cache: c} }

type plainStatus struct {
	client.SubResourceWriter
	cache *plainCache
}

func (s plainStatus) Patch(_ context.Context, o client.Object, _ client.Patch, _ ...client.SubResourcePatchOption) error {
	return s.cache.put(o)
}

// crowdedPass returns a pass after which so many workloads wait in a queue with three flavors, and half as many have a reservation. A third of the
// waiting ones are gangs, and a quarter may collect. The nodes are half full. With launches, every waiting workload has CapacityRequests.
func crowdedPass(b *testing.B, waiting, nodes int, launches bool) *Controller {
	c := &plainCache{objects: map[string]map[client.ObjectKey]client.Object{}}
	objects := theCheck(defaultSpec, 0)[:2]
	flavors := []string{"h100", "a100", "l4"}
	group := kueue.ResourceGroup{CoveredResources: []corev1.ResourceName{"nvidia.com/gpu"}}
	reserved := make([]int32, len(flavors))
	for i := range waiting / 2 {
		wl := reservedFor(fmt.Sprint("promised-", i), 1, 0)
		wl.Spec.Priority = new(int32(1))
		wl.Status.Admission.PodSetAssignments[0].Flavors["nvidia.com/gpu"] = kueue.ResourceFlavorReference(flavors[i%len(flavors)])
		objects = append(objects, wl)
		reserved[i%len(flavors)]++
	}
	for i, name := range flavors {
		offering := theOffering(reserved[i])
		offering.Name = name
		offering.Spec.Requirements[0].Values = []string{name}
		objects = append(objects, offering,
			&kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{"type": name}}})
		group.Flavors = append(group.Flavors, kueue.FlavorQuotas{Name: kueue.ResourceFlavorReference(name),
			Resources: []kueue.ResourceQuota{{Name: "nvidia.com/gpu", NominalQuota: resource.MustParse("1M")}}})
	}
	objects = append(objects, &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: "q"}, Spec: kueue.ClusterQueueSpec{ResourceGroups: []kueue.ResourceGroup{group}}})
	for i := range nodes {
		n := h100(fmt.Sprint("n", i))
		n.Labels["type"] = flavors[i%len(flavors)]
		objects = append(objects, n, builders.Pod("jobs", n.Name).Requests("nvidia.com/gpu", "4").Node(n.Name).Obj())
	}
	for _, o := range objects {
		_ = c.put(o)
	}
	metrics, err := newMetrics(prometheus.NewRegistry())
	if err != nil {
		b.Fatal(err)
	}
	p := &Controller{
		client: c, recorder: &events.FakeRecorder{}, metrics: metrics, cluster: booking.ClusterReader{Namespace: "fleet-system"},
		clock: clocktesting.NewFakePassiveClock(now), random: func() float64 { return 0 }, writeWorkers: 1,
	}
	p.reset()
	timePass(b, p)
	for i := range waiting {
		wl := reservedFor(fmt.Sprint("waiting-", i), int32(1+i%8), time.Duration(i%4)*2*time.Minute)
		if i == 3 || i == 7 || i == 11 { // the three oldest collect in different flavors, so no later one moves
			wl.CreationTimestamp = metav1.NewTime(now.Add(-time.Hour))
		}
		if i%3 == 0 {
			wl.Spec.PodSets[0].Template.Labels = podGroup(wl.Name, 0).Spec.PodSets[0].Template.Labels
		}
		wl.Status.Admission.PodSetAssignments[0].Flavors["nvidia.com/gpu"] = kueue.ResourceFlavorReference(flavors[i/3%len(flavors)])
		_ = c.put(wl)
	}
	if launches {
		for _, o := range c.objects["AvailableCapacity"] {
			spec := &o.(*fleetv1alpha1.AvailableCapacity).Spec
			spec.Stock = unknown
			spec.AvailableCount = 1e6
		}
	}
	timePass(b, p)
	timePass(b, p)
	pending := int(testutil.ToFloat64(metrics.Waiting))
	if pending != waiting || len(p.memory.Ledger.Keys()) != waiting/2 || launches == (len(c.objects["CapacityRequest"]) == 0) {
		b.Fatalf("%d workloads wait with %d requests, and %d have a promise", pending, len(c.objects["CapacityRequest"]), len(p.memory.Ledger.Keys()))
	}
	return p
}

// timePass runs a pass, and returns the CPU time that the process has used for it, garbage collection included.
func timePass(b *testing.B, p *Controller) time.Duration {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			b.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := used()
	if _, err := p.Reconcile(b.Context(), ctrl.Request{}); err != nil {
		b.Fatal(err)
	}
	return used() - before
}

// BenchmarkPass compares a pass over 1,000 waiting workloads with one over 100. They take turns, so that both meet the same load of the machine.
func BenchmarkPass(b *testing.B) {
	for _, c := range []struct {
		name string
		// nodes are those for 100 and for 1,000 workloads.
		nodes    [2]int
		launches bool
	}{
		{"no nodes", [2]int{}, false},
		{"300 nodes", [2]int{300, 300}, false},
		{"three nodes for each", [2]int{300, 3000}, false},
		{"all launch", [2]int{300, 300}, true},
	} {
		b.Run(c.name, func(b *testing.B) {
			few := crowdedPass(b, 100, c.nodes[0], c.launches)
			many := crowdedPass(b, 1000, c.nodes[1], c.launches)
			var ofFew, ofMany time.Duration
			for b.Loop() {
				for range 10 { // as long as the large pass, so that both have their part of the garbage collections
					ofFew += timePass(b, few) / 10
				}
				ofMany += timePass(b, many)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(ofFew.Seconds()*1000/float64(b.N), "ms/100")
			b.ReportMetric(ofMany.Seconds()*1000/float64(b.N), "ms/1000")
			b.ReportMetric(float64(ofMany)/float64(ofFew), "ratio")
		})
	}
}
