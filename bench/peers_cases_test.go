package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/comparison"
)

const (
	// stepLimit is the time-out for binding the pods of a step.
	stepLimit = 2 * time.Minute
	// caseSettleTime is how long the price is observed after the last step.
	caseSettleTime = 20 * time.Second
)

// peerCase is a few services with hard spread constraints, on nodes of one instance type. It is sold in all zones of Karpenter's NodePool:
// otherwise Karpenter would lose time on a zone without offerings.
type peerCase struct {
	name  string
	steps []peerStep
}

// peerStep creates a ReplicaSet, or scales that of an earlier step.
type peerStep struct {
	name     string
	replicas int
	cpu      string
	// spread has the topology keys of its constraints.
	spread []string
}

var (
	overZones         = []string{corev1.LabelTopologyZone}
	overZonesAndNodes = []string{corev1.LabelTopologyZone, corev1.LabelHostname}
)

var peerCases = []peerCase{
	{"two-services", []peerStep{{"s0", 1, "3", overZones}, {"s1", 1, "3", overZones}, {name: "s0", replicas: 2}}},
	{"zones-and-nodes", []peerStep{{"big", 1, "3800m", nil}, {"web", 12, "500m", overZonesAndNodes}}},
}

var laterPriceColumn = peerColumn{"$/h 20 s later", "%.2f", "settled-price", func(r peerResult) float64 { return r.settled.Price }}

var caseColumns = []peerColumn{boundColumn, nodesColumn, priceColumn, laterPriceColumn,
	{"nodes launched", "%.0f", "", func(r peerResult) float64 { return float64(r.settled.Launched) }}}

// compare runs the case with each side. Drover must be neither slower nor dearer than Karpenter.
func (c peerCase) compare(b *testing.B, root string, sides []string) {
	p := &peers{root: root}
	results := map[string][]peerResult{}
	p.market, p.marketFile = c.market(b)
	for n := range b.N * size("DROVER_BENCH_PEERS_ROUNDS", 3) {
		for _, side := range sides {
			result := p.inNewCluster(b, side, fmt.Sprintf("%s-%d-%s", c.name, n+1, side), func(r *peerRound) peerResult {
				return c.run(r, peerSides[side].scheduler)
			})
			results[side] = append(results[side], result)
			fmt.Printf("# %s, round %d, %s: %.1f s, %d pending, %d nodes\n", c.name, n+1, side, result.seconds, result.bound.Pending, result.bound.Nodes)
		}
	}
	printTable(c.name, caseColumns, sides, results)
	reportRatios(b, caseColumns, sides, results)
	for _, side := range []string{"drover", "drover-kube-scheduler"} {
		for _, column := range []peerColumn{boundColumn, priceColumn, laterPriceColumn} {
			checkRatio(b, side, column, 1, results)
		}
	}
}

// market returns the instance type, and a file with it for Karpenter's kwok provider. That reserves 100 millicores and 10 MiB of a node.
func (c peerCase) market(b *testing.B) (types []comparison.InstanceType, file string) {
	b.Helper()
	var offerings []any
	for _, zone := range peerZones {
		offerings = append(offerings, map[string]any{"Price": 0.192, "Available": true, "Requirements": []corev1.NodeSelectorRequirement{
			builders.NodeExpr("karpenter.sh/capacity-type", corev1.NodeSelectorOpIn, "on-demand"),
			builders.NodeExpr(corev1.LabelTopologyZone, corev1.NodeSelectorOpIn, zone),
		}})
	}
	data, err := json.Marshal([]map[string]any{{"name": "m-4x", "architecture": "amd64", "operatingSystems": []string{"linux"},
		"offerings": offerings, "resources": builders.Resources("cpu", "4020m", "memory", "14565Mi", "pods", "58")}})
	file = filepath.Join(b.TempDir(), "instance_types.json")
	if err == nil {
		err = os.WriteFile(file, data, 0o600)
	}
	if err == nil {
		types, err = comparison.ReadInstanceTypes(data, peerZones...)
	}
	if err != nil {
		b.Fatalf("writing the instance type of %s: %v", c.name, err)
	}
	return types, file
}

// run takes each step when the pods of the last one are bound, and adds up the times.
func (c peerCase) run(r *peerRound, scheduler string) (result peerResult) {
	r.b.Helper()
	r.watch()
	prices := r.newPriceLog()
	defer prices.close()
	sets := map[string]*appsv1.ReplicaSet{}
	replicas := map[string]int{}
	total := 0
	for _, step := range c.steps {
		start := time.Now()
		if set := sets[step.name]; set != nil {
			r.scale([]*appsv1.ReplicaSet{set}, []int{step.replicas})
		} else {
			sets[step.name] = step.create(r, scheduler)
		}
		total += step.replicas - replicas[step.name]
		replicas[step.name] = step.replicas
		var seconds float64
		result.bound, seconds = r.awaitBound(total, start, stepLimit, 0, prices)
		result.seconds += seconds
		if math.IsInf(seconds, 1) {
			break
		}
	}
	result.settled, result.settledPrice = r.observe(caseSettleTime, 0, prices)
	return result
}

func (s peerStep) create(r *peerRound, scheduler string) *appsv1.ReplicaSet {
	r.b.Helper()
	labels := map[string]string{"app": s.name}
	service := comparison.Pods{Name: s.name, Count: s.replicas, Requests: builders.Resources("cpu", s.cpu, "memory", "1Gi")}
	for _, key := range s.spread {
		service.Spread = append(service.Spread, corev1.TopologySpreadConstraint{
			TopologyKey: key, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: &metav1.LabelSelector{MatchLabels: labels}})
	}
	return r.createService(service, scheduler)
}

func (r *peerRound) createService(service comparison.Pods, scheduler string) *appsv1.ReplicaSet {
	r.b.Helper()
	template := templateOf(service, scheduler)
	set, err := r.client.AppsV1().ReplicaSets(namespace).Create(context.Background(), &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Name: service.Name},
		Spec: appsv1.ReplicaSetSpec{Replicas: ptr.To(int32(service.Count)), Selector: &metav1.LabelSelector{MatchLabels: template.Labels},
			Template: template},
	}, metav1.CreateOptions{})
	if err != nil {
		r.b.Fatalf("creating ReplicaSet %s: %v", service.Name, err)
	}
	return set
}
