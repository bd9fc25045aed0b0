package podneeds

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// Markers in API types cannot use constants, so the schema repeats the limits.
func TestLimitsEqualTheSchema(t *testing.T) {
	data, err := os.ReadFile(filepath.Join("..", "..", "..", "manifests", "chart", "crd", "fleet.lucy.sh_capacityrequests.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var crd apiextensionsv1.CustomResourceDefinition
	if err := yaml.UnmarshalStrict(data, &crd); err != nil {
		t.Fatal(err)
	}
	spec := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
	at := func(path string) *apiextensionsv1.JSONSchemaProps {
		s := &spec
		for _, name := range strings.Split(path, ".") {
			if s.Items != nil {
				s = s.Items.Schema
			}
			next, found := s.Properties[name]
			if !found {
				t.Fatalf("the schema has no %s", path)
			}
			s = &next
		}
		return s
	}
	is := func(path string, got *int64, want int64) {
		t.Helper()
		if got == nil || *got != want {
			t.Errorf("%s: the schema allows %v, and package podneeds %d", path, got, want)
		}
	}
	for path, want := range map[string]int64{
		"requirements": maxRequirements, "requirements.values": maxValues, "alternatives": maxAlternatives,
		"orderedTerms": maxAlternatives, "lighterPreferences": maxAlternatives, "lighterPreferences.requirements": maxRequirements,
		"preferences": maxAlternatives, "preferences.requirements": maxRequirements,
		"alternatives.requirements": maxRequirements, "alternatives.requirements.values": maxValues,
		"topologySpread": maxSpread, "tolerations": maxTolerations, "antiAffinity": maxAntiAffinity,
		"joins": maxTerms, "avoids": maxTerms, "exclusions": maxExclusions, "exclusions.offerings": maxRefusedOfferings,
		"exclusions.requirements": maxRefusedRequirements,
	} {
		is(path, at(path).MaxItems, want)
	}
	for path, want := range map[string]int64{
		"requirements.key": maxName, "alternatives.requirements.key": maxName, "topologySpread.topologyKey": maxName,
		"antiAffinity.topologyKey": maxName, "antiAffinity.set": maxValue, "group.name": maxName, "group.topologyKey": maxName,
		"topologySpread.set": maxValue, "joins.topologyKey": maxName, "joins.set": maxValue,
	} {
		is(path, at(path).MaxLength, want)
	}
	is("requirements.values[]", at("requirements.values").Items.Schema.MaxLength, maxValue)
	is("resources.requests", at("resources.requests").MaxProperties, maxResources)
}

// attack returns a roll-up with one pod of the namespace "victim".
func attack(t *testing.T) *Rollup {
	t.Helper()
	r := NewRollup()
	if err := r.UpsertRequest(builders.CapacityRequest("victim", "needs").Requests("cpu", "7").Obj()); err != nil {
		t.Fatal(err)
	}
	return r
}

// expectVictim checks that the need of the namespace "victim" is unchanged.
func expectVictim(t *testing.T, s Snapshot) {
	t.Helper()
	for _, n := range s.Needs {
		if n.Profile.Resources["cpu"] == 7000 && n.Count == 1 {
			return
		}
	}
	t.Errorf("the other namespace's need is not among the %d rows", len(s.Needs))
}

func TestAnInvalidRequestDoesNotAffectOthers(t *testing.T) {
	for name, tc := range map[string]struct {
		spoil func(*fleetv1alpha1.CapacityRequestSpec)
		want  string
	}{
		"unknown toleration operator": {func(s *fleetv1alpha1.CapacityRequestSpec) {
			s.Tolerations = []corev1.Toleration{{Key: "a", Operator: "Like"}}
		}, `tolerations[0].operator: "Like"`},
		"unknown toleration effect": {func(s *fleetv1alpha1.CapacityRequestSpec) {
			s.Tolerations = []corev1.Toleration{{Key: "a", Operator: "Exists", Effect: "Never"}}
		}, `tolerations[0].effect: "Never"`},
		"empty resource name": {func(s *fleetv1alpha1.CapacityRequestSpec) {
			s.Resources.Requests = fleetv1alpha1.ResourceList(builders.Resources("", "1"))
		}, `resources: "": must not be empty`},
		"key of 2,000 characters": {func(s *fleetv1alpha1.CapacityRequestSpec) {
			s.Requirements = []fleetv1alpha1.NodeSelectorRequirement{{Key: strings.Repeat("k", 2000), Operator: "Exists"}}
		}, `requirements[0].key: "kkkk`},
		"group of 317 emoji": {func(s *fleetv1alpha1.CapacityRequestSpec) {
			s.Group = &fleetv1alpha1.Group{Name: "attacker/" + strings.Repeat("🚀", 308)}
		}, "group.name: "},
		"1.3 MB": {func(s *fleetv1alpha1.CapacityRequestSpec) {
			set := fleetv1alpha1.RequirementSet{}
			for i := range 64 {
				r := fleetv1alpha1.NodeSelectorRequirement{Key: fmt.Sprint("k", i), Operator: "In"}
				for j := range 20 {
					r.Values = append(r.Values, fmt.Sprintf("%063d", j))
				}
				set.Requirements = append(set.Requirements, r)
			}
			for range 16 {
				s.Alternatives = append(s.Alternatives, set)
			}
		}, "must be at most 65536"},
		"values that are too many together": {func(s *fleetv1alpha1.CapacityRequestSpec) {
			for i := range 2 {
				r := fleetv1alpha1.NodeSelectorRequirement{Key: "k", Operator: "NotIn"}
				for j := range 200 {
					r.Values = append(r.Values, fmt.Sprint(i, "-", j))
				}
				s.Requirements = append(s.Requirements, r)
			}
		}, "requirements[0].values: 400 entries"},
		"a text that is not UTF-8": {func(s *fleetv1alpha1.CapacityRequestSpec) {
			s.Requirements = []fleetv1alpha1.NodeSelectorRequirement{{Key: "k", Operator: "In", Values: []string{"\xff"}}}
		}, `requirements[0].values[0]: "\xff"`},
	} {
		t.Run(name, func(t *testing.T) {
			r := attack(t)
			cr := builders.CapacityRequest("attacker", "bad").Requests("cpu", "1").Obj()
			tc.spoil(&cr.Spec)
			err := r.UpsertRequest(cr)
			if e := (&FieldError{}); !errors.As(err, &e) || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("error %v, want a FieldError with %s", err, tc.want)
			}
			s := r.Snapshot()
			expectVictim(t, s)
			if len(s.Needs) != 1 || r.Counted(types.NamespacedName{Namespace: "attacker", Name: "bad"}) {
				t.Errorf("%d rows: the invalid request counts", len(s.Needs))
			}
			if err := r.UpsertRequest(builders.CapacityRequest("attacker", "bad").Requests("cpu", "1").Obj()); err != nil {
				t.Fatal(err)
			}
			if n := len(r.Snapshot().Needs); n != 2 {
				t.Errorf("%d rows after the request was mended, want 2", n)
			}
		})
	}
}

func TestANamespaceHasAShareOfTheRollUp(t *testing.T) {
	r := attack(t)
	shape := func(ns string, i int) error {
		return r.UpsertRequest(builders.CapacityRequest(ns, fmt.Sprint("cr-", i)).Requests("memory", fmt.Sprint(1+i)).
			Priority(math.MaxInt32).Obj())
	}
	for i := range 3 * MaxNeedsSize / minSize / 2 {
		if err := shape("attacker", i); err != nil {
			t.Fatal(err)
		}
	}
	s := r.Snapshot()
	expectVictim(t, s)
	if want := 1 + MaxNeedsSize/minSize/namespaceShare; len(s.Needs) != want {
		t.Errorf("%d rows, want %d", len(s.Needs), want)
	}
	if s.Omitted["victim"] != 0 || s.Omitted["attacker"] != 3*MaxNeedsSize/minSize/2-MaxNeedsSize/minSize/namespaceShare {
		t.Errorf("rows left out: %v", s.Omitted)
	}
	// Namespaces that exceed their share do not affect the others.
	for _, ns := range []string{"second", "third"} {
		for i := range MaxNeedsSize / minSize {
			if err := r.UpsertRequest(builders.CapacityRequest(ns, fmt.Sprint("cr-", i)).
				Requests("memory", "1", ns, fmt.Sprint(1+i)).Obj()); err != nil {
				t.Fatal(err)
			}
		}
	}
	s = r.Snapshot()
	expectVictim(t, s)
	size := 0
	for _, n := range s.Needs {
		size += n.Profile.Size()
	}
	if size > MaxNeedsSize || size < MaxNeedsSize*99/100 {
		t.Errorf("the rows take %d bytes, want nearly %d", size, MaxNeedsSize)
	}
	if s.Omitted["second"] != s.Omitted["third"] || s.Omitted["second"] == 0 {
		t.Errorf("rows left out: %v, want equally many of equal namespaces", s.Omitted)
	}
}

func TestRowsWithRunningPodsAreOmittedLast(t *testing.T) {
	r := attack(t)
	r.UpsertNode(builders.Node("n").Machine("m").Obj())
	if err := r.UpsertPod(builders.Pod("attacker", "runs").Requests("cpu", "3").Node("n").Obj()); err != nil {
		t.Fatal(err)
	}
	for i := range MaxNeedsSize / minSize {
		pod := builders.Pod("attacker", fmt.Sprint("p-", i)).Requests("memory", fmt.Sprint(1+i)).Priority(1000).Obj()
		if err := errors.Join(r.UpsertPod(pod), r.UpsertRequest(builders.CapacityRequest("attacker", pod.Name).For(pod).
			Spec(ProfileOfPod(pod).RequestSpec()).Obj())); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range r.Snapshot().Needs {
		if n.Profile.Resources["cpu"] == 3000 {
			return
		}
	}
	t.Error("the demand of a running pod is left out, and its node would be given back")
}

func TestOwnerReferencesToOtherNamespacesAreIgnored(t *testing.T) {
	pod := builders.Pod("victim", "p").UID("known-to-all").Requests("cpu", "7").Obj()
	r := NewRollup()
	if err := errors.Join(r.UpsertPod(pod),
		r.UpsertRequest(builders.CapacityRequest("victim", "p").For(pod).Spec(ProfileOfPod(pod).RequestSpec()).Obj()),
		r.UpsertRequest(builders.CapacityRequest("attacker", "p").For(pod).Requests("cpu", "1m").Obj())); err != nil {
		t.Fatal(err)
	}
	s := r.Snapshot()
	expectVictim(t, s)
	if len(s.Needs) != 1 {
		t.Errorf("%d rows, want the one of the pod's own request", len(s.Needs))
	}
}

func TestGroupNamesIncludeTheNamespace(t *testing.T) {
	for _, tc := range []struct{ name, want string }{
		{"victim/train", "attacker/victim/train"},
		{"train", "attacker/train"},
		{"attacker/train", "attacker/train"},
		{"attackers/train", "attacker/attackers/train"},
	} {
		p, err := ProfileOf(builders.CapacityRequest("attacker", "a").Group(tc.name, 64, "").Obj())
		if err != nil || p.Group.Name != tc.want {
			t.Errorf("%q becomes %+v, %v, want %q", tc.name, p.Group, err, tc.want)
		}
	}
	// A long name is cut between two UTF-8 characters.
	pod := builders.Pod("ns", "p").Annotation(eviction.AnnotationRequiredTopology, rack).
		Annotation(annotationKueueWorkload, strings.Repeat("🚀", 300)).Obj()
	if p := ProfileOfPod(pod); p.Check() != nil || p.Group.Name != strings.ToValidUTF8(p.Group.Name, "?") {
		t.Errorf("group %q: %v", p.Group.Name, p.Check())
	}
}

// Parsing these quantities or calculating with them would take hours.
func TestHugeExponentsCostNothing(t *testing.T) {
	for text, want := range map[string]int64{
		"1e999999999": math.MaxInt64, "9E99999999999999999999": math.MaxInt64, "1e-999999999": 1, "0e999999999": 0, "1e3": 1e3,
		"1E": 1e18, "1Ei": 1 << 60,
	} {
		r, err := capacity.ParseResources(map[string]string{"memory": text})
		if err != nil || r["memory"] != want {
			t.Errorf("%s is read as %d, %v, want %d", text, r["memory"], err, want)
		}
		var list fleetv1alpha1.ResourceList
		if err := list.UnmarshalJSON([]byte(`{"memory":"` + text + `"}`)); err != nil {
			t.Fatal(err)
		}
		if got := capacity.ResourcesOf(corev1.ResourceList(list)); got["memory"] != want {
			t.Errorf("%s is read from JSON as %d, want %d", text, got["memory"], want)
		}
	}
	pod := builders.Pod("ns", "p").Requests("cpu", "1e999999999", "memory", "1Gi").Sidecar("cpu", "1e99999999").
		Container("cpu", "100m").Obj()
	want := capacity.Resources{"cpu": math.MaxInt64, "memory": 1 << 30}
	if got := ProfileOfPod(pod).Resources; !got.Fits(want) || !want.Fits(got) {
		t.Errorf("the pod asks for %v, want %v", got, want)
	}
}

func daemonPods(t *testing.T, r *Rollup, n int, cpu string) {
	t.Helper()
	for i := range n {
		if err := r.UpsertPod(builders.Pod("ns", fmt.Sprintf("agent-%s-%d", cpu, i)).Daemon("agent").Requests("cpu", cpu).
			Node(fmt.Sprint("n", i)).Obj()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestADaemonSetReservesWhatItsPodsRequest(t *testing.T) {
	for name, tc := range map[string]struct {
		desired int32
		pods    map[string]int     // by request
		want    capacity.Resources // nil: the DaemonSet does not count
	}{
		"for no node yet":                              {0, nil, capacity.Resources{"cpu": 100_000_000}},
		"a quota refuses every pod":                    {10, nil, nil},
		"a quota admits one":                           {10, map[string]int{"100000": 1}, nil},
		"all run":                                      {10, map[string]int{"100000": 10}, capacity.Resources{"cpu": 100_000_000}},
		"half run, the others come":                    {10, map[string]int{"100000": 5}, capacity.Resources{"cpu": 100_000_000}},
		"an update to a template that a quota refuses": {10, map[string]int{"1": 9}, capacity.Resources{"cpu": 1000}},
		"an update under way":                          {10, map[string]int{"1": 6, "2": 4}, capacity.Resources{"cpu": 1000}},
	} {
		for _, podsFirst := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", pods first: ", podsFirst), func(t *testing.T) {
				r := NewRollup()
				pods := func() {
					for cpu, n := range tc.pods {
						daemonPods(t, r, n, cpu)
					}
				}
				if podsFirst {
					pods()
				}
				ds := builders.DaemonSet("ns", "agent").Requests("cpu", "100000").Obj()
				ds.Status.DesiredNumberScheduled = tc.desired
				if err := r.UpsertDaemonSet(ds); err != nil {
					t.Fatal(err)
				}
				if !podsFirst {
					pods()
				}
				daemons := r.Snapshot().Daemons
				switch {
				case tc.want == nil && len(daemons) > 0:
					t.Errorf("the DaemonSet counts: %v", daemons)
				case tc.want != nil && (len(daemons) != 1 || !daemons[0].Resources.Fits(tc.want) || !tc.want.Fits(daemons[0].Resources)):
					t.Errorf("daemons %v, want one with %v", daemons, tc.want)
				}
				for key := range r.pods {
					r.DeletePod(key)
				}
				r.DeleteDaemonSet(types.NamespacedName{Namespace: "ns", Name: "agent"})
				expectEmpty(t, r)
			})
		}
	}
}

func TestADaemonSetReservesWhatItsOwnBoundPodsRequest(t *testing.T) {
	r := NewRollup()
	for _, name := range []string{"agent", "huge"} {
		ds := builders.DaemonSet("ns", name).Requests("cpu", "1").Obj()
		ds.Status.DesiredNumberScheduled = 2
		if err := r.UpsertDaemonSet(ds); err != nil {
			t.Fatal(err)
		}
	}
	daemonPods(t, r, 2, "1")
	for i := range 5 {
		many := builders.Pod("ns", fmt.Sprint("many-", i)).Daemon("agent").Node("n")
		for j := range maxResources + 1 {
			many.Requests(fmt.Sprint("example.com/", j), "1")
		}
		if err := errors.Join(r.UpsertPod(many.Obj()),
			r.UpsertPod(builders.Pod("ns", fmt.Sprint("pending-", i)).Daemon("huge").Requests("cpu", "100000").Obj()),
			r.UpsertPod(builders.Pod("attacker", fmt.Sprint("p-", i)).Daemon("agent").Requests("cpu", "100000").Node("n").Obj())); err != nil {
			t.Fatal(err)
		}
	}
	daemons := r.Snapshot().Daemons
	if len(daemons) != 1 || len(daemons[0].Resources) != 1 || daemons[0].Resources["cpu"] != 1000 {
		t.Errorf("daemons %v, want the one whose pods run, with 1 CPU", daemons)
	}
}

func TestADaemonSetHasTheHostPortsOfItsPods(t *testing.T) {
	port := func(ports ...int32) []AntiAffinity {
		p := builders.Pod("ns", "p")
		for _, n := range ports {
			p.HostPort(n)
		}
		return ProfileOfPod(p.Obj()).AntiAffinity
	}
	many := make([]int32, maxAntiAffinity+1)
	for i := range many {
		many[i] = int32(i + 1)
	}
	for name, tc := range map[string]struct {
		template, pods []int32
		running        int
		want           []AntiAffinity
	}{
		"by its template, for no node yet":  {template: []int32{443, 80}, want: port(80, 443)},
		"by its pods, as an update is late": {template: []int32{81}, pods: []int32{80}, running: 3, want: port(80)},
		"none":                              {template: []int32{80}, running: 3},
	} {
		t.Run(name, func(t *testing.T) {
			r := NewRollup()
			ds := builders.DaemonSet("ns", "agent").Template(func(b *builders.PodBuilder) {
				for _, n := range tc.template {
					b.HostPort(n)
				}
			}).Obj()
			ds.Status.DesiredNumberScheduled = int32(tc.running)
			if err := r.UpsertDaemonSet(ds); err != nil {
				t.Fatal(err)
			}
			for i := range tc.running {
				p := builders.Pod("ns", fmt.Sprint("agent-", i)).Daemon("agent").Node(fmt.Sprint("n", i))
				for _, n := range tc.pods {
					p.HostPort(n)
				}
				if err := r.UpsertPod(p.Obj()); err != nil {
					t.Fatal(err)
				}
			}
			if got := r.Snapshot().Daemons; len(got) != 1 || !slices.Equal(got[0].AntiAffinity, tc.want) {
				t.Errorf("daemons %v, want one with %v", got, tc.want)
			}
		})
	}
	ds := builders.DaemonSet("ns", "agent").Template(func(b *builders.PodBuilder) {
		for _, n := range many {
			b.HostPort(n)
		}
	}).Obj()
	if d := DaemonOf(ds); len(d.AntiAffinity) != maxAntiAffinity || d.Check() != nil {
		t.Errorf("a DaemonSet of %d ports has %d: %v", len(many), len(d.AntiAffinity), d.Check())
	}
}

// Users may create DaemonSets for nodes that do not exist yet, or for a few nodes.
func TestADaemonSetIsExpectedUntilSomeNodesRunIt(t *testing.T) {
	for name, tc := range map[string]struct {
		desired, pods int32
		expected      bool
	}{
		"for no node yet": {0, 0, true},
		"for one node":    {1, 1, true},
		"for three nodes": {3, 3, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := NewRollup()
			ds := builders.DaemonSet("ns", "agent").Requests("cpu", "1").Obj()
			ds.Status.DesiredNumberScheduled = tc.desired
			if err := r.UpsertDaemonSet(ds); err != nil {
				t.Fatal(err)
			}
			daemonPods(t, r, int(tc.pods), "1")
			if got := r.Snapshot().Daemons; len(got) != 1 || got[0].Expected != tc.expected {
				t.Errorf("daemons %v, want one with Expected %v", got, tc.expected)
			}
		})
	}
}

func TestDaemonSetsBeyondTheLimitAreOmittedAndReported(t *testing.T) {
	const share = MaxDaemonsSize / minSize / namespaceShare
	r := NewRollup()
	for i := range share + 3 {
		err := r.UpsertDaemonSet(builders.DaemonSet("system", fmt.Sprint("d", i)).Obj())
		if err != nil {
			t.Fatal(err)
		}
	}
	s := r.Snapshot()
	if len(s.Daemons) != share {
		t.Errorf("%d DaemonSets, want %d", len(s.Daemons), share)
	}
	checkExceeded(t, s, "daemons: 3 DaemonSets are omitted")
}
