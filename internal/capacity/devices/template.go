// Package devices has the forms in which Drover passes on DRA devices and claims. It evaluates no claim and does no I/O: package allocation
// asks Kubernetes' allocator, and package amounts turns the answers into the planner's input. Start reading at Pack.
//
// # Why the manager asks the allocator
//
// A tenant writes the CEL expressions of a claim. One autoscaler serves many clusters, and must not run them. So the manager lets the allocator
// fill an empty node for each kind of claim, and the autoscaler gets only numbers. A claim counts with the least that it can take: a pod that is
// left over shows that error, but nothing would show a node too many.
//
// A new template takes a feed and a roll-up before claims can use it. One answer may take 50,000 steps of the allocator and a CEL cost of
// 5,000,000.
package devices

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"regexp"

	"k8s.io/apimachinery/pkg/util/validation/field"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// Pool is a template for the ResourceSlices of one pool.
type Pool = configv1alpha1.DevicePool

// LearnPrefix and the ID of a need are the entry in the plan of a node that is launched to learn its devices.
const LearnPrefix = "learn-"

// MaxPacked bounds Template.Packed, and maxUnpacked the JSON in it.
const (
	MaxPacked   = 64 << 10
	maxUnpacked = 8 << 20
)

// Template is the packed form of a node's pools. The fields are those of the protocol's DeviceTemplate. They are stored.
type Template struct {
	ID      string `json:"id"`
	Packed  []byte `json:"pools"`
	Devices int32  `json:"devices"`
}

// Pack returns the template of a node with these pools.
func Pack(pools []Pool) (*Template, error) {
	if errs := configv1alpha1.ValidateDevices(field.NewPath("devices"), pools); len(errs) > 0 {
		return nil, errs[0]
	}
	text, err := json.Marshal(pools)
	if err != nil {
		return nil, fmt.Errorf("devices: %w", err)
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(text) // a buffer does not fail
	_ = w.Close()
	if packed.Len() > MaxPacked || len(text) > maxUnpacked {
		return nil, fmt.Errorf("devices: %d bytes, and %d compressed: must be at most %d and %d", len(text), packed.Len(), maxUnpacked, MaxPacked)
	}
	t := &Template{ID: fmt.Sprintf("%.8x", sha256.Sum256(text)), Packed: packed.Bytes()}
	for i := range pools {
		t.Devices += max(pools[i].Count, 1) * int32(len(pools[i].Devices))
	}
	return t, nil
}

// Unpack returns the pools of Template.Packed.
func Unpack(packed []byte) ([]Pool, error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("devices: %w", err)
	}
	text, err := io.ReadAll(io.LimitReader(r, maxUnpacked))
	if err != nil {
		return nil, fmt.Errorf("devices: %w", err)
	}
	var pools []Pool
	if err := decode(text, &pools); err != nil {
		return nil, fmt.Errorf("devices: %w", err)
	}
	if errs := configv1alpha1.ValidateDevices(field.NewPath("devices"), pools); len(errs) > 0 {
		return nil, errs[0]
	}
	return pools, nil
}

// longExponent matches a key whose value is a number with an exponent of three digits or more.
var longExponent = regexp.MustCompile(`"([^"]*)"\s*:\s*"?\s*([-+]?[0-9.]*[eE][-+]?[0-9]{3,})\s*["},]`)

// decode reads JSON with quantities. It refuses long exponents, as parsing or comparing one can take hours.
func decode(text []byte, into any) error {
	for _, match := range longExponent.FindAllSubmatch(text, -1) {
		if key := string(match[1]); key != "string" {
			return fmt.Errorf("%.40s: %.40q: the exponent must have at most two digits", key, match[2])
		}
	}
	return json.Unmarshal(text, into)
}
