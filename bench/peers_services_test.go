package bench

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/bench/internal/services"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/simulate"
)

// compareWithServices starts 60 services with all kinds of rules at once. It prints the simulator's prices for the same pods, too.
func (p *peers) compareWithServices(b *testing.B, sides []string) {
	all := services.Draw(60, 1, services.Rules...)
	results := map[string][]peerResult{}
	for n := range b.N * size("DROVER_BENCH_PEERS_ROUNDS", 3) {
		for _, side := range sides {
			result := p.inNewCluster(b, side, fmt.Sprintf("services-%d-%s", n+1, side), func(r *peerRound) peerResult {
				return r.startServices(all, peerSides[side].scheduler)
			})
			if math.IsInf(result.seconds, 1) && side != "karpenter" {
				b.Errorf("%s: %d pods stayed pending", side, result.bound.Pending)
			}
			results[side] = append(results[side], result)
		}
	}
	printTable("60 services", caseColumns, sides, results)
	for _, scheduler := range []string{"drover", "stock"} {
		result := p.simulateServices(b, all, scheduler)
		fmt.Printf("# simulated with the scheduler %q: %d nodes, $%.2f/h, $%.2f without waste\n", scheduler, result.Nodes, result.CostPerHour, result.BoundPerHour)
	}
}

func (r *peerRound) startServices(all []comparison.Pods, scheduler string) (result peerResult) {
	r.b.Helper()
	r.watch()
	prices := r.newPriceLog()
	defer prices.close()
	start := time.Now()
	total := 0
	for _, service := range all {
		r.createService(service, scheduler)
		total += service.Count
	}
	result.bound, result.seconds = r.awaitBound(total, start, stepLimit, 0, prices)
	result.settled, result.settledPrice = r.observe(caseSettleTime, 0, prices)
	return result
}

func templateOf(service comparison.Pods, scheduler string) corev1.PodTemplateSpec {
	template := corev1.PodTemplateSpec{Spec: pod("", service.Requests, "").Spec}
	template.Labels = map[string]string{"app": service.Name}
	template.Spec.SchedulerName = scheduler
	template.Spec.Affinity = service.Affinity
	template.Spec.TopologySpreadConstraints = service.Spread
	return template
}

func (p *peers) simulateServices(b *testing.B, all []comparison.Pods, scheduler string) *simulate.Result {
	b.Helper()
	type object = map[string]any
	var events []object
	for _, service := range all {
		events = append(events, object{"at": "0s", "cluster": "c", "create": object{"name": service.Name, "replicas": service.Count, "template": templateOf(service, "")}})
	}
	file, err := json.Marshal(object{
		"until": "1m", "offerings": comparison.Offerings(p.market), "events": events,
		"nodes": []object{{"launch": "3s", "register": "2s"}}, "clusters": []object{{"id": "c", "scheduler": scheduler}},
	})
	if err != nil {
		b.Fatal(err)
	}
	scenario, err := simulate.Parse(file)
	if err != nil {
		b.Fatal(err)
	}
	result, err := simulate.Run(b.Context(), scenario)
	if err != nil {
		b.Fatal(err)
	}
	return result
}
