package podneeds

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func key(name string) types.NamespacedName { return types.NamespacedName{Namespace: "ns", Name: name} }

// web is a pod of one CPU. Its request has two, to show which of them counts.
func web(name string) *builders.PodBuilder { return builders.Pod("ns", name).Requests("cpu", "1") }

func requestFor(pod *corev1.Pod) *fleetv1alpha1.CapacityRequest {
	return builders.CapacityRequest("ns", "cr-"+pod.Name).For(pod).Requests("cpu", "2").Obj()
}

// tally returns the counts of the roll-up by CPU, with the pending part.
func tally(r *Rollup) map[string]string {
	out := map[string]string{}
	for _, n := range r.Snapshot().Needs {
		out[n.Profile.Resources.Strings()["cpu"]+" CPU"] = fmt.Sprintf("%d, %d pending", n.Count, n.Pending)
	}
	return out
}

func expectTally(t *testing.T, r *Rollup, want map[string]string) {
	t.Helper()
	if diff := cmp.Diff(want, tally(r)); diff != "" {
		t.Errorf("roll-up (-want +got):\n%s", diff)
	}
}

func TestCounts(t *testing.T) {
	deleted := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	type counts map[string]string
	none := counts{}
	own := counts{"1 CPU": "1, 0 pending"}
	waits := counts{"2 CPU": "1, 1 pending"}
	asked := counts{"2 CPU": "1, 0 pending"}
	for name, tc := range map[string]struct {
		pod     *corev1.Pod
		request bool
		total   counts
		onAll   counts // with SetCountsOnAllNodes
	}{
		"unbound, no request":              {web("p").Obj(), false, none, none},
		"unbound, request":                 {web("p").Obj(), true, waits, waits},
		"on a managed node, no request":    {web("p").Node("managed").Obj(), false, own, own},
		"on a managed node, request":       {web("p").Node("managed").Obj(), true, asked, asked},
		"on a new node, no request":        {web("p").Node("new").Obj(), false, own, own},
		"on a new node, request":           {web("p").Node("new").Obj(), true, asked, asked},
		"on a static node, no request":     {web("p").Node("static").Obj(), false, none, none},
		"on a static node, request":        {web("p").Node("static").Obj(), true, none, asked},
		"on an unknown node, no request":   {web("p").Node("unknown").Obj(), false, none, none},
		"on an unknown node, request":      {web("p").Node("unknown").Obj(), true, none, asked},
		"terminating, no request":          {web("p").Node("managed").Terminating(deleted).Obj(), false, none, none},
		"terminating, request":             {web("p").Node("managed").Terminating(deleted).Obj(), true, none, asked},
		"terminating unbound, request":     {web("p").Terminating(deleted).Obj(), true, none, none},
		"succeeded, no request":            {web("p").Node("managed").Phase(corev1.PodSucceeded).Obj(), false, none, none},
		"failed, request":                  {web("p").Node("managed").Phase(corev1.PodFailed).Obj(), true, none, none},
		"of a DaemonSet, managed node":     {web("p").Daemon("agent").Node("managed").Obj(), false, none, none},
		"mirror pod, managed node":         {web("p").Mirror().Node("managed").Obj(), false, none, none},
		"no pod, request owned by a pod":   {nil, true, none, none},
		"no pod, request without an owner": {nil, false, counts{"4 CPU": "1, 0 pending"}, counts{"4 CPU": "1, 0 pending"}},
	} {
		t.Run(name, func(t *testing.T) {
			for onAll, want := range map[bool]counts{false: tc.total, true: tc.onAll} {
				r := NewRollup()
				r.SetCountsOnAllNodes(onAll)
				r.UpsertNode(builders.Node("managed").Machine("m-1").Obj())
				r.UpsertNode(builders.Node("new").Provisioned().Obj()) // the manager does not know its machine yet
				r.UpsertNode(builders.Node("static").Obj())
				switch {
				case tc.pod != nil && tc.request:
					r.UpsertRequest(requestFor(tc.pod))
				case tc.pod == nil && tc.request:
					r.UpsertRequest(requestFor(web("absent").Obj()))
				case tc.pod == nil:
					r.UpsertRequest(builders.CapacityRequest("ns", "by-hand").Requests("cpu", "4").Obj())
				}
				if tc.pod != nil {
					r.UpsertPod(tc.pod)
				}
				t.Run(fmt.Sprint("on all nodes: ", onAll), func(t *testing.T) { expectTally(t, r, want) })
			}
		})
	}
}

func TestNeedOfPod(t *testing.T) {
	r := NewRollup()
	daemon := web("d").Daemon("agent").Obj()
	asked := web("a").Obj()
	own := web("o").Obj()
	for _, p := range []*corev1.Pod{daemon, asked, own} {
		if err := r.UpsertPod(p); err != nil {
			t.Fatal(err)
		}
	}
	request := requestFor(asked)
	if err := r.UpsertRequest(request); err != nil {
		t.Fatal(err)
	}
	want, err := ProfileOf(request)
	if err != nil {
		t.Fatal(err)
	}
	for name, id := range map[string]string{"a": want.ID(), "o": ProfileOfPod(own).ID(), "d": "", "unknown": ""} {
		if got, profile := r.NeedOf(key(name)); got != id || (id != "" && profile.ID() != id) {
			t.Errorf("the need of pod %s is %q (%v), want %q", name, got, profile, id)
		}
	}
}

func TestPendingPodsByScheduler(t *testing.T) {
	r := NewRollup()
	asked := web("asked").Unschedulable("").Obj()
	bound := web("bound").Node("n").Obj()
	other := web("other").Scheduler("other").Unschedulable("").Obj()
	r.UpsertNode(builders.Node("n").Machine("m").Obj())
	for _, p := range []*corev1.Pod{asked, bound, other} {
		r.UpsertPod(p)
		r.UpsertRequest(builders.CapacityRequest("ns", p.Name).For(p).Spec(ProfileOfPod(p).RequestSpec()).Obj())
	}
	r.UpsertPod(web("like the first").Unschedulable("").Obj())
	r.UpsertPod(web("no node helps").Requests("cpu", "3").Unschedulable("").Obj())
	r.UpsertPod(web("daemon").Daemon("agent").Unschedulable("").Obj())
	for _, test := range []struct {
		schedulers []string
		want       int32
	}{{nil, 0}, {[]string{asked.Spec.SchedulerName}, 2}, {[]string{"other", "absent"}, 1}} {
		if got := r.PendingOf(test.schedulers); got != test.want {
			t.Errorf("%d pods of %q are pending, want %d of %d", got, test.schedulers, test.want, r.Pending())
		}
	}
}

func TestPodAndRequestMayArriveInAnyOrder(t *testing.T) {
	pod := web("p").Node("n").Obj()
	steps := map[string]func(*Rollup){
		"pod":     func(r *Rollup) { r.UpsertPod(pod) },
		"request": func(r *Rollup) { r.UpsertRequest(requestFor(pod)) },
		"node":    func(r *Rollup) { r.UpsertNode(builders.Node("n").Machine("m").Obj()) },
	}
	for _, order := range [][]string{
		{"pod", "request", "node"}, {"pod", "node", "request"}, {"request", "pod", "node"},
		{"request", "node", "pod"}, {"node", "pod", "request"}, {"node", "request", "pod"},
	} {
		r := NewRollup()
		for _, step := range order {
			steps[step](r)
		}
		t.Run(fmt.Sprint(order), func(t *testing.T) { expectTally(t, r, map[string]string{"2 CPU": "1, 0 pending"}) })
	}
}

func TestTheRequestOfADeletedPodStopsCounting(t *testing.T) {
	r := NewRollup()
	pod := web("p").Obj()
	r.UpsertPod(pod)
	r.UpsertRequest(requestFor(pod))
	r.DeletePod(key("p"))
	expectTally(t, r, map[string]string{})
	r.DeleteRequest(key("cr-p"))
	expectEmpty(t, r)
}

func TestAPodWithTheSameNameReplacesTheFormerOne(t *testing.T) {
	r := NewRollup()
	first := web("p").UID("first").Obj()
	r.UpsertPod(first)
	r.UpsertRequest(requestFor(first))
	// An informer may merge a deletion and a creation into one update.
	r.UpsertPod(web("p").UID("second").Obj())
	expectTally(t, r, map[string]string{})

	// The same for the request.
	again := requestFor(web("p").UID("second").Obj())
	r.UpsertRequest(again)
	expectTally(t, r, map[string]string{"2 CPU": "1, 1 pending"})
	r.DeletePod(key("p"))
	r.DeleteRequest(key("cr-p"))
	expectEmpty(t, r)
}

func requestQuota(name, resourceName string) *corev1.ResourceQuota {
	return &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name},
		Spec: corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{
			corev1.ResourceName(resourceName): resource.MustParse("1"),
		}},
	}
}

// Once one pod of a burst has a request, all of them count.
func TestARequestAlsoCountsPodsWithTheSameProfile(t *testing.T) {
	r := NewRollup()
	first := web("first").Unschedulable("").Obj()
	spec := ProfileOfPod(first).RequestSpec()
	r.UpsertPod(first)
	r.UpsertPod(web("refused").Unschedulable("").Obj())
	r.UpsertPod(web("untried").Obj())
	r.UpsertPod(web("gated").Gate("wait").Obj())
	r.UpsertPod(web("elsewhere").Scheduler("other").Unschedulable("").Obj()) // that scheduler may have no writer of requests
	r.UpsertPod(web("larger").Requests("cpu", "3").Unschedulable("").Obj())
	r.UpsertPod(builders.Pod("other", "refused").Requests("cpu", "1").Unschedulable("").Obj())
	expectTally(t, r, map[string]string{})
	r.UpsertRequest(builders.CapacityRequest("ns", "cr").For(first).Spec(spec).Obj())
	expectTally(t, r, map[string]string{"1 CPU": "3, 3 pending"})

	r.UpsertQuota(requestQuota("pods", "pods"))
	expectTally(t, r, map[string]string{"1 CPU": "3, 3 pending"})
	r.UpsertQuota(requestQuota("requests", "count/capacityrequests.fleet.lucy.sh"))
	expectTally(t, r, map[string]string{"1 CPU": "1, 1 pending"})
	r.DeleteQuota(key("requests"))
	expectTally(t, r, map[string]string{"1 CPU": "3, 3 pending"})
	// They may all fit where the first ones did.
	r.UpsertPod(web("first").Node("static").Obj())
	r.UpsertPod(web("refused").Node("static").Obj())
	expectTally(t, r, map[string]string{})
	r.UpsertPod(web("untried").Unschedulable("").Obj())
	expectTally(t, r, map[string]string{"1 CPU": "1, 1 pending"})
	r.DeleteRequest(key("cr"))
	expectTally(t, r, map[string]string{})
}

// The first pods of a new run must not count before one of their requests sets the gang's minimum.
func TestTheRequestOfAnEndedPodCountsNoOthers(t *testing.T) {
	r := NewRollup()
	last := web("last").PodGroup("gang").Obj()
	r.UpsertPod(last)
	r.UpsertRequest(builders.CapacityRequest("ns", "cr").For(last).Spec(ProfileOfPod(last).WithMinCount(2).RequestSpec()).Obj())
	r.UpsertPod(web("last").PodGroup("gang").Terminating(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)).Obj())
	r.UpsertPod(web("next").PodGroup("gang").Unschedulable("").Obj())
	expectTally(t, r, map[string]string{})
}

func TestTwoRequestsOfAPodCountOnce(t *testing.T) {
	r := NewRollup()
	pod := web("p").Obj()
	r.UpsertPod(pod)
	r.UpsertRequest(builders.CapacityRequest("ns", "b").For(pod).Requests("cpu", "3").Obj())
	r.UpsertRequest(builders.CapacityRequest("ns", "a").For(pod).Requests("cpu", "2").Obj())
	expectTally(t, r, map[string]string{"2 CPU": "1, 1 pending"})
	if !r.Counted(key("a")) || r.Counted(key("b")) {
		t.Errorf("counted: a %v, b %v; want a alone", r.Counted(key("a")), r.Counted(key("b")))
	}
	r.DeleteRequest(key("a"))
	expectTally(t, r, map[string]string{"3 CPU": "1, 1 pending"})
}

func TestPodsCountOnceTheirNodeIsManaged(t *testing.T) {
	r := NewRollup()
	r.UpsertNode(builders.Node("n").Obj())
	r.UpsertPod(web("own").Node("n").Obj())
	asked := web("asked").Node("n").Obj()
	r.UpsertPod(asked)
	r.UpsertRequest(requestFor(asked))
	r.UpsertPod(web("elsewhere").Node("other").Obj())
	expectTally(t, r, map[string]string{})

	r.UpsertNode(builders.Node("n").Machine("m").Obj())
	expectTally(t, r, map[string]string{"1 CPU": "1, 0 pending", "2 CPU": "1, 0 pending"})
	r.UpsertNode(builders.Node("n").Obj())
	expectTally(t, r, map[string]string{})
	r.UpsertNode(builders.Node("n").Machine("m").Obj())
	r.DeleteNode("n")
	expectTally(t, r, map[string]string{})
}

func TestThePodsOfALostNodeCountIfTheyWillBeReplaced(t *testing.T) {
	r := NewRollup()
	r.UpsertNode(builders.Node("n").Machine("m").Obj())
	r.UpsertNode(builders.Node("static").Obj())
	replica := web("replica").Owner("ReplicaSet", "web").Node("n").Obj()
	bare := web("bare").Node("n").Obj()
	bare.OwnerReferences = nil
	r.UpsertPod(replica)
	r.UpsertPod(bare)
	r.UpsertPod(web("elsewhere").Owner("ReplicaSet", "web").Node("static").Obj())
	r.LoseNode("n")
	r.LoseNode("static")
	r.LoseNode("unknown")
	expectTally(t, r, map[string]string{"1 CPU": "1, 0 pending"})
	if machines := r.SurveyAt(time.Time{}).Pods; len(machines) > 0 {
		t.Errorf("the survey has %v", machines)
	}
	r.DeletePod(types.NamespacedName{Namespace: replica.Namespace, Name: replica.Name})
	expectTally(t, r, map[string]string{})
}

func TestAResizedPodCountsWithItsNewSize(t *testing.T) {
	r := NewRollup()
	r.UpsertNode(builders.Node("n").Machine("m").Obj())
	r.UpsertPod(web("p").Node("n").Obj())
	r.UpsertPod(web("p").Requests("cpu", "3").Node("n").Obj())
	expectTally(t, r, map[string]string{"3 CPU": "1, 0 pending"})
}

func TestGangMembersShareARowWithAndWithoutRequests(t *testing.T) {
	r := NewRollup()
	r.UpsertNode(builders.Node("n").Machine("m").Obj())
	member := func(name string) *builders.PodBuilder { return web(name).PodGroup("gang") }
	bound := member("bound").Node("n").Obj()
	waiting := member("waiting").Obj()
	r.UpsertPod(bound)
	r.UpsertPod(waiting)
	spec := ProfileOfPod(waiting).WithMinCount(2).RequestSpec()
	r.UpsertRequest(builders.CapacityRequest("ns", "cr").For(waiting).Spec(spec).Obj())

	needs := r.Snapshot().Needs
	if len(needs) != 1 || needs[0].Count != 2 || needs[0].Pending != 1 || needs[0].Profile.Group.MinCount != 2 {
		t.Fatalf("needs %+v: want one row of 2 with 1 pending, and the minimum that the request knows", needs)
	}
	r.DeleteRequest(key("cr"))
	if needs := r.Snapshot().Needs; needs[0].Profile.Group.MinCount != 0 {
		t.Errorf("minimum %d, although no request with it exists", needs[0].Profile.Group.MinCount)
	}
}

func TestSnapshotIsSortedAndIndependentOfArrival(t *testing.T) {
	requests := []*fleetv1alpha1.CapacityRequest{
		builders.CapacityRequest("ns", "a").Requests("cpu", "1").Priority(1).Obj(),
		builders.CapacityRequest("ns", "b").Requests("cpu", "2").Priority(100).Obj(),
		builders.CapacityRequest("ns", "c").Requests("cpu", "3").Priority(1).Obj(),
	}
	ds := func(name, cpu string) func(*Rollup) {
		return func(r *Rollup) { r.UpsertDaemonSet(builders.DaemonSet("kube-system", name).Requests("cpu", cpu).Obj()) }
	}
	forward := NewRollup()
	backward := NewRollup()
	for i := range requests {
		forward.UpsertRequest(requests[i])
		backward.UpsertRequest(requests[len(requests)-1-i])
	}
	for _, f := range []func(*Rollup){ds("a", "1"), ds("b", "2")} {
		f(forward)
	}
	for _, f := range []func(*Rollup){ds("b", "2"), ds("a", "1")} {
		f(backward)
	}
	if diff := cmp.Diff(forward.Snapshot(), backward.Snapshot()); diff != "" {
		t.Errorf("the order of arrival shows (-forward +backward):\n%s", diff)
	}
	if first := forward.Snapshot().Needs[0].Profile.Priority; first != 100 {
		t.Errorf("the first row has priority %d, want the highest", first)
	}
	if got := len(forward.Snapshot().Daemons); got != 2 {
		t.Errorf("%d daemon rows, want 2", got)
	}
}

func TestVersionChangesWithTheSnapshotOnly(t *testing.T) {
	r := NewRollup()
	node := builders.Node("n").Machine("m").Obj()
	ds := builders.DaemonSet("kube-system", "a").Requests("cpu", "1").Obj()
	for _, step := range []struct {
		name    string
		do      func()
		changes bool
	}{
		{"node", func() { r.UpsertNode(node) }, false},
		{"unbound pod", func() { r.UpsertPod(web("p").Obj()) }, false},
		{"its request", func() { r.UpsertRequest(requestFor(web("p").Obj())) }, true},
		{"the same request", func() { r.UpsertRequest(requestFor(web("p").Obj())) }, false},
		{"the pod is bound", func() { r.UpsertPod(web("p").Node("n").Obj()) }, true},
		{"its status changes", func() { r.UpsertPod(web("p").Node("n").Unschedulable("").Obj()) }, false},
		{"the node's status changes", func() { r.UpsertNode(builders.Node("n").Machine("m").Ready().Obj()) }, false},
		{"DaemonSet", func() { r.UpsertDaemonSet(ds) }, true},
		{"the same DaemonSet", func() { r.UpsertDaemonSet(ds) }, false},
		{"deleting an unknown request", func() { r.DeleteRequest(key("unknown")) }, false},
		{"deleting an unknown pod", func() { r.DeletePod(key("unknown")) }, false},
		{"deleting an unknown node", func() { r.DeleteNode("unknown") }, false},
		{"deleting an unknown DaemonSet", func() { r.DeleteDaemonSet(key("unknown")) }, false},
		{"deleting the DaemonSet", func() { r.DeleteDaemonSet(types.NamespacedName{Namespace: "kube-system", Name: "a"}) }, true},
		{"the node becomes static", func() { r.UpsertNode(builders.Node("n").Obj()) }, true},
	} {
		before := r.Version()
		step.do()
		if got := r.Version() != before; got != step.changes {
			t.Errorf("%s: version changed %v, want %v", step.name, got, step.changes)
		}
	}
}

// expectEmpty checks that nothing is left in memory.
// With rules between pods, a change of a node is otherwise a reason for a roll-up.
func TestASoftTaintDoesNotChangeTheVersion(t *testing.T) {
	r := NewRollup()
	r.UpsertNode(builders.Node("n").Machine("m").Obj())
	if err := r.UpsertPod(web("p").Label("app", "web").PodAntiAffinity(corev1.LabelHostname, "app", "web").Node("n").Obj()); err != nil {
		t.Fatal(err)
	}
	for _, effect := range []corev1.TaintEffect{corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoSchedule} {
		before := r.Version()
		r.UpsertNode(builders.Node("n").Machine("m").Taint(fleetv1alpha1.TaintRetiring, "", effect).Obj())
		if changed := r.Version() != before; changed != (effect == corev1.TaintEffectNoSchedule) {
			t.Errorf("%s: version changed %v", effect, changed)
		}
	}
}

func expectEmpty(t interface {
	Helper()
	Errorf(string, ...any)
}, r *Rollup) {
	t.Helper()
	if n := len(r.rows) + len(r.requests) + len(r.pods) + len(r.byUID) + len(r.nodes) + len(r.daemons.byName) + len(r.daemons.byID) +
		len(r.quotas) + len(r.headroom); n > 0 {
		t.Errorf("left over: %d rows, %d requests, %d pods, %d owners, %d nodes, %d and %d DaemonSets, %d quotas, %d headroom",
			len(r.rows), len(r.requests), len(r.pods), len(r.byUID), len(r.nodes), len(r.daemons.byName), len(r.daemons.byID), len(r.quotas),
			len(r.headroom))
	}
	if x := r.sets; len(x.byID)+len(x.selectors)+len(x.pods.pods) > 0 || r.NeedsSurvey() {
		t.Errorf("left over: %d sets, %d and %d anchors, %d pods with rules", len(x.byID), len(x.selectors), len(x.pods.pods), r.podsWithRules)
	}
}
