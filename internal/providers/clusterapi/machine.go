package clusterapi

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/objects"
)

const (
	// machineFinalizer is Cluster API's finalizer. It is set at creation, so that a Machine always exists longer than the
	// objects it refers to.
	machineFinalizer = "machine.cluster.x-k8s.io"
	labelCluster     = "cluster.x-k8s.io/cluster-name"
	// deletionTimeout bounds how long a deletion waits for pods and volumes, in seconds. Usually the autoscaler has drained
	// the machine before.
	deletionTimeout = int64(15 * 60)
)

// references are the fields of a Machine that refer to its parts. A MachinePool has no templates in them, so an annotation
// has the template, as Kind/name.
var references = []struct {
	field      []string
	annotation string
}{
	{field: []string{"spec", "bootstrap", "configRef"}, annotation: "fleet.lucy.sh/bootstrap-template"},
	{field: []string{"spec", "infrastructureRef"}, annotation: "fleet.lucy.sh/infrastructure-template"},
}

// template is the template of a part of a machine.
type template struct {
	schema.GroupKind
	name string
	// field of the Machine that refers to the part.
	field []string
}

// templatesOf returns the templates of a MachineDeployment or MachinePool.
func templatesOf(source *unstructured.Unstructured) (out []template, err error) {
	for _, r := range references {
		ref, found, _ := unstructured.NestedStringMap(source.Object, append([]string{"spec", "template"}, r.field...)...)
		if !found {
			continue // the user has created the bootstrap data
		}
		t := template{GroupKind: schema.GroupKind{Group: ref["apiGroup"], Kind: ref["kind"]}, name: ref["name"], field: r.field}
		if other := source.GetAnnotations()[r.annotation]; other != "" {
			t.Kind, t.name, _ = strings.Cut(other, "/")
		}
		if t.made() == t.GroupKind || t.name == "" {
			return nil, fmt.Errorf("%s %s: %s %q is not a template for single machines: set the annotation %s, for example to DockerMachineTemplate/small",
				source.GetKind(), source.GetName(), t.Kind, t.name, r.annotation)
		}
		out = append(out, t)
	}
	return out, nil
}

// made returns the kind of the objects that are created from the template.
func (t *template) made() schema.GroupKind {
	return schema.GroupKind{Group: t.Group, Kind: strings.TrimSuffix(t.Kind, "Template")}
}

// versionOf returns the Kubernetes version and the names of the templates, or nothing if they are invalid. As in a
// MachineDeployment, a change needs a template with a new name.
func versionOf(source *unstructured.Unstructured) string {
	version, _, _ := unstructured.NestedString(source.Object, "spec", "template", "spec", "version")
	names := []string{version}
	templates, err := templatesOf(source)
	if err != nil {
		return ""
	}
	for _, t := range templates {
		names = append(names, t.name)
	}
	return strings.TrimSpace(strings.Join(names, " "))
}

// machineOf returns a Machine like a MachineSet of the source would create it.
func machineOf(source *unstructured.Unstructured, request provider.Request, meta metav1.ObjectMeta) *unstructured.Unstructured {
	content, _, _ := unstructured.NestedMap(source.Object, "spec", "template")
	machine := &unstructured.Unstructured{Object: content}
	machine.SetGroupVersionKind(groupVersion.WithKind("Machine"))
	machine.SetNamespace(meta.Namespace)
	machine.SetName(meta.Name)
	machine.SetFinalizers([]string{machineFinalizer})
	machine.SetLabels(labels.Merge(labels.Merge(machine.GetLabels(), request.Labels), meta.Labels))
	machine.SetAnnotations(labels.Merge(machine.GetAnnotations(), meta.Annotations))
	set := func(value any, field ...string) { _ = unstructured.SetNestedField(machine.Object, value, field...) }
	if domain := failureDomain(machine, request.Labels[corev1.LabelTopologyZone]); domain != "" {
		set(domain, "spec", "failureDomain")
	}
	if _, found, _ := unstructured.NestedMap(machine.Object, references[0].field...); found {
		unstructured.RemoveNestedField(machine.Object, "spec", "bootstrap", "dataSecretName") // it belongs to the MachinePool's own nodes
	}
	for _, timeout := range []string{"nodeDrainTimeoutSeconds", "nodeVolumeDetachTimeoutSeconds"} {
		if _, found, _ := unstructured.NestedFieldNoCopy(machine.Object, "spec", "deletion", timeout); !found {
			set(deletionTimeout, "spec", "deletion", timeout)
		}
	}
	return machine
}

// failureDomain returns the infrastructure provider's name for a zone. Azure uses 1 for eastus-1, and nodes without a zone
// have the label 0.
func failureDomain(machine *unstructured.Unstructured, zone string) string {
	if kind, _, _ := unstructured.NestedString(machine.Object, "spec", "infrastructureRef", "kind"); strings.HasPrefix(kind, "Azure") {
		_, zone, _ = strings.Cut(zone, "-")
	}
	return zone
}

// clone returns the machine's part for a template's object, and adds a reference to the machine.
func (t *template) clone(object, machine *unstructured.Unstructured) *unstructured.Unstructured {
	made := t.made()
	ref := map[string]any{"apiGroup": made.Group, "kind": made.Kind, "name": machine.GetName()}
	_ = unstructured.SetNestedMap(machine.Object, ref, t.field...)
	content, _, _ := unstructured.NestedMap(object.Object, "spec", "template")
	if content == nil {
		content = map[string]any{}
	}
	part := &unstructured.Unstructured{Object: content}
	part.SetAPIVersion(object.GetAPIVersion())
	part.SetKind(made.Kind)
	part.SetNamespace(machine.GetNamespace())
	part.SetName(machine.GetName())
	cluster, _, _ := unstructured.NestedString(machine.Object, "spec", "clusterName")
	part.SetLabels(labels.Merge(labels.Merge(part.GetLabels(), machine.GetLabels()), labels.Set{labelCluster: cluster}))
	part.SetAnnotations(labels.Merge(part.GetAnnotations(), map[string]string{
		"cluster.x-k8s.io/cloned-from-name": t.name, "cluster.x-k8s.io/cloned-from-groupkind": t.String()}))
	return part
}

func statusOf(machine *unstructured.Unstructured) (out objects.Status) {
	out.ProviderID, _, _ = unstructured.NestedString(machine.Object, "spec", "providerID")
	out.NodeName, _, _ = unstructured.NestedString(machine.Object, "status", "nodeRef", "name")
	out.Launched = out.ProviderID != ""
	if out.Launched {
		return out
	}
	deprecated := []string{"status", "deprecated", "v1beta1"}
	out.Failed, _, _ = unstructured.NestedString(machine.Object, append(deprecated, "failureMessage")...)
	for _, path := range [][]string{{"status"}, deprecated} {
		conditions, _, _ := unstructured.NestedSlice(machine.Object, append(path, "conditions")...)
		for _, c := range conditions {
			if c, _ := c.(map[string]any); out.Failed == "" && failed(c) {
				out.Failed = fmt.Sprintf("%v: %v", c["reason"], c["message"])
			}
		}
	}
	return out
}

// failed reports whether a condition means that a part of the machine cannot be created. Infrastructure providers indicate
// this by the deprecated severity, or only by the reason, such as InstanceProvisionFailed. Otherwise the machine is waiting.
func failed(condition map[string]any) bool {
	reason, _ := condition["reason"].(string)
	switch condition["type"] {
	case "InfrastructureReady", "BootstrapConfigReady", "BootstrapReady":
		return condition["status"] == string(metav1.ConditionFalse) && (condition["severity"] == "Error" || strings.Contains(reason, "Fail"))
	}
	return false
}
