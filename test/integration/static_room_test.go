package integration

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// A service gets a machine while a static node is full. When that node has room, the pods move there, and the machine goes.
func TestASavingUsesTheRoomOfAStaticNode(t *testing.T) {
	// So dear that the saving pays for any eviction.
	const offerings = `apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: cpu-4, allocatable: {cpu: "4"}, cost: 4000, domains: [{name: a, stock: 2}]}
`
	startFleet(t, fleetOptions{offerings: offerings, kubeScheduler: true, manager: func(c *configv1alpha1.ManagerConfiguration) {
		c.Backstop.SchedulerNames = append(c.Backstop.SchedulerNames, corev1.DefaultSchedulerName)
	}})
	for name, scheduler := range map[string]podOption{"drover": func(*corev1.PodSpec) {}, "kube": ofDefaultScheduler} {
		t.Run(name, func(t *testing.T) {
			ns := namespace(t, "static-room-"+name)
			static := staticNode(t, "roomy-"+name, "cpu", "4")
			filler := replicas(t, ns, "filler", 1, requests("cpu", "4"), scheduler)
			waitRunning(t, ns, "filler", 1)
			web := replicas(t, ns, "web", 2, requests("cpu", "2"), scheduler)
			waitRunning(t, ns, "web", 2)
			waitNodes(t, 1)

			remove(t, filler)
			waitNodes(t, 0)
			if hosts := hostsOf(waitRunning(t, ns, "web", 2)); hosts[static.Name] != 2 {
				t.Errorf("the pods run on %v, want both on %s", hosts, static.Name)
			}
			remove(t, web)
			waitQuiet(t)
		})
	}
}
