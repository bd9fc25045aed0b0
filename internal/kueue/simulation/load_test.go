package simulation

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/checks"
)

const (
	gpu         = "nvidia.com/gpu"
	gpusPerNode = 8
	// labelType has the name of a node's offering, which is also that of its flavor.
	labelType = "type"

	annotationFollows = "fleet.lucy.sh/quota-follows-stock"

	// A queue has the name of its admission check.
	ofCheck = "check"
	ofClass = "class"
)

// load is the input of a simulation.
type load struct {
	offerings []*offering
	jobs      []*job
	config    fleetv1alpha1.CapacityCheckConfigSpec
	// queue has no flavors and checks yet. It gets quota for so many nodes in each flavor.
	queue kueue.ClusterQueue
	quota int64
	// lag is how late the watch of each kind is.
	lag map[string]time.Duration
	// unordered: the objects of the feed have no positions, as with other writers.
	unordered bool
	// incidents are by the time since the start.
	incidents map[time.Duration]func(*site)
	until     time.Duration
}

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func seconds(random *rand.Rand, values ...time.Duration) time.Duration {
	return oneOf(random, values...) * time.Second
}

// randomLoad returns a load of the kind check, class or quota. Most waits are shorter than their defaults, so that they end within a run.
func randomLoad(kind string, seed uint64) *load {
	random := rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(kind)))))
	l := &load{
		quota: oneOf[int64](random, 8, 100, 100), unordered: random.IntN(5) == 0, until: 25 * time.Minute,
		lag: map[string]time.Duration{}, incidents: map[time.Duration]func(*site){},
		config: fleetv1alpha1.CapacityCheckConfigSpec{
			Mode:               oneOf(random, fleetv1alpha1.CapacityCheckHint, fleetv1alpha1.CapacityCheckHint, fleetv1alpha1.CapacityCheckProvision),
			AtomicProvisioning: oneOf(random, "", "", "", "", fleetv1alpha1.AtomicWaive, fleetv1alpha1.AtomicReject),
			Timeout:            &metav1.Duration{Duration: seconds(random, 0, 90, 240, 600)},
			LaunchTimeout:      &metav1.Duration{Duration: seconds(random, 60, 180, 600)},
			CollectAfter:       &metav1.Duration{Duration: seconds(random, 30, 120, 300)},
		},
	}
	l.queue.Spec.QueueingStrategy = oneOf(random, kueue.BestEffortFIFO, kueue.BestEffortFIFO, kueue.BestEffortFIFO, kueue.StrictFIFO)
	l.queue.Spec.Preemption = oneOf(random, nil, &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority})
	if kind == "quota" {
		l.queue.Annotations = map[string]string{annotationFollows: "true"}
	}
	for _, watched := range []string{"Workload", "CapacityRequest", "ProvisioningRequest", "UpcomingNode", "Node", "Pod"} {
		l.lag[watched] = seconds(random, 0, 0, 0, 1, 3)
	}
	l.lag["AvailableCapacity"] = seconds(random, 0, 0, 1, 3, 60)
	for _, name := range []string{"a", "b"}[:1+random.IntN(2)] {
		l.offerings = append(l.offerings, randomOffering(random, name))
	}
	l.addJobs(random, kind)
	for range random.IntN(6) {
		l.incidents[time.Duration(random.IntN(900))*time.Second] = oneOf(random,
			(*site).restart, (*site).restart, (*site).loseNode, (*site).lendStock, (*site).silence, (*site).loseConfig, (*site).refuseRequests)
	}
	return l
}

func randomOffering(random *rand.Rand, name string) *offering {
	return &offering{
		name: name, racks: oneOf(random, []int{4}, []int{6}, []int{3, 3}, []int{2, 4}, []int{11}), atomic: random.IntN(3) > 0,
		stock: oneOf(random, fleetv1alpha1.StockExact, fleetv1alpha1.StockRounded, fleetv1alpha1.StockUnknown),
		boot:  seconds(random, 2, 20, 80), termination: seconds(random, 1, 20, 150),
	}
}

func (l *load) addJobs(random *rand.Rand, kind string) {
	limited := random.IntN(2) == 0
	variants := random.IntN(6) == 0
	for i := range 12 {
		j := &job{
			name: fmt.Sprintf("job-%02d", i), queue: ofCheck, variants: variants,
			arrival: time.Duration(random.IntN(40)) * 12 * time.Second, run: seconds(random, 40, 40, 150, 420),
			pods: oneOf[int32](random, 1, 1, 1, 2, 2, 3, 4, 4, 6, 7), gpus: oneOf[int64](random, 8, 8, 8, 8, 8, 4, 2),
			shape:    oneOf(random, plain, plain, podGroup, podGroup, inOneRack, prefersOneRack),
			priority: oneOf[int32](random, 0, 0, 0, 0, 10), preempts: random.IntN(2) == 0,
		}
		if limited {
			j.limit = j.run * oneOf[time.Duration](random, 1, 2)
		}
		if random.IntN(40) == 0 {
			j.gpus = 2 * gpusPerNode
		}
		if kind == ofClass && random.IntN(4) > 0 {
			j.queue = ofClass
		}
		l.jobs = append(l.jobs, j)
	}
}

// objects returns what an administrator has written.
func (l *load) objects() []client.Object {
	objects := []client.Object{
		l.configObject(),
		&schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "urgent"}, Value: 10},
		&kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: ofClass}, Spec: kueue.AdmissionCheckSpec{ControllerName: kueue.ProvisioningRequestControllerName}},
		&kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: ofCheck}, Spec: kueue.AdmissionCheckSpec{
			ControllerName: checks.ControllerName,
			Parameters:     &kueue.AdmissionCheckParametersReference{APIGroup: fleetv1alpha1.GroupName, Kind: "CapacityCheckConfig", Name: "config"},
		}},
	}
	group := kueue.ResourceGroup{CoveredResources: []corev1.ResourceName{gpu}}
	for _, o := range l.offerings {
		objects = append(objects,
			&kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: o.name}, Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{labelType: o.name}}})
		group.Flavors = append(group.Flavors, kueue.FlavorQuotas{Name: kueue.ResourceFlavorReference(o.name),
			Resources: []kueue.ResourceQuota{{Name: gpu, NominalQuota: gpus(l.quota * gpusPerNode)[gpu]}}})
	}
	for _, j := range l.jobs {
		cq := l.queue.DeepCopy()
		cq.Name = j.queue
		cq.Spec.ResourceGroups = []kueue.ResourceGroup{group}
		cq.Spec.AdmissionChecksStrategy = &kueue.AdmissionChecksStrategy{
			AdmissionChecks: []kueue.AdmissionCheckStrategyRule{{Name: kueue.AdmissionCheckReference(j.queue)}}}
		objects = append(objects, cq, &kueue.LocalQueue{ObjectMeta: metav1.ObjectMeta{Namespace: j.name, Name: j.queue},
			Spec: kueue.LocalQueueSpec{ClusterQueue: kueue.ClusterQueueReference(j.queue)}})
	}
	return objects
}

func (l *load) configObject() client.Object {
	return &fleetv1alpha1.CapacityCheckConfig{ObjectMeta: metav1.ObjectMeta{Name: "config"}, Spec: l.config}
}

func gpus(n int64) corev1.ResourceList {
	return corev1.ResourceList{gpu: *resource.NewQuantity(n, resource.DecimalSI)}
}
