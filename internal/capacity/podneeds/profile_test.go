package podneeds

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"pgregory.net/rapid"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
)

const (
	zone = corev1.LabelTopologyZone
	rack = fleetv1alpha1.LabelRack
)

func TestRequestsAreCountedAsTheSchedulerCountsThem(t *testing.T) {
	pod := func() *builders.PodBuilder { return builders.Pod("ns", "p") }
	for name, tc := range map[string]struct {
		pod  *builders.PodBuilder
		want capacity.Resources
	}{
		"containers add up": {
			pod().Requests("cpu", "1", "memory", "1Gi").Container("cpu", "500m"),
			capacity.Resources{"cpu": 1500, "memory": 1 << 30},
		},
		"the larger of containers and init containers counts, by resource": {
			pod().Requests("cpu", "1", "memory", "1Gi").InitContainer("cpu", "2", "memory", "1Mi"),
			capacity.Resources{"cpu": 2000, "memory": 1 << 30},
		},
		"init containers run one after the other": {
			pod().Requests("cpu", "1").InitContainer("cpu", "2").InitContainer("cpu", "3"),
			capacity.Resources{"cpu": 3000},
		},
		"a sidecar adds to the containers": {
			pod().Requests("cpu", "1").Sidecar("cpu", "500m"),
			capacity.Resources{"cpu": 1500},
		},
		"a sidecar adds to the init containers after it": {
			pod().Requests("cpu", "1").Sidecar("cpu", "500m").InitContainer("cpu", "2"),
			capacity.Resources{"cpu": 2500},
		},
		"overhead comes on top": {
			pod().Requests("cpu", "1").Overhead("cpu", "100m", "memory", "64Mi"),
			capacity.Resources{"cpu": 1100, "memory": 64 << 20},
		},
		"pod-level requests replace the sum": {
			pod().Requests("cpu", "1", "memory", "1Gi").PodRequests("cpu", "3"),
			capacity.Resources{"cpu": 3000, "memory": 1 << 30},
		},
		"a fraction of a unit is rounded up": {
			pod().Requests("cpu", "100u", "memory", "0.5"),
			capacity.Resources{"cpu": 1, "memory": 1},
		},
		"zero amounts are dropped": {
			pod().Requests("cpu", "0", "nvidia.com/gpu", "0", "memory", "1"),
			capacity.Resources{"memory": 1},
		},
		"nothing": {pod(), capacity.Resources{}},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, ProfileOfPod(tc.pod.Obj()).Resources); diff != "" {
				t.Errorf("resources (-want +got):\n%s", diff)
			}
		})
	}
}

func TestRequirementsOfAPod(t *testing.T) {
	in := func(key string, values ...string) capacity.Requirement {
		return capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: values}
	}
	expr := builders.NodeExpr
	opIn := corev1.NodeSelectorOpIn
	opNotIn := corev1.NodeSelectorOpNotIn
	field := func(op corev1.NodeSelectorOperator, node string) corev1.NodeSelectorTerm {
		return corev1.NodeSelectorTerm{MatchFields: []corev1.NodeSelectorRequirement{expr("metadata.name", op, node)}}
	}
	pod := func() *builders.PodBuilder { return builders.Pod("ns", "p") }
	for name, tc := range map[string]struct {
		pod          *builders.PodBuilder
		requirements []capacity.Requirement
		alternatives [][]capacity.Requirement
	}{
		"none": {pod: pod()},
		"node selector": {
			pod:          pod().NodeSelector("disk", "ssd").NodeSelector("arch", "arm"),
			requirements: []capacity.Requirement{in("arch", "arm"), in("disk", "ssd")},
		},
		"terms are ORed, and each has the node selector": {
			pod: pod().NodeSelector("disk", "ssd").NodeAffinity(expr(zone, opIn, "b", "a")).
				NodeAffinity(expr("gpu", corev1.NodeSelectorOpExists)),
			requirements: []capacity.Requirement{in("disk", "ssd"), {Key: "gpu", Operator: capacity.OperatorExists}},
			alternatives: [][]capacity.Requirement{{in("disk", "ssd"), in(zone, "a", "b")}},
		},
		"duplicate terms": {
			pod:          pod().NodeAffinity(expr(zone, opIn, "a", "b")).NodeAffinity(expr(zone, opIn, "b", "a", "b")),
			requirements: []capacity.Requirement{in(zone, "a", "b")},
		},
		"In of one key is intersected": {
			pod:          pod().NodeSelector(zone, "a").NodeAffinity(expr(zone, opIn, "a", "b")),
			requirements: []capacity.Requirement{in(zone, "a")},
		},
		"In without common values is kept": {
			pod:          pod().NodeSelector(zone, "c").NodeAffinity(expr(zone, opIn, "a", "b")),
			requirements: []capacity.Requirement{in(zone, "a", "b"), in(zone, "c")},
		},
		"NotIn of one key is united": {
			pod:          pod().NodeAffinity(expr(zone, opNotIn, "b"), expr(zone, opNotIn, "a")),
			requirements: []capacity.Requirement{{Key: zone, Operator: capacity.OperatorNotIn, Values: []string{"a", "b"}}},
		},
		"Exists is redundant with In": {
			pod:          pod().NodeAffinity(expr(zone, opIn, "a"), expr(zone, corev1.NodeSelectorOpExists)),
			requirements: []capacity.Requirement{in(zone, "a")},
		},
		"node affinity by name": {
			pod:          pod().NodeAffinityTerm(field(opIn, "node-1")),
			requirements: []capacity.Requirement{in("metadata.name", "node-1")},
		},
		"node anti-affinity by name is ignored": {
			pod: pod().NodeAffinityTerm(field(corev1.NodeSelectorOpNotIn, "node-1")),
		},
		"an empty term selects nothing": {
			pod:          pod().NodeAffinityTerm(corev1.NodeSelectorTerm{}).NodeAffinity(expr(zone, opIn, "a")),
			requirements: []capacity.Requirement{in(zone, "a")},
		},
		"only empty terms exclude every node": {
			pod:          pod().NodeAffinityTerm(corev1.NodeSelectorTerm{}),
			requirements: []capacity.Requirement{in("metadata.name", "")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := ProfileOfPod(tc.pod.Obj())
			if diff := cmp.Diff(tc.requirements, p.Requirements); diff != "" {
				t.Errorf("requirements (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(tc.alternatives, p.Alternatives); diff != "" {
				t.Errorf("alternatives (-want +got):\n%s", diff)
			}
		})
	}
}

func TestARequestKeepsTheOrderOfTermsAndAllWeights(t *testing.T) {
	inZone := func(name string) corev1.NodeSelectorRequirement {
		return builders.NodeExpr(zone, corev1.NodeSelectorOpIn, name)
	}
	set := func(name string) []capacity.Requirement {
		return []capacity.Requirement{{Key: zone, Operator: capacity.OperatorIn, Values: []string{name}}}
	}
	pod := builders.Pod("ns", "p").NodeAffinity(inZone("c")).NodeAffinity(inZone("a")).NodeAffinity(inZone("c")).
		PrefersNodes(1, inZone("a")).PrefersNodes(9, inZone("d")).PrefersNodes(5, inZone("c")).PrefersNodes(5, inZone("b"))
	p := ProfileOfRequest(new(ProfileOfPod(pod.Obj()).WithAnyOf(set("a"), set("c")).RequestSpec()))
	if diff := cmp.Diff([][]capacity.Requirement{set("c"), set("a")}, p.OrderedTerms); diff != "" {
		t.Errorf("terms (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([][][]capacity.Requirement{{set("d")}, {set("b"), set("c")}, {set("a")}}, p.PreferencesByWeight()); diff != "" {
		t.Errorf("preferences (-want +got):\n%s", diff)
	}
	if got := ProfileOfPod(builders.Pod("ns", "p").Obj()).WithAnyOf(set("b"), set("a")).OrderedTerms; got != nil {
		t.Errorf("the zones of a volume have the order %v", got)
	}
	p.LighterPreferences[0].Weight = 101
	if err := p.Check(); err == nil || !strings.Contains(err.Error(), "lighterPreferences[0].weight: 101") {
		t.Errorf("an invalid weight: %v", err)
	}
}

func TestPreferencesOfAPod(t *testing.T) {
	expr := builders.NodeExpr
	in := corev1.NodeSelectorOpIn
	a := capacity.Requirement{Key: zone, Operator: capacity.OperatorIn, Values: []string{"a"}}
	b := capacity.Requirement{Key: zone, Operator: capacity.OperatorIn, Values: []string{"b"}}
	pod := func() *builders.PodBuilder { return builders.Pod("ns", "p") }
	for name, tc := range map[string]struct {
		pod  *builders.PodBuilder
		want [][]capacity.Requirement
	}{
		"none": {pod(), nil},
		"terms with the highest weight": {
			pod().PrefersNodes(1, expr("disk", in, "ssd")).PrefersNodes(9, expr(zone, in, "a")).PrefersNodes(5, expr(zone, in, "b")),
			[][]capacity.Requirement{{a}},
		},
		"terms of equal weight are alternatives": {
			pod().PrefersNodes(9, expr(zone, in, "b")).PrefersNodes(9, expr(zone, in, "a")), [][]capacity.Requirement{{a}, {b}},
		},
		"preferences by node name are ignored": {
			pod().PrefersNodes(9, expr(corev1.LabelHostname, in, "n")).PrefersNodes(1, expr(zone, in, "a")), [][]capacity.Requirement{{a}},
		},
		"an empty term prefers nothing": {pod().PrefersNodes(9).PrefersNodes(1, expr(zone, in, "a")), [][]capacity.Requirement{{a}}},
		"terms beyond the limits are left out": {
			pod().PrefersNodes(9, expr("cores", "Gt", "many")).PrefersNodes(1, expr(zone, in, "a")), [][]capacity.Requirement{{a}},
		},
		"required node affinity is not a preference": {pod().NodeAffinity(expr(zone, in, "a")), nil},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, ProfileOfPod(tc.pod.Obj()).Preferences); diff != "" {
				t.Errorf("preferences (-want +got):\n%s", diff)
			}
		})
	}
}

// webSet is the set of the pods with app=web in the namespace ns. Requests store it, so it must not change.
const webSet = "c62f60abad12405d"

func TestPreferredAntiAffinityIsASoftSpread(t *testing.T) {
	pod := func() *builders.PodBuilder { return builders.Pod("ns", "p").Label("app", "web") }
	soft := Spread{TopologyKey: zone, MaxSkew: 1, WhenUnsatisfiable: corev1.ScheduleAnyway, Set: webSet}
	for name, tc := range map[string]struct {
		pod  *builders.PodBuilder
		want []Spread
	}{
		"to pods like itself":    {pod().PrefersApart(zone, "app", "web").PrefersApart(zone, "app", "web"), []Spread{soft}},
		"to other pods: ignored": {pod().PrefersApart(zone, "app", "db"), nil},
		"by host name":           {pod().PrefersApart(host, "app", "web"), []Spread{{TopologyKey: host, MaxSkew: 1, WhenUnsatisfiable: corev1.ScheduleAnyway, Set: webSet}}},
		"a constraint for the same key replaces it": {
			pod().PrefersApart(zone, "app", "web").Spread(zone, 3, corev1.DoNotSchedule),
			[]Spread{{TopologyKey: zone, MaxSkew: 3, WhenUnsatisfiable: corev1.DoNotSchedule, Set: webSet}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, ProfileOfPod(tc.pod.Obj()).Spread); diff != "" {
				t.Errorf("spread (-want +got):\n%s", diff)
			}
		})
	}
}

// A profile matches the same nodes as the scheduler, except by node fields.
func TestProfileMatchesTheNodesThatTheSchedulerMatches(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pod := genPod(t)
		labels := genLabels(t)
		node := builders.Node("new").Obj()
		node.Labels = labels
		want, _ := nodeaffinity.GetRequiredNodeAffinity(pod).Match(node)
		if got := ProfileOfPod(pod).MatchesLabels(labels); got != want {
			t.Fatalf("profile matches %v: %v, the scheduler says %v; profile %+v", labels, got, want, ProfileOfPod(pod))
		}
	})
}

func TestTolerationsOfAPod(t *testing.T) {
	seconds := int64(300)
	exists := corev1.TolerationOpExists
	noExecute := corev1.TaintEffectNoExecute
	for name, tc := range map[string]struct {
		in, want []corev1.Toleration
	}{
		"default tolerations are ignored": {
			in: []corev1.Toleration{
				{Key: corev1.TaintNodeNotReady, Operator: exists, Effect: noExecute, TolerationSeconds: &seconds},
				{Key: corev1.TaintNodeUnreachable, Operator: exists, Effect: noExecute, TolerationSeconds: &seconds},
			},
		},
		"tolerationSeconds are ignored": {
			in: []corev1.Toleration{
				{Key: "team", Operator: exists, Effect: noExecute, TolerationSeconds: &seconds},
			},
		},
		"no operator means Equal": {
			in:   []corev1.Toleration{{Key: "gpu", Value: "a"}, {Key: "gpu", Value: "a", Operator: corev1.TolerationOpEqual}},
			want: []corev1.Toleration{{Key: "gpu", Value: "a", Operator: corev1.TolerationOpEqual}},
		},
		"a toleration for all taints replaces the others": {
			in:   []corev1.Toleration{{Key: "gpu", Operator: exists}, {Operator: exists}},
			want: []corev1.Toleration{{Operator: exists}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := builders.Pod("ns", "p")
			for _, tol := range tc.in {
				b.Toleration(tol)
			}
			if diff := cmp.Diff(tc.want, ProfileOfPod(b.Obj()).Tolerations); diff != "" {
				t.Errorf("tolerations (-want +got):\n%s", diff)
			}
		})
	}
}

func TestHostPortsAreAntiAffinityByHostName(t *testing.T) {
	sets := func(p *builders.PodBuilder) []AntiAffinity { return ProfileOfPod(p.Obj()).AntiAffinity }
	one := sets(builders.Pod("a", "p").HostPort(80))
	if len(one) != 1 || one[0].TopologyKey != corev1.LabelHostname {
		t.Fatalf("got %+v, want one rule for each node", one)
	}
	if diff := cmp.Diff(one, sets(builders.Pod("b", "other").Requests("cpu", "1").HostPort(80))); diff != "" {
		t.Errorf("the same port of another kind of pod (-want +got):\n%s", diff)
	}
	for name, other := range map[string]*corev1.Pod{
		"another port": builders.Pod("a", "p").HostPort(81).Obj(),
		"another protocol": func() *corev1.Pod {
			p := builders.Pod("a", "p").HostPort(80).Obj()
			p.Spec.Containers[0].Ports[0].Protocol = corev1.ProtocolUDP
			return p
		}(),
		"a port of the pod's own": func() *corev1.Pod {
			p := builders.Pod("a", "p").HostPort(80).Obj()
			p.Spec.Containers[0].Ports[0].HostPort = 0
			return p
		}(),
	} {
		if got := ProfileOfPod(other).AntiAffinity; len(got) > 0 && got[0] == one[0] {
			t.Errorf("%s is in the way, too", name)
		}
	}

	t.Run("by a template, too", func(t *testing.T) {
		p := builders.Pod("a", "p").HostPort(80).Obj()
		p.Spec.HostNetwork = true
		p.Spec.Containers[0].Ports[0].HostPort = 0
		if diff := cmp.Diff(one, hostPortsOf(&p.Spec)); diff != "" {
			t.Errorf("a port in the host's network (-want +got):\n%s", diff)
		}
	})

	t.Run("and never more than a request can carry", func(t *testing.T) {
		p := builders.Pod("a", "p")
		for port := range int32(20) {
			p = p.HostPort(port + 1)
		}
		if n := len(sets(p)); n != maxAntiAffinity {
			t.Errorf("got %d rules, want %d", n, maxAntiAffinity)
		}
	})
}

func TestOnlyAntiAffinityToThePodsOwnLabelsCounts(t *testing.T) {
	pod := func() *builders.PodBuilder { return builders.Pod("shop", "p").Label("app", "web") }
	type affinityTerm = corev1.PodAffinityTerm
	every := &metav1.LabelSelector{}
	term := func(change func(*affinityTerm)) affinityTerm {
		t := corev1.PodAffinityTerm{
			TopologyKey:   corev1.LabelHostname,
			LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}},
		}
		change(&t)
		return t
	}
	for name, tc := range map[string]struct {
		term corev1.PodAffinityTerm
		want bool
	}{
		"own labels":                    {term(func(*affinityTerm) {}), true},
		"other labels":                  {term(func(t *affinityTerm) { t.LabelSelector.MatchLabels["app"] = "db" }), false},
		"no selector selects none":      {term(func(t *affinityTerm) { t.LabelSelector = nil }), false},
		"an empty selector selects all": {term(func(t *affinityTerm) { t.LabelSelector = every }), true},
		"own namespace by name":         {term(func(t *affinityTerm) { t.Namespaces = []string{"bank", "shop"} }), true},
		"other namespace by name":       {term(func(t *affinityTerm) { t.Namespaces = []string{"bank"} }), false},
		"every namespace":               {term(func(t *affinityTerm) { t.NamespaceSelector = every }), true},
		"own namespace by label": {term(func(t *affinityTerm) {
			t.NamespaceSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"kubernetes.io/metadata.name": "shop"}}
		}), true},
	} {
		t.Run(name, func(t *testing.T) {
			got := ProfileOfPod(pod().PodAntiAffinityTerm(tc.term).Obj()).AntiAffinity
			if (len(got) == 1) != tc.want {
				t.Errorf("anti-affinity %+v, wanted one: %v", got, tc.want)
			}
		})
	}

	set := func(namespace, app string) string {
		p := builders.Pod(namespace, "p").Label("app", app).PodAntiAffinity(corev1.LabelHostname, "app", app).Obj()
		return ProfileOfPod(p).AntiAffinity[0].Set
	}
	if one, other := set("shop", "web"), set("shop", "web"); one != other {
		t.Error("pods of one namespace and selector are in different sets")
	}
	if set("shop", "web") == set("bank", "web") || set("shop", "web") == set("shop", "db") {
		t.Error("pods of another namespace or selector are in the same set")
	}
}

func TestGroupOfAPod(t *testing.T) {
	pod := func() *builders.PodBuilder { return builders.Pod("ml", "trainer-0").Label("app", "trainer") }
	kueue := func() *builders.PodBuilder { return pod().Annotation(eviction.AnnotationRequiredTopology, rack) }
	for name, tc := range map[string]struct {
		pod  *builders.PodBuilder
		want *Group
	}{
		"none":               {pod(), nil},
		"Coscheduling":       {pod().PodGroup("gang"), &Group{Name: "ml/gang"}},
		"in-tree PodGroup":   {pod().SchedulingGroup("gang"), &Group{Name: "ml/gang"}},
		"affinity to others": {pod().PodAffinity(rack, "app", "cache"), nil},
		"Kueue, by its workload": {
			kueue().Annotation("kueue.x-k8s.io/workload", "job-trainer"),
			&Group{Name: "ml/workload/job-trainer", TopologyKey: rack},
		},
		"Kueue, by pod set": {
			kueue().Annotation("kueue.x-k8s.io/workload", "w").Label("kueue.x-k8s.io/podset", "launcher"),
			&Group{Name: "ml/workload/w/launcher", TopologyKey: rack},
		},
		"Kueue, pod sets kept together": {
			kueue().Annotation("kueue.x-k8s.io/workload", "w").Label("kueue.x-k8s.io/podset", "launcher").
				Annotation("kueue.x-k8s.io/podset-group-name", "all"),
			&Group{Name: "ml/workload/w/group/all", TopologyKey: rack},
		},
		"Kueue, by the job that owns the pod": {
			kueue().Owner("Job", "trainer"), &Group{Name: "ml/workload/job.trainer", TopologyKey: rack},
		},
		"a gang with Kueue's topology": {
			kueue().PodGroup("gang"), &Group{Name: "ml/gang", TopologyKey: rack},
		},
		"a gang with the topology of its affinity": {
			pod().PodGroup("gang").PodAffinity(zone, "app", "trainer"), &Group{Name: "ml/gang", TopologyKey: zone},
		},
		"several keys: the smallest domain": {
			pod().PodGroup("gang").PodAffinity(zone, "app", "trainer").PodAffinity(rack, "app", "trainer"),
			&Group{Name: "ml/gang", TopologyKey: rack},
		},
		"one node": {
			pod().PodGroup("gang").PodAffinity(corev1.LabelHostname, "app", "trainer"),
			&Group{Name: "ml/gang", TopologyKey: corev1.LabelHostname},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, ProfileOfPod(tc.pod.Obj()).Group); diff != "" {
				t.Errorf("group (-want +got):\n%s", diff)
			}
		})
	}

	t.Run("affinity alone makes a set of its own", func(t *testing.T) {
		group := func(name, app string) Group {
			return *ProfileOfPod(builders.Pod("ml", name).Label("app", app).PodAffinity(rack, "app", app).Obj()).Group
		}
		a := group("a-0", "a")
		b := group("b-0", "b")
		if a.TopologyKey != rack || a == b || a != group("a-1", "a") {
			t.Errorf("groups %+v and %+v: wanted rack, one for each selector, the same for its pods", a, b)
		}
	})
	t.Run("a long name is cut and stays unique", func(t *testing.T) {
		long := func(last string) string {
			job := make([]byte, 250)
			for i := range job {
				job[i] = 'x'
			}
			pod := kueue().Annotation("kueue.x-k8s.io/workload", string(job)+last).Label("kueue.x-k8s.io/podset", string(job))
			return ProfileOfPod(pod.Obj()).Group.Name
		}
		if a, b := long("a"), long("b"); len(a) > 317 || a == b {
			t.Errorf("names %q and %q: wanted at most 317 bytes, and different", a, b)
		}
	})
}

func TestPodAndItsRequestHaveTheSameProfile(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		profile := ProfileOfPod(genPod(t)).WithMinCount(rapid.Int32Range(0, 9).Draw(t, "minCount"))
		// Converted to JSON and back, like in the API server.
		data, err := json.Marshal(profile.RequestSpec())
		if err != nil {
			t.Fatal(err)
		}
		var spec fleetv1alpha1.CapacityRequestSpec
		if err := json.Unmarshal(data, &spec); err != nil {
			t.Fatal(err)
		}
		back := ProfileOfRequest(&spec)
		if diff := cmp.Diff(profile, back); diff != "" {
			t.Fatalf("profile of the pod and of its request (-pod +request):\n%s", diff)
		}
		if profile.ID() != back.ID() {
			t.Fatalf("ID %s of the pod, %s of its request", profile.ID(), back.ID())
		}
	})
}

func TestProfileDoesNotDependOnTheOrderOfListing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pod := genPod(t)
		a := ProfileOfPod(pod)
		b := ProfileOfPod(shuffled(t, pod))
		if diff := cmp.Diff(a, b); diff != "" {
			t.Fatalf("profile (-pod +shuffled pod):\n%s", diff)
		}
		if a.ID() != b.ID() {
			t.Fatalf("ID %s, of the shuffled pod %s", a.ID(), b.ID())
		}
	})
}

func TestCanonicalTwiceIsCanonicalOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := ProfileOfPod(genPod(t))
		p.Requirements = append(p.Requirements, capacity.Requirement{Key: rack, Operator: capacity.OperatorSame, Values: []string{"b", "a"}})
		once := p.Canonical()
		if diff := cmp.Diff(once, once.Canonical()); diff != "" {
			t.Fatalf("second time (-once +twice):\n%s", diff)
		}
	})
}

// IDs are stored: if this value changes, every autoscaler loses its allotments on upgrade.
func TestIDIsStable(t *testing.T) {
	p := ProfileOfPod(builders.Pod("ml", "p").Requests("cpu", "96", "nvidia.com/gpu", "8").Priority(1000000).
		NodeSelector(zone, "a").Tolerates("nvidia.com/gpu", corev1.TaintEffectNoSchedule).PodGroup("gang").
		Spread(zone, 1, corev1.DoNotSchedule).Obj())
	if got, want := p.ID(), "20cc230c7c73500c"; got != want {
		t.Errorf("ID() = %q, want %q", got, want)
	}
	p.Spread[0].Set = "" // as in the requests of earlier releases
	if got, want := p.ID(), "65f6472d49a0508e"; got != want {
		t.Errorf("without a set, ID() = %q, want %q", got, want)
	}
}

func TestIDIgnoresMinCountAndSame(t *testing.T) {
	p := ProfileOfPod(builders.Pod("ml", "p").Requests("cpu", "1").PodGroup("gang").PodAffinity(rack, "a", "b").
		Label("a", "b").Obj())
	if got := p.WithMinCount(64).ID(); got != p.ID() {
		t.Errorf("with the gang's minimum the ID is %s, without it %s", got, p.ID())
	}
	onTheWire := p
	onTheWire.Requirements = append(onTheWire.Requirements, capacity.Requirement{Key: rack, Operator: capacity.OperatorSame})
	if got := onTheWire.ID(); got != p.ID() {
		t.Errorf("with the Same requirement of its group the ID is %s, without it %s", got, p.ID())
	}
}

func TestDifferentNeedsHaveDifferentIDs(t *testing.T) {
	base := func() Profile {
		return ProfileOfPod(builders.Pod("ml", "p").Requests("cpu", "1").PodGroup("gang").NodeSelector(zone, "a").Obj())
	}
	seen := map[string]string{base().ID(): "the base"}
	for name, change := range map[string]func(*Profile){
		"requirement value":    func(p *Profile) { p.Requirements[0].Values = []string{"b"} },
		"requirement operator": func(p *Profile) { p.Requirements[0].Operator = capacity.OperatorNotIn },
		"alternative": func(p *Profile) {
			p.Alternatives = [][]capacity.Requirement{{{Key: "x", Operator: capacity.OperatorExists}}}
		},
		"preference": func(p *Profile) {
			p.Preferences = [][]capacity.Requirement{{{Key: "x", Operator: capacity.OperatorExists}}}
		},
		"lighter preference": func(p *Profile) {
			p.LighterPreferences = []Preference{{Weight: 1, Requirements: []capacity.Requirement{{Key: "x", Operator: capacity.OperatorExists}}}}
		},
		"order of terms": func(p *Profile) {
			p.OrderedTerms = [][]capacity.Requirement{{{Key: "x", Operator: capacity.OperatorExists}}, {{Key: "y", Operator: capacity.OperatorExists}}}
		},
		"reverse order of terms": func(p *Profile) {
			p.OrderedTerms = [][]capacity.Requirement{{{Key: "y", Operator: capacity.OperatorExists}}, {{Key: "x", Operator: capacity.OperatorExists}}}
		},
		"preference's key": func(p *Profile) {
			p.Preferences = [][]capacity.Requirement{{{Key: "y", Operator: capacity.OperatorExists}}}
		},
		"resources":           func(p *Profile) { p.Resources["cpu"]++ },
		"another resource":    func(p *Profile) { p.Resources["memory"] = 1 },
		"priority":            func(p *Profile) { p.Priority++ },
		"spread":              func(p *Profile) { p.Spread = []Spread{{TopologyKey: zone, MaxSkew: 1}} },
		"spread's skew":       func(p *Profile) { p.Spread = []Spread{{TopologyKey: zone, MaxSkew: 2}} },
		"toleration":          func(p *Profile) { p.Tolerations = []corev1.Toleration{{Key: "gpu"}} },
		"anti-affinity":       func(p *Profile) { p.AntiAffinity = []AntiAffinity{{TopologyKey: zone}} },
		"anti-affinity's set": func(p *Profile) { p.AntiAffinity = []AntiAffinity{{TopologyKey: zone, Set: "s"}} },
		"group":               func(p *Profile) { p.Group.Name = "ml/other" },
		"group's topology":    func(p *Profile) { p.Group.TopologyKey = rack },
		"no group":            func(p *Profile) { p.Group = nil },
		"Same among values": func(p *Profile) {
			p.Requirements = append(p.Requirements, capacity.Requirement{Key: rack, Operator: capacity.OperatorSame, Values: []string{"r"}})
		},
	} {
		p := base()
		change(&p)
		if other, ok := seen[p.ID()]; ok {
			t.Errorf("%s: the ID is that of %s", name, other)
		}
		seen[p.ID()] = name
	}
}

func TestRequirementsOfAVolumeApplyToEveryAlternative(t *testing.T) {
	p := ProfileOfPod(builders.Pod("ns", "p").
		NodeAffinity(builders.NodeExpr("disk", corev1.NodeSelectorOpIn, "ssd")).
		NodeAffinity(builders.NodeExpr("gpu", corev1.NodeSelectorOpExists)).Obj())
	p = p.WithRequirements(capacity.Requirement{Key: zone, Operator: capacity.OperatorIn, Values: []string{"a"}})
	for _, tc := range []struct {
		labels map[string]string
		want   bool
	}{
		{map[string]string{"disk": "ssd", zone: "a"}, true},
		{map[string]string{"gpu": "", zone: "a"}, true},
		{map[string]string{"disk": "ssd", zone: "b"}, false},
		{map[string]string{"gpu": ""}, false},
	} {
		if got := p.MatchesLabels(tc.labels); got != tc.want {
			t.Errorf("matches %v: %v, want %v", tc.labels, got, tc.want)
		}
	}
}

func TestAlternativesBeyondTheLimitAreLeftOut(t *testing.T) {
	b := builders.Pod("ns", "p")
	for i := range 40 {
		b.NodeAffinity(builders.NodeExpr(zone, corev1.NodeSelectorOpIn, string(rune('A'+i))))
	}
	if got := len(ProfileOfPod(b.Obj()).Alternatives); got != 16 {
		t.Errorf("%d alternatives, want the 16 that the schema admits", got)
	}
}

// Requests that users write often have no tolerations.
func TestUserRequestsTolerateTheirDevices(t *testing.T) {
	gpu := []corev1.Taint{{Key: "nvidia.com/gpu", Effect: corev1.TaintEffectNoSchedule}}
	cr := builders.CapacityRequest("ns", "cr").Requests("cpu", "96", "nvidia.com/gpu", "8").Obj()
	for label, want := range map[string]bool{"team": true, fleetv1alpha1.LabelPodUID: false} {
		cr.Labels = map[string]string{label: "x"}
		p, err := ProfileOf(cr)
		if err != nil {
			t.Fatal(err)
		}
		if got := Tolerates(p.Tolerations, gpu); got != want {
			t.Errorf("label %q: tolerates %v, want %v", label, got, want)
		}
	}
}
