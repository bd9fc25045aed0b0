package engine

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// cloudCatalogue has 900 instance types in three zones and two capacity types for each node group, with up to 45 labels.
func cloudCatalogue(groups ...string) (out []provider.Offering) {
	var zones []capacity.Domain
	for _, zone := range []string{"a", "b", "c"} {
		zones = append(zones, capacity.Domain{Name: zone, Available: 1e6, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
	}
	for _, name := range groups {
		group := &provider.NodeGroup{Name: name}
		for i := range 1800 {
			family := i / 18
			cores := int64(1) << (i / 2 % 9)
			o := provider.Offering{InstanceType: fmt.Sprintf("f%d.%dxlarge", family, cores), StockUnknown: true, NodeGroup: group}
			o.Name = fmt.Sprint(name, "-", i)
			o.Spot = i%2 == 0
			o.Cost = float64(cores)
			o.Domains = zones
			o.Allocatable = capacity.Resources{"cpu": cores * 1000, "memory": cores << (31 + family%3), "pods": 110}
			o.Labels = map[string]string{corev1.LabelInstanceTypeStable: o.InstanceType, "pool": name, "family": fmt.Sprint(family), "team": "a"}
			o.Choices = []capacity.Requirement{oneOf("team", "a", "b")}
			for k := range 40 - family%2 {
				o.Labels[fmt.Sprint("karpenter.k8s.aws/instance-trait-", k)] = fmt.Sprint(i / 2 % (k + 1))
			}
			if family < 10 {
				o.Labels["gpu-name"] = fmt.Sprint("model", family)
				o.Allocatable["nvidia.com/gpu"] = min(cores, 8)
			}
			out = append(out, o)
		}
	}
	return out
}

func oneOf(key string, values ...string) capacity.Requirement {
	return capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: values}
}

// templatesIn returns what readers make of the feed's offerings.
func templatesIn(t *testing.T, feed *fleetpb.FeedState) (out []podneeds.Template) {
	t.Helper()
	for _, row := range feed.Offerings {
		shape := feed.Shapes[row.Shape]
		p := podneeds.Profile{Requirements: wire.RequirementsFromProto(row.Requirements)}
		if err := p.Check(); err != nil {
			t.Fatalf("%s: %v", row.Name, err)
		}
		resources, _ := capacity.ParseResources(shape.Resources)
		taints, _ := wire.TaintsFromProto(shape.Taints)
		out = append(out, podneeds.TemplateOf(&fleetv1alpha1.AvailableCapacity{Spec: fleetv1alpha1.AvailableCapacitySpec{
			Requirements: p.RequestSpec().Requirements, OptionalLabels: row.OptionalLabels, Resources: fleetv1alpha1.ResourceList(resources.List()),
			NodeTemplate: fleetv1alpha1.NodeTemplate{Labels: shape.Labels, Taints: taints}}}))
	}
	return out
}

func anyTakes(templates []podneeds.Template, p podneeds.Profile) bool {
	return slices.ContainsFunc(templates, func(t podneeds.Template) bool { return p.Resources.Fits(t.Room()) && t.Admits(p) })
}

func TestTheFeedOfALargeCatalogueIsBounded(t *testing.T) {
	e := newEngine(testPolicy())
	offerings := cloudCatalogue("one", "two", "three")
	offerings[5000].StockUnknown = false
	e.SetOfferings(epoch, offerings)
	names := func() (out []string) {
		feed := e.Feed(epoch, "east")
		t.Logf("%d rows in %d bytes", len(feed.Offerings), proto.Size(feed))
		if len(feed.Offerings) > 256 || proto.Size(feed) > 1<<20 {
			t.Error("want at most 256 rows in 1 MiB")
		}
		for _, row := range feed.Offerings {
			out = append(out, row.Name)
		}
		return out
	}
	if !slices.Contains(names(), offerings[5000].Name) {
		t.Error("the offering with a known stock has no row")
	}
	for _, o := range offerings[:1000] {
		e.cluster("east", epoch).machines.Add(&machine.Machine{State: machine.Active, Request: provider.Request{Ref: provider.Ref{ID: o.Name}, Offering: o.Name}})
	}
	before := names()
	offerings = slices.Clone(offerings)
	for i := range offerings {
		offerings[i].Cost = float64(i % 7)
	}
	e.SetOfferings(epoch, offerings)
	if !slices.Contains(before, "one-0") || !slices.Equal(names(), before) {
		t.Error("an offering in use has no row, or new prices have changed the rows")
	}
}

func TestSummariesExcludeNoPodThatAnOfferingTakes(t *testing.T) {
	for name, change := range map[string]func(int, *provider.Offering){
		"a cloud": func(int, *provider.Offering) {},
		"more taints and labels than rows": func(i int, o *provider.Offering) {
			o.Taints = []corev1.Taint{{Key: o.Name, Effect: corev1.TaintEffectNoSchedule}}
			o.Labels[fmt.Sprint("own-", i%199)] = "yes"
			o.Allocatable["memory"] = o.Allocatable["cpu"]
		},
	} {
		e := newEngine(testPolicy())
		offerings := cloudCatalogue("one")
		for i := range offerings {
			change(i, &offerings[i])
		}
		e.SetOfferings(epoch, offerings)
		templates := templatesIn(t, e.Feed(epoch, "east"))
		for i := 0; i < len(offerings); i += 7 {
			o := offerings[i]
			p := podneeds.Profile{Resources: o.Allocatable, Tolerations: []corev1.Toleration{{Key: o.Name}}}
			for key, value := range o.Labels {
				p.Requirements = append(p.Requirements, oneOf(key, value))
			}
			for key := range offerings[0].Labels {
				if o.Labels[key] == "" {
					p.Requirements = append(p.Requirements, capacity.Requirement{Key: key, Operator: capacity.OperatorDoesNotExist})
				}
			}
			if !anyTakes(templates, p) {
				t.Fatalf("%s: no row takes the pod that only %s takes", name, o.Name)
			}
		}
	}
}

func TestRowsTellWhatIsOffered(t *testing.T) {
	all := cloudCatalogue("one", "two")
	for _, offerings := range [][]provider.Offering{all, all[:20]} {
		e := newEngine(testPolicy())
		e.SetOfferings(epoch, offerings)
		templates := templatesIn(t, e.Feed(epoch, "east"))
		for key, offered := range map[string]string{"gpu-name": "model1", "family": "1", "pool": "one", "team": "b", corev1.LabelInstanceTypeStable: "f0.4xlarge"} {
			for value, want := range map[string]bool{offered: true, "other": false} {
				p := podneeds.Profile{Requirements: []capacity.Requirement{oneOf(key, value)}, Resources: capacity.Resources{"nvidia.com/gpu": 1}}
				if got := anyTakes(templates, p); got != want {
					t.Errorf("%d offerings: %s=%s is offered: %t", len(offerings), key, value, got)
				}
			}
		}
	}
}

func TestASummaryShowsThatAGPUModelIsSoldOut(t *testing.T) {
	e := newEngine(testPolicy())
	offerings := cloudCatalogue("one")
	for i := range 18 {
		offerings[i].Domains = []capacity.Domain{{Name: "a"}}
	}
	e.SetOfferings(epoch, offerings)
	feed := e.Feed(epoch, "east")
	for i, template := range templatesIn(t, feed) {
		want := map[bool]string{true: "None", false: "Medium"}[template.CouldMeet(oneOf("gpu-name", "model0"))]
		if row := feed.Offerings[i]; row.Availability != want || row.Stock != "Unknown" {
			t.Errorf("%s is %s and %s, want %s and Unknown", row.Name, row.Availability, row.Stock, want)
		}
	}
}
