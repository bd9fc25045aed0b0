package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	fwk "k8s.io/kube-scheduler/framework"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// The provider never registers a Node. The test does it instead, like a kubelet with another host name and another provider ID.
func TestAMachineWithAnUnmatchedNodeIsNotTerminated(t *testing.T) {
	f := startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Provider.KWOK.RegisterLatency = of(time.Hour)
		c.Policy.RegistrationDeadline = of(5 * time.Second)
		c.Policy.SurveyPeriod = of(time.Second)
	}})
	ns := namespace(t, "unmatched-node")
	node := staticNode(t, "other-name", "cpu", "16")
	must(t, "patch", "node", node.Name, "-p", `{"spec": {"providerID": "kwok://elsewhere/other-name"}}`) // kwok launches nothing beside real nodes
	must(t, "label", "node", node.Name, fleetv1alpha1.LabelProvisioned+"=true")
	job(t, ns, "train", 1, requests("cpu", "12"))
	pods := waitRunning(t, ns, "train", 1)

	var upcoming fleetv1alpha1.UpcomingNodeList
	eventually(t, "the machine outlasts its deadline", func(ctx context.Context) (bool, string) {
		failure := list(ctx, &upcoming)
		protected := len(upcoming.Items) == 1 && strings.Contains(upcoming.Items[0].Status.Message, "other-name matches no machine")
		return protected, fmt.Sprint(upcoming.Items, failure)
	})
	must(t, "label", "node", node.Name, fleetv1alpha1.LabelMachine+"="+upcoming.Items[0].Name)
	f.waitAutoscalerMetric(fmt.Sprintf(`drover_autoscaler_machines{cluster=%q,state="Active"}`, ownCluster), 1)
	expectUndisturbed(t, pods)
}

// noLicence is a Filter plugin that accepts the nodes about which Drover asks it, but no real one for the pods of one application.
type noLicence struct{}

func (noLicence) Name() string { return "NoLicence" }

func (noLicence) Filter(_ context.Context, _ fwk.CycleState, pod *corev1.Pod, info fwk.NodeInfo) *fwk.Status {
	if pod.Labels["app"] == "unlicensed" && info.Node().Spec.ProviderID != "" {
		return fwk.NewStatus(fwk.Unschedulable, "node(s) had no licence")
	}
	return nil
}

func TestLaunchesSlowDownWhileNodesGetNoPods(t *testing.T) {
	var offerings strings.Builder
	offerings.WriteString("apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n")
	offerings.WriteString("- {name: other, allocatable: {cpu: '8'}, cost: 2, domains: [{name: a, stock: 20}],\n" +
		"  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]}\n")
	for i := range 60 {
		fmt.Fprintf(&offerings, "- {name: type-%d, allocatable: {cpu: '4'}, cost: 1, domains: [{name: a, stock: 20}]}\n", i)
	}
	f := startFleet(t, fleetOptions{without: []string{"scheduler"}, offerings: offerings.String()})
	f.runSchedulerWith(noLicence{})
	ns := namespace(t, "unused-nodes")
	replicas(t, ns, "unlicensed", 4, requests("cpu", "3"))
	f.waitAutoscalerMetric(fmt.Sprintf("drover_autoscaler_slowed_launches{cluster=%q}", ownCluster), 1)
	expectParts(t, []string{"status"}, "Launches are slowed down for "+ns+"/unlicensed")
	replicas(t, ns, "other", 3, requests("cpu", "8"), tolerateGPU)
	waitRunning(t, ns, "other", 3)
}

// No provisioner runs for the class.
func TestWhyNamesTheClaimThatAPodWaitsFor(t *testing.T) {
	f := startFleet(t, fleetOptions{})
	ns := namespace(t, "late-volume")
	class := &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: ns}, Provisioner: "disk.example.com",
		VolumeBindingMode: new(storagev1.VolumeBindingWaitForFirstConsumer)}
	create(t, class)
	defer remove(t, class)
	create(t, &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "data"}, Spec: corev1.PersistentVolumeClaimSpec{
		StorageClassName: &class.Name, AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources: corev1.VolumeResourceRequirements{Requests: builders.Resources("storage", "1Gi")}}})
	replicas(t, ns, "db", 1, requests("cpu", "1"), func(s *corev1.PodSpec) { s.Volumes = builders.Pod(ns, "db").Claim("data").Obj().Spec.Volumes })

	expectParts(t, []string{"why", "-n", ns, "db"}, "waits for the volume of the claim data")
	expectParts(t, []string{"why", "node/" + waitNodes(t, 1)[0].Name}, "waits here for the volume of its claim data")
	f.waitAutoscalerMetric(fmt.Sprintf(`drover_autoscaler_pods{cluster=%q,verdict="Met"}`, ownCluster), 1)
}
