// Package load generates the inputs of the benchmark of commands: clusters, manifests and scenarios. It does no I/O, and the same seed
// gives the same input. Start reading at Cluster.
package load

import (
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/bench/internal/workloads"
)

const namespaces = 40

func namespaceOf(index int) string { return fmt.Sprint("team-", index%namespaces) }

// serviceSize is the number of a service's pods, and the CPU that each requests.
type serviceSize struct{ replicas, milliCores int }

func newServiceSize(random workloads.Random, replicas int) serviceSize {
	return serviceSize{replicas: replicas, milliCores: random.OneOf(100, 100, 250, 250, 500, 500, 1000, 2000)}
}

// rule is a scheduling constraint of a service. The values after spreadByZone stand for none.
type rule int

const (
	antiAffinityByHost rule = iota
	spreadByZone
)

// newRule returns a hard rule for two of five services.
func newRule(random workloads.Random) rule { return rule(random.IntN(5)) }

// newMemory returns the request of a service's pods in MiB.
func newMemory(random workloads.Random, size serviceSize) int {
	return size.milliCores*random.OneOf(1, 2, 3) + 32*random.IntN(8)
}

func newService(random workloads.Random, index int, size serviceSize) *appsv1.Deployment {
	memory := newMemory(random, size)
	return newDeployment(index, size, memory, newRule(random))
}

func newDeployment(index int, size serviceSize, memory int, constraint rule) *appsv1.Deployment {
	name := fmt.Sprint("app-", index)
	pods := workloads.Template(name, size.milliCores, memory)
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{workloads.AppLabel: name}}
	switch constraint {
	case antiAffinityByHost:
		terms := []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname, LabelSelector: selector}}
		pods.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: terms}}
	case spreadByZone:
		pods.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{
			{MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: selector},
		}
	}
	return &appsv1.Deployment{
		TypeMeta:   metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"},
		ObjectMeta: metav1.ObjectMeta{Namespace: namespaceOf(index), Name: name, UID: types.UID(name)},
		Spec:       appsv1.DeploymentSpec{Replicas: new(int32(size.replicas)), Selector: selector, Template: pods},
	}
}

func newSmallSize(random workloads.Random) serviceSize {
	return newServiceSize(random, random.OneOf(2, 2, 3, 3, 6, 9, 12, 24))
}
