package services_test

import (
	"encoding/json"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/bench/internal/services"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/simulate"
)

type object = map[string]any

// Each service gets small nodes of its own at first. With -v, the test prints the figures.
func TestServicesThatStartOneByOneEndOnCheapNodes(t *testing.T) {
	for name, rules := range map[string][]services.Rule{"anti-affinity": services.Rules[2:3], "all rules": services.Rules} {
		for scheduler, limit := range map[string]float64{"drover": 1.2, "stock": 1.3} {
			t.Run(name+"/"+scheduler, func(t *testing.T) {
				t.Parallel()
				all := services.Draw(60, 1, rules...)
				pods := 0
				for _, service := range all {
					pods += service.Count
				}
				r := startOneByOne(t, all, scheduler)
				ratio := r.CostPerHour / r.BoundPerHour
				t.Logf("%.2f times the bound on %d nodes, of %d at most; %d evictions for %d pods", ratio, r.Nodes, r.PeakNodes, r.Evictions, pods)
				if ratio > limit || r.Evictions > pods+pods/20 {
					t.Errorf("want at most %v times the bound, and about one eviction for each pod", limit)
				}
				if r.Pending+r.ExcessEvictions+r.ActionsInLastHalf > 0 {
					t.Errorf("%d pending pods, %d excess evictions and %d late actions, want none", r.Pending, r.ExcessEvictions, r.ActionsInLastHalf)
				}
			})
		}
	}
}

// startOneByOne simulates ten hours, in which the services start ten seconds apart beside a DaemonSet.
func startOneByOne(t *testing.T, all []comparison.Pods, scheduler string) *simulate.Result {
	t.Helper()
	var events []object
	for i, service := range all {
		events = append(events, object{"at": fmt.Sprint(10*i, "s"), "cluster": "c",
			"create": object{"name": service.Name, "replicas": service.Count, "template": templateOf(service)}})
	}
	agent := comparison.Pods{Name: "agent", Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("300m"), corev1.ResourceMemory: resource.MustParse("600Mi")}}
	daemonSet := object{"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": object{"name": agent.Name}, "spec": object{"template": templateOf(agent)}}
	file, err := json.Marshal(object{
		"until": "10h", "offerings": comparison.Offerings(comparison.Catalogues()[0].Types), "events": events,
		"nodes":    []object{{"launch": "30s", "register": "20s"}},
		"clusters": []object{{"id": "c", "scheduler": scheduler, "objects": []object{daemonSet}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	scenario, err := simulate.Parse(file)
	if err != nil {
		t.Fatal(err)
	}
	result, err := simulate.Run(t.Context(), scenario)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func templateOf(service comparison.Pods) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": service.Name}},
		Spec: corev1.PodSpec{
			Containers:                []corev1.Container{{Name: "main", Resources: corev1.ResourceRequirements{Requests: service.Requests}}},
			Affinity:                  service.Affinity,
			TopologySpreadConstraints: service.Spread,
		},
	}
}
