package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
)

// A CapacityBuffer gets a node without a pod. When a pod uses this node, another one is launched, until a CapacityQuota is
// reached.
func headroomStory(t *testing.T, _ *fleet) {
	ns := namespace(t, "headroom")
	whole := requests("cpu", "12") // a node has 16, so this takes a whole one
	quota := &autoscalingv1beta1.CapacityQuota{ObjectMeta: metav1.ObjectMeta{Name: "two-nodes"}, Spec: autoscalingv1beta1.CapacityQuotaSpec{
		Selector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelInstanceTypeStable: "cpu-16"}},
		Limits: autoscalingv1beta1.CapacityQuotaAmounts{
			Resources: corev1.ResourceList{autoscalingv1beta1.ResourceNodes: resource.MustParse("2")}}}}
	create(t, quota)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := env.client.Delete(ctx, quota); client.IgnoreNotFound(err) != nil {
			t.Error(err)
		}
	})
	create(t, &corev1.PodTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "whole"}, Template: corev1.PodTemplateSpec{Spec: podSpec(whole)}})
	buffer := func(name string, spec autoscalingv1beta1.CapacityBufferSpec) *autoscalingv1beta1.CapacityBuffer {
		b := &autoscalingv1beta1.CapacityBuffer{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}, Spec: spec}
		create(t, b)
		return b
	}
	spare := buffer("spare", autoscalingv1beta1.CapacityBufferSpec{Replicas: ptr.To[int32](1),
		PodTemplateRef: &autoscalingv1beta1.LocalObjectRef{Name: "whole"}})
	waitNodes(t, 1)
	waitCondition(t, spare, metav1.ConditionTrue, "")

	first := job(t, ns, "first", 1, whole)
	waitRunning(t, ns, "first", 1)
	waitNodes(t, 2)
	second := job(t, ns, "second", 1, whole)
	waitRunning(t, ns, "second", 1)
	waitCondition(t, spare, metav1.ConditionFalse, "limit reached: nodes 2 of CapacityQuota two-nodes")
	eventually(t, "the quota's status shows two nodes", func(ctx context.Context) (bool, string) {
		if err := env.client.Get(ctx, client.ObjectKeyFromObject(quota), quota); err != nil || quota.Status.Used == nil {
			return false, fmt.Sprint(err, quota.Status)
		}
		used := quota.Status.Used.Resources[autoscalingv1beta1.ResourceNodes]
		return used.Value() == 2, used.String()
	})
	waitNodes(t, 2)

	// A buffer for a workload without pods.
	labels := map[string]string{"app": "none"}
	selector := &metav1.LabelSelector{MatchLabels: labels}
	template := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: podSpec(whole)}
	object := metav1.ObjectMeta{Namespace: ns, Name: "none"}
	create(t, &appsv1.Deployment{ObjectMeta: object, Spec: appsv1.DeploymentSpec{Replicas: ptr.To[int32](0), Selector: selector, Template: template}})
	create(t, &appsv1.StatefulSet{ObjectMeta: object, Spec: appsv1.StatefulSetSpec{Replicas: ptr.To[int32](0), Selector: selector, Template: template}})
	replicas(t, ns, "none", 0, whole)
	var buffers []client.Object
	for _, kind := range []string{"Deployment", "StatefulSet", "ReplicaSet"} {
		b := buffer(strings.ToLower(kind), autoscalingv1beta1.CapacityBufferSpec{Replicas: ptr.To[int32](1), Percentage: ptr.To[int32](50),
			ScalableRef: &autoscalingv1beta1.ScalableRef{APIGroup: "apps", Kind: kind, Name: "none"}})
		waitCondition(t, b, metav1.ConditionFalse, "CapacityQuota two-nodes")
		buffers = append(buffers, b)
	}
	for _, o := range append(buffers, spare, first, second) {
		remove(t, o)
	}
	waitQuiet(t)
	remove(t, quota)
}

// waitCondition waits for the condition Provisioning of a buffer, with a part of its message.
func waitCondition(t *testing.T, b *autoscalingv1beta1.CapacityBuffer, status metav1.ConditionStatus, part string) {
	t.Helper()
	eventually(t, fmt.Sprintf("buffer %s has Provisioning=%s %s", b.Name, status, part), func(ctx context.Context) (bool, string) {
		if err := env.client.Get(ctx, client.ObjectKeyFromObject(b), b); err != nil {
			return false, err.Error()
		}
		c := meta.FindStatusCondition(b.Status.Conditions, autoscalingv1beta1.ConditionProvisioning)
		return c != nil && c.Status == status && strings.Contains(c.Message, part), fmt.Sprintf("%+v", b.Status)
	})
}
