package ec2

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// knownFields are those of an EC2NodeClass's spec in Karpenter 1.15.
var knownFields = strings.Fields(`amiFamily amiSelectorTerms associatePublicIPAddress blockDeviceMappings capacityReservationSelectorTerms
	connectionTracking context cpuOptions detailedMonitoring enclaveOptions instanceProfile instanceStorePolicy ipPrefixCount kubelet metadataOptions
	networkInterfaces placementGroupSelector role securityGroupSelectorTerms subnetSelectorTerms tags userData`)

// unknownFields returns the other fields of a class's spec, sorted.
func unknownFields(class *unstructured.Unstructured) []string {
	spec, _ := class.Object["spec"].(map[string]any)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(spec)), func(field string) bool { return slices.Contains(knownFields, field) })
}

const enclavesNote = "spec.enclaveOptions.enabled: true: Drover does not know which instance types support Nitro Enclaves"

// Unsupported returns why Karpenter has to keep the NodePools of a class for which Offerings succeeds; empty if it need not.
func Unsupported(class *unstructured.Unstructured) string {
	c, err := parseClass(class)
	if err != nil || !c.Spec.EnclaveOptions.Enabled {
		return ""
	}
	return fmt.Sprintf("EC2NodeClass %s: %s", class.GetName(), enclavesNote)
}

// WithDefaultKubelet returns a copy of a class without the kubelet's settings. Its offerings are an estimate for a class with expressions there.
func WithDefaultKubelet(class *unstructured.Unstructured) *unstructured.Unstructured {
	class = class.DeepCopy()
	unstructured.RemoveNestedField(class.Object, "spec", "kubelet")
	return class
}
