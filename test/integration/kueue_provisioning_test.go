package integration

import (
	"context"
	"fmt"
	"path/filepath"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/kueue/provisioning"
)

// Two nodes in the first rack and four in the second: a job of three nodes fits only in the second.
const rackOfferings = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: gpu-8
  instanceType: a3-highgpu-8g # as in manifests/kueue
  allocatable: {cpu: "96", memory: 1000Gi, nvidia.com/gpu: "8"}
  cost: 30
  domains:
  - {name: zone-a/rack-a1, stock: 2}
  - {name: zone-b/rack-b1, stock: 4}
`

// rackQueue creates the queue of the manifests for topology-aware jobs, and allows the test's namespace.
func (k *kueueCluster) rackQueue() {
	k.t.Helper()
	file := filepath.Join(env.root, "manifests", "kueue", "topology", "queue.yaml")
	if out, err := kubectl(k.t.Context(), "apply", "-f", file); err != nil {
		k.t.Fatalf("%v\n%s", err, out)
	}
	k.t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		// Kueue's finalizers keep objects that are in use, so do not wait for the deletion.
		if out, err := kubectl(ctx, "delete", "--wait=false", "-f", file); err != nil {
			k.t.Errorf("%v\n%s", err, out)
		}
	})
	k.create(&kueue.LocalQueue{
		ObjectMeta: metav1.ObjectMeta{Namespace: k.ns, Name: "queue"}, Spec: kueue.LocalQueueSpec{ClusterQueue: "racks"},
	})
}

// scalesUpIntoOneRack queues a Job that needs one rack while there is no node. Kueue asks by a ProvisioningRequest, the autoscaler
// launches nodes in one rack, and Kueue admits the workload. Its pods then replace the booking in the demand, so that no further node is
// launched and none is removed.
func (k *kueueCluster) scalesUpIntoOneRack() {
	t := k.t
	waitNodes(t, 0)
	k.fleet.setOfferings(t, rackOfferings)
	k.rackQueue()
	class := &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "kueue-training"}, Value: 1000}
	k.create(class)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := k.client.Delete(ctx, class); err != nil {
			t.Error(err)
		}
	})
	k.job("train", 3, "8", func(job *batchv1.Job) {
		job.Spec.Template.Spec.PriorityClassName = class.Name
		job.Spec.Template.Annotations = map[string]string{eviction.AnnotationRequiredTopology: fleetv1alpha1.LabelRack}
		job.Spec.Template.Spec.SchedulerName = "drover-scheduler"
	})

	eventually(t, "three pods run in one rack", func(ctx context.Context) (bool, string) {
		var pods corev1.PodList
		var nodes corev1.NodeList
		if err := k.client.List(ctx, &pods, client.InNamespace(k.ns)); err != nil {
			return false, err.Error()
		}
		if err := k.client.List(ctx, &nodes); err != nil {
			return false, err.Error()
		}
		rack := map[string]string{}
		for i := range nodes.Items {
			rack[nodes.Items[i].Name] = nodes.Items[i].Labels[fleetv1alpha1.LabelRack]
		}
		running := map[string]int{}
		for i := range pods.Items {
			if pods.Items[i].Status.Phase == corev1.PodRunning {
				running[rack[pods.Items[i].Spec.NodeName]]++
			}
		}
		wls, err := k.workloads(ctx)
		return err == nil && running["rack-b1"] == 3, fmt.Sprintf("running by rack: %v%s", running, summary(wls))
	})
	eventually(t, "the pods have consumed the booking", func(ctx context.Context) (bool, string) {
		var prs autoscalingv1.ProvisioningRequestList
		if err := k.client.List(ctx, &prs, client.InNamespace(k.ns)); err != nil || len(prs.Items) != 1 {
			return false, fmt.Sprintf("%d requests, error %v", len(prs.Items), err)
		}
		conditions := prs.Items[0].Status.Conditions
		expired := apimeta.FindStatusCondition(conditions, autoscalingv1.BookingExpired)
		return expired != nil && expired.Reason == provisioning.ReasonConsumed, fmt.Sprint(conditions)
	})
	var requests fleetv1alpha1.CapacityRequestList
	if err := k.client.List(t.Context(), &requests, client.InNamespace(k.ns)); err != nil {
		t.Fatal(err)
	}
	for i := range requests.Items {
		if o := requests.Items[i].OwnerReferences; len(o) != 1 || o[0].Kind != "Pod" {
			t.Errorf("request %s is owned by %v, want a pod", requests.Items[i].Name, o)
		}
	}
	launched, failure := nodes(t.Context())
	if len(requests.Items) != 3 || len(launched) != 3 {
		t.Errorf("%d requests and %d nodes for three pods of a node each %s", len(requests.Items), len(launched), failure)
	}
}
