package wire

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// neighborsToProto converts what a row says about rules between pods: its sets, and where other pods are. The lists are sorted.
func neighborsToProto(n *podneeds.Need, out *pb.CapacityNeed) {
	out.Sets = each(n.Sets, func(m podneeds.Membership) *pb.Membership {
		return &pb.Membership{Set: m.Set, Pods: m.Pods, Pending: m.Pending}
	})
	for _, key := range slices.Sorted(maps.Keys(n.Elsewhere)) {
		out.Elsewhere = append(out.Elsewhere, &pb.DomainPods{TopologyKey: key, Pods: n.Elsewhere[key]})
	}
	for _, term := range slices.SortedFunc(maps.Keys(n.Others), func(a, b podneeds.PodTerm) int {
		return cmp.Or(cmp.Compare(a.TopologyKey, b.TopologyKey), cmp.Compare(a.Set, b.Set))
	}) {
		out.Others = append(out.Others, &pb.TermPods{Term: termToProto(term), Pods: n.Others[term]})
	}
	out.NodeAffinity = each(n.NodeAffinity, setToProto)
	for _, key := range slices.Sorted(maps.Keys(n.Barred)) {
		out.Barred = append(out.Barred, &pb.Domains{TopologyKey: key, Domains: n.Barred[key]})
	}
}

// neighborsFromProto is the inverse of neighborsToProto. The counts of the need have to be set.
func neighborsFromProto(in *pb.CapacityNeed, n *podneeds.Need) error {
	for i, m := range in.GetSets() {
		switch {
		case m.GetSet() == "" || (i > 0 && m.GetSet() <= n.Sets[i-1].Set):
			return fmt.Errorf("sets[%d].set: %.40q: must not be empty, and must sort after the previous set", i, m.GetSet())
		case m.GetPods() < 0 || m.GetPods() > n.Count:
			return fmt.Errorf("sets[%d].pods: %d: must be from 0 to count, which is %d", i, m.GetPods(), n.Count)
		case m.GetPending() < 0 || m.GetPending() > min(m.GetPods(), n.Pending):
			return fmt.Errorf("sets[%d].pending: %d: must be from 0 to %d, the lesser of pods and the row's pending", i, m.GetPending(),
				min(m.GetPods(), n.Pending))
		}
		n.Sets = append(n.Sets, podneeds.Membership{Set: m.GetSet(), Pods: m.GetPods(), Pending: m.GetPending()})
	}
	for i, e := range in.GetElsewhere() {
		if err := checkPods("elsewhere", i, e.GetPods()); err != nil {
			return err
		}
		put(&n.Elsewhere, e.GetTopologyKey(), e.GetPods())
	}
	for i, e := range in.GetOthers() {
		if err := checkPods("others", i, e.GetPods()); err != nil {
			return err
		}
		put(&n.Others, termFromProto(e.GetTerm()), e.GetPods())
	}
	for _, e := range in.GetBarred() {
		put(&n.Barred, e.GetTopologyKey(), e.GetDomains())
	}
	n.NodeAffinity = each(in.GetNodeAffinity(), setFromProto)
	return named(podneeds.Daemon{NodeAffinity: n.NodeAffinity}.Check()) // the same field, with the same limits
}

func checkPods(list string, i int, pods map[string]int32) error {
	for key, n := range pods {
		if n < 0 {
			return fmt.Errorf("%s[%d].pods[%q]: %d: must not be negative", list, i, key, n)
		}
	}
	return nil
}

// put sets an entry of a map that is nil while it is empty.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// addedUp returns one membership for each set, sorted.
func addedUp(in []podneeds.Membership) (out []podneeds.Membership) {
	slices.SortFunc(in, func(a, b podneeds.Membership) int { return cmp.Compare(a.Set, b.Set) })
	for _, m := range in {
		if last := len(out) - 1; last >= 0 && out[last].Set == m.Set {
			out[last].Pods = sum(out[last].Pods, m.Pods)
			out[last].Pending = sum(out[last].Pending, m.Pending)
		} else {
			out = append(out, m)
		}
	}
	return out
}
