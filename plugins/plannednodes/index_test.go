package plannednodes

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// indexFromScratch builds the index of the machines without the methods of index.
func indexFromScratch(machines map[string]*machine) index {
	x := newIndex()
	for _, m := range machines {
		if m.expired {
			continue
		}
		for _, identity := range machineIdentities(m.upcoming) {
			x.byIdentity[identity] = append(x.byIdentity[identity], m)
		}
		if m.nodeName != "" {
			x.byNode[m.nodeName] = append(x.byNode[m.nodeName], m)
		}
		for profile, count := range m.upcoming.Spec.Plan {
			if id := (needID{profile: profile}); count > 0 {
				x.byNeed[id] = append(x.byNeed[id], m.places[profile])
			}
		}
	}
	return x
}

// sameLists ignores the order in a list. The values of want are distinct.
func sameLists[K, V comparable](got, want multimap[K, V]) bool {
	return maps.EqualFunc(got, want, func(got, want []V) bool {
		return len(got) == len(want) && !slices.ContainsFunc(want, func(v V) bool { return !slices.Contains(got, v) })
	})
}

// There are few names, so that machines share Nodes, change them, and come back after their end.
func TestTheIndexEqualsOneBuiltFromScratch(t *testing.T) {
	machines := rapid.SampledFrom([]string{"m1", "m2", "m3"})
	nodes := rapid.SampledFrom([]string{"n1", "n2", "n3"})
	labels := rapid.OneOf(machines, rapid.Just(""))
	providerIDs := rapid.SampledFrom([]string{"", "p1", "p2"})
	phases := rapid.SampledFrom([]fleetv1alpha1.UpcomingNodePhase{
		fleetv1alpha1.UpcomingNodeProvisioning, fleetv1alpha1.UpcomingNodeReady, fleetv1alpha1.UpcomingNodeFailed})
	plans := rapid.MapOf(rapid.SampledFrom([]string{"a", "b", "c"}), rapid.Int32Range(0, 2))
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				got := w.plugin.plans.index
				want := indexFromScratch(w.plugin.plans.machines)
				if !sameLists(got.byIdentity, want.byIdentity) || !sameLists(got.byNode, want.byNode) || !sameLists(got.byNeed, want.byNeed) {
					t.Fatalf("the index is\n%v, want\n%v", got, want)
				}
			},
			"an UpcomingNode is written": func(t *rapid.T) {
				un := upcoming(machines.Draw(t, "machine"))
				un.Spec.Plan = plans.Draw(t, "plan")
				un.Status.Phase = phases.Draw(t, "phase")
				un.Status.ProviderID = providerIDs.Draw(t, "provider id")
				if rapid.Bool().Draw(t, "has a reference") {
					un.Status.NodeRef = &corev1.LocalObjectReference{Name: nodes.Draw(t, "node")}
				}
				w.plugin.SetMachine(un)
			},
			"an UpcomingNode is deleted": func(t *rapid.T) { w.plugin.DeleteMachine(machines.Draw(t, "machine")) },
			"a Node is written": func(t *rapid.T) {
				node := builders.Node(nodes.Draw(t, "node")).Allocatable("cpu", "1").
					Label(fleetv1alpha1.LabelProvisioned, labels.Draw(t, "provisioned")).Label(fleetv1alpha1.LabelMachine, labels.Draw(t, "machine")).Obj()
				node.Spec.ProviderID = providerIDs.Draw(t, "provider id")
				w.setNode(node)
			},
			"a Node is deleted": func(t *rapid.T) {
				if name := nodes.Draw(t, "node"); w.infos[name] != nil {
					w.removeNode(name)
				}
			},
			"time passes": func(t *rapid.T) {
				w.clock.Step(rapid.SampledFrom([]time.Duration{time.Second, reservation, maxExtension}).Draw(t, "time"))
				w.run()
			},
		})
	})
}

func TestAMachineFindsItsNodeByEachIdentity(t *testing.T) {
	for name, link := range map[string]func(*fleetv1alpha1.UpcomingNode, *corev1.Node){
		"the provider's label": func(_ *fleetv1alpha1.UpcomingNode, n *corev1.Node) { n.Labels[fleetv1alpha1.LabelProvisioned] = "m" },
		"the machine's label":  func(_ *fleetv1alpha1.UpcomingNode, n *corev1.Node) { n.Labels[fleetv1alpha1.LabelMachine] = "m" },
		"the provider ID": func(un *fleetv1alpha1.UpcomingNode, n *corev1.Node) {
			un.Status.ProviderID = "p"
			n.Spec.ProviderID = "p"
		},
		"the reference": func(un *fleetv1alpha1.UpcomingNode, _ *corev1.Node) {
			un.Status.NodeRef = &corev1.LocalObjectReference{Name: "n"}
		},
	} {
		for _, nodeFirst := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, the Node first: %t", name, nodeFirst), func(t *testing.T) {
				w := newWorld()
				un := upcoming("m", cpuPod("", "1"), 1)
				node := builders.Node("n").Label("team", "a").Obj()
				link(un, node)
				w.setNode(builders.Node("m").ProviderID("other").Obj()) // its name does not make it the machine's Node
				if nodeFirst {
					w.setNode(node)
				}
				w.plugin.SetMachine(un)
				if !nodeFirst {
					w.setNode(node)
				}
				if got := slices.Collect(maps.Keys(w.plugin.plans.index.byNode)); !slices.Equal(got, []string{"n"}) {
					t.Errorf("the Nodes with a plan are %v, want n", got)
				}
			})
		}
	}
}

// BenchmarkUpcomingMachines handles the events of 1,500 machines in a cluster of 5,000 nodes. Each plan has 50 of 3,000 needs. The
// machines are announced, their Nodes register, and the Nodes are deleted.
func BenchmarkUpcomingMachines(b *testing.B) {
	const (
		nodes       = 5000
		machines    = 1500
		needs       = 3000
		needsOfPlan = 50
	)
	w := newWorld()
	for i := range nodes {
		w.node(fmt.Sprint("old", i), "16")
	}
	var announced []*fleetv1alpha1.UpcomingNode
	for i := range machines {
		un := upcoming(fmt.Sprint("new", i))
		for j := range needsOfPlan {
			un.Spec.Plan[fmt.Sprint((i*needsOfPlan+j)%needs)] = 1
		}
		announced = append(announced, un)
	}
	for b.Loop() {
		for _, un := range announced {
			w.plugin.SetMachine(un)
		}
		for _, un := range announced {
			w.plugin.setNode(nil, builders.Node(un.Name).Label(fleetv1alpha1.LabelProvisioned, un.Name).Allocatable("cpu", "16").Obj())
		}
		for _, un := range announced {
			w.plugin.deleteNode(builders.Node(un.Name).Obj())
		}
	}
}
