package allocation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	resourcev1 "k8s.io/api/resource/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// demand is what one pod asks of the allocator.
type demand struct {
	// own may be nil.
	own *podneeds.DeviceClaims
	// direct are the devices that containers request by the resource name of a class.
	direct capacity.Resources
}

func (d demand) empty() bool { return d.own == nil && len(d.direct) == 0 }

func (d demand) id() (id string) {
	if d.own != nil {
		id = d.own.ID
	}
	if len(d.direct) > 0 {
		id += fmt.Sprint(d.direct) // sorted by key
	}
	return id
}

// covered returns the part of the pod's requests that the demand stands for.
func (d demand) covered() capacity.Resources {
	if d.own == nil {
		return d.direct
	}
	return d.direct.Add(d.own.Counts)
}

// claims returns the pod's claims, and those that the scheduler would make for its containers.
func (d demand) claims(classes *Classes) (claims []*resourcev1.ResourceClaim, err error) {
	if d.own != nil {
		if claims, err = decode(d.own); err != nil {
			return nil, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.direct)) {
		claim := &resourcev1.ResourceClaim{}
		claim.Name = string(name)
		claim.Spec.Devices.Requests = []resourcev1.DeviceRequest{{Name: "containers", Exactly: &resourcev1.ExactDeviceRequest{
			DeviceClassName: classes.byResource[name].Name, AllocationMode: resourcev1.DeviceAllocationModeExactCount, Count: d.direct[name]}}}
		claims = append(slices.Clip(claims), claim)
	}
	return claims, nil
}

// decode returns claims that must not be modified.
func decode(own *podneeds.DeviceClaims) ([]*resourcev1.ResourceClaim, error) {
	type key string
	type result struct {
		claims []*resourcev1.ResourceClaim
		err    error
	}
	r := cached(key(own.Claims), func() (r result) {
		r.claims, r.err = devices.DecodeClaims(own.Claims)
		for _, claim := range r.claims {
			setDefaults(claim)
		}
		return r
	})
	return r.claims, r.err
}

// setDefaults sets what the API server sets in a ResourceClaim. It does not do that in a CapacityRequest.
func setDefaults(claim *resourcev1.ResourceClaim) {
	set := func(mode *resourcev1.DeviceAllocationMode, count *int64) {
		if *mode == "" {
			*mode = resourcev1.DeviceAllocationModeExactCount
		}
		if *mode == resourcev1.DeviceAllocationModeExactCount && *count <= 0 {
			*count = 1
		}
	}
	for _, r := range claim.Spec.Devices.Requests {
		if r.Exactly != nil {
			set(&r.Exactly.AllocationMode, &r.Exactly.Count)
		}
		for i := range r.FirstAvailable {
			set(&r.FirstAvailable[i].AllocationMode, &r.FirstAvailable[i].Count)
		}
	}
}

// request is a request of one of a pod's claims.
type request struct {
	claim        int
	name         string
	alternatives []resourcev1.DeviceSubRequest
}

func requestsOf(claims []*resourcev1.ResourceClaim) (all []request) {
	for i, claim := range claims {
		for j := range claim.Spec.Devices.Requests {
			r := &claim.Spec.Devices.Requests[j]
			all = append(all, request{claim: i, name: r.Name, alternatives: devices.Alternatives(r)})
		}
	}
	return all
}

// knows reports whether the node's devices decide about claims. They do not if a request lacks only its driver, which may still start.
func (s state) knows(own *podneeds.DeviceClaims) bool {
	claims, _ := decode(own) // no node serves invalid claims
	complete := true
	for _, r := range requestsOf(claims) {
		var published, selected int
		for i := range r.alternatives {
			if a := &r.alternatives[i]; s.hasDriverOf(a.DeviceClassName) {
				published++
				selected += len(s.match(a).devices)
			}
		}
		if published == len(r.alternatives) && selected == 0 {
			return true
		}
		complete = complete && published > 0
	}
	return complete
}

// hasDriverOf reports whether the node has a device of a class, or of a driver that the class names.
func (s state) hasDriverOf(name string) bool {
	class := s.classes.byName[name]
	if class == nil {
		return false
	}
	text := strings.ReplaceAll(expressionsOf(class.Spec.Selectors), "'", `"`)
	return s.has(name) || slices.ContainsFunc(s.slices, func(slice *resourcev1.ResourceSlice) bool {
		return strings.Contains(text, `"`+slice.Spec.Driver+`"`)
	})
}

// directOf returns the requests of a pod's containers that may be for the devices of a class.
func (c *Classes) directOf(p *podneeds.Profile) (direct capacity.Resources) {
	for name, amount := range p.Resources {
		if c.byResource[name] == nil {
			continue
		}
		if p.Devices != nil {
			amount -= p.Devices.Counts[name]
		}
		if amount > 0 {
			direct = direct.Add(capacity.Resources{name: amount})
		}
	}
	return direct
}
