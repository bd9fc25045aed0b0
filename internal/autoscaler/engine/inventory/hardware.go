package inventory

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// Hardware is what the offerings say about their devices. Its slices have the order of Stock.Offerings.
type Hardware struct {
	// Described are the providers' templates. An entry is nil if the devices have to be learned.
	Described []*fleetpb.DeviceTemplate
	// Types are equal for offerings that have the same devices, and Models for those whose devices differ only in number. They are stored.
	Types, Models []string
}

// DeviceHardware returns the hardware of the current offerings.
func (s *Stock) DeviceHardware() *Hardware {
	if s.hardware != nil {
		return s.hardware
	}
	s.hardware = &Hardware{}
	for i := range s.Offerings {
		o := &s.Offerings[i]
		h := s.hardware
		model, kind := deviceTypeOf(o)
		h.Described = append(h.Described, DescribedDevices(o))
		h.Models = append(h.Models, model)
		h.Types = append(h.Types, kind)
	}
	return s.hardware
}

// deviceTypeOf returns the model and the type of an offering's devices. The offerings of a node group have the same drivers, so labels
// and numbers tell their devices apart. Other offerings have nothing in common.
func deviceTypeOf(o *provider.Offering) (model, kind string) {
	listed := maps.Clone(o.Allocatable)
	maps.DeleteFunc(listed, func(name corev1.ResourceName, _ int64) bool {
		return !IsDevice(name) || slices.Contains(o.AlsoUnrequested, name)
	})
	models, _ := DeviceModels(o).(map[string]string)
	model = o.Name
	if o.NodeGroup != nil && len(models) > 0 {
		model = fmt.Sprint(o.NodeGroup.Name, models)
	}
	return model, fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, model, listed)))
}

func checkDevices(pools []devices.Pool) error {
	_, err := devices.Pack(pools)
	return err
}
