package kubectl

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/read"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

// This file explains a pod that no offering fits. Such a pod may be meant for nodes that are not Drover's.

// explainOtherNodes names a node that is not Drover's and that suits the pod, and what keeps the pod off it.
func (s *clusterSnapshot) explainOtherNodes(w *Why, pod *corev1.Pod, d podneeds.Decision) {
	if !noNodeFits(pod, d) {
		return
	}
	profile := s.judge.Profile(pod)
	nodes := slices.DeleteFunc(all[*corev1.Node](s.objects), func(node *corev1.Node) bool {
		return podneeds.IsManaged(node.Labels) || runsControlPlane(node) || !hasLabelsAndSize(node, profile)
	})
	if len(nodes) == 0 {
		return
	}
	const suits = "Node %s has the labels and the size that the pod needs"
	open := slices.IndexFunc(nodes, func(node *corev1.Node) bool { return closedTo(pod, node) == "" })
	if open >= 0 {
		w.add("remedy", suits+". The scheduler's message says what else keeps the pod off it.", nodes[open].Name)
		return
	}
	w.add("remedy", suits+", but %s.", nodes[0].Name, closedTo(pod, nodes[0]))
}

func hasLabelsAndSize(node *corev1.Node, profile podneeds.Profile) bool {
	labels := with(node.Labels, metav1.ObjectNameField, node.Name) // a node affinity may select the name
	isUnmet := func(r capacity.Requirement) bool { return !r.Matches(labels) }
	isMet := func(set []capacity.Requirement) bool { return !slices.ContainsFunc(set, isUnmet) }
	lacking := profile.Resources.Lacking(capacity.ResourcesOf(node.Status.Allocatable))
	return len(lacking) == 0 && slices.ContainsFunc(profile.Sets(), isMet)
}

// closedTo returns why a node would not take the pod even if it were empty, or "".
func closedTo(pod *corev1.Pod, node *corev1.Node) string {
	taint := podneeds.FirstUntolerated(pod.Spec.Tolerations, node.Spec.Taints)
	switch {
	case taint == nil:
		return ""
	case !podneeds.IsReady(node):
		return "is not Ready"
	case node.Spec.Unschedulable:
		return "is cordoned: run kubectl uncordon " + node.Name
	}
	return "has the taint " + taint.ToString() + ", which the pod does not tolerate"
}

// readOtherNodePools finds the NodePools that are left to Karpenter. Their instance types need not be among the offerings.
func (o *objects) readOtherNodePools(ctx context.Context, reader client.Reader) {
	list := nodepoollease.NewList()
	_ = reader.List(ctx, list) // most clusters have no NodePools
	for _, pool := range read.Pointers(list.Items) {
		if !nodepoollease.Taken(pool) {
			o.otherNodePools = append(o.otherNodePools, pool.GetName())
		}
	}
}

// leftToKarpenter returns the reason for a pod that no offering fits, if Karpenter may still launch a node for it. Otherwise it returns "".
func (o *objects) leftToKarpenter(pod *corev1.Pod, d podneeds.Decision) string {
	if len(o.otherNodePools) == 0 || !noNodeFits(pod, d) || d.Reason == podneeds.ReasonTiedToNode {
		return ""
	}
	return d.Message + "; Karpenter may still launch a node in a NodePool that is not taken over: " + firstOf(o.otherNodePools, 3)
}
