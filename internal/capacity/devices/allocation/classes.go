package allocation

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/drover-sh/drover/internal/capacity/devices"
)

// Classes are the DeviceClasses of a cluster, and its DeviceTaintRules. They never change.
type Classes struct {
	id     string
	byName map[string]*resourcev1.DeviceClass
	// byResource has the class whose devices a container gets for a resource.
	byResource map[corev1.ResourceName]*resourcev1.DeviceClass
	hints      map[corev1.ResourceName]devices.Class
	// rules are no part of id. They change the inventories, which have their own.
	rules []rule
}

// NewClasses does not modify its argument. Its result is nil if there are no classes.
func NewClasses(all []*resourcev1.DeviceClass) *Classes {
	if len(all) == 0 {
		return nil
	}
	// Of several classes with one extended resource name, the scheduler takes the newest, and then the first by name.
	all = slices.SortedFunc(slices.Values(all), func(a, b *resourcev1.DeviceClass) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(b.Name, a.Name))
	})
	var texts []string
	for _, class := range all {
		texts = append(texts, class.Name, string(devices.ResourceOf(class)), expressionsOf(class.Spec.Selectors))
	}
	type key string
	id := digest(texts...)
	return cached(key(id), func() *Classes {
		c := &Classes{id: id, byName: map[string]*resourcev1.DeviceClass{}, byResource: map[corev1.ResourceName]*resourcev1.DeviceClass{},
			hints: map[corev1.ResourceName]devices.Class{}}
		for _, class := range all {
			c.byName[class.Name] = class
			c.byResource[corev1.ResourceName(resourcev1.ResourceDeviceClassPrefix+class.Name)] = class
			c.byResource[devices.ResourceOf(class)] = class
			c.hints[devices.ResourceOf(class)] = devices.ClassOf(class)
		}
		return c
	})
}

// classLister implements structured.DeviceClassLister.
type classLister struct{ classes *Classes }

func (l classLister) List() ([]*resourcev1.DeviceClass, error) {
	return slices.Collect(maps.Values(l.classes.byName)), nil
}

func (l classLister) Get(name string) (*resourcev1.DeviceClass, error) {
	if class := l.classes.byName[name]; class != nil {
		return class, nil
	}
	return nil, apierrors.NewNotFound(resourcev1.Resource("deviceclasses"), name)
}

func expressionsOf(all []resourcev1.DeviceSelector) (text string) {
	for _, s := range all {
		if s.CEL != nil {
			text += s.CEL.Expression
		}
		text += "\x00"
	}
	return text
}

// digest returns a short text that is equal only for equal lists.
func digest(texts ...string) string {
	h := sha256.New()
	for _, text := range texts {
		fmt.Fprint(h, len(text), ":", text)
	}
	return string(h.Sum(nil)[:16])
}
