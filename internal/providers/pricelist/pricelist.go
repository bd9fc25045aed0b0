// Package pricelist has the list prices of three clouds, and reads a user's own list. It never asks a cloud. Start reading at Text.
package pricelist

import (
	"embed"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/base/limited"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

// files are in the format of the autoscaler's offerings.
//
//go:embed *.yaml
var files embed.FS

// Clouds are the names of the built-in lists, by the scheme of spec.providerID.
var Clouds = map[string]string{"aws": "aws", "gce": "gcp", "azure": "azure"}

// IsCloud reports whether there is a built-in list of that name.
func IsCloud(name string) bool { return slices.Contains(slices.Collect(maps.Values(Clouds)), name) }

// Text returns the built-in list for a cloud, or the content of a file.
func Text(name string) ([]byte, error) {
	if IsCloud(name) {
		return files.ReadFile(name + ".yaml")
	}
	data, err := limited.ReadFile(name, limited.File)
	if err != nil {
		return nil, fmt.Errorf("--prices %q: must be aws, azure, gcp or a file: %w", name, err)
	}
	return data, nil
}

// List is a valid price list.
type List struct {
	// Title is the comment with which the file starts, without a full stop, or else its name.
	Title     string
	Offerings []configv1alpha1.Offering
	// Warnings are sentences about the parts of the file that are ignored.
	Warnings []string
}

// Parse checks and joins the OfferingLists in a file.
func Parse(name string, data []byte, reader inputs.Reader) (*List, error) {
	kind := new(configv1alpha1.OfferingList).Kind()
	manifests, err := decoding.ReadManifests(name, data)
	if err != nil {
		return nil, fmt.Errorf("price list %w", err)
	}
	if err := reader.Check(manifests, inputs.BuiltIn()); err != nil {
		return nil, fmt.Errorf("price list %w", err)
	}
	found := manifests.OfKind(kind)
	if len(found) == 0 {
		return nil, fmt.Errorf("price list %w", manifests.Missing(kind))
	}
	offerings, err := join(found)
	if err != nil {
		return nil, fmt.Errorf("price list %w", err)
	}
	list := &List{Title: titleOf(name, data), Offerings: offerings}
	if warning := manifests.Ignored(func(o decoding.Object) bool { return o.Kind == kind }); warning != nil {
		list.Warnings = append(list.Warnings, fmt.Sprintf("Warning: --prices: %v.", warning))
	}
	return list, nil
}

func decode(object decoding.Object) ([]configv1alpha1.Offering, error) {
	var list configv1alpha1.OfferingList
	if err := configv1alpha1.Decode(object.YAML(), &list); err != nil {
		return nil, err
	}
	if repeated := object.RepeatedKeys(); len(repeated) > 0 { // Decode cannot see those of an item in a List
		return nil, repeated[0]
	}
	if len(list.Offerings) == 0 {
		return nil, errors.New("offerings: Required value")
	}
	for i := range list.Offerings {
		o := &list.Offerings[i]
		if o.Cost == 0 { // a plan would use only this type
			return nil, fmt.Errorf("offerings[%d].cost: Required value: must be above 0, also for a prepaid offering", i)
		}
		o.Prepaid = o.Prepaid || wellknown.IsReserved(o.Labels) // as Karpenter's provider reads the same file
	}
	return list.Offerings, nil
}

// join returns the offerings of all lists, in their order.
func join(lists []decoding.Object) ([]configv1alpha1.Offering, error) {
	var offerings []configv1alpha1.Offering
	for _, object := range lists {
		more, err := decode(object)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", object.Position, err)
		}
		for i := range more {
			if slices.ContainsFunc(offerings, func(o configv1alpha1.Offering) bool { return o.Name == more[i].Name }) {
				return nil, fmt.Errorf("%s: offerings[%d].name: %q: an earlier list has it, too", object.Position, i, more[i].Name)
			}
		}
		offerings = slices.Concat(offerings, more)
	}
	return offerings, nil
}

func titleOf(name string, data []byte) string {
	text, _ := decoding.Text(data) // the caller has read the same data
	for line := range strings.FieldsFuncSeq(string(text), func(r rune) bool { return r == '\n' || r == '\r' }) {
		if comment, commented := strings.CutPrefix(line, "#"); commented {
			return strings.TrimSuffix(strings.TrimSpace(comment), ".")
		}
		if line != "---" {
			break
		}
	}
	return name
}

// CloudOf returns the name of the list for most of the nodes, or "" if there is none.
func CloudOf(nodes []*corev1.Node) (name string) {
	count := map[string]int{}
	for _, node := range nodes {
		scheme, _, _ := strings.Cut(node.Spec.ProviderID, "://")
		if cloud := Clouds[scheme]; cloud != "" {
			count[cloud]++
		}
	}
	for _, cloud := range slices.Sorted(maps.Keys(count)) {
		if name == "" || count[cloud] > count[name] {
			name = cloud
		}
	}
	return name
}
