// Package karpenter is a provider that launches machines with Karpenter, but without its scheduling: each machine is a
// NodeClaim without a NodePool. It works with all cloud providers of Karpenter.
//
// Start reading at kind.Create.
package karpenter

// Rights of the provider in the cluster.
//
// +kubebuilder:rbac:groups=karpenter.sh,resources=nodeclaims,verbs=get;list;watch;create;delete
// +kubebuilder:rbac:groups="",resources=events,verbs=list
// +kubebuilder:rbac:groups=karpenter.k8s.aws;karpenter.azure.com;karpenter.k8s.gcp;karpenter.kwok.sh,resources=ec2nodeclasses;aksnodeclasses;gcenodeclasses;kwoknodeclasses,verbs=list;watch

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/autoscaler/provider/objects"
)

var (
	nodeClaims = schema.GroupVersionResource{Group: "karpenter.sh", Version: "v1", Resource: "nodeclaims"}
	events     = schema.GroupVersionResource{Version: "v1", Resource: "events"}
)

const (
	// labelCapacityType is on-demand, spot or reserved.
	labelCapacityType = "karpenter.sh/capacity-type"
	labelNodePool     = "karpenter.sh/nodepool"
)

// requirements are the labels that select what Karpenter launches. All others are only added to the node.
var requirements = []string{corev1.LabelInstanceTypeStable, corev1.LabelTopologyZone, labelCapacityType, corev1.LabelArchStable,
	corev1.LabelOSStable}

// devices are the resources of devices that Karpenter knows. If a NodeClaim requested others, such as those of a custom
// device plugin, no instance type would fit.
var devices = []string{"nvidia.com/gpu", "amd.com/gpu", "aws.amazon.com/neuron", "aws.amazon.com/neuroncore", "habana.ai/gaudi"}

type kind struct {
	config    *configv1alpha1.KarpenterProvider
	client    dynamic.Interface
	mapper    meta.RESTMapper
	catalogue *provider.Catalogue
	log       logr.Logger
	// template is a hash of the node class; nil if it was not read yet.
	template atomic.Pointer[string]
}

// New returns the provider of a configuration.
func New(config *configv1alpha1.KarpenterProvider, log logr.Logger) (provider.Interface, error) {
	client, mapper, err := objects.Connect(config.Kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("provider.karpenter.kubeconfig: %q: %w", config.Kubeconfig, err)
	}
	catalogue, err := provider.ReadCatalogue(config.OfferingsFile, clock.RealClock{}, log)
	if err != nil {
		return nil, fmt.Errorf("provider.karpenter.offeringsFile: %w", err)
	}
	return objects.New(objects.Options{Kind: &kind{config: config, client: client, mapper: mapper, catalogue: catalogue, log: log}, Client: client, Resource: nodeClaims,
		Namespaces: map[string]string{config.Cluster: ""}, Clock: clock.RealClock{}, Log: log})
}

// Create implements objects.Kind.
func (k *kind) Create(ctx context.Context, request provider.Request, meta metav1.ObjectMeta) error {
	labels := maps.Clone(request.Labels)
	maps.Copy(labels, meta.Labels)
	// On AWS, labels are part of the launch template. If they included the machine's ID, there would be a launch template for each machine.
	labels[fleetv1alpha1.LabelProvisioned] = "true"
	if k.config.NodeClass.Group == "karpenter.k8s.gcp" {
		labels[labelNodePool] = "drover" // the cloud provider cannot list instances without it; the NodePool need not exist
	}
	wanted := []any{}
	for _, key := range requirements {
		value := request.Labels[key]
		if key == labelCapacityType && value == "" {
			value = "on-demand" // without a requirement, Karpenter prefers spot
		}
		if value != "" {
			wanted = append(wanted, map[string]any{"key": key, "operator": string(corev1.NodeSelectorOpIn), "values": []any{value}})
			delete(labels, key) // the cloud provider adds it
		}
	}
	// Karpenter rejects instance types with less than is requested. Only the number of devices is exact; the others may be
	// less than the offering's because of system reservations.
	requests := map[string]any{}
	for name, amount := range request.Allocatable.Strings() {
		if slices.Contains(devices, name) {
			requests[name] = amount
		}
	}
	spec := map[string]any{
		"nodeClassRef": map[string]any{"group": k.config.NodeClass.Group, "kind": k.config.NodeClass.Kind, "name": k.config.NodeClass.Name},
		"requirements": wanted, "resources": map[string]any{"requests": requests},
		"expireAfter":            "Never", // the autoscaler replaces machines
		"terminationGracePeriod": k.config.TerminationGracePeriod.Duration.String(),
		"taints":                 taints(request.Taints), "startupTaints": taints(k.config.StartupTaints),
	}
	claim := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	claim.SetGroupVersionKind(nodeClaims.GroupVersion().WithKind("NodeClaim"))
	claim.SetName(meta.Name)
	claim.SetLabels(labels)
	claim.SetAnnotations(meta.Annotations)
	_, err := k.client.Resource(nodeClaims).Create(ctx, claim, metav1.CreateOptions{})
	return err
}

func taints(taints []corev1.Taint) []any {
	out := []any{}
	for _, t := range taints {
		out = append(out, map[string]any{"key": t.Key, "value": t.Value, "effect": string(t.Effect)})
	}
	return out
}

// Status implements objects.Kind.
func (k *kind) Status(claim *unstructured.Unstructured) (out objects.Status) {
	out.ProviderID, _, _ = unstructured.NestedString(claim.Object, "status", "providerID")
	out.NodeName, _, _ = unstructured.NestedString(claim.Object, "status", "nodeName")
	conditions, _, _ := unstructured.NestedSlice(claim.Object, "status", "conditions")
	for _, c := range conditions {
		c, _ := c.(map[string]any)
		if c["type"] != "Launched" {
			continue
		}
		out.Launched = c["status"] == string(metav1.ConditionTrue)
		// Do not wait: Karpenter would retry for five minutes, during which it launches and terminates no other node.
		if reason, _ := c["reason"].(string); c["status"] == string(metav1.ConditionUnknown) && reason != "" && reason != "AwaitingReconciliation" {
			out.Failed = fmt.Sprintf("%s: %v", reason, c["message"])
		}
	}
	return out
}

// Deleted implements objects.Kind. If there is no capacity, Karpenter deletes the NodeClaim and records the reason only in an Event.
func (k *kind) Deleted(ctx context.Context, ref provider.Ref, claim *unstructured.Unstructured) (string, error) {
	if claim == nil || k.Status(claim).Launched {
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
	slices.Sort(messages)
	return strings.Join(slices.Compact(messages), "; "), nil
}

// Offerings implements objects.Kind.
func (k *kind) Offerings(context.Context) ([]provider.Offering, error) {
	out, template := slices.Clone(k.catalogue.Offerings()), k.template.Load()
	for i := range out {
		out[i].StockUnknown = true // Karpenter does not report any
		if template == nil {
			out[i].Template = "" // unknown: an incomplete one would differ, and machines would be replaced
		} else {
			out[i].Template = strings.TrimPrefix(out[i].Template+" "+*template, " ")
		}
	}
	return out, nil
}

// Run implements objects.Kind. It watches the offerings file and the node class.
func (k *kind) Run(ctx context.Context, changed func()) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { k.catalogue.Run(ctx, changed) })
	var mapping *meta.RESTMapping
	if wait.PollUntilContextCancel(ctx, 10*time.Second, true, func(context.Context) (found bool, err error) {
		if mapping, err = k.mapper.RESTMapping(schema.GroupKind{Group: k.config.NodeClass.Group, Kind: k.config.NodeClass.Kind}); err != nil {
			k.log.Error(err, "Finding the kind of the node class; machines are not replaced when it changes")
		}
		return err == nil, nil
	}) != nil {
		return
	}
	informer := dynamicinformer.NewFilteredDynamicInformer(k.client, mapping.Resource, "", 0, nil, func(o *metav1.ListOptions) {
		o.FieldSelector = fields.OneTermEqualSelector("metadata.name", k.config.NodeClass.Name).String()
	}).Informer()
	handle := func(obj any) {
		if k.updateTemplate(obj.(*unstructured.Unstructured)) {
			changed()
		}
	}
	if _, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: handle, UpdateFunc: func(_, obj any) { handle(obj) }}); err == nil {
		informer.RunWithContext(ctx)
	}
}

// updateTemplate updates the template, and reports whether it has changed.
func (k *kind) updateTemplate(class *unstructured.Unstructured) bool {
	conditions, _, _ := unstructured.NestedSlice(class.Object, "status", "conditions")
	for _, c := range conditions {
		c, _ := c.(map[string]any)
		if c["type"] == "Ready" && c["status"] != string(metav1.ConditionTrue) {
			return false // it cannot be used, for example because its selectors find no image
		}
		if generation, found, _ := unstructured.NestedInt64(c, "observedGeneration"); found && generation < class.GetGeneration() {
			return false // the status is that of an earlier spec
		}
	}
	template := digest(class)
	last := k.template.Swap(&template)
	return last == nil || *last != template
}

// digest returns a hash of what affects new nodes: the spec of a node class, and the images and security groups that its
// selectors find. Subnets, capacity reservations and the deprecation of an image do not count.
func digest(class *unstructured.Unstructured) string {
	spec, _, _ := unstructured.NestedMap(class.Object, "spec")
	maps.DeleteFunc(spec, func(field string, _ any) bool { return strings.HasSuffix(field, "SelectorTerms") })
	parts := []any{spec}
	for _, field := range []string{"amis", "images", "securityGroups"} {
		found, _, _ := unstructured.NestedSlice(class.Object, "status", field)
		for _, item := range found {
			if item, is := item.(map[string]any); is {
				delete(item, "deprecated")
			}
		}
		parts = append(parts, found)
	}
	data, _ := json.Marshal(parts) // cannot fail: it was decoded from JSON
	return fmt.Sprintf("%s-%.5x", class.GetName(), sha256.Sum256(data))
}
