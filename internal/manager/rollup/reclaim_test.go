package rollup

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/removal/drain"
)

func managed(i int) *corev1.Node {
	return builders.Node(fmt.Sprintf("node-%02d", i)).Machine(fmt.Sprintf("m-%02d", i)).
		Allocatable("cpu", "4", "memory", "8Gi", "pods", "110").Ready().Obj()
}

func candidates(n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprintf("m-%02d", i))
	}
	return ids
}

func replica(name, onNode string) *builders.PodBuilder {
	return builders.Pod("default", name).Requests("cpu", "1").Owner("ReplicaSet", "web").Node(onNode)
}

// readyReplica lets a drain evict another Ready replica without a successor.
func readyReplica(name, onNode string) *builders.PodBuilder {
	return replica(name, onNode).Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
}

// marked returns the nodes under reclaim.
func marked(t *testing.T, c client.Client) (names []string) {
	t.Helper()
	var list corev1.NodeList
	if err := c.List(t.Context(), &list); err != nil {
		t.Fatal(err)
	}
	for i := range list.Items {
		if drain.ReclaimOf(&list.Items[i]) != "" {
			if !list.Items[i].Spec.Unschedulable {
				t.Errorf("node %s is tainted and not cordoned", list.Items[i].Name)
			}
			names = append(names, list.Items[i].Name)
		}
	}
	return names
}

// kubelet deletes terminating pods, as there is no kubelet.
func kubelet(t *testing.T, c client.Client) {
	t.Helper()
	stop := make(chan struct{})
	var done sync.WaitGroup
	done.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
			}
			var pods corev1.PodList
			if err := c.List(t.Context(), &pods); err != nil {
				return
			}
			for i := range pods.Items {
				if pods.Items[i].DeletionTimestamp != nil {
					_ = c.Delete(t.Context(), &pods.Items[i], client.GracePeriodSeconds(0))
				}
			}
		}
	})
	t.Cleanup(func() { close(stop); done.Wait() })
}

func podNames(t *testing.T, c client.Client) string {
	t.Helper()
	var pods corev1.PodList
	if err := c.List(t.Context(), &pods); err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, p := range pods.Items {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// There are 64 empty GPU nodes and 10 nodes with pods. Only the GPU nodes are drained, and no pod is evicted.
func TestOnlyEmptyNodesAreReclaimed(t *testing.T) {
	c := api(t)
	var ids []string
	for i := range 74 {
		create(t, c, managed(i))
		if i < 64 {
			create(t, c, builders.Pod("default", fmt.Sprintf("agent-%02d", i)).Daemon("agent").Node(managed(i).Name).Obj())
			continue
		}
		create(t, c, replica(fmt.Sprintf("batch-%02d", i), managed(i).Name).Obj())
	}
	ids = candidates(74)
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: ids, Count: 64}}})
	eventually(t, func() error {
		n := 0
		for _, id := range ids[:64] {
			if autoscaler.hasReported(id, fleetclient.Drained) {
				n++
			}
		}
		return is(n == 64, "%d machines are reported drained", n)
	})
	if got := marked(t, c); len(got) != 64 || got[63] != "node-63" {
		t.Errorf("the nodes under reclaim are %v, want the 64 empty ones", got)
	}
	if got := mgr.writes.of("/eviction"); got != 0 {
		t.Errorf("%d pods were evicted, want none", got)
	}
	for _, id := range ids[64:] {
		if autoscaler.hasReported(id, fleetclient.Draining) || autoscaler.hasReported(id, fleetclient.Kept) {
			t.Errorf("machine %s was reported %v; it was never needed", id, autoscaler.reported(id))
		}
	}
}

// Pods are evicted, except DaemonSet and mirror pods, as soon as their PodDisruptionBudget allows it. A restart does not interrupt the drain.
func TestDrainRespectsBudgets(t *testing.T) {
	c := api(t)
	for i := range 3 {
		create(t, c, managed(i))
	}
	create(t, c,
		replica("a-0", "node-00").Obj(), replica("a-1", "node-00").Obj(),
		replica("b-0", "node-01").Label("app", "b").
			Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue}).Obj(),
		builders.Pod("default", "agent").Daemon("agent").Node("node-01").Obj(),
		builders.Pod("default", "static").Mirror().Node("node-01").Obj(),
		builders.Pod("default", "done").Owner("Job", "j").Node("node-01").Phase(corev1.PodSucceeded).Obj(),
		readyReplica("c-0", "node-02").Priority(0).Obj(), replica("c-1", "node-02").Obj(), replica("c-2", "node-02").Obj(),
	)
	one := intstr.FromInt32(1)
	budget := &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "b"},
		Spec: policyv1.PodDisruptionBudgetSpec{MinAvailable: &one,
			Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "b"}}},
	}
	create(t, c, budget)
	allow := func(n int32) {
		t.Helper()
		before := budget.DeepCopy()
		budget.Status = policyv1.PodDisruptionBudgetStatus{ObservedGeneration: budget.Generation, DisruptionsAllowed: n,
			CurrentHealthy: 1, DesiredHealthy: 1 - n, ExpectedPods: 1}
		if err := c.Status().Patch(t.Context(), budget, client.MergeFrom(before)); err != nil {
			t.Fatal(err)
		}
	}
	allow(0)
	kubelet(t, c)
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(3), Count: 1}}})
	wantReported(t, autoscaler, "m-01", fleetclient.Draining)
	eventually(t, func() error {
		return is(mgr.metric("drover_rollup_evictions_total") >= 3, "the eviction was hardly tried again")
	})
	if got, want := podNames(t, c), "a-0 a-1 agent b-0 c-0 c-1 c-2 done static"; got != want {
		t.Errorf("pods are %q, want %q: the budget allows no disruption", got, want)
	}
	mgr.stop()
	mgr = startManager(t, conn, testConfig())
	eventually(t, func() error {
		return is(mgr.metric("drover_rollup_evictions_total") >= 1, "the next process does not go on")
	})
	if autoscaler.hasReported("m-01", fleetclient.Drained) {
		t.Error("a node with a pod was reported drained")
	}
	allow(1)
	wantReported(t, autoscaler, "m-01", fleetclient.Drained)
	if got, want := podNames(t, c), "a-0 a-1 agent c-0 c-1 c-2 done static"; got != want {
		t.Errorf("pods are %q, want %q", got, want)
	}
	if got := marked(t, c); !slices.Equal(got, []string{"node-01"}) {
		t.Errorf("nodes under reclaim are %v, want node-01 only", got)
	}

	// The node stays cordoned while its machine is terminating.
	autoscaler.sendState(&fleetpb.FeedState{Terminating: []string{"m-01"}})
	if err := c.Delete(t.Context(), node(t, c, "node-01")); err != nil {
		t.Fatal(err)
	}
	wantReported(t, autoscaler, "m-01", fleetclient.Gone)
	if slices.Contains(autoscaler.reported("m-01"), fleetclient.Ready) && slices.Index(autoscaler.reported("m-01"), fleetclient.Ready) >
		slices.Index(autoscaler.reported("m-01"), fleetclient.Drained) {
		t.Errorf("reports are %v: Ready after Drained", autoscaler.reported("m-01"))
	}
}

// Otherwise each attempt would evict the pods of other tenants on the node.
func TestNoPodIsEvictedWhileABudgetBlocksTheDrain(t *testing.T) {
	c := api(t)
	none := intstr.FromInt32(0)
	create(t, c, managed(0), managed(1),
		replica("a-victim", "node-00").Obj(),
		replica("b-holds", "node-00").Label("app", "b").
			Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue}).Obj(),
		replica("c-victim", "node-00").Obj())
	budget := &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "b"},
		Spec: policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &none,
			Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "b"}}},
	}
	create(t, c, budget)
	before := budget.DeepCopy()
	budget.Status = policyv1.PodDisruptionBudgetStatus{ObservedGeneration: budget.Generation, CurrentHealthy: 1, DesiredHealthy: 1, ExpectedPods: 1}
	if err := c.Status().Patch(t.Context(), budget, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	kubelet(t, c)
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(1), Count: 1}}})
	eventually(t, func() error {
		return is(mgr.metric("drover_rollup_evictions_total") >= 3, "the eviction was hardly tried again")
	})
	if got, want := podNames(t, c), "a-victim b-holds c-victim"; got != want {
		t.Errorf("pods are %q, want %q", got, want)
	}
}

// When a reclaim is withdrawn, the nodes are uncordoned and reported as Ready, also if the manager was not running at that time. Nodes
// that were cordoned before stay cordoned.
func TestWithdrawnReclaim(t *testing.T) {
	for _, restart := range []bool{false, true} {
		t.Run(fmt.Sprintf("restart=%v", restart), func(t *testing.T) {
			c := api(t)
			create(t, c, managed(0), managed(1))
			cordoned := managed(1)
			if err := c.Get(t.Context(), client.ObjectKeyFromObject(cordoned), cordoned); err != nil {
				t.Fatal(err)
			}
			before := cordoned.DeepCopy()
			cordoned.Spec.Unschedulable = true
			if err := c.Patch(t.Context(), cordoned, client.MergeFrom(before)); err != nil {
				t.Fatal(err)
			}
			autoscaler, conn := newFakeAutoscaler(t)
			config := testConfig()
			config.Reclaim.SettleTime.Duration = time.Hour // no drain ends by itself
			mgr := startManager(t, conn, config)
			autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(2), Count: 2}}})
			wantReported(t, autoscaler, "m-00", fleetclient.Draining)
			wantReported(t, autoscaler, "m-01", fleetclient.Draining)
			if got := marked(t, c); len(got) != 2 {
				t.Fatalf("nodes under reclaim are %v, want both", got)
			}
			if restart {
				mgr.stop()
				autoscaler.sendState(&fleetpb.FeedState{})
				startManager(t, conn, config)
			} else {
				autoscaler.sendState(&fleetpb.FeedState{})
			}
			eventually(t, func() error { got := marked(t, c); return is(len(got) == 0, "still under reclaim: %v", got) })
			eventually(t, func() error {
				got := autoscaler.reported("m-00")
				return is(len(got) > 0 && got[len(got)-1] == fleetclient.Ready, "machine m-00 was reported %v, want Ready last", got)
			})
			if node(t, c, "node-00").Spec.Unschedulable {
				t.Error("the manager's own cordon is still there")
			}
			if len(node(t, c, "node-00").Annotations) != 0 {
				t.Errorf("annotations are left: %v", node(t, c, "node-00").Annotations)
			}
			if !node(t, c, "node-01").Spec.Unschedulable {
				t.Error("a node that others cordoned was uncordoned")
			}
		})
	}
}

// If a reclaim asks for fewer nodes than before, those with the most pods are uncordoned.
func TestReclaimShrinks(t *testing.T) {
	c := api(t)
	for i := range 4 {
		create(t, c, managed(i))
	}
	autoscaler, conn := newFakeAutoscaler(t)
	config := testConfig()
	config.Reclaim.SettleTime.Duration = time.Hour
	startManager(t, conn, config)
	say := func(count int32) {
		autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(4), Count: count}}})
	}
	for _, count := range []int32{3, 1, 2} {
		say(count)
		eventually(t, func() error {
			got := marked(t, c)
			return is(len(got) == int(count), "under reclaim are %v, want %d", got, count)
		})
	}
}

// A node whose pods do not fit elsewhere is reported as kept, once. It is drained as soon as they fit.
func TestNodeIsKeptWhileItsPodsFitNowhere(t *testing.T) {
	c := api(t)
	create(t, c, managed(0), builders.Node("full").Allocatable("cpu", "1", "pods", "110").Ready().Obj())
	create(t, c, replica("a", "node-00").Obj(), replica("b", "node-00").Obj())
	kubelet(t, c)
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(1), Count: 1}}})
	wantReported(t, autoscaler, "m-00", fleetclient.Kept)
	if kept := autoscaler.report("m-00", fleetclient.Kept); kept.ReclaimId != "r-1" || !strings.Contains(kept.Message, "default/b fits on no other node: 1 have too little free") {
		t.Errorf("the report is %v, want the instruction and the pod that cannot move", kept)
	}
	if got := mgr.writes.of("PATCH /api/v1/nodes"); got != 0 {
		t.Errorf("%d writes to nodes", got)
	}
	create(t, c, builders.Node("room").Allocatable("cpu", "8", "pods", "110").Ready().Obj())
	wantReported(t, autoscaler, "m-00", fleetclient.Drained)
}

func TestNodeIsKeptWhileNoOtherCanAttachItsVolume(t *testing.T) {
	c := api(t)
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{GenerateName: "disk-"}, Spec: corev1.PersistentVolumeSpec{
		Capacity: builders.Resources("storage", "1Gi"), AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		ClaimRef: &corev1.ObjectReference{Namespace: "default", Name: "data"},
		PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{
			Driver: "disk.example.com", VolumeHandle: "1"}}}}
	full := &storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: "full"}, Spec: storagev1.CSINodeSpec{
		Drivers: []storagev1.CSINodeDriver{{Name: "disk.example.com", NodeID: "full",
			Allocatable: &storagev1.VolumeNodeResources{Count: ptr.To(int32(0))}}}}}
	create(t, c, volume, full, managed(0), builders.Node("full").Allocatable("cpu", "8", "pods", "110").Ready().Obj())
	create(t, c, replica("db", "node-00").Claim("data").Obj())
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(1), Count: 1}}})
	wantReported(t, autoscaler, "m-00", fleetclient.Kept)
	if kept := autoscaler.report("m-00", fleetclient.Kept); !strings.Contains(kept.Message, "1 attach no more volumes") {
		t.Errorf("the report is %v, want the volume as the reason", kept)
	}
}

// After the deadline, the node is uncordoned and reported as kept.
func TestDrainDeadline(t *testing.T) {
	c := api(t)
	create(t, c, managed(0), managed(1))
	stuck := replica("stuck", "node-00").Obj()
	stuck.Finalizers = []string{"drover.test/hold"}
	create(t, c, stuck)
	defer func() {
		stuck.Finalizers = nil
		patch := client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"finalizers":null}}`))
		if err := c.Patch(t.Context(), stuck, patch); err != nil && !apierrors.IsNotFound(err) {
			t.Error(err)
		}
	}()
	autoscaler, conn := newFakeAutoscaler(t)
	config := testConfig()
	config.Reclaim.DrainDeadline.Duration = 4 * time.Second // long enough for the drain to start on a slow machine
	startManager(t, conn, config)
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: []string{"m-00"}, Count: 1}}})
	wantReported(t, autoscaler, "m-00", fleetclient.Draining)
	wantReported(t, autoscaler, "m-00", fleetclient.Kept)
	eventually(t, func() error { got := marked(t, c); return is(len(got) == 0, "still under reclaim: %v", got) })
}

func terminating(t *testing.T, c client.Client) (names []string) {
	t.Helper()
	var pods corev1.PodList
	if err := c.List(t.Context(), &pods); err != nil {
		t.Fatal(err)
	}
	for _, pod := range pods.Items {
		if pod.DeletionTimestamp != nil {
			names = append(names, pod.Name)
		}
	}
	return names
}

// The number of running drains is bounded. The other nodes are already cordoned, so that no evicted pods are scheduled there.
func TestDrainsAreBounded(t *testing.T) {
	c := api(t)
	for i := range 6 {
		create(t, c, managed(i))
		create(t, c, replica(fmt.Sprintf("p-%d", i), managed(i).Name).Obj())
	}
	create(t, c, builders.Node("room").Allocatable("cpu", "64", "pods", "110").Ready().Obj())
	autoscaler, conn := newFakeAutoscaler(t)
	config := testConfig()
	config.Reclaim.MaxConcurrentDrains = 2
	startManager(t, conn, config)
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(6), Count: 6}}})
	eventually(t, func() error { // count pods, as one may be evicted twice before the cache shows that it is terminating
		n := len(terminating(t, c))
		return is(n == 2, "%d pods are on their way out", n)
	})
	if got := marked(t, c); len(got) != 6 {
		t.Errorf("under reclaim are %v, want all 6", got)
	}
	kubelet(t, c)
	eventually(t, func() error {
		n := 0
		for _, id := range candidates(6) {
			if autoscaler.hasReported(id, fleetclient.Drained) {
				n++
			}
		}
		return is(n == 6, "%d are drained", n)
	})
}

// If an evicted pod fits nowhere, its node is uncordoned, even if it is empty by then.
func TestANodeThatAPendingPodNeedsIsUncordoned(t *testing.T) {
	c := api(t)
	create(t, c, managed(0), builders.Node("room").Allocatable("cpu", "1", "pods", "110").Ready().Obj())
	create(t, c, replica("moved", "node-00").Obj())
	kubelet(t, c)
	autoscaler, conn := newFakeAutoscaler(t)
	config := testConfig()
	config.Reclaim.SettleTime.Duration = time.Hour // no drain ends by itself
	startManager(t, conn, config)
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(1), Count: 1}}})
	eventually(t, func() error { got := podNames(t, c); return is(got == "", "pods %s are left", got) })
	create(t, c, builders.Pod("default", "large").Requests("cpu", "2").Owner("ReplicaSet", "web").Condition(corev1.PodCondition{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable}).Obj())
	wantReported(t, autoscaler, "m-00", fleetclient.Kept)
	if kept := autoscaler.report("m-00", fleetclient.Kept); !strings.Contains(kept.Message, "default/large is pending and fits on no other") {
		t.Errorf("the report is %v, want the pod that needs the node", kept)
	}
}

// The autoscaler does not reclaim nodes with pods that a PodDisruptionBudget protects.
func TestTheRollUpHasThePodsThatABudgetProtects(t *testing.T) {
	c := api(t)
	create(t, c, managed(0))
	create(t, c, replica("a", "node-00").Label("app", "db").Obj(), replica("b", "node-00").Obj())
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "db"},
		Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}}}
	create(t, c, budget)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Survey: true})
	for _, desired := range []int32{0, 1, 0} {
		before := budget.DeepCopy()
		budget.Status = policyv1.PodDisruptionBudgetStatus{ObservedGeneration: budget.Generation, CurrentHealthy: 1,
			DesiredHealthy: desired, ExpectedPods: 1, DisruptionsAllowed: 1 - desired}
		if err := c.Status().Patch(t.Context(), budget, client.MergeFrom(before)); err != nil {
			t.Fatal(err)
		}
		eventually(t, func() error {
			standing := autoscaler.lastRollup().GetStanding()
			return is(len(standing) == 1 && standing[0].GetPods()[""] == desired,
				"the roll-up says that %v stand there, want %d of them to stay", standing, desired)
		})
	}
}

// The pods of each machine are a lot of data, so they are sent only while the autoscaler wants them.
func TestTheRollUpHasThePodsOfMachinesOnRequest(t *testing.T) {
	c := api(t)
	create(t, c, managed(0))
	create(t, c, replica("a", "node-00").Obj(), replica("b", "node-00").Obj())
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	for _, asked := range []bool{false, true, false} {
		autoscaler.sendState(&fleetpb.FeedState{Survey: asked})
		eventually(t, func() error {
			needs := autoscaler.lastRollup()
			if len(needs.GetNeeds()) != 1 {
				return fmt.Errorf("the roll-up is %v", needs)
			}
			standing := needs.GetStanding()
			if !asked {
				return is(len(standing) == 0, "the roll-up says that %v stand there", standing)
			}
			return is(len(standing) == 1 && standing[0].GetMachine() == "m-00" && standing[0].GetPods()[needs.GetNeeds()[0].GetId()] == 2,
				"the roll-up says that %v stand there, want two pods on m-00", standing)
		})
	}
}
