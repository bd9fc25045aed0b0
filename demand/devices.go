package demand

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/dynamic-resource-allocation/resourceclaim"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/devices"
	"github.com/drover-sh/drover/internal/model/devices/allocation"
	"github.com/drover-sh/drover/internal/model/volumes"
)

// Devices determines the devices in a pod's ResourceClaims. The functions must only read caches, and return NotFound errors like the API
// server. Each may be nil.
type Devices struct {
	Claim func(namespace, name string) (*resourcev1.ResourceClaim, error)
	// Template is for pods that do not exist yet. For existing ones, the scheduler waits for the claims from the templates.
	Template func(namespace, name string) (*resourcev1.ResourceClaimTemplate, error)
	Class    func(name string) (*resourcev1.DeviceClass, error)
	// Classes returns all DeviceClasses. Without it, claims are only counted by class.
	Classes func() ([]*resourcev1.DeviceClass, error)
	// Pods returns a namespace's pods, which may share claims.
	Pods func(namespace string) ([]*corev1.Pod, error)
	// Offerings returns the available nodes; if there are none, they are unknown.
	Offerings func() []capacity.Template
	// Slices returns the devices of the existing nodes.
	Slices func() ([]*resourcev1.ResourceSlice, error)
}

// ResourceOf returns the resource name for the devices of a class. Containers can request them by the same name.
func ResourceOf(class *resourcev1.DeviceClass) corev1.ResourceName { return devices.ResourceOf(class) }

// WithDevices returns the pod with the devices of its ResourceClaims in its overhead, so that they count as requests. The copy
// also carries the claims for its profile, and must not be stored. A pod without claims is returned unchanged.
func (d Devices) WithDevices(pod *corev1.Pod) *corev1.Pod { return d.of(pod).addTo(pod) }

// PodOf returns a pod of the template as the API server would store it, with requests if only limits are set, and with the devices of its
// ResourceClaims. Claims that all pods of the template share are ignored.
func PodOf(namespace string, template *corev1.PodTemplateSpec, d Devices) *corev1.Pod {
	t := template.DeepCopy()
	pod := &corev1.Pod{ObjectMeta: t.ObjectMeta, Spec: t.Spec}
	pod.Namespace = namespace
	pod.Spec.ResourceClaims = slices.DeleteFunc(pod.Spec.ResourceClaims, func(c corev1.PodResourceClaim) bool {
		return c.ResourceClaimTemplateName == nil
	})
	for _, containers := range [][]corev1.Container{pod.Spec.Containers, pod.Spec.InitContainers} {
		for i := range containers {
			requests := corev1.ResourceList{}
			maps.Copy(requests, containers[i].Resources.Limits)
			maps.Copy(requests, containers[i].Resources.Requests)
			containers[i].Resources.Requests = requests
		}
	}
	return d.WithDevices(pod)
}

// claimed is the result of a pod's ResourceClaims.
type claimed struct {
	devices capacity.Resources
	// own are the claims whose devices count for the pod. selective: the counts do not show whether a node serves them.
	own       []*resourcev1.ResourceClaim
	selective bool
	// places has the locations of allocated devices that other pods use, too, represented as volumes.
	places []capacity.Volume
	// shared is a claim that other pending pods have, too. All these pods have to run on one node.
	shared *resourcev1.ResourceClaim
	// The following are for capacity.Facts.
	missing []string
	pending string
}

func (c claimed) addTo(pod *corev1.Pod) *corev1.Pod {
	if len(c.own) == 0 && devices.ClaimsOf(pod) == nil {
		return pod
	}
	out := *pod
	if len(c.own) == 0 {
		devices.SetClaims(&out, nil) // the pod's author has set the annotation
		return &out
	}
	out.Spec.Overhead = c.devices.List()
	maps.Copy(out.Spec.Overhead, pod.Spec.Overhead)
	devices.SetClaims(&out, &fleetv1alpha1.DeviceClaims{Claims: devices.EncodeClaims(c.own), Counts: c.devices, Selective: c.selective})
	return &out
}

// take makes a claim one of the pod's own. One without requests only has a configuration, and fits everywhere.
func (c *claimed) take(claim *resourcev1.ResourceClaim, classes func(name string) *resourcev1.DeviceClass) {
	requests := claim.Spec.Devices.Requests
	if len(requests) > 0 {
		c.own = append(c.own, claim)
	}
	for i := range requests {
		plain := func(a resourcev1.DeviceSubRequest) bool { return !selective(classes(a.DeviceClassName), &a) }
		c.selective = c.selective || !slices.ContainsFunc(devices.Alternatives(&requests[i]), plain)
	}
}

func (d Devices) of(pod *corev1.Pod) claimed {
	c := claimed{devices: capacity.Resources{}}
	if d.Claim == nil {
		return c
	}
	for i := range pod.Spec.ResourceClaims {
		ref := &pod.Spec.ResourceClaims[i]
		name, generated, err := resourceclaim.Name(pod, ref)
		if errors.Is(err, resourceclaim.ErrClaimNotFound) {
			c.pending = ref.Name
			if d.Template != nil {
				d.addTemplate(&c, pod, *ref.ResourceClaimTemplateName)
			}
		}
		if err != nil || name == nil {
			continue
		}
		switch claim, err := d.Claim(pod.Namespace, *name); {
		case err == nil:
			d.add(&c, pod, claim)
		case apierrors.IsNotFound(err) && generated:
			c.pending = ref.Name
		case apierrors.IsNotFound(err):
			c.missing = append(c.missing, "ResourceClaim "+*name)
		}
	}
	return c
}

// addTemplate adds the claim that will be created from a template.
func (d Devices) addTemplate(c *claimed, pod *corev1.Pod, name string) {
	if template, err := d.Template(pod.Namespace, name); err == nil {
		d.add(c, pod, &resourcev1.ResourceClaim{Spec: template.Spec.Spec})
	}
}

// add adds the devices of a claim. A shared claim counts for one pod only: the first that it is reserved for, else the oldest pending one.
func (d Devices) add(c *claimed, pod *corev1.Pod, claim *resourcev1.ResourceClaim) {
	allocated := claim.Status.Allocation
	if users := claim.Status.ReservedFor; len(users) > 0 && users[0].UID != pod.UID {
		place := capacity.Volume{Claim: claim.Name, State: capacity.VolumeBound}
		if allocated != nil && allocated.NodeSelector != nil {
			place.Requirements, place.AnyOf = volumes.Choice(capacity.TermsOf(allocated.NodeSelector))
		}
		c.places = append(c.places, place)
		return
	}
	known := func(name string) *resourcev1.DeviceClass { return d.class(&claimed{}, name) }
	if allocated != nil {
		c.take(claim, known)
		for _, result := range allocated.Devices.Results {
			if class := d.class(c, classOf(claim, result.Request)); class != nil && !ptr.Deref(result.AdminAccess, false) {
				c.devices[ResourceOf(class)]++
			}
		}
		return
	}
	first := true
	for _, other := range d.sharing(pod, claim) {
		c.shared = claim
		first = first && cmp.Or(pod.CreationTimestamp.Compare(other.CreationTimestamp.Time), cmp.Compare(pod.Name, other.Name)) < 0
	}
	if !first {
		return
	}
	c.take(claim, known)
	for i := range claim.Spec.Devices.Requests {
		d.request(c, pod, &claim.Spec.Devices.Requests[i])
	}
}

// sharing returns the other pods with the claim.
func (d Devices) sharing(pod *corev1.Pod, claim *resourcev1.ResourceClaim) []*corev1.Pod {
	named := func(ref corev1.PodResourceClaim) bool { return ptr.Deref(ref.ResourceClaimName, "") == claim.Name }
	if d.Pods == nil || !slices.ContainsFunc(pod.Spec.ResourceClaims, named) {
		return nil
	}
	pods, err := d.Pods(pod.Namespace)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(pods), func(other *corev1.Pod) bool {
		return other.UID == pod.UID || other.DeletionTimestamp != nil || capacity.IsTerminal(other) ||
			!slices.ContainsFunc(other.Spec.ResourceClaims, named)
	})
}

// request counts the devices of a request. Of several alternatives, it chooses the first that an offering for the pod lists; else the first that an
// existing node has; else the first. Selective alternatives count only if there is no other.
func (d Devices) request(c *claimed, pod *corev1.Pod, r *resourcev1.DeviceRequest) {
	var offerings []capacity.Template
	if d.Offerings != nil {
		profile := capacity.ProfileOfPod(pod)
		offerings = slices.DeleteFunc(slices.Clone(d.Offerings()), func(t capacity.Template) bool { return !t.Admits(profile) })
	}
	var classes []*resourcev1.DeviceClass
	var counts []int64
	alternatives := devices.Alternatives(r)
	plain := slices.DeleteFunc(slices.Clone(alternatives), func(a resourcev1.DeviceSubRequest) bool { return selective(d.class(c, a.DeviceClassName), &a) })
	if len(plain) > 0 {
		alternatives = plain
	}
	for _, a := range alternatives {
		class := d.class(&claimed{}, a.DeviceClassName)
		if class == nil {
			continue
		}
		count, served := offered(offerings, ResourceOf(class), &a)
		if served {
			c.devices[ResourceOf(class)] += count
			return
		}
		classes = append(classes, class)
		counts = append(counts, count)
	}
	if len(classes) == 0 {
		return
	}
	chosen := 0
	if len(classes) > 1 {
		chosen = max(0, slices.IndexFunc(classes, d.exists))
	}
	c.devices[ResourceOf(classes[chosen])] += counts[chosen]
}

// exists reports whether a node has a device of the class.
func (d Devices) exists(class *resourcev1.DeviceClass) bool {
	if d.Slices == nil {
		return false
	}
	published, err := d.Slices()
	return err == nil && slices.ContainsFunc(published, func(s *resourcev1.ResourceSlice) bool { return allocation.Has(s, class) })
}

// selective reports whether an alternative has a condition that its class does not have. The class may be nil.
func selective(class *resourcev1.DeviceClass, a *resourcev1.DeviceSubRequest) bool {
	if class == nil || (a.Capacity != nil && len(a.Capacity.Requests) > 0) {
		return true
	}
	return slices.ContainsFunc(a.Selectors, func(s resourcev1.DeviceSelector) bool {
		return s.CEL != nil && !slices.ContainsFunc(class.Spec.Selectors, func(own resourcev1.DeviceSelector) bool {
			return own.CEL != nil && own.CEL.Expression == s.CEL.Expression
		})
	})
}

// offered returns the number of devices of an alternative, and whether an offering has as many. For allocation mode All, it is the number
// of the smallest offering.
func offered(offerings []capacity.Template, name corev1.ResourceName, a *resourcev1.DeviceSubRequest) (count int64, served bool) {
	count = max(a.Count, 1)
	var amounts []int64
	for _, o := range offerings {
		if has := o.Allocatable[name]; has >= count && o.Summary {
			amounts = append(amounts, count) // its smallest offering is not known
		} else if has >= count {
			amounts = append(amounts, has)
		}
	}
	if len(amounts) > 0 && a.AllocationMode == resourcev1.DeviceAllocationModeAll {
		count = slices.Min(amounts)
	}
	return count, len(amounts) > 0
}

// class reads a DeviceClass. If it does not exist, it returns nil and adds it to c.missing.
func (d Devices) class(c *claimed, name string) *resourcev1.DeviceClass {
	unknown := &resourcev1.DeviceClass{}
	unknown.Name = name
	if d.Class == nil {
		return unknown
	}
	class, err := d.Class(name)
	switch {
	case apierrors.IsNotFound(err):
		c.missing = append(c.missing, "DeviceClass "+name)
		return nil
	case err != nil:
		return unknown
	}
	return class
}

// classOf returns the class of an allocated request. For an alternative, name is <request>/<alternative>.
func classOf(claim *resourcev1.ResourceClaim, name string) string {
	for i := range claim.Spec.Devices.Requests {
		r := &claim.Spec.Devices.Requests[i]
		for _, a := range devices.Alternatives(r) {
			if name == r.Name || name == r.Name+"/"+a.Name {
				return a.DeviceClassName
			}
		}
	}
	return ""
}
