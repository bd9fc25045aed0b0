package podneeds

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/digest"
)

// DeviceClaims are the ResourceClaims of a pod. The fields are those of a CapacityRequest.
type DeviceClaims struct {
	// ID is a hash of Claims. The autoscaler gets only the ID, as it evaluates no claim.
	ID        string
	Claims    string
	Counts    capacity.Resources
	Selective bool
}

// deviceClaimsOf returns the claims that demand.Devices has added to a pod.
func deviceClaimsOf(pod *corev1.Pod) *DeviceClaims { return deviceClaimsFromAPI(devices.ClaimsOf(pod)) }

func deviceClaimsFromAPI(in *fleetv1alpha1.DeviceClaims) *DeviceClaims {
	if in == nil {
		return nil
	}
	var e digest.Encoder
	e.Text(in.Claims)
	return &DeviceClaims{ID: e.Sum(), Claims: in.Claims, Counts: capacity.Resources(in.Counts).Clone(), Selective: in.Selective}
}

func (c *DeviceClaims) toAPI() *fleetv1alpha1.DeviceClaims {
	if c == nil {
		return nil
	}
	out := &fleetv1alpha1.DeviceClaims{Claims: c.Claims, Selective: c.Selective}
	if len(c.Counts) > 0 {
		out.Counts = c.Counts.Clone()
	}
	return out
}

func (c *DeviceClaims) encode(e *digest.Encoder) {
	e.Text(c.ID)
	e.Count(CompareBools(c.Selective, false))
	for _, name := range slices.Sorted(maps.Keys(c.Counts)) {
		e.Text(string(name))
		e.Number(c.Counts[name])
	}
}

// check returns a *FieldError unless the counts are devices, and a part of the requests.
func (c *DeviceClaims) check(requests capacity.Resources) error {
	if c == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.Counts)) {
		if n := c.Counts[name]; n <= 0 || n > requests[name] || !strings.Contains(string(name), "/") {
			return invalid("devices.counts", "%d of %.40q: must be a positive part of the request for a device", n, name)
		}
	}
	return cmp.Or(checkName("devices.id", c.ID), checkText("devices.id", c.ID, maxValue), checkText("devices.claims", c.Claims, devices.MaxClaims))
}

func (c *DeviceClaims) size() int {
	if c == nil {
		return 0
	}
	n := perEntry + len(c.ID) + len(c.Claims)
	for name := range c.Counts {
		n += perEntry + len(name)
	}
	return n
}
