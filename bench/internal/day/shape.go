package day

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/drover-sh/drover/internal/simulate"
)

// Shape is a kind of cluster that has the day.
type Shape struct {
	Name string
	// oneIn keeps one of so many services and CI Jobs.
	oneIn int
	// staticPerZone is the number of nodes of the type staticOffering that Drover does not manage.
	staticPerZone int
	// tinyPods gives services three times the pods, with a tenth of the cpu and a quarter of the memory.
	tinyPods bool
	// maxBillRatio is the limit for Summary.BillRatio, and maxEvictions that for Summary.Evictions.
	maxBillRatio map[Scheduler]float64
	maxEvictions float64
}

const staticOffering = "m-8"

// The shapes in which a day is simulated.
var (
	Usual = Shape{Name: "usual", oneIn: 1,
		maxBillRatio: map[Scheduler]float64{DroverScheduler: 1.20, KubeScheduler: 1.30}, maxEvictions: 300}
	Small = Shape{Name: "small", oneIn: 3,
		maxBillRatio: map[Scheduler]float64{DroverScheduler: 1.29, KubeScheduler: 1.34}, maxEvictions: 110}
	StaticNodes = Shape{Name: "static nodes", oneIn: 1, staticPerZone: 2,
		maxBillRatio: map[Scheduler]float64{DroverScheduler: 1.28, KubeScheduler: 1.34}, maxEvictions: 330}
	PodLimits = Shape{Name: "pod limits", oneIn: 1, tinyPods: true,
		maxBillRatio: map[Scheduler]float64{DroverScheduler: 1.49, KubeScheduler: 1.58}, maxEvictions: 320}

	Shapes = []Shape{Usual, Small, StaticNodes, PodLimits}
)

func (s Shape) keeps(index int) bool { return index%s.oneIn == 0 }

// staticNodes returns the nodes that Drover does not manage.
func (s Shape) staticNodes() (groups []simulate.StaticNodes) {
	for _, o := range offerings() {
		if o.Name != staticOffering || s.staticPerZone == 0 {
			continue
		}
		allocatable := corev1.ResourceList{}
		for name, amount := range o.Allocatable {
			allocatable[corev1.ResourceName(name)] = resource.MustParse(amount)
		}
		for _, zone := range o.Domains {
			labels := map[string]string{corev1.LabelTopologyZone: zone.Name}
			groups = append(groups, simulate.StaticNodes{Count: s.staticPerZone, Allocatable: allocatable, Labels: labels})
		}
	}
	return groups
}

// makeTiny changes a service so that the nodes' limits on pods bind. A service that needs a node for each pod keeps its replicas.
func makeTiny(pod *corev1.PodSpec, replicas []int, kind serviceKind) {
	requests := pod.Containers[0].Resources.Requests
	requests[corev1.ResourceCPU] = *resource.NewMilliQuantity(requests.Cpu().MilliValue()/10, resource.DecimalSI)
	requests[corev1.ResourceMemory] = *resource.NewQuantity(requests.Memory().Value()/4, resource.BinarySI)
	if kind.maxPeak == peakByHost {
		return
	}
	for i := range replicas {
		replicas[i] *= 3
	}
}
