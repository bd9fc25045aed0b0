package vnaffinity

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/sharding"
)

const (
	nearOwners = `,"objects":{"namespace":"ns","watchGroup":"g"}`
	inDomains  = `,"objects":{"mode":"Domains"}`
)

func groupKey(namespace, name string) types.NamespacedName {
	return types.NamespacedName{Namespace: namespace, Name: name}
}

func withVN(name string, vn int) *corev1.Pod {
	return builders.Pod("work", name).Label(sharding.LabelVirtualNode, fmt.Sprint(vn)).Obj()
}

func withKey(name, key string) *corev1.Pod {
	return builders.Pod("work", name).Annotation(sharding.AnnotationHashKey, key).Obj()
}

// ownersRig has three members, one per zone, each with a third of 900 Virtual Nodes.
func ownersRig(t *testing.T) *rig {
	r := newRig(t, nearOwners, nodesIn(2, 2, 2))
	group := &lbv1alpha1.WatchGroup{}
	group.Namespace = "ns"
	group.Name = "g"
	group.Spec.VirtualNodes = 900
	r.groups.setGroup(group)
	for i, node := range []string{"a-0", "b-0", "c-0"} {
		pod := memberPod(fmt.Sprint("m", i)).Obj()
		r.put(pod, node)
		bound := pod.DeepCopy()
		bound.Spec.NodeName = node
		r.sees(bound)
		r.owns("ns", "g", pod.Name, fmt.Sprintf("%d-%d", 300*i, 300*i+299))
	}
	return r
}

func TestObjectsGoToTheDomainOfTheirOwner(t *testing.T) {
	r := ownersRig(t)
	for _, c := range []struct {
		pod  *corev1.Pod
		zone string
	}{
		{withVN("p0", 0), "a"}, {withVN("p1", 299), "a"}, {withVN("p2", 300), "b"}, {withVN("p3", 899), "c"},
		{withKey("p4", "key"), string(rune('a' + int(sharding.VirtualNodeOf("key", 900))/300))},
	} {
		scores, refused := r.cycle(c.pod)
		if got := best(scores); len(got) != 2 || zoneOf(got[0]) != c.zone || zoneOf(got[1]) != c.zone || len(refused) > 0 {
			t.Errorf("%s goes to %v, want zone %s: %v", c.pod.Name, got, c.zone, scores)
		}
	}
	// During a handoff, the next owner counts.
	moving := sliceOf("ns", "g", "m2", "600-899")
	moving.Spec.Incoming = []lbv1alpha1.Order{{Epoch: 2, VirtualNodes: "0"}}
	r.groups.setSlice(moving)
	if scores, _ := r.cycle(withVN("p", 0)); zoneOf(best(scores)[0]) != "c" {
		t.Errorf("a pod whose Virtual Node moves: %v", scores)
	}
}

// The plugin does not score these pods.
func TestObjectsThatAreSkipped(t *testing.T) {
	for name, pod := range map[string]*corev1.Pod{
		"no Virtual Node of the group": withVN("p", 900),
		"not a number":                 builders.Pod("work", "p").Label(sharding.LabelVirtualNode, "x").Obj(),
		"an ordinary pod":              builders.Pod("work", "p").Obj(),
	} {
		if scores, _ := ownersRig(t).cycle(pod); slices.Max(slices.Collect(maps.Values(scores))) != 0 {
			t.Errorf("%s: %v", name, scores)
		}
	}
	r := newRig(t, nearOwners, nodesIn(1, 1))
	if scores, _ := r.cycle(withVN("p", 0)); scores["a-0"] != scores["b-0"] {
		t.Errorf("without a group: %v", scores)
	}
}

// Pods of a Virtual Node without an owner are in one domain.
func TestObjectsWithoutAnOwnerStayTogether(t *testing.T) {
	r := ownersRig(t)
	r.owns("ns", "g", "m0", "0-98,100-299")
	scores, _ := r.cycle(withVN("p", 99))
	again, _ := r.cycle(withVN("q", 99))
	if got := best(scores); len(got) != 2 || !slices.Equal(got, best(again)) {
		t.Errorf("%v, %v", scores, again)
	}
}

// The owner's domain gets as many pods as its capacity allows. The others go to one other domain.
func TestObjectsOverflowToOneDomain(t *testing.T) {
	r := ownersRig(t)
	var pods []*corev1.Pod
	for i := range 60 {
		pods = append(pods, withVN(fmt.Sprintf("p%02d", i), 5))
	}
	r.sees(pods...)
	in := map[string]int{}
	for _, p := range pods {
		in[zoneOf(r.schedule(p))]++
	}
	// 60 pods, a third each: the fair share is 20, the capacity 25.
	if in["a"] != 25 || !slices.Contains([]int{25, 10}, in["b"]) || in["b"]+in["c"] != 35 {
		t.Errorf("pods in zones: %v", in)
	}
}

// A few pods stay together, because of the minimal capacity.
func TestFewObjectsStayTogether(t *testing.T) {
	r := newRig(t, inDomains, nodesIn(3, 3, 3))
	in := map[string]int{}
	for i := range 10 {
		p := withKey(fmt.Sprint("p", i), "one")
		r.sees(p)
		in[zoneOf(r.schedule(p))]++
	}
	if len(in) != 1 {
		t.Errorf("ten pods with one key are in %v", in)
	}
}

func TestDomainsOfOtherNodesAreIgnored(t *testing.T) {
	nodes := nodesIn(1, 1, 1)
	nodes[2].Labels["pool"] = "cache"
	r := newRig(t, `,"objects":{"mode":"Domains","nodeSelector":{"pool":"cache"}}`, nodes)
	for i := range 20 {
		if scores, _ := r.cycle(withKey("p", fmt.Sprint(i))); !slices.Equal(best(scores), []string{"c-0"}) {
			t.Errorf("key %d: %v", i, scores)
		}
	}
}

// locality is the result of a full-size simulation.
type locality struct{ together, worst float64 }

// localityOf evaluates the domains of pods, by key.
func localityOf(domains []string, keys, n int) locality {
	load := map[string]int{}
	byKey := map[int]map[string]int{}
	for i, domain := range domains {
		load[domain]++
		if byKey[i%keys] == nil {
			byKey[i%keys] = map[string]int{}
		}
		byKey[i%keys][domain]++
	}
	together := 0
	for _, in := range byKey {
		together += slices.Max(slices.Collect(maps.Values(in)))
	}
	return locality{
		together: float64(together) / float64(len(domains)),
		worst:    float64(slices.Max(slices.Collect(maps.Values(load)))) * float64(n) / float64(len(domains)),
	}
}

// differ checks the distribution over 12 domains, then 13. At most this share of the pods may move.
func differ(t *testing.T, before, after []string, l12, l13 locality, most float64) {
	t.Helper()
	moved := 0
	for i := range before {
		if before[i] != after[i] {
			moved++
		}
	}
	share := float64(moved) / float64(len(before))
	t.Logf("12 racks: %.1f%% of pods share their key's rack, the fullest has %.3f × mean; 13 racks: %.1f%%, %.3f × mean; %.1f%% differ",
		100*l12.together, l12.worst, 100*l13.together, l13.worst, 100*share)
	if l12.together < 0.9 || l13.together < 0.9 {
		t.Errorf("%.3f and %.3f of the pods share a rack with their key, want 0.9", l12.together, l13.together)
	}
	if l12.worst > 1.25 || l13.worst > 1.25 {
		t.Errorf("the fullest rack has %.3f and %.3f times the mean, want at most 1.25", l12.worst, l13.worst)
	}
	if share > most {
		t.Errorf("%.3f of the placements differ, want at most %.2f", share, most)
	}
}

// placeKeys schedules 10 pods for each key on n racks of 10 nodes, and returns the rack of each pod. If trickle is set, each pod is
// created after the previous one was scheduled.
func placeKeys(t *testing.T, keys, n int, trickle bool) []string {
	const perKey, perRack = 10, 10
	pods := perKey * keys
	var nodes []*corev1.Node
	for rack := range n {
		for i := range perRack {
			nodes = append(nodes, builders.Node(fmt.Sprintf("n-%02d-%02d", rack, i)).
				Label("example.com/rack", fmt.Sprintf("rack-%02d", rack)).Obj())
		}
	}
	r := newRig(t, `,"objects":{"mode":"Domains","topologyKey":"example.com/rack"}`, nodes)
	all := make([]*corev1.Pod, pods)
	for i := range all {
		all[i] = withKey(fmt.Sprintf("p%04d", i), fmt.Sprintf("key-%03d", i%keys))
	}
	if !trickle {
		r.sees(all...)
	}
	racks := make([]string, pods)
	for i, p := range all {
		if trickle {
			r.sees(p)
		}
		racks[i] = r.schedule(p)[:4]
	}
	return racks
}

// A full-size simulation with the scheduler's framework and cache, and all extension points of the plugin.
func TestCacheLocality(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: 20,000 scheduling cycles")
	}
	if underRace {
		placeKeys(t, 50, 12, true) // a small round runs the same code; the figures are checked without the race detector
		return
	}
	for name, trickle := range map[string]bool{"all pods are there before": false, "pods trickle in": true} {
		t.Run(name, func(t *testing.T) {
			before := placeKeys(t, 500, 12, trickle)
			after := placeKeys(t, 500, 13, trickle)
			differ(t, before, after, localityOf(before, 500, 12), localityOf(after, 500, 13), 0.12)
		})
	}
}
