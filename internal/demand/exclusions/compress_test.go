package exclusions

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"k8s.io/kubernetes/pkg/scheduler/framework"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// catalogue returns offerings in three zones.
func catalogue(n int, name string, racks ...string) (all []*fleetv1alpha1.AvailableCapacity) {
	for i := range n {
		b := offering(fmt.Sprintf("%s-%03d", name, i), "4", "a", "b", "c")
		if len(racks) > 0 {
			b.Requires(rack, capacity.OperatorIn, racks...)
		}
		all = append(all, b.Obj())
	}
	return all
}

func TestExclusionsAreShortAndHaveOnlyRejectedNodes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	coin := func(map[string]string) bool { return random.IntN(2) == 0 }
	aws := catalogue(700, "m7i-flex-24xl")
	racks := catalogue(3, "gpu", "r1", "r2", "r3", "r4")
	for _, c := range []struct {
		name    string
		offered []*fleetv1alpha1.AvailableCapacity
		rejects func(labels map[string]string) bool
		// entries and size are limits. partial: not all rejected nodes fit into a request.
		entries, size int
		partial       bool
	}{
		{"one zone", aws, func(l map[string]string) bool { return l[zone] == "b" }, 1, 1 << 10, false},
		{"all offerings but one", aws, func(l map[string]string) bool { return l[instanceType] != "m7i-flex-24xl-007" }, 1, 1 << 10, false},
		{"all pools but one", aws, func(l map[string]string) bool { return l[instanceType] != "m7i-flex-24xl-007" || l[zone] != "a" }, 2, 1 << 10, false},
		{"one pool", aws, func(l map[string]string) bool { return l[instanceType] == "m7i-flex-24xl-007" && l[zone] == "a" }, 1, 1 << 10, false},
		{"random pools", aws, coin, 8, podneeds.MaxNeedSize, false},
		{"one rack", racks, func(l map[string]string) bool { return l[rack] == "r2" }, 1, 1 << 10, false},
		{"random racks", racks, coin, 24, 8 << 10, false},
		{"too many for a request", catalogue(2000, strings.Repeat("x", 50)), coin, 8, podneeds.MaxNeedSize, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			all := templatesOf(c.offered)
			var rejected []bool
			for _, node := range all.nodes {
				rejected = append(rejected, c.rejects(node.labels()))
			}
			p := podneeds.Profile{}.WithExclusions(compress(all, rejected)...)
			if err := p.Check(); err != nil || len(p.Exclusions) == 0 || len(p.Exclusions) > c.entries || p.Size() > c.size {
				t.Errorf("%d entries of size %d: %v", len(p.Exclusions), p.Size(), err)
			}
			for i, node := range all.nodes {
				refused := slices.ContainsFunc(p.Exclusions, func(r podneeds.Exclusion) bool {
					return (len(r.Offerings) == 0 || slices.Contains(r.Offerings, node.offering.Name)) && capacity.MatchesAll(r.Requirements, node.labels())
				})
				if refused != rejected[i] && (refused || !c.partial) {
					t.Fatalf("%v: refused %t, rejected %t", node.labels(), refused, rejected[i])
				}
			}
		})
	}
}

func TestALabelThatOnlyRejectedOfferingsHaveShownIsNoDomain(t *testing.T) {
	offered := catalogue(2, "m7i")
	offered[0].Spec.Requirements = append(offered[0].Spec.Requirements,
		fleetv1alpha1.NodeSelectorRequirement{Key: "agent", Operator: "In", Values: []string{"ready"}})
	all := templatesOf(offered)
	var rejected []bool
	for _, node := range all.nodes {
		rejected = append(rejected, node.offering.Name == offered[0].Name)
	}
	if got := compress(all, rejected); len(got) != 1 || !slices.Equal(got[0].Offerings, []string{offered[0].Name}) {
		t.Errorf("got %+v, want only the offering %s", got, offered[0].Name)
	}
}

func TestTemplatesAreBounded(t *testing.T) {
	var racks []string
	for i := range 200 {
		racks = append(racks, fmt.Sprint("r", i))
	}
	for offerings, want := range map[int]int{2: 2 * 3 * 200, 100: 100 * 3} {
		if got := len(templatesOf(catalogue(offerings, "gpu", racks...)).nodes); got != want {
			t.Errorf("%d offerings have %d templates, want %d", offerings, got, want)
		}
	}
}

// BenchmarkAsk asks one filter about 700 offerings in three zones.
func BenchmarkAsk(b *testing.B) {
	r := newRig(b, options{rules: []rule{rejects(zone, "a")}})
	r.offered = catalogue(700, "m7i")
	pod := web("p")
	state := framework.NewCycleState()
	r.RunPreFilterPlugins(b.Context(), state, pod)
	for b.Loop() {
		r.wait(maxAge)
		r.runner.Ask(b.Context(), state, pod)
	}
}

func TestOfferingsOfASummaryAreNotExcludedUnseen(t *testing.T) {
	offered := catalogue(10, "m7i")
	offered[9].Spec.Summarizes = 500
	all := templatesOf(offered)
	var rejected []bool
	for _, node := range all.nodes {
		rejected = append(rejected, node.labels()[instanceType] != "m7i-000")
	}
	if got := compress(all, rejected); len(got) != 1 || len(got[0].Offerings) != 8 {
		t.Errorf("got %v, want the names of the 8 rejected offerings", got)
	}
}

func TestAnAliasOfTheZoneIsNoDomainOfItsOwn(t *testing.T) {
	const alias = "topology.ebs.csi.aws.com/zone"
	all := templatesOf([]*fleetv1alpha1.AvailableCapacity{offering("m7i", "4", "a", "b").Requires(alias, capacity.OperatorIn, "a", "b").Obj()})
	if len(all.nodes) != 2 || all.nodes[1].labels()[alias] != "b" {
		t.Errorf("%d templates, the second with %v", len(all.nodes), all.nodes[1].labels())
	}
}
