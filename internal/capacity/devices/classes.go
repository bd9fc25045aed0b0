package devices

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/utils/ptr"
)

// ResourceOf returns the name under which the devices of a class are counted.
func ResourceOf(class *resourcev1.DeviceClass) corev1.ResourceName {
	return corev1.ResourceName(cmp.Or(ptr.Deref(class.Spec.ExtendedResourceName, ""), resourcev1.ResourceDeviceClassPrefix+class.Name))
}

// Class is what suggests that a node has devices of a DeviceClass, while its ResourceSlices are unknown.
type Class struct {
	Name string
	// Vendors are the domains in its name and its selectors, such as nvidia.com.
	Vendors []string
}

// MaxVendors bounds Class.Vendors.
const MaxVendors = 8

// dottedName matches the last two parts of a name such as "gpu.nvidia.com", in quotes.
var dottedName = regexp.MustCompile(`["'](?:[a-z0-9-]+\.)*([a-z][a-z0-9-]{0,62}\.[a-z]{1,16})["']`)

// ClassOf reads a DeviceClass.
func ClassOf(class *resourcev1.DeviceClass) Class {
	text := `"` + class.Name + `"`
	for _, s := range class.Spec.Selectors {
		if s.CEL != nil {
			text += s.CEL.Expression
		}
	}
	c := Class{Name: class.Name}
	for _, match := range dottedName.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(c.Vendors, match[1]) && len(c.Vendors) < MaxVendors {
			c.Vendors = append(c.Vendors, match[1])
		}
	}
	return c
}

// Suggests reports whether a node with an extended resource may have devices of the class. same is set if each unit of the resource would
// be one of them, as for nvidia.com/gpu and gpu.nvidia.com, or aws.amazon.com/neuron and neuron.aws.com.
func (c Class) Suggests(resource corev1.ResourceName) (suggests, same bool) {
	vendor, kind, extended := strings.Cut(string(resource), "/")
	ofVendor := extended && slices.Contains(c.Vendors, vendor)
	same = extended && strings.HasPrefix(c.Name, kind+".") && (ofVendor || kind != "gpu")
	return ofVendor || same, same
}

// Guess returns how many pods with these counts of devices may fit on a node that is known only by its allocatable resources. classes are
// by resource name.
func Guess(counts, allocatable map[corev1.ResourceName]int64, classes map[corev1.ResourceName]Class) int64 {
	pods := int64(math.MaxInt32)
	for name, count := range counts {
		has := allocatable[name]
		if has == 0 {
			has = classes[name].guess(count, allocatable)
		}
		pods = min(pods, has/max(count, 1))
	}
	return pods
}

// guess returns how many devices of the class a node may have. If only their vendor suggests them, it is the wanted number.
func (c Class) guess(wanted int64, allocatable map[corev1.ResourceName]int64) int64 {
	var exact, assumed int64
	for name, amount := range allocatable {
		switch suggests, same := c.Suggests(name); {
		case same:
			exact = max(exact, amount)
		case suggests && amount > 0:
			assumed = wanted
		}
	}
	return cmp.Or(exact, assumed)
}
