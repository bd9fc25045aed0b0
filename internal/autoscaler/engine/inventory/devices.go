package inventory

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
)

// IsDevice reports whether a resource is an extended one.
func IsDevice(name corev1.ResourceName) bool { return strings.Contains(string(name), "/") }

// DeviceModels returns the labels that name a GPU or another accelerator. Each cloud has its own keys for them.
func DeviceModels(o *provider.Offering) any {
	var models map[string]string
	for key, value := range nodelabels.All(&o.Offering) {
		if (strings.Contains(key, "gpu") || strings.Contains(key, "accelerator")) && strings.Trim(value, "0123456789") != "" {
			maputil.Put(&models, key, value)
		}
	}
	return models
}

// DescribedDevices returns nil if the provider does not describe the devices.
func DescribedDevices(o *provider.Offering) *fleetpb.DeviceTemplate {
	if len(o.Devices) == 0 {
		return nil
	}
	t, err := devices.Pack(o.Devices)
	if err != nil {
		return nil // Stock.Set ignores such an offering
	}
	return TemplateRow(t)
}

// TemplateRow converts a template to its message.
func TemplateRow(t *devices.Template) *fleetpb.DeviceTemplate {
	return &fleetpb.DeviceTemplate{Id: t.ID, Pools: t.Packed, Devices: t.Devices}
}
