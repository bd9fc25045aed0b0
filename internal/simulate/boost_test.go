package simulate

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// boostAtTheStart is a webhook that gives each new pod of a workload more CPU than its template has, and resizes the pod once it is Ready.
func boostAtTheStart(name, cpu string) watch {
	var plain []corev1.Container
	return watch{step: func(s *simulation) {
		c := s.runner.clusters["c"]
		w := c.workloads.byName[name]
		if w == nil || len(w.pods) == 0 {
			return
		}
		if plain == nil {
			template := w.pods[0].revision.template
			plain = template.Spec.Containers
			template.Spec.Containers = []corev1.Container{{Name: "c", Resources: corev1.ResourceRequirements{Requests: builders.Resources("cpu", cpu)}}}
		}
		for _, p := range w.pods {
			if p.phase != ready || p.Generation > 1 {
				continue
			}
			boosted := p.Pod
			c.change(p, func(pod *corev1.Pod) {
				pod.Generation = 2
				pod.Spec.Containers = plain
			})
			must(c.scheduler.cache.UpdatePod(c.scheduler.logger, boosted, p.Pod))
			c.wake()
		}
	}}
}

// The pods would fit on a small node, but their successors fit only on the large one that they run on.
func TestLaunchesSlowDownIfSuccessorsAreLargerThanTheRunningPods(t *testing.T) {
	t.Parallel()
	scenario := parse(t, `
until: 8h
offerings:
- {name: m4, cost: 0.192, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 200}]}
- {name: m16, cost: 0.768, allocatable: {cpu: "16", memory: 64Gi}, domains: [{name: a, stock: 200}]}
nodes: [{offering: "", launch: 30s, register: 30s}]
clusters: [{id: c, pods: {start: 20s, stop: 10s}}]
events:
- {cluster: c, create: {name: big, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "12"}}}]}}}}
- {at: 5m, cluster: c, create: {name: api, replicas: 4, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 300m}}}]}}}}
- {at: 10m, cluster: c, delete: {name: big}}
`)
	result, err := runWith(t.Context(), scenario, boostAtTheStart("api", "6"))
	if err != nil {
		t.Fatal(err)
	}
	// After the large node, a small one is tried at once, and after pauses of 15, 45 and 135 minutes.
	if result.Launches != 5 || result.Evictions != 4 || result.OutageSeconds > 0 {
		t.Errorf("got %d launches, %d evictions and an outage of %v s, want 5, 4 and none", result.Launches, result.Evictions, result.OutageSeconds)
	}
}
