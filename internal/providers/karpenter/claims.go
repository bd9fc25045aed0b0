package karpenter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/dynamic"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/objects"
)

// claims is what NodeClaims with and without a NodePool have in common.
type claims struct {
	config *configv1alpha1.KarpenterProvider
	client dynamic.Interface
	mapper meta.RESTMapper
	// file is nil if there is no offerings file.
	file  *provider.Catalogue
	clock clock.WithTicker
	log   logr.Logger
	// current is nil until the offerings are known.
	current atomic.Pointer[inventory]
	// fleet is nil if the provider has a single cluster.
	fleet *reservations
	// metricsService is that of a further cluster.
	metricsService string
}

// pinned are the labels, besides the instance type, that select what Karpenter launches.
var pinned = []string{corev1.LabelTopologyZone, labelCapacityType, corev1.LabelArchStable, corev1.LabelOSStable, labelReservation, labelTenancy}

// devices are the resources of devices that Karpenter knows. If a NodeClaim requested others, such as those of a custom
// device plugin, no instance type would fit. EFA interfaces are attached only on request.
var devices = append([]corev1.ResourceName{resourceEFA}, ec2.Accelerators...)

const resourceEFA = "vpc.amazonaws.com/efa"

// Offerings implements objects.Kind.
func (k *claims) Offerings(context.Context) ([]provider.Offering, error) {
	if current := k.current.Load(); current != nil {
		return current.offerings, nil
	}
	return nil, errors.New("the NodePools and Karpenter's prices are not read yet")
}

// create completes a NodeClaim with what the request selects, and creates it.
func (k *claims) create(ctx context.Context, request provider.Request, class configv1alpha1.NodeClassReference, meta metav1.ObjectMeta, spec map[string]any,
	dryRun ...string) error {
	options := k.options(&request, class)
	wanted, _ := spec["requirements"].([]any)
	for _, key := range append([]string{corev1.LabelInstanceTypeStable}, pinned...) {
		var values []any
		for _, labels := range options {
			value := labels[key]
			if key == labelCapacityType {
				value = cmp.Or(value, "on-demand") // without a requirement, Karpenter prefers spot
			}
			if value != "" && !slices.Contains(values, any(value)) {
				values = append(values, value)
			}
		}
		// Karpenter prefers the default tenancy, and its CRDs before version 1.9 refuse the key.
		if len(values) > 0 && (key != labelTenancy || !slices.Contains(values, "default")) {
			wanted = append(wanted, map[string]any{"key": key, "operator": string(corev1.NodeSelectorOpIn), "values": values})
		}
	}
	spec["requirements"] = wanted
	spec["resources"] = map[string]any{"requests": k.deviceRequests(&request)}
	spec["nodeClassRef"] = map[string]any{"group": class.Group, "kind": class.Kind, "name": class.Name}

	// On AWS, labels are part of the launch template. If they included the machine's ID, there would be a launch template for each machine.
	meta.Labels[fleetv1alpha1.LabelProvisioned] = "true"
	meta.Labels[nodepool.ClassLabel(class)] = class.Name // Karpenter terminates only Nodes with it
	claim := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	claim.SetGroupVersionKind(nodeClaims.GroupVersion().WithKind("NodeClaim"))
	claim.SetName(meta.Name)
	claim.SetLabels(meta.Labels)
	claim.SetAnnotations(meta.Annotations)
	claim.SetOwnerReferences(meta.OwnerReferences)
	_, err := k.client.Resource(nodeClaims).Create(ctx, claim, metav1.CreateOptions{DryRun: dryRun})
	return err
}

// alternatives returns those of a request that are still offered.
func (k *claims) alternatives(request *provider.Request) (offerings []*provider.Offering) {
	for _, name := range request.Alternatives {
		if o := k.current.Load().byName[name]; o != nil {
			offerings = append(offerings, o)
		}
	}
	return offerings
}

// options returns labels of the nodes from which the cloud may choose: those of the planned node, of each alternative, and of each other domain.
func (k *claims) options(request *provider.Request, class configv1alpha1.NodeClassReference) []map[string]string {
	options := []map[string]string{request.Labels}
	for _, o := range k.alternatives(request) {
		labels := labelsIn(o, request.Domain)
		for _, choice := range o.Choices {
			labels[choice.Key] = request.Labels[choice.Key]
		}
		options = append(options, labels)
	}
	for _, domain := range request.OtherDomains {
		o := k.current.Load().byName[request.Offering]
		if o == nil || !differOnlyInZone(o, request.Domain, domain, class) {
			continue
		}
		labels := maps.Clone(request.Labels)
		labels[corev1.LabelTopologyZone] = labelsIn(o, domain)[corev1.LabelTopologyZone]
		options = append(options, labels)
	}
	return options
}

// differOnlyInZone reports whether the cloud sets all labels in which two domains differ. A NodeClaim has one value for each other label.
func differOnlyInZone(o *provider.Offering, a, b string, class configv1alpha1.NodeClassReference) bool {
	own := func(domain string) map[string]string {
		labels := labelsIn(o, domain)
		maps.DeleteFunc(labels, func(key, _ string) bool { return nodepool.WellKnown(key, class) })
		return labels
	}
	return maps.Equal(own(a), own(b))
}

// deviceRequests returns the resources that a NodeClaim requests. Karpenter rejects instance types with less than is requested. Only the number
// of devices is exact; the other resources may be less than the offering's because of system reservations.
func (k *claims) deviceRequests(request *provider.Request) map[string]any {
	least := capacity.Resources{}
	for _, name := range devices {
		if request.Allocatable[name] == 0 || withoutRequest(request, name) {
			continue
		}
		least[name] = request.Allocatable[name]
		for _, o := range k.alternatives(request) {
			if amount := o.Allocatable[name]; amount > 0 {
				least[name] = min(least[name], amount)
			}
		}
	}
	requests := map[string]any{}
	for name, amount := range least.Strings() {
		requests[name] = amount
	}
	return requests
}

// withoutRequest reports whether a NodeClaim must not request a device. Karpenter initializes a node only after it has reported all that is
// requested. It does not report the devices of DRA drivers, and a device that no pod requests may have no plugin. EFA has to be requested also
// with a DRA driver, or the machine would have none.
func withoutRequest(request *provider.Request, device corev1.ResourceName) bool {
	if device == resourceEFA && slices.Contains(request.FromDrivers, device) {
		return false
	}
	return slices.Contains(request.FromDrivers, device) || slices.Contains(request.Unrequested, device)
}

// temporary matches errors of a cloud's API that say nothing about its stock. Karpenter repeats the launch.
var temporary = regexp.MustCompile(`(?i)RequestLimitExceeded|Throttl|TooManyRequests|RateLimitExceeded|InternalError|ServiceUnavailable|NodeClassReadinessUnknown`)

// Status implements objects.Kind.
func (k *claims) Status(claim *unstructured.Unstructured) objects.Status {
	c := condition(claim, "Launched")
	out := objects.Status{Launched: c.Status == metav1.ConditionTrue,
		ProviderID: text(claim.Object, "status", "providerID"), NodeName: text(claim.Object, "status", "nodeName")}
	// Do not wait after other errors: Karpenter would retry for five minutes, during which it launches and terminates no other node.
	if why := c.Reason + ": " + c.Message; c.Status == metav1.ConditionUnknown && c.Reason != "" && c.Reason != "AwaitingReconciliation" && !temporary.MatchString(why) {
		out.Failed = why
	}
	return out
}

// Deleted implements objects.Kind. If there is no capacity, Karpenter deletes the NodeClaim and records the reason only in an Event.
func (k *claims) Deleted(ctx context.Context, ref provider.Ref, claim *unstructured.Unstructured) (string, error) {
	if claim == nil {
		return "", nil
	}
	if k.Status(claim).Launched {
		if k.fleet != nil {
			k.fleet.free(k.clock.Now(), ref, claim.GetLabels())
		}
		return "", nil
	}
	selector := fields.Set{"involvedObject.kind": "NodeClaim", "involvedObject.name": ref.ID, "type": corev1.EventTypeWarning}
	// For each call the API server reads all events of the namespace. Those of cluster-scoped objects are in the namespace default.
	list, err := k.client.Resource(events).Namespace(metav1.NamespaceDefault).List(ctx, metav1.ListOptions{FieldSelector: selector.String()})
	if err != nil {
		return "", fmt.Errorf("reading why NodeClaim %s was deleted: %w", ref.ID, err)
	}
	var messages []string
	for i := range list.Items {
		message, _, _ := unstructured.NestedString(list.Items[i].Object, "message")
		messages = append(messages, message)
	}
	if current := k.current.Load(); len(messages) == 0 && current != nil { // Karpenter writes no Event for a node class that is not Ready
		return current.unready[text(claim.Object, "spec", "nodeClassRef", "name")], nil
	}
	slices.Sort(messages)
	return strings.Join(slices.Compact(messages), "; "), nil
}

// Repeats implements an optional method of objects.Kind.
func (k *claims) Repeats(request provider.Request, failure string) bool {
	noRoom := soldOut.MatchString(failure) || unclear.MatchString(failure)
	return k.fleet != nil && request.Labels[labelCapacityType] == capacityReserved && noRoom && k.fleet.refuse(k.clock.Now(), request)
}
