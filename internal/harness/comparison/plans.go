package comparison

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

const (
	gpu = corev1.ResourceName("nvidia.com/gpu")
	gib = int64(1) << 30

	// CapacityTypeLabel is the label for spot and on-demand nodes.
	CapacityTypeLabel = "karpenter.sh/capacity-type"
)

// Catalogue is a list of instance types, on demand and as spot, for the comparison of plans.
type Catalogue struct {
	Name  string
	Types []InstanceType
}

// Mix is a set of pending pods.
type Mix struct {
	Name string
	Pods []Pods
	// Daemons are the requests of the DaemonSets on each node.
	Daemons []corev1.ResourceList
}

// Pods is a number of identical pods.
type Pods struct {
	Name     string
	Count    int
	Requests corev1.ResourceList
	// OnDemand: the pods do not run on spot nodes.
	OnDemand bool
	// Affinity and Spread may select the pods by their label "app", which has the name.
	Affinity *corev1.Affinity
	Spread   []corev1.TopologySpreadConstraint
}

// PlanZones are the zones of all on-demand types.
var PlanZones = []string{"zone-a", "zone-b", "zone-c"}

// Catalogues have 21 and 36 instance types: sizes of compute, general and memory families, and three with GPUs.
func Catalogues() []Catalogue {
	gpus := []InstanceType{
		instanceType("gpu-4", 4, 4, 1, 1.006, 0.43), instanceType("gpu-48", 48, 4, 4, 5.672, 0.38), instanceType("gpu-96", 96, 12, 8, 21.96, 0.5),
	}
	small := Catalogue{Name: "21 types", Types: slices.Clone(gpus)}
	large := Catalogue{Name: "36 types", Types: slices.Clone(gpus)}
	for i, family := range []struct {
		name   string
		memory int64 // GiB for each core
		core   float64
	}{{name: "compute", memory: 2, core: 0.0425}, {name: "general", memory: 4, core: 0.048}, {name: "memory", memory: 8, core: 0.063}} {
		for j, cores := range []int64{2, 4, 8, 16, 32, 64, 48, 96} {
			// Prices are nearly linear. The discount for spot depends on the type.
			price := family.core * float64(cores) * (1 + 0.01*float64((i+2*j)%4))
			spot := 0.34 + 0.02*float64((3*i+5*j)%8)
			t := instanceType(fmt.Sprintf("%s-%d", family.name, cores), cores, family.memory, 0, price, spot)
			large.Types = append(large.Types, t)
			if cores != 48 && cores != 96 {
				small.Types = append(small.Types, t)
			}
		}
		for j, cores := range []int64{4, 16, 32} {
			price := 0.93 * family.core * float64(cores)
			spot := 0.4 + 0.03*float64((i+j)%3)
			large.Types = append(large.Types, instanceType(fmt.Sprintf("%s-old-%d", family.name, cores), cores, family.memory, 0, price, spot))
		}
	}
	return []Catalogue{small, large}
}

// instanceType returns a node with the number of pods and the kubelet's reserve of a large cloud.
func instanceType(name string, cores, memory, gpus int64, price, spot float64) InstanceType {
	pods := int64(737)
	switch {
	case cores <= 2:
		pods = 29
	case cores <= 8:
		pods = 58
	case cores <= 48:
		pods = 234
	}
	reservedCPU := 70 + 5*min(cores-2, 2) + 5*max(cores-4, 0)/2 // millicores
	reservedMemory := (355 + 11*pods) << 20
	t := InstanceType{Name: name, Price: price, SpotPrice: price * spot, Zones: PlanZones, Allocatable: corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewMilliQuantity(1000*cores-reservedCPU, resource.DecimalSI),
		corev1.ResourceMemory: *resource.NewQuantity(cores*memory*gib*97/100-reservedMemory, resource.BinarySI),
		corev1.ResourcePods:   *resource.NewQuantity(pods, resource.DecimalSI),
	}}
	if gpus > 0 {
		t.Allocatable[gpu] = *resource.NewQuantity(gpus, resource.DecimalSI)
	}
	return t
}

// Mixes returns the pods of six types of clusters.
func Mixes() []Mix {
	daemons := []corev1.ResourceList{requests("100m", "200Mi"), requests("50m", "100Mi")}
	shapes := make([]Pods, 0, len(Shapes))
	for i, n := range Counts(2000) {
		shapes = append(shapes, Pods{Name: Shapes[i].Name, Count: n, Requests: Shapes[i].Requests})
	}
	return []Mix{
		{Name: "small web pods", Daemons: daemons, Pods: []Pods{
			{Name: "proxy", Count: 600, Requests: requests("100m", "128Mi")}, {Name: "web", Count: 900, Requests: requests("250m", "512Mi")},
			{Name: "api", Count: 400, Requests: requests("500m", "1Gi"), OnDemand: true}, {Name: "worker", Count: 300, Requests: requests("300m", "1500Mi")},
		}},
		{Name: "mixed sizes", Daemons: daemons, Pods: shapes},
		{Name: "much memory", Daemons: daemons, Pods: []Pods{
			{Name: "cache", Count: 60, Requests: requests("2", "26Gi")}, {Name: "index", Count: 90, Requests: requests("1", "11Gi")},
			{Name: "database", Count: 25, Requests: requests("6", "50Gi"), OnDemand: true}, {Name: "proxy", Count: 300, Requests: requests("500m", "700Mi")},
		}},
		{Name: "large pods with gaps", Daemons: daemons, Pods: []Pods{
			{Name: "build", Count: 50, Requests: requests("9", "17Gi")}, {Name: "solver", Count: 40, Requests: requests("5", "33Gi")},
			{Name: "render", Count: 30, Requests: requests("11", "21Gi")}, {Name: "test", Count: 120, Requests: requests("3", "5Gi")},
		}},
		{Name: "GPU and CPU", Daemons: daemons, Pods: []Pods{
			{Name: "train", Count: 6, Requests: withGPUs(8, "80", "900Gi")}, {Name: "infer", Count: 70, Requests: withGPUs(1, "3", "10Gi")},
			{Name: "prepare", Count: 200, Requests: requests("2", "6Gi")}, {Name: "web", Count: 500, Requests: requests("250m", "512Mi")},
		}},
		{Name: "many pods a node", Pods: []Pods{
			{Name: "agent", Count: 4000, Requests: requests("20m", "48Mi")}, {Name: "tenant", Count: 2000, Requests: requests("40m", "100Mi")},
			{Name: "web", Count: 200, Requests: requests("250m", "512Mi")},
		}, Daemons: []corev1.ResourceList{requests("500m", "1Gi"), requests("250m", "600Mi"), requests("100m", "200Mi"), requests("100m", "100Mi")}},
	}
}

func requests(cpu, memory string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu), corev1.ResourceMemory: resource.MustParse(memory)}
}

func withGPUs(n int64, cpu, memory string) corev1.ResourceList {
	r := requests(cpu, memory)
	r[gpu] = *resource.NewQuantity(n, resource.DecimalSI)
	return r
}

// Price returns the price per hour of a plan's nodes, without NodeCost.
func (c Catalogue) Price(launches []plan.Launch) (sum float64) {
	prices := map[[2]string]float64{}
	for _, o := range c.Offerings() {
		for _, d := range o.Domains {
			prices[[2]string{o.Name, d.Name}] = cmp.Or(d.Cost, o.Cost)
		}
	}
	for _, l := range launches {
		sum += prices[[2]string{l.Offering, l.Domain}]
	}
	return sum
}

// Offerings returns the catalogue for the planner. GPU nodes have a taint that only pods with GPUs tolerate.
func (c Catalogue) Offerings() (offerings []capacity.Offering) {
	for _, t := range c.Types {
		for capacityType, price := range map[string]float64{"on-demand": t.Price, "spot": t.SpotPrice} {
			o := capacity.Offering{Name: t.Name + "-" + capacityType, Labels: map[string]string{CapacityTypeLabel: capacityType},
				Allocatable: capacity.ResourcesOf(t.Allocatable), Cost: price}
			if _, has := t.Allocatable[gpu]; has {
				o.Taints = []corev1.Taint{{Key: string(gpu), Effect: corev1.TaintEffectNoSchedule}}
			}
			for _, zone := range t.Zones {
				o.Domains = append(o.Domains, capacity.Domain{Name: zone, Available: stock, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
			}
			if capacityType == "spot" && len(t.SpotPrices) > 0 {
				o.Spot = true
				o.Interchangeable = fmt.Sprint("spot-", len(o.Taints))
				for i, d := range o.Domains {
					o.Domains[i].Cost = t.SpotPrices[d.Name]
				}
			}
			maps.Copy(o.Labels, t.Labels)
			offerings = append(offerings, o)
		}
	}
	slices.SortFunc(offerings, func(a, b capacity.Offering) int { return strings.Compare(a.Name, b.Name) })
	return offerings
}

// Cluster returns a cluster without nodes, with the pods of the mix pending.
func (m Mix) Cluster() *plan.Cluster {
	c := &plan.Cluster{ID: "main", NodeCost: ptr.To(NodeCost)}
	for _, p := range m.Pods {
		need := podneeds.Need{ID: p.Name, Count: int32(p.Count), Pending: int32(p.Count)}
		pod := &corev1.Pod{Spec: corev1.PodSpec{Affinity: p.Affinity, TopologySpreadConstraints: p.Spread}}
		pod.Labels = map[string]string{"app": p.Name}
		need.Profile = podneeds.ProfileOfPod(pod)
		need.Profile.Resources = capacity.ResourcesOf(p.Requests)
		if _, asks := p.Requests[gpu]; asks {
			need.Profile.Tolerations = []corev1.Toleration{{Key: string(gpu), Operator: corev1.TolerationOpExists}}
		}
		if p.OnDemand {
			need.Profile.Requirements = []capacity.Requirement{{Key: CapacityTypeLabel, Operator: capacity.OperatorIn, Values: []string{"on-demand"}}}
		}
		c.Needs = append(c.Needs, need)
	}
	for _, d := range m.Daemons {
		c.Daemons = append(c.Daemons, podneeds.Daemon{Resources: capacity.ResourcesOf(d),
			Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}})
	}
	return c
}

// NodeCost is the additional cost of a node per hour.
const NodeCost = 0.015

// LowerBound returns a lower bound for the price per hour of the mix, including nodeCost for each node. It is computed with
// fractions of nodes and pods. Pods count only on nodes that accept them, and at most as many of a kind as fit on a whole node.
func (c Catalogue) LowerBound(m Mix, nodeCost float64) float64 {
	need := capacity.Resources{}
	var columns []capacity.Offering
	onDemand := slices.ContainsFunc(m.Pods, func(p Pods) bool { return p.OnDemand })
	for i, o := range c.Offerings() {
		if o.Labels[CapacityTypeLabel] == "on-demand" && !onDemand {
			continue // spot is cheaper
		}
		at := func(name corev1.ResourceName) corev1.ResourceName {
			return corev1.ResourceName(fmt.Sprint(i, "/", name))
		}
		room := o.Allocatable
		room[corev1.ResourcePods] -= int64(len(m.Daemons))
		for _, d := range m.Daemons {
			room = room.Sub(capacity.ResourcesOf(d))
		}
		// A node adds room. A pod on it uses room and counts as placed.
		column := capacity.Offering{Cost: o.Cost + nodeCost, Allocatable: capacity.Resources{}}
		for name, amount := range room {
			column.Allocatable[at(name)] = amount
			need[at(name)] = 0
		}
		node := column.Allocatable
		columns = append(columns, column)
		for _, p := range m.Pods {
			one := capacity.ResourcesOf(p.Requests)
			one[corev1.ResourcePods] = 1
			need[corev1.ResourceName(p.Name)] = int64(p.Count)
			if (p.OnDemand && o.Labels[CapacityTypeLabel] != "on-demand") || (len(o.Taints) > 0 && one[gpu] == 0) || !one.Fits(room) {
				continue
			}
			column := capacity.Offering{Allocatable: capacity.Resources{corev1.ResourceName(p.Name): 1}}
			whole := int64(math.MaxInt64)
			for name, amount := range one {
				column.Allocatable[at(name)] = -amount
				whole = min(whole, room[name]/amount)
			}
			name := at(corev1.ResourceName(p.Name))
			column.Allocatable[name] = -1
			node[name] = whole
			need[name] = 0
			columns = append(columns, column)
		}
	}
	return plan.LowerBound(columns, need)
}
