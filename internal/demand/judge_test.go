package demand

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// table is a cache by name.
type table[T any] map[string]*T

func (m table[T]) get(name string) (*T, error) {
	if obj, ok := m[name]; ok {
		return obj, nil
	}
	return nil, apierrors.NewNotFound(schema.GroupResource{}, name)
}

func storage(claims table[corev1.PersistentVolumeClaim], volumes table[corev1.PersistentVolume],
	classes table[storagev1.StorageClass]) Volumes {
	return Volumes{
		Claim:  func(_, name string) (*corev1.PersistentVolumeClaim, error) { return claims.get(name) },
		Volume: volumes.get,
		Class:  classes.get,
	}
}

func mounts(claim string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: "v", VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim},
		}})
	}
}

func claimOn(volume, class string) *corev1.PersistentVolumeClaim {
	c := &corev1.PersistentVolumeClaim{}
	c.Spec.VolumeName = volume
	if class != "" {
		c.Spec.StorageClassName = &class
	}
	return c
}

func annotated(c *corev1.PersistentVolumeClaim, key, value string) *corev1.PersistentVolumeClaim {
	metav1.SetMetaDataAnnotation(&c.ObjectMeta, key, value)
	return c
}

func in(key string, values ...string) capacity.Requirement {
	return capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: values}
}

func TestVolumesOf(t *testing.T) {
	waits := storagev1.VolumeBindingWaitForFirstConsumer
	affinity := func(terms ...corev1.NodeSelectorTerm) *corev1.PersistentVolume {
		v := &corev1.PersistentVolume{}
		v.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: terms}}
		return v
	}
	term := func(key string, values ...string) corev1.NodeSelectorTerm {
		return corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{
			Key: key, Operator: corev1.NodeSelectorOpIn, Values: values,
		}}}
	}
	delayed := func(topologies ...string) *storagev1.StorageClass {
		class := &storagev1.StorageClass{VolumeBindingMode: &waits}
		for _, topology := range topologies {
			var term corev1.TopologySelectorTerm
			for pair := range strings.SplitSeq(topology, ",") {
				if key, value, ok := strings.Cut(pair, "="); ok {
					term.MatchLabelExpressions = append(term.MatchLabelExpressions,
						corev1.TopologySelectorLabelRequirement{Key: key, Values: []string{value}})
				}
			}
			class.AllowedTopologies = append(class.AllowedTopologies, term)
		}
		return class
	}
	labelled := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{
		Labels: map[string]string{corev1.LabelTopologyZone: "a__b"},
	}}
	now := metav1.Now()
	terminating := claimOn("", "")
	terminating.DeletionTimestamp = &now
	v := storage(
		table[corev1.PersistentVolumeClaim]{
			"bound": claimOn("zonal", ""), "either": claimOn("either", ""), "mixed": claimOn("mixed", ""),
			"labelled": claimOn("labelled", ""), "lost": claimOn("gone", ""), "late": claimOn("", "late"),
			"late-in-a": claimOn("", "late-in-a"), "immediate": claimOn("", "immediate"), "classless": claimOn("", ""),
			"terminating": terminating, "named": claimOn("named", ""), "old": claimOn("old", ""),
			"late-in-either": claimOn("", "late-in-either"), "late-in-pairs": claimOn("", "late-in-pairs"),
			"late-anywhere": claimOn("", "late-anywhere"),
			"old-class":     annotated(claimOn("", ""), corev1.BetaStorageClassAnnotation, "late-in-a"),
			"on-its-way":    annotated(claimOn("", "late"), "volume.kubernetes.io/selected-node", "n"),
		},
		table[corev1.PersistentVolume]{
			"zonal": affinity(term("zone", "a")), "either": affinity(term("zone", "a"), term("zone", "b")),
			"mixed": affinity(term("zone", "a"), term("rack", "b")), "labelled": labelled,
			"named": affinity(corev1.NodeSelectorTerm{MatchFields: term("metadata.name", "n").MatchExpressions}),
			"old": {ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{
				corev1.LabelFailureDomainBetaZone: "a", corev1.LabelFailureDomainBetaRegion: "r",
			}}},
		},
		table[storagev1.StorageClass]{
			"immediate": {}, "late": {VolumeBindingMode: &waits},
			"late-in-a":      delayed("zone=a"),
			"late-in-either": delayed("zone=a", "zone=b"),
			"late-in-pairs":  delayed("zone=a,rack=1", "zone=b,rack=2"),
			"late-anywhere":  delayed("zone=a", ""),
		},
	)
	for claim, want := range map[string]podneeds.Volume{
		"bound":  {State: podneeds.VolumeBound, Requirements: []capacity.Requirement{in("zone", "a")}},
		"either": {State: podneeds.VolumeBound, Requirements: []capacity.Requirement{in("zone", "a", "b")}},
		"mixed":  {State: podneeds.VolumeBound, AnyOf: [][]capacity.Requirement{{in("zone", "a")}, {in("rack", "b")}}},
		"named":  {State: podneeds.VolumeBound, Requirements: []capacity.Requirement{in("metadata.name", "n")}},
		"old": {State: podneeds.VolumeBound, Requirements: []capacity.Requirement{
			in(corev1.LabelTopologyZone, "a"), in(corev1.LabelTopologyRegion, "r"),
		}},
		"late-in-either": {State: podneeds.VolumeDelayed, Requirements: []capacity.Requirement{in("zone", "a", "b")}},
		"late-in-pairs": {State: podneeds.VolumeDelayed, AnyOf: [][]capacity.Requirement{
			{in("zone", "a"), in("rack", "1")}, {in("zone", "b"), in("rack", "2")},
		}},
		"late-anywhere": {State: podneeds.VolumeDelayed},
		"old-class":     {State: podneeds.VolumeDelayed, Requirements: []capacity.Requirement{in("zone", "a")}},
		"on-its-way":    {State: podneeds.VolumeProvisioning},
		"labelled":      {State: podneeds.VolumeBound, Requirements: []capacity.Requirement{in(corev1.LabelTopologyZone, "a", "b")}},
		"lost":          {State: podneeds.VolumeLost},
		"late":          {State: podneeds.VolumeDelayed},
		"late-in-a":     {State: podneeds.VolumeDelayed, Requirements: []capacity.Requirement{in("zone", "a")}},
		"immediate":     {State: podneeds.VolumeUnbound},
		"classless":     {State: podneeds.VolumeUnbound},
		"terminating":   {State: podneeds.VolumeTerminating},
		"absent":        {State: podneeds.VolumeNoClaim},
	} {
		want.Claim = claim
		if diff := cmp.Diff([]podneeds.Volume{want}, v.Of(pod("p", mounts(claim)))); diff != "" {
			t.Errorf("claim %s (-want +got):\n%s", claim, diff)
		}
	}

	t.Run("the profile has the volume's zone", func(t *testing.T) {
		got := (&Judge{Volumes: v}).Profile(pod("p", mounts("bound"))).Requirements
		if diff := cmp.Diff([]capacity.Requirement{in("zone", "a")}, got); diff != "" {
			t.Errorf("requirements (-want +got):\n%s", diff)
		}
	})
}

func TestJudge(t *testing.T) {
	now := time.Unix(10_000, 0)
	template := func(name string, age time.Duration) *fleetv1alpha1.AvailableCapacity {
		ac := &fleetv1alpha1.AvailableCapacity{ObjectMeta: metav1.ObjectMeta{Name: name}}
		ac.Spec.NodeTemplate.Taints = []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}
		if age > 0 {
			at := metav1.NewTime(now.Add(-age))
			ac.Status.ObservedTime = &at
		}
		return ac
	}
	affinityTo := func(app, topology string, own bool) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			if own {
				p.Labels = map[string]string{"app": app}
			}
			p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{
				RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
					TopologyKey: topology, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}},
				}},
			}}
		}
	}
	running := func(name, app string, change ...func(*corev1.Pod)) *corev1.Pod {
		p := pod(name, change...)
		p.Labels = map[string]string{"app": app}
		p.Spec.NodeName = "n"
		return p
	}
	pending := func(name, app string) *corev1.Pod { return builders.Pod("ns", name).Label("app", app).Obj() }
	agent := builders.DaemonSet("ns", "agent").Template(func(b *builders.PodBuilder) { b.Label("app", "agent") }).Obj()
	single := claimOn("v", "")
	single.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOncePod}
	volumes := storage(table[corev1.PersistentVolumeClaim]{"single": single},
		table[corev1.PersistentVolume]{"v": {}}, nil)
	names := func(claim string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "c", ResourceClaimName: &claim}}
		}
	}

	for _, c := range []struct {
		name      string
		pod       *corev1.Pod
		others    []*corev1.Pod
		templates []*fleetv1alpha1.AvailableCapacity
		want      string
	}{
		{name: "a plain pod", pod: pod("p"), want: podneeds.ReasonNewNodeHelps},
		{
			name: "a fresh template is evidence", pod: pod("p"), want: podneeds.ReasonNoOfferingTolerated,
			templates: []*fleetv1alpha1.AvailableCapacity{template("a", time.Minute)},
		},
		{
			name: "a template without a time is evidence", pod: pod("p"), want: podneeds.ReasonNoOfferingTolerated,
			templates: []*fleetv1alpha1.AvailableCapacity{template("a", 0)},
		},
		{
			name: "an old template makes the others no evidence", pod: pod("p"), want: podneeds.ReasonNewNodeHelps,
			templates: []*fleetv1alpha1.AvailableCapacity{template("a", time.Minute), template("b", time.Hour)},
		},
		{
			name: "affinity to pods that do not run", pod: pod("p", affinityTo("db", corev1.LabelTopologyZone, false)),
			want: podneeds.ReasonNoMatchingPods,
		},
		{
			name: "affinity to pods that run", pod: pod("p", affinityTo("db", corev1.LabelTopologyZone, false)),
			others: []*corev1.Pod{running("db-0", "db")}, want: podneeds.ReasonNewNodeHelps,
		},
		{
			name: "affinity to itself", pod: pod("p", affinityTo("web", corev1.LabelTopologyZone, true)),
			want: podneeds.ReasonNewNodeHelps,
		},
		{
			name: "affinity to one node with pods that run", pod: pod("p", affinityTo("web", corev1.LabelHostname, true)),
			others: []*corev1.Pod{running("web-0", "web")}, want: podneeds.ReasonTiedToPods,
		},
		{
			name: "affinity to pods that are pending", pod: pod("p", affinityTo("db", corev1.LabelHostname, false)),
			others: []*corev1.Pod{running("db-0", "db"), pending("db-1", "db")}, want: podneeds.ReasonNewNodeHelps,
		},
		{
			name: "affinity to the node of other pods", pod: pod("p", affinityTo("db", corev1.LabelHostname, false)),
			others: []*corev1.Pod{running("db-0", "db")}, want: podneeds.ReasonTiedToPods,
		},
		{
			name: "pending siblings do not free a pod from its node", pod: pod("p", affinityTo("web", corev1.LabelHostname, true)),
			others: []*corev1.Pod{running("web-0", "web"), pending("web-1", "web")}, want: podneeds.ReasonTiedToPods,
		},
		{
			name: "affinity to the pod of a DaemonSet", pod: pod("p", affinityTo("logs", corev1.LabelHostname, false)),
			others: []*corev1.Pod{builders.Pod("ns", "logs").Label("app", "logs").Daemon("logs").Node("n").Obj()}, want: podneeds.ReasonNewNodeHelps,
		},
		{name: "affinity to a DaemonSet without pods", pod: pod("p", affinityTo("agent", corev1.LabelHostname, false)), want: podneeds.ReasonNewNodeHelps},
		{name: "a claim for one pod", pod: pod("p", mounts("single")), want: podneeds.ReasonNewNodeHelps},
		{
			name: "a ReadWriteOncePod claim that another pod uses", pod: pod("p", mounts("single")),
			others: []*corev1.Pod{running("holder", "x", mounts("single"))}, want: podneeds.ReasonVolumeInUse,
		},
		{name: "a ResourceClaim that exists", pod: pod("p", names("there")), want: podneeds.ReasonNewNodeHelps},
		{name: "one that does not", pod: pod("p", names("absent")), want: podneeds.ReasonResourceClaimMissing},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := &Judge{
				Volumes:    volumes,
				Templates:  func() []*fleetv1alpha1.AvailableCapacity { return c.templates },
				Freshness:  10 * time.Minute,
				Pods:       func(string) ([]*corev1.Pod, error) { return c.others, nil },
				DaemonSets: func(string) ([]*appsv1.DaemonSet, error) { return []*appsv1.DaemonSet{agent}, nil },
				Node: func(name string) (*corev1.Node, error) {
					return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{corev1.LabelHostname: name}}}, nil
				},
				Devices: Devices{Claim: func(_, name string) (*resourcev1.ResourceClaim, error) {
					return table[resourcev1.ResourceClaim]{"there": {}}.get(name)
				}},
				Clock: clocktesting.NewFakePassiveClock(now),
			}
			c.pod.UID = types.UID("p")
			got := j.Decide(c.pod, nil)
			if got.Reason != c.want || got.Request != (c.want == podneeds.ReasonNewNodeHelps) {
				t.Errorf("decided %+v, want reason %s", got, c.want)
			}
			if blind := (&Judge{}).Decide(c.pod, nil); !blind.Request {
				t.Errorf("unknown objects prevent a request: %+v", blind)
			}
		})
	}
}

func TestAffinityToOtherPodsAddsNoRequirements(t *testing.T) {
	term := func(key string, selector map[string]string) corev1.PodAffinityTerm {
		return corev1.PodAffinityTerm{TopologyKey: key, LabelSelector: &metav1.LabelSelector{MatchLabels: selector}}
	}
	follower := pod("p", func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{
				term("zone", map[string]string{"app": "db"}), term("rack", map[string]string{"role": "primary"}),
			},
		}}
	})
	on := func(name, node string, labels map[string]string) *corev1.Pod {
		p := pod(name)
		p.Labels = labels
		p.Spec.NodeName = node
		return p
	}
	nodes := table[corev1.Node]{}
	for name, labels := range map[string]map[string]string{
		"n1": {"zone": "a", "rack": "1"}, "n2": {"zone": "b", "rack": "2"}, "n3": {"zone": "c", "rack": "3"},
	} {
		nodes[name] = &corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: labels}}
	}
	pods := []*corev1.Pod{
		on("db-0", "n1", map[string]string{"app": "db", "role": "primary"}),
		on("db-1", "n2", map[string]string{"app": "db"}),                      // matches only one of the two terms
		on("web", "n3", map[string]string{"role": "primary"}),                 // the same
		on("db-2", "gone", map[string]string{"app": "db", "role": "primary"}), // its node does not exist
	}
	j := &Judge{Pods: func(string) ([]*corev1.Pod, error) { return pods, nil }, Node: nodes.get}
	api := newFakeAPI()
	w := newTestWriter(t, api, func(o *Options) { o.Decide = j.Decide })
	w.Enqueue(follower, nil)
	work(t, w)
	if got := podneeds.ProfileOfRequest(&api.objects[Name("p", follower.UID)].Spec); len(got.Requirements) > 0 || len(got.Joins) != 2 {
		t.Errorf("profile %+v, want two terms in Joins and no requirement, as the pods may move", got)
	}
	t.Run("no request if no pod matches all terms", func(t *testing.T) {
		pods = pods[1:3]
		if got := j.Decide(follower, nil); got.Reason != podneeds.ReasonNoMatchingPods {
			t.Errorf("decided %s, want %s", got.Reason, podneeds.ReasonNoMatchingPods)
		}
	})
	t.Run("a request if DaemonSets cannot be read", func(t *testing.T) {
		j.DaemonSets = func(string) ([]*appsv1.DaemonSet, error) { return nil, errors.New("forbidden") }
		if got := j.Decide(follower, nil); !got.Request {
			t.Errorf("decided %+v, want a request", got)
		}
	})
}

func TestRequirementsFromAffinityToItself(t *testing.T) {
	own := func(p *corev1.Pod) {
		p.Labels = map[string]string{"app": "web"}
		p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
				TopologyKey: "zone", LabelSelector: &metav1.LabelSelector{MatchLabels: p.Labels},
			}},
		}}
	}
	bound := func(node string) *corev1.Pod {
		p := pod("web-"+node, own)
		p.Spec.NodeName = node
		return p
	}
	nodes := table[corev1.Node]{
		"static":  {ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"zone": "b"}}},
		"managed": {ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"zone": "c", fleetv1alpha1.LabelMachine: "m"}}},
		"new":     {ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"zone": "c", fleetv1alpha1.LabelProvisioned: ""}}},
	}
	for _, c := range []struct {
		name string
		pods []*corev1.Pod
		want []capacity.Requirement
	}{
		{"no pod is bound", nil, nil},
		{"a pod is bound to a node of the autoscaler", []*corev1.Pod{bound("managed")}, nil},
		{"a pod is bound to a node whose machine is not known yet", []*corev1.Pod{bound("new")}, nil},
		{"a pod is bound to a static node", []*corev1.Pod{bound("static")}, []capacity.Requirement{in("zone", "b")}},
		{"pods are bound to both", []*corev1.Pod{bound("static"), bound("managed")}, []capacity.Requirement{in("zone", "b", "c")}},
	} {
		j := &Judge{Pods: func(string) ([]*corev1.Pod, error) { return c.pods, nil }, Node: nodes.get}
		d := j.Decide(pod("web-0", own), nil)
		if diff := cmp.Diff(c.want, d.ExtraRequirements); diff != "" || !d.Request {
			t.Errorf("%s: request %v, requirements (-want +got):\n%s", c.name, d.Request, diff)
		}
	}
}

func TestAnOfferingIsReadOnceForEachGeneration(t *testing.T) {
	ac := builders.AvailableCapacity("a", 1).Label("disk", "hdd").Obj()
	ac.UID = "uid"
	ac.Generation = 1
	j := &Judge{Templates: func() []*fleetv1alpha1.AvailableCapacity { return []*fleetv1alpha1.AvailableCapacity{ac} }}
	j.Offerings()
	ac.Spec.NodeTemplate.Labels["disk"] = "ssd"
	for _, want := range []string{"hdd", "ssd"} {
		if got := j.Offerings()[0].Labels["disk"]; got != want {
			t.Errorf("generation %d: got %s, want %s", ac.Generation, got, want)
		}
		ac.Generation++
	}
}
