package rollups

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// Devices is the validated field devices of a roll-up.
type Devices struct {
	ByTemplate, ByMachine map[string]*fleetpb.DeviceSupply
	Undescribed           sets.Set[string]
	Classes               map[corev1.ResourceName]devices.Class
	// Tainted has the answers for the machines of whose devices DeviceTaintRules leave fewer.
	Tainted map[string]*fleetpb.DeviceSupply
}

const (
	// maxTemplateID bounds the ID of a device template, and maxDeviceLimits the limits of a supply.
	maxTemplateID, maxDeviceLimits = 64, 64
	// maxDeviceAmount is small enough that sums do not overflow.
	maxDeviceAmount = 1 << 40
)

func clusterDevicesFromProto(in *fleetpb.ClusterDevices) (*Devices, error) {
	if in == nil {
		return nil, nil
	}
	d := &Devices{ByTemplate: map[string]*fleetpb.DeviceSupply{}, ByMachine: map[string]*fleetpb.DeviceSupply{},
		Undescribed: sets.New(in.GetUndescribed()...), Classes: map[corev1.ResourceName]devices.Class{}, Tainted: map[string]*fleetpb.DeviceSupply{}}
	for i, s := range in.GetSupplies() {
		if err := checkSupply(s); err != nil {
			return nil, fmt.Errorf("supplies[%d].%w", i, err)
		}
		d.ByTemplate[s.GetTemplate().GetId()] = s
		for _, id := range s.GetMachines() {
			d.ByMachine[id] = s
		}
		for _, tainted := range s.GetTaintedMachines() {
			for _, id := range tainted.GetMachines() {
				d.Tainted[id] = tainted
			}
		}
	}
	for i, c := range in.GetClasses() {
		if n := len(c.GetVendors()); n > devices.MaxVendors {
			return nil, fmt.Errorf("classes[%d].vendors: %d entries: must be at most %d", i, n, devices.MaxVendors)
		}
		d.Classes[corev1.ResourceName(c.GetResource())] = devices.Class{Name: c.GetName(), Vendors: c.GetVendors()}
	}
	return d, nil
}

func checkSupply(s *fleetpb.DeviceSupply) error {
	switch t := s.GetTemplate(); {
	case t.GetId() == "" || len(t.GetId()) > maxTemplateID:
		return fmt.Errorf("template.id: %.40q: must have 1 to %d bytes", t.GetId(), maxTemplateID)
	case len(t.GetPools()) > devices.MaxPacked:
		return fmt.Errorf("template.pools: %d bytes: must be at most %d", len(t.GetPools()), devices.MaxPacked)
	}
	if err := checkAnswer(s.GetTaintedNewNode()); err != nil {
		return fmt.Errorf("tainted_new_node.%w", err)
	}
	for i, tainted := range s.GetTaintedMachines() {
		if err := checkAnswer(tainted); err != nil {
			return fmt.Errorf("tainted_machines[%d].%w", i, err)
		}
	}
	return checkAnswer(s)
}

func checkAnswer(s *fleetpb.DeviceSupply) error {
	if n := len(s.GetTaintedUnits()); n > len(s.GetAmounts()) {
		return fmt.Errorf("tainted_units: %d entries: must be at most the %d of amounts", n, len(s.GetAmounts()))
	}
	if len(s.GetLimits()) > maxDeviceLimits {
		return fmt.Errorf("limits: %d entries: must be at most %d", len(s.GetLimits()), maxDeviceLimits)
	}
	for unit, text := range s.GetErrors() {
		if err := checkText(fmt.Sprintf("errors[%.40q]", unit), text, maxText); err != nil {
			return err
		}
	}
	for i, l := range s.GetLimits() {
		if err := cmp.Or(checkDeviceAmount("capacity", l.GetCapacity()), checkDeviceAmounts("uses", l.GetUses())); err != nil {
			return fmt.Errorf("limits[%d].%w", i, err)
		}
	}
	return checkDeviceAmounts("amounts", s.GetAmounts())
}

func checkDeviceAmounts(field string, byUnit map[string]int64) error {
	for unit, n := range byUnit {
		if checkDeviceAmount(field, n) != nil {
			return checkDeviceAmount(fmt.Sprintf("%s[%.40q]", field, unit), n)
		}
	}
	return nil
}

func checkDeviceAmount(field string, n int64) error {
	if n < 0 || n > maxDeviceAmount {
		return fmt.Errorf("%s: %d: must be from 0 to %d", field, n, maxDeviceAmount)
	}
	return nil
}
