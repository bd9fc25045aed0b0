package filters

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/volumes"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/wire"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// TestASavingCountsOnlyOnStaticRoomThatTheFiltersAccept runs a replica on a further machine, and lets only the static nodes take pods.
func TestASavingCountsOnlyOnStaticRoomThatTheFiltersAccept(t *testing.T) {
	f := newFilters(t)
	possible := 0
	found := 0
	for _, seed := range seeds(t) {
		c := randomCluster(f, seed)
		accepting := f.accepting(c)
		model := slices.IndexFunc(c.nodes, func(n *corev1.Node) bool { return machineOf(n) != "" && slices.Contains(accepting, n.Name) })
		if model < 0 {
			continue
		}
		isStatic := func(n *corev1.Node) bool { return machineOf(n) == "" }
		hasPlace := slices.ContainsFunc(c.nodes, func(n *corev1.Node) bool { return isStatic(n) && slices.Contains(accepting, n.Name) })
		mayDiffer := slices.ContainsFunc(c.nodes, func(n *corev1.Node) bool { return isStatic(n) && c.mayPlace(more, n) })
		vacated := plansMoveToStatic(t, c.withSourceLike(c.nodes[model]), storage{})
		if vacated && !hasPlace && !mayDiffer {
			t.Errorf("seed %d: the replica is planned on a static node, and the filters say %v\n%s", seed, f.refusals(c), c)
		}
		if hasPlace {
			possible++
		}
		if hasPlace && vacated {
			found++
		}
	}
	t.Logf("the planner finds %d of %d possible moves", found, possible)
	if 2*found < possible {
		t.Error("that is less than half, so the test shows little")
	}
}

// TestTheDrainAcceptsEachMoveToStaticRoom makes one node after the other static, and gives it the only free room. If
// a plan moves a replica there, the drain has to agree.
func TestTheDrainAcceptsEachMoveToStaticRoom(t *testing.T) {
	f := newFilters(t)
	planned := 0
	refusals := map[string]int{}
	for _, seed := range seeds(t) {
		c := randomCluster(f, seed).clone()
		accepting := f.accepting(c)
		model := slices.IndexFunc(c.nodes, func(n *corev1.Node) bool { return slices.Contains(accepting, n.Name) })
		// A drain never counts a cordoned node for a spread that honors taints, even if the pod tolerates the cordon.
		ignoresCordon := toleratesCordon(c.pending) && slices.ContainsFunc(c.nodes, func(n *corev1.Node) bool { return n.Spec.Unschedulable })
		if model < 0 || ignoresCordon {
			continue
		}
		g := newGenerator(seed, 2)
		c = c.withSourceLike(c.nodes[model])
		disks := g.addVolumes(c)
		for i := range len(c.nodes) - 1 {
			single := c.withRoomOnlyOn(c.nodes[i].Name)
			delete(single.nodes[i].Labels, fleetv1alpha1.LabelMachine)
			refusal := refusalOfDrain(single, disks)
			refusals[refusal]++
			if !plansMoveToStatic(t, single, disks) {
				continue
			}
			planned++
			if refusal != "" {
				t.Errorf("seed %d: the replica is planned on %s, and the drain says: %s\n%s", seed, c.nodes[i].Name, refusal, single)
			}
		}
	}
	t.Logf("the planner finds %d of the %d moves that the drain accepts", planned, refusals[""])
	if 2*planned < refusals[""] {
		t.Error("that is less than half, so the test shows little")
	}
	if len(seeds(t)) < defaultSeeds {
		return
	}
	texts := strings.Join(slices.Collect(maps.Keys(refusals)), "\n")
	for _, rule := range []string{"free cpu", "capacity for pods", "taints", "node selector", "host port", "not share a domain", "not near a pod",
		"carry too many pods", "could break its spread", "fewer zones", "than its volumes", "attach no more"} {
		if !strings.Contains(texts, rule) {
			t.Errorf("the drain never refuses a node with %q", rule)
		}
	}
}

// source is the name of the machine that a saving may vacate.
const source = "source"

// withSourceLike adds a machine with one replica, which is the last running pod.
func (c *cluster) withSourceLike(model *corev1.Node) *cluster {
	n := model.DeepCopy()
	n.Name = source
	n.Labels[host] = source
	n.Labels[fleetv1alpha1.LabelMachine] = source
	c = c.clone()
	c.nodes = append(c.nodes, n)
	return c.withReplicaOn(source)
}

// storage has the volumes of a cluster, and the attach limits of its nodes.
type storage struct {
	volumes []corev1.PersistentVolume
	nodes   []storagev1.CSINode
}

// addVolumes makes all pods Ready, and gives some a volume in their zone.
func (g generator) addVolumes(c *cluster) (s storage) {
	const driver = "disks"
	withVolume := pick(g, 0, 0, 70)
	for _, n := range c.nodes {
		limit := &storagev1.VolumeNodeResources{Count: new(pick[int32](g, 1, 2, 25, 25))}
		s.nodes = append(s.nodes, storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: n.Name},
			Spec: storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{{Name: driver, Allocatable: limit}}}})
		for _, p := range c.podsOn(n.Name) {
			p.Status.Phase = corev1.PodRunning
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
			if isDaemon(p) || n.Labels[zone] == "" || !g.chance(withVolume) {
				continue
			}
			p.Spec.Volumes = pod("").Claim(p.Name).Obj().Spec.Volumes
			p.OwnerReferences[0].Kind = "StatefulSet"
			inZone := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{builders.NodeExpr(zone, corev1.NodeSelectorOpIn, n.Labels[zone])}}
			s.volumes = append(s.volumes, corev1.PersistentVolume{
				ObjectMeta: metav1.ObjectMeta{Name: p.Name},
				Spec: corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{Namespace: p.Namespace, Name: p.Name},
					NodeAffinity:           &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{inZone}}},
					PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: driver, VolumeHandle: p.Name}}},
			})
		}
	}
	return s
}

// refusalOfDrain returns why the drain of a saving would not move the pod of the source. It is empty if it would.
func refusalOfDrain(c *cluster, s storage) string {
	fitCluster := fit.Cluster{Daemons: fit.DaemonsOf(c.daemonSets(), len(c.nodes))}.WithVolumes(s.volumes, s.nodes)
	var hosts []*drain.Host
	for _, n := range c.nodes {
		hosts = append(hosts, drain.HostOf(n, c.podsOn(n.Name), fitCluster, time.Unix(0, 0)))
	}
	candidate := hosts[len(hosts)-1]
	candidate.AsSaving()
	_, kept := drain.Choose(1, []*drain.Host{candidate}, drain.Cluster{Hosts: func() []*drain.Host { return hosts }})
	if len(kept) == 0 {
		return ""
	}
	return kept[0].Reason
}

// plansMoveToStatic reports whether a plan moves the pod of the source to a static node.
func plansMoveToStatic(t *testing.T, c *cluster, s storage) bool {
	t.Helper()
	r, err := rollUpOfRunning(c)
	for i := range s.volumes {
		volumes.Upsert(r, &s.volumes[i])
	}
	limits := volumes.NewLimits()
	for i := range s.nodes {
		limits.SetNode(&s.nodes[i])
	}
	needs := r.Snapshot()
	room, roomErr := wire.StaticRoomFromProto(wire.StaticRoomToProto(r.StaticRoomForSavings(needs.Needs, fit.OnStaticNode, limits.LowestOn)))
	if err := errors.Join(err, roomErr); err != nil {
		t.Fatal(err)
	}
	in := &plan.Cluster{ID: "c", Needs: needs.Needs, Daemons: needs.Daemons, PodsByNode: r.SurveyAt(time.Unix(0, 0)).Pods, StaticRoom: room, Consolidate: true}
	for _, n := range c.withRoomOnlyOn(source).machines() {
		m := asMachine(n)
		delete(in.PodsByNode[m.ID], "") // the pods have no controller
		m.Assignment.Pods = in.PodsByNode[m.ID]
		m.Settled = true
		m.ReclaimRefused = n.Name != source
		in.Machines = append(in.Machines, m)
	}
	return plan.Make([]capacity.Offering{}, in).Assignments[source].Leaving
}
