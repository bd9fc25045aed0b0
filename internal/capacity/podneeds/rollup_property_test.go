package podneeds

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podset"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// world holds the existing objects and counts them from scratch, by the documented rules.
type world struct {
	onAllNodes bool
	requests   map[string]*fleetv1alpha1.CapacityRequest
	pods       map[string]*corev1.Pod
	nodes      map[string]*corev1.Node
	daemons    map[string]*appsv1.DaemonSet
	quotas     map[string]*corev1.ResourceQuota
	headroom   map[string]int32  // replicas of one core
	namespace  map[string]string // its labels
}

func newWorld() *world {
	return &world{
		requests: map[string]*fleetv1alpha1.CapacityRequest{},
		pods:     map[string]*corev1.Pod{},
		nodes:    map[string]*corev1.Node{},
		daemons:  map[string]*appsv1.DaemonSet{},
		quotas:   map[string]*corev1.ResourceQuota{},
		headroom: map[string]int32{},
	}
}

// limited reports whether a quota limits the number of requests.
func (w *world) limited() bool {
	for _, q := range w.quotas {
		if _, ok := q.Spec.Hard["count/capacityrequests.fleet.lucy.sh"]; ok {
			return true
		}
	}
	return false
}

func (w *world) managed(pod *corev1.Pod) bool {
	node := w.nodes[pod.Spec.NodeName]
	return node != nil && IsManaged(node.Labels)
}

func ended(pod *corev1.Pod) bool { return pod.DeletionTimestamp != nil || IsTerminal(pod) }

func (w *world) podByUID(uid types.UID) *corev1.Pod {
	for _, pod := range w.pods {
		if pod.UID == uid {
			return pod
		}
	}
	return nil
}

func (w *world) snapshot() (Snapshot, map[string]bool) {
	rows := map[string]*Need{}
	counted := map[string]bool{}
	census := recount{w, map[*corev1.Pod]*Need{}, map[types.UID]*Daemon{}, map[string]podset.Selector{}}
	add := func(p Profile, pod *corev1.Pod, pending bool) {
		row := rows[p.ID()]
		if row == nil {
			row = &Need{ID: p.ID(), Profile: p.WithMinCount(0)}
			rows[p.ID()] = row
		}
		if pod != nil && census.needOf[pod] == nil {
			census.needOf[pod] = row
		}
		row.Count++
		if pending {
			row.Pending++
		}
		if p.Group != nil && p.Group.MinCount > row.Profile.Group.MinCount {
			row.Profile = row.Profile.WithMinCount(p.Group.MinCount)
		}
	}
	asked := map[types.UID]bool{}
	profiles := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(w.requests)) {
		cr := w.requests[name]
		uid := podOwner(cr)
		if uid == "" {
			counted[name] = true
			add(ProfileOfRequest(&cr.Spec), nil, false)
			continue
		}
		pod := w.podByUID(uid)
		if pod != nil && !ended(pod) {
			profiles[ProfileOfRequest(&cr.Spec).ID()+pod.Spec.SchedulerName] = true
		}
		counts := pod != nil && !ended(pod) && (pod.Spec.NodeName == "" || w.managed(pod)) && !asked[uid]
		if w.onAllNodes && pod != nil && pod.Spec.NodeName != "" {
			counts = !IsTerminal(pod) && !asked[uid]
		}
		asked[uid] = true
		if counts {
			counted[name] = true
			add(ProfileOfRequest(&cr.Spec), pod, pod != nil && !ended(pod) && pod.Spec.NodeName == "")
		}
	}
	refused := map[string]bool{}
	for _, pod := range w.pods {
		if _, tried := schedulingState(pod); tried && pod.Spec.NodeName == "" && !ended(pod) && !IsDaemonPod(pod) && !IsMirrorPod(pod) {
			refused[ProfileOfPod(pod).ID()+pod.Spec.SchedulerName] = true
		}
	}
	for _, pod := range w.pods {
		if asked[pod.UID] || ended(pod) || IsDaemonPod(pod) || IsMirrorPod(pod) {
			continue
		}
		p := ProfileOfPod(pod).WithMinCount(0)
		waits, _ := schedulingState(pod)
		unplaced := !w.onAllNodes && pod.Spec.NodeName == "" && waits && refused[p.ID()+pod.Spec.SchedulerName]
		if w.managed(pod) || (unplaced && profiles[p.ID()+pod.Spec.SchedulerName] && !w.limited()) {
			add(p, pod, pod.Spec.NodeName == "")
		}
	}
	for _, n := range w.headroom {
		p := Profile{Resources: capacity.Resources{"cpu": 1000}, Priority: math.MinInt32}
		for range n {
			add(p, nil, false)
			rows[p.ID()].Headroom++
		}
	}
	for _, row := range rows {
		row.Profile = row.Profile.WithSame()
	}
	for _, ds := range w.daemons {
		d := DaemonOf(ds)
		running := 0
		for _, pod := range w.pods {
			if metav1.IsControlledBy(pod, ds) && pod.Spec.NodeName != "" && !ended(pod) {
				running++
			}
		}
		d.Expected = running < provenPods
		census.daemonOf[ds.UID] = &d
	}
	census.fill(slices.Collect(maps.Values(rows)))
	var s Snapshot
	for _, row := range rows {
		s.Needs = append(s.Needs, *row)
	}
	for _, name := range slices.Sorted(maps.Keys(w.daemons)) {
		s.Daemons = append(s.Daemons, *census.daemonOf[w.daemons[name].UID])
	}
	return s, counted
}

// For any sequence of changes the roll-up equals a count from scratch, and it is empty when all objects are deleted.
func TestRollupEqualsACountFromScratch(t *testing.T) {
	rapid.Check(t, checkRollup)
}

func checkRollup(t *rapid.T) {
	r := NewRollup()
	w := newWorld()
	name := func(prefix string, n int) string {
		return fmt.Sprintf("%s%d", prefix, rapid.IntRange(1, n).Draw(t, prefix))
	}
	actions := map[string]func(*rapid.T){
		"change the kind of autoscaler": func(*rapid.T) {
			w.onAllNodes = !w.onAllNodes
			r.SetCountsOnAllNodes(w.onAllNodes)
		},
		"upsert a pod": func(t *rapid.T) {
			pod := genRollupPod(t, name("pod", 4), name("node", 3))
			// A UID belongs to one name only.
			if other := w.podByUID(pod.UID); other != nil && other.Name != pod.Name {
				return
			}
			w.pods[pod.Name] = pod
			r.UpsertPod(pod)
		},
		"delete a pod": func(*rapid.T) {
			n := name("pod", 4)
			delete(w.pods, n)
			r.DeletePod(key(n))
		},
		"upsert a request": func(t *rapid.T) {
			cr := genRequest(t, name("cr", 5))
			if pod := w.pods[name("pod", 8)]; pod != nil {
				cr = builders.CapacityRequest("ns", cr.Name).For(pod).Spec(ProfileOfPod(pod).RequestSpec()).Obj()
			}
			w.requests[cr.Name] = cr
			r.UpsertRequest(cr)
		},
		"delete a request": func(*rapid.T) {
			n := name("cr", 5)
			delete(w.requests, n)
			r.DeleteRequest(key(n))
		},
		"upsert a node": func(t *rapid.T) {
			n := name("node", 3)
			b := builders.Node(n)
			if rapid.Bool().Draw(t, "managed") {
				b.Machine("m-" + n)
			}
			if rapid.Bool().Draw(t, "provisioned") {
				b.Provisioned()
			}
			if zone := rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "zone"); zone != "" {
				b.Label(corev1.LabelTopologyZone, zone)
			}
			if taint := rapid.SampledFrom([]string{"", "", "team", fleetv1alpha1.TaintReclaiming}).Draw(t, "taint"); taint != "" {
				b.Taint(taint, "x", corev1.TaintEffectNoSchedule)
			}
			w.nodes[b.Obj().Name] = b.Obj()
			r.UpsertNode(b.Obj())
		},
		"delete a node": func(*rapid.T) {
			n := name("node", 3)
			delete(w.nodes, n)
			r.DeleteNode(n)
		},
		"upsert a DaemonSet": func(t *rapid.T) {
			cpu := rapid.SampledFrom([]string{"1", "2"}).Draw(t, "cpu")
			ds := builders.DaemonSet("ns", name("ds", 2)).Requests("cpu", cpu).Template(func(b *builders.PodBuilder) { genRules(t, b) }).Obj()
			w.daemons[ds.Name] = ds
			r.UpsertDaemonSet(ds)
		},
		"upsert a quota": func(t *rapid.T) {
			q := requestQuota(name("quota", 2), rapid.SampledFrom([]string{"count/capacityrequests.fleet.lucy.sh", "pods"}).Draw(t, "hard"))
			w.quotas[q.Name] = q
			r.UpsertQuota(q)
		},
		"upsert headroom": func(t *rapid.T) {
			n := name("buffer", 2)
			replicas := rapid.Int32Range(0, 3).Draw(t, "replicas")
			w.headroom[n] = replicas
			r.UpsertHeadroom(key(n), builders.Pod("ns", "buffer").Requests("cpu", "1").Label(eviction.LabelPodGroup, "gang").Obj(), replicas)
		},
		"delete headroom": func(*rapid.T) {
			n := name("buffer", 2)
			delete(w.headroom, n)
			r.DeleteHeadroom(key(n))
		},
		"label the namespace": func(t *rapid.T) {
			w.namespace = map[string]string{"team": rapid.SampledFrom([]string{"a", "b"}).Draw(t, "team")}
			r.UpsertNamespace(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "ns", Labels: w.namespace}})
		},
		"delete a quota": func(*rapid.T) {
			n := name("quota", 2)
			delete(w.quotas, n)
			r.DeleteQuota(key(n))
		},
		"delete a DaemonSet": func(*rapid.T) {
			n := name("ds", 2)
			delete(w.daemons, n)
			r.DeleteDaemonSet(key(n))
		},
	}
	var last Snapshot
	var lastSurvey map[string]map[string]int32
	var lastVersion uint64
	actions[""] = func(t *rapid.T) {
		want, counted := w.snapshot()
		got := r.Snapshot()
		if diff := cmp.Diff(want, got, sortNeeds, cmpopts.EquateEmpty()); diff != "" {
			t.Fatalf("roll-up (-from scratch +incremental):\n%s", diff)
		}
		survey := r.SurveyAt(time.Time{}).Pods
		r.forgetSurvey()
		if diff := cmp.Diff(r.SurveyAt(time.Time{}).Pods, survey); diff != "" {
			t.Fatalf("survey (-from scratch +incremental):\n%s", diff)
		}
		for name := range w.requests {
			if r.Counted(key(name)) != counted[name] {
				t.Fatalf("request %s counted: %v, want %v", name, r.Counted(key(name)), counted[name])
			}
		}
		for _, row := range r.rows {
			if row.count < 0 || row.pending < 0 || row.pending > row.count || row.refs <= 0 {
				t.Fatalf("row %s: count %d, pending %d, references %d", row.id, row.count, row.pending, row.refs)
			}
		}
		if r.Version() == lastVersion && !cmp.Equal(last, got) {
			t.Fatal("the snapshot changed and the version did not")
		}
		rules := slices.ContainsFunc(got.Needs, func(n Need) bool { return n.Profile.hasHardRules() })
		if r.NeedsSurvey() != rules {
			t.Fatalf("it needs the survey: %v, want %v", r.NeedsSurvey(), rules)
		}
		for machine, pods := range survey {
			delete(pods, "")
			if len(pods) == 0 {
				delete(survey, machine)
			}
		}
		if r.Version() == lastVersion && rules && !cmp.Equal(lastSurvey, survey) {
			t.Fatal("pods have moved and the version did not change")
		}
		last = got
		lastSurvey = survey
		lastVersion = r.Version()
	}
	for range rapid.IntRange(0, 4).Draw(t, "start") { // so that most steps have pods on nodes
		actions["upsert a node"](t)
		actions["upsert a pod"](t)
	}
	t.Repeat(actions)

	for n := range w.nodes {
		r.DeleteNode(n)
	}
	for n := range w.requests {
		r.DeleteRequest(key(n))
	}
	for n := range w.pods {
		r.DeletePod(key(n))
	}
	for n := range w.daemons {
		r.DeleteDaemonSet(key(n))
	}
	for n := range w.quotas {
		r.DeleteQuota(key(n))
	}
	for n := range w.headroom {
		r.DeleteHeadroom(key(n))
	}
	expectEmpty(t, r)
}

var sortNeeds = cmpopts.SortSlices(func(a, b Need) bool { return a.ID < b.ID })

func genRollupPod(t *rapid.T, name, node string) *corev1.Pod {
	b := builders.Pod("ns", name).UID(string(uid(rapid.IntRange(1, 6).Draw(t, "uid")))).
		Requests("cpu", rapid.SampledFrom([]string{"1", "2"}).Draw(t, "cpu"))
	switch rapid.IntRange(0, 3).Draw(t, "place") {
	case 0, 1:
		b.Node(node)
	case 2:
		b.Scheduler(rapid.SampledFrom([]string{"a", "b"}).Draw(t, "scheduler"))
		if rapid.Bool().Draw(t, "tried") {
			b.Unschedulable("")
		}
	}
	switch rapid.IntRange(0, 7).Draw(t, "kind") {
	case 0:
		b.Daemon("ds1")
	case 1:
		b.Mirror()
	case 2:
		b.Phase(corev1.PodSucceeded)
	case 3:
		b.Terminating(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	case 4:
		b.PodGroup("gang").Label("a", "b").PodAffinity(rack, "a", "b")
	}
	genRules(t, b)
	return b.Obj()
}

func genRequest(t *rapid.T, name string) *fleetv1alpha1.CapacityRequest {
	b := builders.CapacityRequest("ns", name).Requests("cpu", rapid.SampledFrom([]string{"1", "2"}).Draw(t, "cpu"))
	if n := rapid.IntRange(0, 6).Draw(t, "owner"); n > 0 {
		b.For(builders.Pod("ns", "owner").UID(string(uid(n))).Obj())
	}
	if rapid.Bool().Draw(t, "inGroup") {
		b.Group("ns/gang", rapid.Int32Range(0, 2).Draw(t, "minCount"), rack)
	}
	cr := b.Obj()
	if rapid.Bool().Draw(t, "spread") {
		cr.Spec.TopologySpread = []fleetv1alpha1.TopologySpread{
			{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
	}
	return cr
}
