package integration

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// bindVolume creates a claim, and its volume on the nodes with a label. It returns when Kubernetes has bound them.
func bindVolume(t *testing.T, ns, name, key, value string) *corev1.PersistentVolumeClaim {
	t.Helper()
	size := corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	modes := []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: ns + "-" + name}, Spec: corev1.PersistentVolumeSpec{
		Capacity: size, AccessModes: modes, ClaimRef: &corev1.ObjectReference{Namespace: ns, Name: name},
		PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "disk.example.com", VolumeHandle: name}},
		NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{value}}},
		}}}},
	}}
	create(t, volume)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := env.client.Delete(ctx, volume); err != nil {
			t.Error(err)
		}
	})
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}, Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: modes, StorageClassName: new(""), Resources: corev1.VolumeResourceRequirements{Requests: size},
	}}
	create(t, claim)
	eventually(t, "the claim is bound", func(ctx context.Context) (bool, string) {
		err := env.client.Get(ctx, client.ObjectKeyFromObject(claim), claim)
		return claim.Status.Phase == corev1.ClaimBound, fmt.Sprint(claim.Status.Phase, " ", err)
	})
	return claim
}

func mergeIntoNode(t *testing.T, node *corev1.Node, patch string) {
	t.Helper()
	if err := env.client.Patch(t.Context(), node, client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
		t.Fatal(err)
	}
}

// waitKept waits for the metric of the alerts. claim may be empty.
func (f *fleet) waitKept(node *corev1.Node, claim, state string) {
	f.t.Helper()
	f.waitAutoscalerMetric(fmt.Sprintf("drover_autoscaler_kept_node{claim=%q,cluster=%q,node=%q,state=%q}", claim, ownCluster, node.Name, state), 1)
}

// waitRemoved waits until a node is gone, and fails the test if one of the others is gone, too.
func waitRemoved(t *testing.T, removed *corev1.Node, others ...*corev1.Node) {
	t.Helper()
	var left []corev1.Node
	exists := func(node *corev1.Node) bool {
		return slices.ContainsFunc(left, func(n corev1.Node) bool { return n.UID == node.UID })
	}
	eventually(t, "node "+removed.Name+" is gone", func(ctx context.Context) (bool, string) {
		var failure string
		left, failure = nodes(ctx)
		return failure == "" && !exists(removed), failure
	})
	for _, node := range others {
		if !exists(node) {
			t.Fatalf("node %s was removed\n%s", node.Name, dump())
		}
	}
}

// Three nodes run empty while the manager and the autoscaler are down. Only the node with a zonal volume goes.
func TestAnIdleLocalVolumeKeepsItsNode(t *testing.T) {
	f := startFleet(t, fleetOptions{offerings: oneOffering})
	ns := namespace(t, "idle-volume")
	filler := replicas(t, ns, "filler", 3, requests("cpu", "12"))
	waitRunning(t, ns, "filler", 3)
	found := waitNodes(t, 3)
	byHost := &found[0]
	byDriver := &found[1]
	zonal := &found[2]

	f.takeDown("manager")
	f.takeDown("autoscaler")
	mergeIntoNode(t, byDriver, `{"metadata": {"labels": {"openebs.io/nodeid": "7f3a"}}}`)
	claim := bindVolume(t, ns, "host", corev1.LabelHostname, byHost.Labels[corev1.LabelHostname])
	bindVolume(t, ns, "driver", "openebs.io/nodeid", "7f3a")
	bindVolume(t, ns, "zonal", corev1.LabelTopologyZone, zonal.Labels[corev1.LabelTopologyZone])
	remove(t, filler)
	f.start("autoscaler")
	f.start("manager")
	waitRemoved(t, zonal, byHost, byDriver)
	f.waitKept(byHost, ns+"/host", "Empty")
	f.waitKept(byDriver, ns+"/driver", "Empty")
	expectParts(t, []string{"why", "node/" + byHost.Name}, "It has the local volume of the claim "+ns+"/host.")

	remove(t, claim)
	waitRemoved(t, byHost, byDriver)
}

// Three nodes die. The last one is repaired, which shows that the time of the others has come.
func TestARepairSparesLocalVolumesAndProtectedNodes(t *testing.T) {
	f := startFleet(t, fleetOptions{offerings: oneOffering, autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.Replacement.UnreadyAfter = of(time.Second)
		c.Policy.Replacement.MaxNodes = new(intstr.FromInt32(3))
	}})
	ns := namespace(t, "dead-volume")
	replicas(t, ns, "filler", 3, requests("cpu", "12"))
	waitRunning(t, ns, "filler", 3)
	found := waitNodes(t, 3)
	withVolume := &found[0]
	protected := &found[1]
	ordinary := &found[2]
	claim := bindVolume(t, ns, "data", corev1.LabelHostname, withVolume.Labels[corev1.LabelHostname])
	mergeIntoNode(t, protected, fmt.Sprintf(`{"metadata": {"annotations": {%q: "true"}}}`, podneeds.AnnotationNoScaleDown))

	stopKubelet(t, withVolume)
	stopKubelet(t, protected)
	f.waitKept(withVolume, ns+"/data", "NotReady")
	f.waitKept(protected, "", "NotReady")
	stopKubelet(t, ordinary)
	waitRemoved(t, ordinary, withVolume, protected)
	expectParts(t, []string{"why", "node/" + withVolume.Name}, "is not repaired", ns+"/data")

	remove(t, claim)
	waitRemoved(t, withVolume, protected)
}

// stopKubelet takes a node away from kwok, and makes it not Ready.
func stopKubelet(t *testing.T, node *corev1.Node) {
	t.Helper()
	mergeIntoNode(t, node, `{"metadata": {"annotations": {"kwok.x-k8s.io/node": null}}}`)
	const notReady = `{"status": {"conditions": [{"type": "Ready", "status": "False"}]}}`
	if err := env.client.Status().Patch(t.Context(), node, client.RawPatch(types.MergePatchType, []byte(notReady))); err != nil {
		t.Fatal(err)
	}
}
