package shares

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/flavors"
)

// AnnotationDeviceClasses is on a ResourceFlavor. It says which quota stands for which DeviceClass, as Kueue has that only in its
// configuration: "resource=class", separated by commas.
const AnnotationDeviceClasses = "fleet.lucy.sh/quota-device-classes"

// DeviceClasses has the names under which nodes count the devices of each quota.
type DeviceClasses map[corev1.ResourceName][]corev1.ResourceName

// DeviceClassesOf reads the annotation of a flavor. With an error, there are none.
func DeviceClassesOf(flavor *kueue.ResourceFlavor, all []*resourcev1.DeviceClass) (DeviceClasses, error) {
	out := DeviceClasses{}
	for _, pair := range flavors.Parse(flavor.Annotations[AnnotationDeviceClasses]) {
		quota, class, _ := strings.Cut(pair, "=")
		i := slices.IndexFunc(all, func(c *resourcev1.DeviceClass) bool { return c.Name == strings.TrimSpace(class) })
		name := corev1.ResourceName(strings.TrimSpace(quota))
		if i < 0 || name == "" {
			return nil, fmt.Errorf("annotation %s: %q: must be RESOURCE=CLASS, with a DeviceClass that exists", AnnotationDeviceClasses, pair)
		}
		out[name] = append(out[name], devices.ResourceOf(all[i]))
	}
	return out, nil
}

// withQuotas returns the resources of a node, with its devices under the names of their quotas.
func (m DeviceClasses) withQuotas(resources, counts capacity.Resources) capacity.Resources {
	if len(m) == 0 {
		return resources
	}
	out := resources.Clone()
	for quota, names := range m {
		var sum int64
		for _, name := range names {
			sum += counts[name]
		}
		out[quota] = max(out[quota], sum)
	}
	return out
}

// devicesOf counts the devices of an offering by class; nil if it does not describe them.
func (f Fleet) devicesOf(t *podneeds.Template) capacity.Resources {
	pools, err := devices.Unpack(t.Devices)
	if len(t.Devices) == 0 || t.Summary || err != nil {
		return nil
	}
	return allocation.Count(devices.Slices(pools, "new"), f.Cluster.Classes())
}
