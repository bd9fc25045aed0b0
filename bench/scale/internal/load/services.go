// Package load generates a cluster of services, and replays its roll-ups for many clusters. The roll-ups come from the manager's own code.
// The package does no I/O, and the same Size always gives the same load. Start reading at Cluster, then Script and Replay.
package load

import (
	"fmt"
	"math/rand/v2"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Size describes a cluster.
type Size struct {
	Services int
	// Replicas is the mean number of pods of a service.
	Replicas int
	// RequestFactor scales the requests of pods, which are 0.1 to 0.9 cores otherwise.
	RequestFactor float64
	// Fill is the part of a node that its pods may take.
	Fill float64
	// HardRules gives half of the services a hard spread or anti-affinity.
	HardRules bool
}

// OfNodes returns the size of a cluster that needs about so many nodes. It has 30 pods and 0.6 services for each.
func OfNodes(nodes int) Size {
	return Size{Services: max(1, nodes*3/5), Replicas: 50, RequestFactor: 1, Fill: 0.95, HardRules: true}
}

type service struct {
	template      *corev1.Pod
	milliCPU, mib int64
	// onePerNode: a rule keeps its pods on different nodes.
	onePerNode bool
	// replicas is its size at the start, and pods is how many were created.
	replicas, pods int
}

func newServices(size Size, random *rand.Rand) []*service {
	tenthsOfMean := []int{2, 4, 8, 12, 24}
	services := make([]*service, size.Services)
	for i := range services {
		milliCPU := int64(size.RequestFactor * float64(100+10*random.IntN(80)))
		mib := milliCPU<<random.IntN(3) + int64(i%97) // few services have the same requests
		s := newService(fmt.Sprint("team", i/20), fmt.Sprint("s", i), milliCPU, mib)
		s.replicas = max(2, size.Replicas*tenthsOfMean[i%len(tenthsOfMean)]/10)
		if size.HardRules {
			s.addRule(i)
		}
		services[i] = s
	}
	return services
}

func newService(namespace, name string, milliCPU, mib int64) *service {
	requests := corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewMilliQuantity(milliCPU, resource.DecimalSI),
		corev1.ResourceMemory: *resource.NewQuantity(mib<<20, resource.BinarySI),
	}
	owner := metav1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: name, UID: types.UID(name), Controller: new(true)}
	return &service{milliCPU: milliCPU, mib: mib, template: &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, GenerateName: name + "-", Labels: map[string]string{"app": name},
			OwnerReferences: []metav1.OwnerReference{owner}},
		Spec: corev1.PodSpec{SchedulerName: "drover-scheduler",
			Containers: []corev1.Container{{Name: "main", Resources: corev1.ResourceRequirements{Requests: requests}}}},
	}}
}

// addRule gives four of eight services a rule.
func (s *service) addRule(index int) {
	spec := &s.template.Spec
	own := &metav1.LabelSelector{MatchLabels: s.template.Labels}
	spread := func(key string) corev1.TopologySpreadConstraint {
		return corev1.TopologySpreadConstraint{MaxSkew: 1, TopologyKey: key, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: own}
	}
	switch index % 8 {
	case 0, 1:
		spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{spread(corev1.LabelTopologyZone)}
	case 2:
		spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{spread(corev1.LabelTopologyZone), spread(corev1.LabelHostname)}
		s.onePerNode = true
	case 3:
		spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname, LabelSelector: own}}}}
		s.onePerNode = true
	}
}

// newPod returns a pod that the scheduler has found no node for.
func (s *service) newPod() *corev1.Pod {
	s.pods++
	pod := *s.template
	pod.Name = fmt.Sprint(pod.GenerateName, s.pods)
	pod.UID = types.UID(pod.Name)
	pod.Status = corev1.PodStatus{Phase: corev1.PodPending,
		Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable}}}
	return &pod
}

// running returns the pod after it has started on a node.
func running(pending *corev1.Pod, node string) *corev1.Pod {
	pod := *pending
	pod.Spec.NodeName = node
	pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	return &pod
}
