package simulate

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

const firstNode, secondNode = "static-1-1", "static-2-1"

// retire makes a node of the rig a machine, and the only one that is retiring.
func (r *rig) retire(name string) {
	r.changeNode(r.nodes[name], func(n *corev1.Node) { n.Labels[fleetv1alpha1.LabelMachine] = name })
	r.manager.receive(&fleetpb.FeedState{Retiring: []*fleetpb.RetiringMachine{{Id: name, SavingPerHour: 1}}})
	r.run(time.Minute)
}

// scaleTo scales the workload, and returns how many pods the two nodes then have.
func (r *rig) scaleTo(replicas int) []int {
	r.workloads.scale("w", replicas)
	r.run(2 * time.Minute)
	return []int{len(r.nodes[firstNode].pods), len(r.nodes[secondNode].pods)}
}

// The node that retires is the one that each scheduler would choose: kube-scheduler the empty one, and Drover's the full one.
func TestNewPodsGoToARetiringNodeLast(t *testing.T) {
	for scheduler, want := range map[string][][]int{schedulerStock: {{0, 8}, {1, 8}}, schedulerDrover: {{6, 8}, {7, 8}}} {
		t.Run(scheduler, func(t *testing.T) {
			r := newRigWith(t, scheduler)
			r.changeNode(r.nodes[secondNode], func(n *corev1.Node) { n.Spec.Unschedulable = true })
			r.create("replicas: 0")
			r.scaleTo(want[0][0])
			r.changeNode(r.nodes[secondNode], func(n *corev1.Node) { n.Spec.Unschedulable = false })
			r.retire(firstNode)
			for _, pods := range want {
				if got := r.scaleTo(pods[0] + pods[1]); !slices.Equal(got, pods) {
					t.Errorf("the nodes have %v pods, want %v", got, pods)
				}
			}
		})
	}
}

func TestAScaleDownDoesNotEmptyTheSecondNodeOfAService(t *testing.T) {
	r := newRig(t)
	r.create("replicas: 0")
	if got := r.scaleTo(8); !slices.Equal(got, []int{4, 4}) {
		t.Fatalf("the nodes have %v pods", got)
	}
	r.retire(firstNode)
	if got := r.scaleTo(10); !slices.Equal(got, []int{4, 6}) {
		t.Fatalf("the nodes have %v pods", got)
	}
	if got := r.scaleTo(6); slices.Contains(got, 0) || r.figures.DeletionCostWrites != 0 {
		t.Errorf("the nodes have %v pods after %d writes, want some on both and no write", got, r.figures.DeletionCostWrites)
	}
}

func TestAScaleDownDoesNotEmptyTheZoneOfARetiringNode(t *testing.T) {
	r := newRig(t)
	r.createWith("replicas: 12", `topologySpreadConstraints: [
  {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w}}}]`)
	r.run(time.Minute)
	r.retire(firstNode)
	for replicas := 11; replicas > 1; replicas-- {
		if got, want := slices.Sorted(slices.Values(r.scaleTo(replicas))), []int{replicas / 2, (replicas + 1) / 2}; !slices.Equal(got, want) {
			t.Fatalf("the zones have %v pods, want %v", got, want)
		}
	}
}
