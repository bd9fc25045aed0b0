package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// TestKueueServicesMove tests that savings and replacements move a service of Kueue, and that it loses no replica.
func TestKueueServicesMove(t *testing.T) {
	c := startSharedClusterWith(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.Replacement.MaxNodes = new(intstr.FromString("100%")) // so that the tenants do not wait for each other
	}})
	// The saving runs alone, as consolidation waits while a cluster grows.
	t.Run("saving", func(t *testing.T) { savingWaitsForTheQuotaOfASuccessor(c.newTenant(t, "saving")) })
	c.runTenants(map[string]func(*tenant){
		"placed":     outdatedNodeOfAPlacedServiceGoes,
		"stateful":   statefulSetMovesInAQueueOnHold,
		"preempting": successorPreemptsNoJob,
	})
}

// replicaGPUs lets two replicas fill a node.
const replicaGPUs = gpusPerNode / 2

func savingWaitsForTheQuotaOfASuccessor(n *tenant) {
	dear := gpuOffering("dear", 1000, stocks{"a": 1})
	n.offer(dear)
	n.addQueue("queue", n.newDefaultCheck(), strictFIFO, quotaOfNodes(1))
	old := n.serve(n.newDeployment())
	n.addJob("nightly", 1, podsNeed(replicaGPUs, "nvidia.com/gpu"))
	n.await("the Job is in the queue", func(s tenantState) bool { return s.workloads["nightly"] != nil })

	n.offer(dear, gpuOffering("cheap", 1, stocks{"a": 2}))
	n.awaitWithBothReplicas("a successor waits for Kueue", func(s tenantState) bool {
		return slices.ContainsFunc(s.pods, func(pod corev1.Pod) bool { return eviction.IsGatedByKueue(&pod) })
	})
	expectParts(n.t, []string{"why", "node/" + old}, "is evicted when its replacement pod is Ready", "waits for Kueue to admit it")
	if s := n.state(); slices.Contains(s.admissions, "nightly") {
		n.t.Fatalf("the Job has got the quota of the service:%s", s)
	}

	n.endJob("nightly")
	n.changeQueue("queue", func(cq *kueue.ClusterQueueSpec) { quotaOfNodes(2)(cq, nil) })
	n.awaitWithBothReplicas("the dear node is gone", func(s tenantState) bool { return s.nodes[old] == nil })
}

func outdatedNodeOfAPlacedServiceGoes(n *tenant) {
	n.offer(withTemplate("old"))
	n.createForTest(&kueue.Topology{ObjectMeta: metav1.ObjectMeta{Name: n.ns}, Spec: kueue.TopologySpec{
		Levels: []kueue.TopologyLevel{{NodeLabel: corev1.LabelHostname}},
	}})
	n.addQueue("queue", n.newClass(), func(_ *kueue.ClusterQueueSpec, flavor *kueue.ResourceFlavorSpec) {
		flavor.TopologyName = new(kueue.TopologyReference(n.ns))
	})
	n.serve(n.newDeployment())
	before := n.state().replicas()
	if before[0].Spec.NodeSelector[corev1.LabelHostname] == "" {
		n.t.Fatalf("Kueue has not placed the pod: %v", before[0].Spec.NodeSelector)
	}

	n.offer(withTemplate("new"))
	n.awaitWithBothReplicas("the old nodes are gone", func(s tenantState) bool {
		return s.nodes[before[0].Spec.NodeName] == nil && s.nodes[before[1].Spec.NodeName] == nil
	})
}

// The Workload of a StatefulSet keeps its quota, so its successors need no admission.
func statefulSetMovesInAQueueOnHold(n *tenant) {
	n.offer(withTemplate("old"))
	n.addQueue("queue", quotaOfNodes(1))
	d := n.newDeployment()
	old := n.serve(&appsv1.StatefulSet{ObjectMeta: d.ObjectMeta, Spec: appsv1.StatefulSetSpec{
		Replicas: d.Spec.Replicas, Selector: d.Spec.Selector, Template: d.Spec.Template,
	}})
	n.changeQueue("queue", func(cq *kueue.ClusterQueueSpec) { cq.StopPolicy = new(kueue.Hold) })

	n.offer(withTemplate("new"))
	n.await("the old node is gone, and both replicas run", func(s tenantState) bool { return s.nodes[old] == nil && len(s.replicas()) == 2 })
	n.kubectl("delete", "statefulset", "web", "--wait=false")
}

func successorPreemptsNoJob(n *tenant) {
	n.offer(withTemplate("old"))
	n.addQueue("queue", preempting, quotaOfNodes(2))
	urgent := n.newDeployment()
	urgent.Labels["kueue.x-k8s.io/priority-class"] = urgentClass
	old := n.serve(urgent)
	n.addJob("low", 1)
	n.awaitRunning("low")
	eventually(n.t, "the queue is full", func(ctx context.Context) (bool, string) {
		queue := n.clusterQueue("queue")
		err := n.client.Get(ctx, client.ObjectKeyFromObject(queue), queue)
		return queue.Status.ReservingWorkloads == 3, fmt.Sprint(queue.Status.FlavorsReservation, err)
	})

	n.offer(withTemplate("new"))
	eventually(n.t, "the drain is refused", func(ctx context.Context) (bool, string) {
		var events corev1.EventList
		failure := list(ctx, &events, client.MatchingFields{"involvedObject.name": old, "reason": "DrainRefused"})
		return slices.ContainsFunc(events.Items, func(e corev1.Event) bool { return strings.Contains(e.Message, drain.ErrMayPreempt.Error()) }), failure
	})
	n.expectEvictions(n.awaitWithBothReplicas("the Job runs", func(s tenantState) bool { return s.runsCompletely("low") }), "low", 0)
}

func withTemplate(template string) configv1alpha1.Offering {
	o := gpuOffering("gpu", 30, stocks{"a": 6})
	o.Template = template
	return o
}

// newDeployment returns the service web, with two replicas.
func (n *tenant) newDeployment() *appsv1.Deployment {
	app := map[string]string{"app": "web"}
	gpus := corev1.ResourceList{"nvidia.com/gpu": *resource.NewQuantity(replicaGPUs, resource.DecimalSI)}
	return &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: n.ns, Name: "web", Labels: map[string]string{queueLabel: "queue"}},
		Spec: appsv1.DeploymentSpec{Replicas: new(int32(2)), Selector: &metav1.LabelSelector{MatchLabels: app}, Template: corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: app},
			Spec: corev1.PodSpec{
				SchedulerName: "drover-scheduler",
				Containers:    []corev1.Container{{Name: "c", Image: "i", Resources: corev1.ResourceRequirements{Limits: gpus}}},
			},
		}},
	}
}

// serve creates the service web, and returns the node of one of its replicas.
func (n *tenant) serve(service client.Object) string {
	n.t.Helper()
	n.createThroughWebhook(service)
	return n.await("both replicas run", func(s tenantState) bool { return len(s.replicas()) == 2 }).replicas()[0].Spec.NodeName
}

// replicas returns the Ready pods of the service web.
func (s tenantState) replicas() []corev1.Pod {
	return slices.DeleteFunc(slices.Clone(s.pods), func(pod corev1.Pod) bool { return pod.Labels["app"] != "web" || !eviction.IsReady(&pod) })
}

// awaitWithBothReplicas is await, and fails as soon as the service web lacks a replica.
func (n *tenant) awaitWithBothReplicas(what string, wanted func(tenantState) bool) tenantState {
	n.t.Helper()
	return n.await(what, func(s tenantState) bool {
		if len(s.replicas()) < 2 {
			n.t.Fatalf("the service has lost a replica:%s", s)
		}
		return wanted(s)
	})
}
