package plan

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// preferring returns a need for pods with one core that prefer arm64.
func preferring(count int32) podneeds.Need {
	n := cpuNeedOf(1, count)
	n.Profile.Preferences = [][]capacity.Requirement{{{Key: corev1.LabelArchStable, Operator: capacity.OperatorIn, Values: []string{"arm64"}}}}
	n.ID = n.Profile.ID()
	return n
}

func archOffering(arch string, cost float64) capacity.Offering {
	return capacity.Offering{Name: arch, Cost: cost, Allocatable: capacity.Resources{corev1.ResourceCPU: 16000},
		Labels: map[string]string{corev1.LabelArchStable: arch}, Domains: []capacity.Domain{{Name: "a", Available: 100}}}
}

func TestAPreferenceCostsNoMoreThanItsShare(t *testing.T) {
	for _, test := range []struct {
		rule        string
		cost, share float64 // of arm64, where amd64 costs 1
		want        string
	}{
		{"preferred nodes that cost a little more", 1.03, 0.05, "arm64"},
		{"preferred nodes that cost exactly the share more", 1.05, 0.05, "arm64"},
		{"preferred nodes that cost more than the share", 1.06, 0.05, "amd64"},
		{"preferred nodes at the same price, without a share", 1, 0, "arm64"},
		{"preferred nodes that cost more, without a share", 1.01, 0, "amd64"},
	} {
		for name, change := range map[string]func(*Cluster){
			"pods by themselves":              func(*Cluster) {},
			"a scheduler that reads no plans": func(c *Cluster) { c.IgnoresPlans = true },
			"a group in one domain": func(c *Cluster) {
				c.Needs[0].Profile.Group = &podneeds.Group{Name: "ns/g", TopologyKey: corev1.LabelArchStable}
			},
			"a group on one node": func(c *Cluster) {
				c.Needs[0].Count = 16
				c.Needs[0].Pending = 16
				c.Needs[0].Profile.Group = &podneeds.Group{Name: "ns/g", TopologyKey: corev1.LabelHostname}
			},
		} {
			t.Run(test.rule+", "+name, func(t *testing.T) {
				c := &Cluster{ID: "c", Needs: []podneeds.Need{preferring(160)}, PreferenceShare: test.share}
				change(c)
				plan := Make([]capacity.Offering{archOffering("amd64", 1), archOffering("arm64", test.cost)}, c)
				if want := int(c.Needs[0].Count / 16); len(plan.Launches) != want {
					t.Errorf("%d launches, want %d", len(plan.Launches), want)
				}
				for _, l := range plan.Launches {
					if l.Offering != test.want {
						t.Fatalf("launched %s, want %s", l.Offering, test.want)
					}
				}
			})
		}
	}
}

func TestConsolidationRespectsPreferences(t *testing.T) {
	arm64 := archOffering("arm64", 1)
	amd64 := archOffering("amd64", 1)
	for _, test := range []struct {
		rule  string
		from  string // costs 1.4
		to    []capacity.Offering
		share float64
		want  string // where they go; empty: they stay
	}{
		{"the saving is less than the share", "arm64", []capacity.Offering{amd64}, 0.5, ""},
		{"the saving is more than the share", "arm64", []capacity.Offering{amd64}, 0.05, "amd64"},
		{"the pods do not prefer their nodes", "amd64", []capacity.Offering{arm64}, 0.5, "arm64"},
		{"the pods prefer the new nodes", "amd64", []capacity.Offering{archOffering("arm64", 1.03), archOffering("riscv64", 1)}, 0.05, "arm64"},
	} {
		for _, to := range []string{"new machines", "a machine that is up", "new machines, with a spread over nodes"} {
			t.Run(test.rule+", to "+to, func(t *testing.T) {
				need := preferring(32)
				need.Pending = 0
				c := &Cluster{ID: "c", PreferenceShare: test.share, Consolidate: true,
					PodsByNode: map[string]map[string]int32{"m0": {need.ID: 16}, "m1": {need.ID: 16}, "idle": {}}}
				offerings := append([]capacity.Offering{archOffering(test.from, 1.4)}, test.to...)
				machine := func(id string, o *capacity.Offering) {
					c.Machines = append(c.Machines, Machine{ID: id, Offering: o.Name, Domain: "a", State: MachineActive, Settled: true,
						Cost: o.Cost, Labels: o.Labels, Allocatable: o.Allocatable, Assignment: Assignment{Pods: c.PodsByNode[id]}})
				}
				machine("m0", &offerings[0])
				machine("m1", &offerings[0])
				switch to {
				case "a machine that is up":
					machine("idle", &offerings[1])
				case "new machines, with a spread over nodes":
					// With a small skew, the 16 pods could not move one by one.
					need.Profile.Spread = []podneeds.Spread{
						{TopologyKey: corev1.LabelHostname, MaxSkew: 15, WhenUnsatisfiable: corev1.DoNotSchedule}}
				}
				c.Needs = []podneeds.Need{need}
				plan := Make(offerings, c)
				for _, id := range []string{"m0", "m1"} {
					if got := plan.Assignments[id].Leaving; got != (test.want != "") {
						t.Errorf("%s leaves: %v, want the pods on %q", id, got, test.want)
					}
				}
				for _, l := range plan.Launches {
					if l.Offering != test.want {
						t.Errorf("launched %s, want %q", l.Offering, test.want)
					}
				}
			})
		}
	}
}
