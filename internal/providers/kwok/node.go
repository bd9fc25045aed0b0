package kwok

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

const (
	// labelType is the label of the nodes that kwok manages, if it selects nodes by label.
	labelType, typeKWOK = "type", "kwok"

	// labelEarlier has the machine's ID on Nodes in the earlier form, in place of LabelProvisioned.
	labelEarlier = "fleet.lucy.sh/kwok-machine"

	// annotationFake is the annotation of the nodes that kwok keeps Ready.
	annotationFake = "kwok.x-k8s.io/node"
	// Annotations with the request, for a restart.
	annotationOffering    = "fleet.lucy.sh/kwok-offering"
	annotationDomain      = "fleet.lucy.sh/kwok-domain"
	annotationRequestedAt = "fleet.lucy.sh/kwok-requested-at"
	annotationTemplate    = "fleet.lucy.sh/kwok-template"
)

// ProviderID is the spec.providerID of a machine's Node.
func ProviderID(ref provider.Ref) string { return simulated.ProviderID(ref.Cluster, ref.ID) }

func nodeName(ref provider.Ref) string { return ref.ID }

// idOf returns the ID of a Node's machine; empty if the Node has none of the provider's labels.
func idOf(n *corev1.Node) string {
	return cmp.Or(n.Labels[labelEarlier], n.Labels[fleetv1alpha1.LabelProvisioned])
}

// isOwn reports whether the provider has created a Node. Its label does not show that: other providers set it, too.
func isOwn(n *corev1.Node) bool {
	return n.Name == nodeName(provider.Ref{ID: idOf(n)}) && simulated.IsMachine(n.Spec.ProviderID, idOf(n))
}

// node returns a machine's Node like a kubelet would register it: with its resources, and not Ready yet.
func node(request provider.Request) *corev1.Node {
	resources := request.Allocatable.List()
	n := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{
			Name:   nodeName(request.Ref),
			Labels: maps.Clone(request.Labels),
			Annotations: map[string]string{
				annotationFake:        "fake",
				annotationOffering:    request.Offering,
				annotationDomain:      request.Domain,
				annotationRequestedAt: request.RequestedAt.UTC().Format(time.RFC3339Nano),
				annotationTemplate:    request.Template,
			},
		},
		Spec: corev1.NodeSpec{ProviderID: ProviderID(request.Ref), Taints: request.Taints},
		Status: corev1.NodeStatus{
			Capacity: resources, Allocatable: resources.DeepCopy(),
			NodeInfo: corev1.NodeSystemInfo{
				OperatingSystem: request.Labels[corev1.LabelOSStable], Architecture: request.Labels[corev1.LabelArchStable],
				KubeletVersion: "kwok",
			},
		},
	}
	if n.Labels == nil {
		n.Labels = map[string]string{}
	}
	n.Labels[fleetv1alpha1.LabelProvisioned] = request.ID
	n.Labels[labelType] = typeKWOK
	n.Labels[corev1.LabelHostname] = n.Name
	return n
}

// requestOf returns the request that a Node was created for.
func requestOf(cluster string, n *corev1.Node) provider.Request {
	requestedAt, err := time.Parse(time.RFC3339Nano, n.Annotations[annotationRequestedAt])
	if err != nil {
		requestedAt = n.CreationTimestamp.Time
	}
	// The manager adds these taints for a time. They are not part of the node's shape.
	taints := slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(t corev1.Taint) bool {
		return t.Key == fleetv1alpha1.TaintRetiring || t.Key == fleetv1alpha1.TaintReclaiming || t.Key == fleetv1alpha1.TaintClosed ||
			t.Key == fleetv1alpha1.TaintSteering
	})
	return provider.Request{
		Ref:      provider.Ref{ID: idOf(n), Cluster: cluster},
		Offering: n.Annotations[annotationOffering], Domain: n.Annotations[annotationDomain],
		Labels: n.Labels, Allocatable: capacity.ResourcesOf(n.Status.Allocatable), Taints: taints,
		RequestedAt: requestedAt, Template: n.Annotations[annotationTemplate],
	}
}
