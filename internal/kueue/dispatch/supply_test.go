package dispatch

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// limit gives some offerings of a cluster a shared limit of machines, of which its nodes leave some.
func (f *fleet) limit(cluster string, left, total float64, offerings ...string) {
	for _, p := range f.views[cluster].Pools {
		if slices.Contains(offerings, p.Offering) {
			p.Limits = []*fleetpb.OfferingLimit{{Name: "machines", Left: left, PerNode: 1}}
			p.TotalLimits = []*fleetpb.OfferingLimit{{Name: "machines", Left: total, PerNode: 1}}
			p.Available = min(p.Free, int32(left))
			p.Total = min(p.Total, int32(total))
		}
	}
}

// newFleetWithLimit returns a fleet in which each of these clusters has the offerings h100-a and h100-b, and one limit for both.
func newFleetWithLimit(t *testing.T, left, total float64, clusters ...string) *fleet {
	f := newFleet(t)
	f.offer("h100-a", "r1", 10, time.Minute, 1, clusters...)
	f.offer("h100-b", "r1", 10, time.Minute, 2, clusters...)
	for _, name := range clusters {
		f.limit(name, left, total, "h100-a", "h100-b")
	}
	return f
}

func TestPoolsThatShareALimitAreNotAddedUp(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fleet)
		pods   int32
		want   string
		says   string
	}{
		"within the limit": {pods: 2, want: "job: east h100, 2 h100-a/r1 for east"},
		"beyond the limit": {pods: 3, want: "job: NoCapacity", says: "the stock for 2; a limit of the cluster"},
		"the stock of each is within the limit": {pods: 3, want: "job: NoCapacity", says: "the stock for 2; a limit of the cluster", change: func(f *fleet) {
			f.views["east"].Pools[0].Free = 2
			f.views["east"].Pools[1].Free = 2
		}},
		"another cluster has no limit": {pods: 3, want: "job: west h100, 3 h100-c/r1 for west", change: func(f *fleet) {
			f.offer("h100-c", "r1", 10, time.Minute, 9, "west")
		}},
		"a third offering has no limit": {pods: 4, want: "job: east h100, 2 h100-a/r1 for east, 2 h100-c/r1 for east", change: func(f *fleet) {
			f.offer("h100-c", "r1", 2, time.Minute, 9, "east")
		}},
		"only the larger nodes suffice": {pods: 5, want: "job: east h100, 2 h100-b/r1 for east, 1 h100-c/r1 for east", change: func(f *fleet) {
			f.views["east"].Pools[1].Shape.Resources[gpu] = "16"
			f.offer("h100-c", "r1", 1, time.Minute, 9, "east")
		}},
		"a pool is paused": {pods: 2, want: "job: east h100, 2 h100-b/r1 for east", change: func(f *fleet) {
			f.views["east"].Pools[0].Paused = true
			f.views["east"].Pools[0].Available = 0
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleetWithLimit(t, 2, 2, "east")
			if c.change != nil {
				c.change(f)
			}
			f.submit("job", c.pods)
			mentions(t, f.expect(c.want)["job"], c.says)
		})
	}
}

func TestEachPodSetUsesOnlyItsOwnShareOfALimit(t *testing.T) {
	f := newFleetWithLimit(t, 3, 3, "east")
	for _, p := range f.views["east"].Pools {
		p.Shape.Labels["offering"] = p.Offering
	}
	wl := f.submit("job", 2)
	head := wl.Spec.PodSets[0].DeepCopy()
	head.Name = "head"
	head.Count = 1
	head.Template.Spec.NodeSelector = map[string]string{"offering": "h100-a"}
	wl.Spec.PodSets[0].Template.Spec.NodeSelector = map[string]string{"offering": "h100-b"}
	wl.Spec.PodSets = append(wl.Spec.PodSets, *head)
	f.expect("job: east h100, 1 h100-a/r1 for east, 2 h100-b/r1 for east")
}

// A limit of the policy has the same name in all clusters, and applies to each separately.
func TestJobsShareTheLimitOfAClusterButClustersDoNot(t *testing.T) {
	f := newFleetWithLimit(t, 2, 2, "east", "west")
	for _, name := range []string{"first", "second", "third"} {
		f.submit(name, 2)
	}
	for range 2 {
		f.expect("first: east h100, 2 h100-a/r1 for east", "second: west h100, 2 h100-a/r1 for west", "third: NoCapacity")
	}
}

func TestAJobCollectsWithinASharedLimit(t *testing.T) {
	f := newFleetWithLimit(t, 2, 4, "east")
	f.submit("never-fits", 5)
	f.submit("large", 4)
	f.now = f.now.Add(5 * time.Minute)
	f.submit("small", 1)
	for range 2 {
		f.expect("never-fits: NoCapacity", "large: Collecting, 2 h100-a/r1 for east", "small: NoCapacity")
	}
}

func TestAReleasedReservationReturnsTheLimitToOtherPools(t *testing.T) {
	f := newFleetWithLimit(t, 0, 2, "east")
	f.views["east"].Pools[1].Shape.Labels[corev1.LabelTopologyZone] = "b"
	f.views["east"].Reservations = []*fleetpb.Reservation{{Id: "gone", Machines: machines{{"h100-a", "r1"}: 2}.rows()}}
	f.submit("job", 2).Spec.PodSets[0].Template.Spec.NodeSelector = map[string]string{corev1.LabelTopologyZone: "b"}
	f.expect("job: east h100, 2 h100-b/r1 for east")
}
