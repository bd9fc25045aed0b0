package engine

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// correctionRig is an engine with the cluster east, and one offering in the zones a and b.
type correctionRig struct {
	*Engine
	t       *testing.T
	now     time.Time
	offered provider.Offering
}

func newCorrectionRig(t *testing.T) *correctionRig {
	r := &correctionRig{Engine: newEngine(testPolicy()), t: t, now: epoch, offered: provider.Offering{OnRequest: []corev1.ResourceName{"x/efa"},
		Offering: capacity.Offering{Name: "m", Cost: 1, Allocatable: capacity.Resources{"cpu": 4000, "pods": 20, "x/gpu": 8, "x/efa": 1},
			Labels: map[string]string{corev1.LabelArchStable: "amd64"}, Choices: []capacity.Requirement{oneOf("team", "a")}}}}
	for _, zone := range []string{"a", "b"} {
		r.offered.Domains = append(r.offered.Domains, capacity.Domain{Name: zone, Available: 10, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
	}
	r.SetOfferings(r.now, []provider.Offering{r.offered})
	return r
}

func (r *correctionRig) east() *lifecycle.Machines { return r.cluster("east", r.now).machines }

func (r *correctionRig) passAfter(d time.Duration) {
	r.now = r.now.Add(d)
	r.wakeAll(r.now)
	r.skipLists(r.now)
	r.Pass(r.now)
}

// parseNode reads words like cpu:4 as resources, and words like disk=ssd as labels.
func parseNode(text string) (capacity.Resources, labels.Set) {
	amounts := map[string]string{}
	set := labels.Set{}
	for word := range strings.FieldsSeq(text) {
		if name, amount, is := strings.Cut(word, ":"); is {
			amounts[name] = amount
		} else if key, value, is := strings.Cut(word, "="); is {
			set[key] = value
		}
	}
	resources, _ := capacity.ParseResources(amounts)
	return resources, set
}

// parsePod is parseNode for the requests and the node selector of a pod.
func parsePod(text string, rules []capacity.Requirement) podneeds.Profile {
	resources, set := parseNode(text)
	p := podneeds.Profile{Resources: resources, Requirements: rules}
	for key, value := range set {
		p.Requirements = append(p.Requirements, oneOf(key, value))
	}
	return p
}

// report adds a Ready machine for each part of the text. A part begins with the zone.
func (r *correctionRig) report(text string) {
	for node := range strings.SplitSeq(text, ", ") {
		m := &machine.Machine{State: machine.Launched, Request: provider.Request{Ref: provider.Ref{ID: r.shared.NewID()}, Offering: r.offered.Name, Domain: node[:1],
			Labels: inventory.LabelsIn(&r.offered.Offering, node[:1]), Allocatable: r.offered.Allocatable.Clone(), RequestedAt: r.now}}
		delete(m.Allocatable, "x/efa")
		if strings.Contains(node, "outdated") {
			m.Outdated = "drifted"
		}
		r.east().Add(m)
		resources, set := parseNode(node)
		r.Report(r.now, "east", []rollups.Observation{{ID: m.ID, State: rollups.ObservedReady, Allocatable: resources, Labels: labels.Merge(m.Labels, set)}})
		r.passAfter(time.Second)
	}
}

func (r *correctionRig) removeAll() {
	for _, m := range r.east().Sorted() {
		r.Event(r.now, provider.Event{Type: provider.Terminated, Ref: m.Ref})
	}
	r.passAfter(time.Minute)
}

func (r *correctionRig) restart() {
	data, _ := json.Marshal(r.cluster("east", r.now).record())
	rec, err := checkpoint.Decode("east", data)
	if err != nil {
		r.t.Fatal(err)
	}
	r.Engine = New(testPolicy(), r.Planner, r.shared.NewID)
	r.Restore(r.now, Saved{Records: []*checkpoint.Record{rec}})
	r.passAfter(time.Second) // the offerings are not known yet
	r.SetOfferings(r.now, []provider.Offering{r.offered})
	r.passAfter(time.Second)
}

// launchesFor returns the zones of the machines that are launched for a pod. The feed has to agree.
func (r *correctionRig) launchesFor(pod string, rules ...capacity.Requirement) (zones string) {
	r.t.Helper()
	p := parsePod(pod, rules)
	offered := anyTakes(templatesIn(r.t, r.Feed(r.now, "east")), p)
	r.send(r.now, &rollups.RollUp{Cluster: "east", Needs: []podneeds.Need{{ID: "n", Profile: p, Count: 1, Pending: 1}}})
	r.passAfter(time.Second)
	feed := r.Feed(r.now, "east")
	for _, m := range feed.Machines {
		shape := feed.Shapes[m.Shape]
		upcoming := labels.Merge(shape.Labels, m.Labels)
		zones += upcoming[corev1.LabelTopologyZone]
		if !p.MatchesLabels(upcoming) || (shape.Resources["x/efa"] != "") != (p.Resources["x/efa"] > 0) {
			r.t.Errorf("the upcoming node has %v and %v", upcoming, shape.Resources)
		}
	}
	if offered != (zones != "") {
		r.t.Errorf("the feed offers a node: %t; the launches are in %q", offered, zones)
	}
	return zones
}

func TestNodesCorrectTheirOfferingBeyondTheirEndAndARestart(t *testing.T) {
	for _, test := range []struct{ rule, nodes, pod, want string }{
		{"more", "a cpu:5, a cpu:6", "cpu:5", "a"},
		{"less", "a cpu:3, a cpu:3", "cpu:4", ""},
		{"one node with more", "a, a cpu:5", "cpu:5", ""},
		{"one node with less", "a cpu:5, a cpu:5, a cpu:1", "cpu:5", "a"},
		{"a resource that the offering lacks", "a x/eni:9, b x/eni:9", "x/eni:9", "a"},
		{"a resource that is gone again", "a x/eni:9, b x/eni:9, a, a", "x/eni:1", ""},
		{"a resource that was not requested", "a cpu:3, a cpu:3", "x/efa:1", "a"},
		{"storage is assumed", "a", "ephemeral-storage:100Gi", "a"},
		{"storage is reported", "a ephemeral-storage:17Gi, a ephemeral-storage:17Gi", "ephemeral-storage:100Gi", ""},
		{"a label", "a disk=ssd, b disk=ssd", "disk=ssd", "a"},
		{"a wrong label", "a kubernetes.io/arch=arm64, b kubernetes.io/arch=arm64", "kubernetes.io/arch=amd64", ""},
		{"a label of a zone", "b id=2, b id=2", "id=2", "b"},
		{"a label of one node", "a, a disk=ssd", "disk=ssd", ""},
		{"one node without the label", "a, a disk=ssd, a disk=ssd, a disk=ssd", "disk=ssd", "a"},
		{"a label that two nodes share by chance", "a host=1, a host=1, a host=2, a host=3", "host=1", ""},
		{"a label that is chosen at the launch", "a team=x, b team=x", "team=x", ""},
		{"outdated machines", "a cpu:5 outdated, a cpu:5 outdated", "cpu:5", ""},
	} {
		t.Run(test.rule, func(t *testing.T) {
			r := newCorrectionRig(t)
			r.report(test.nodes)
			r.removeAll()
			r.restart()
			if r.launchesFor(test.pod) != test.want {
				t.Errorf("want launches in %q; the corrections are %v", test.want, r.east().Corrections.ByOffering)
			}
		})
	}
}

func TestWhatEndsACorrection(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*correctionRig)
		want   string
	}{
		"not the price":             {func(r *correctionRig) { r.offered.Cost++ }, ""},
		"only outdated machines":    {func(r *correctionRig) { r.removeAll(); r.report("a outdated") }, "a"},
		"the template":              {func(r *correctionRig) { r.offered.Template = "new" }, "a"},
		"the resources":             {func(r *correctionRig) { r.offered.Allocatable = capacity.Resources{"x/gpu": 8, "cpu": 1} }, "a"},
		"the labels":                {func(r *correctionRig) { r.offered.Labels = map[string]string{"new": "yes"} }, "a"},
		"an hour, for lost devices": {func(r *correctionRig) { r.removeAll(); r.passAfter(time.Hour) }, "a"},
	} {
		r := newCorrectionRig(t)
		r.report("a x/gpu:7, a x/gpu:7")
		test.change(r)
		r.restart()
		r.removeAll()
		if r.launchesFor("x/gpu:8") != test.want {
			t.Errorf("%s: want launches in %q", name, test.want)
		}
	}
}

func TestAMachineIsPlannedWithTheLabelsOfItsNode(t *testing.T) {
	r := newCorrectionRig(t)
	r.report("a, a disk=ssd")
	r.restart()
	r.pend("cpu:1 disk=ssd", 1)
	if r.east().Sorted()[1].Assignment.Pods["n"] != 1 {
		t.Errorf("the pod is not planned on the node with the label: %v", r.Feed(r.now, "east").Verdicts)
	}
}

// pend sends a roll-up with pending pods, and reports whether the feed has offered a node for them.
func (r *correctionRig) pend(pod string, count int32, rules ...capacity.Requirement) (offered bool) {
	p := parsePod(pod, rules)
	offered = anyTakes(templatesIn(r.t, r.Feed(r.now, "east")), p)
	r.send(r.now, &rollups.RollUp{Cluster: "east", Needs: []podneeds.Need{{ID: "n", Profile: p, Count: count, Pending: count}}})
	r.passAfter(time.Second)
	r.passAfter(time.Second)
	return offered
}

// starting returns the machines that are not Ready yet.
func (r *correctionRig) starting() []*machine.Machine {
	return slices.DeleteFunc(slices.Clone(r.east().Sorted()), func(m *machine.Machine) bool { return !m.InFlight() })
}

// becomeReady reports the Nodes of these machines, with the resources and labels in the text.
func (r *correctionRig) becomeReady(node string) {
	resources, set := parseNode("cpu:4 x/gpu:8 " + node)
	for _, m := range r.starting() {
		r.Report(r.now, "east", []rollups.Observation{{ID: m.ID, State: rollups.ObservedReady, Allocatable: resources, Labels: labels.Merge(m.Labels, set)}})
	}
	r.passAfter(time.Second)
}

// The running node is too small for the pods.
func TestOneNodeJustifiesOneLaunchThatConfirmsOrEndsTheCorrection(t *testing.T) {
	for _, shown := range []string{"x/fuse:20", "disk=ssd"} {
		for _, confirmed := range []bool{true, false} {
			t.Run(fmt.Sprint(shown, " confirmed ", confirmed), func(t *testing.T) {
				r := newCorrectionRig(t)
				r.report("b cpu:1 " + shown)
				if !r.pend("cpu:3 "+shown, 5) {
					t.Error("the feed offers no node, so the pods would get no request")
				}
				first := r.starting()
				if len(first) != 1 || (shown == "disk=ssd" && first[0].Domain != "b") {
					t.Fatalf("%d launches, want one beside the node", len(first))
				}
				want := 0
				if confirmed {
					r.becomeReady(shown)
					want = 4
				} else {
					r.becomeReady("")
					r.Event(r.now, provider.Event{Type: provider.Terminated, Ref: first[0].Ref})
					r.passAfter(time.Minute)
				}
				r.pend("cpu:3 "+shown, 5)
				if got := len(r.starting()); got != want {
					t.Errorf("%d further launches, want %d", got, want)
				}
			})
		}
	}
}

func TestOneNodeJustifiesOnlyOneLaunchOfAnAtomicOffering(t *testing.T) {
	r := newCorrectionRig(t)
	r.offered.Atomic = true
	r.SetOfferings(r.now, []provider.Offering{r.offered})
	r.report("b cpu:1 disk=ssd")
	r.pend("cpu:3 disk=ssd", 5)
	if got := len(r.starting()); got != 1 {
		t.Errorf("%d launches, want 1", got)
	}
}

func TestTheDevicesOfClaimsNeedNoSecondNode(t *testing.T) {
	for class, want := range map[corev1.ResourceName]int32{"x/t4": 5, "x/other": 1} {
		r := newCorrectionRig(t)
		r.report("b cpu:1 x/t4:1")
		needs := []podneeds.Need{{ID: "n", Profile: parsePod("cpu:3 x/t4:1", nil), Count: 5, Pending: 5}}
		in := &plan.Cluster{Needs: needs, Allocatable: map[string]capacity.Resources{}}
		classes := map[corev1.ResourceName]devices.Class{class: {}}
		r.east().Corrections.TryUnconfirmed(in, &rollups.RollUp{Needs: needs, Devices: &rollups.Devices{Classes: classes}})
		if got := in.Needs[0].Pending; got != want {
			t.Errorf("with the class %s, the plan is for %d pods, want %d", class, got, want)
		}
	}
}

func TestANodeThatWasLaunchedForALabelWaitsForIt(t *testing.T) {
	const pod = "cpu:3 disk=ssd"
	for _, labelled := range []bool{true, false} {
		r := newCorrectionRig(t)
		r.report("b cpu:1 disk=ssd")
		r.pend(pod, 5)
		m := r.starting()[0]
		r.becomeReady("")
		wait := func(periods int) {
			for range periods {
				r.passAfter(30 * time.Second)
				r.pend(pod, 5)
			}
		}
		wait(8)
		if m.State != machine.Active || m.PlannedPods() != 1 || len(r.starting()) > 0 {
			t.Fatalf("the machine is %v with %d pods, and %d others start", m.State, m.PlannedPods(), len(r.starting()))
		}
		if labelled {
			own := labels.Merge(m.Labels, labels.Set{"disk": "ssd"})
			r.Report(r.now, "east", []rollups.Observation{{ID: m.ID, State: rollups.ObservedReady, Labels: own}})
			r.pend(pod, 5)
			if got := len(r.starting()); got < 4 {
				t.Errorf("%d further launches, want one for each other pod", got)
			}
			continue
		}
		wait(3)
		if m.PlannedPods() > 0 || len(r.starting()) > 0 {
			t.Errorf("without the label, the machine keeps %d pods, and %d others start", m.PlannedPods(), len(r.starting()))
		}
	}
}

func TestWhatOneNodeShowsChangesNothingForOtherPods(t *testing.T) {
	r := newCorrectionRig(t)
	r.report("a cpu:1 disk=ssd x/fuse:20")
	offered := r.pend("cpu:3", 10, capacity.Requirement{Key: "disk", Operator: capacity.OperatorDoesNotExist})
	if got := len(r.starting()); !offered || got != 10 {
		t.Errorf("the feed offers a node: %t; %d launches, want 10", offered, got)
	}
}

func TestANewerNodeWithoutALabelPreventsTheAttempt(t *testing.T) {
	r := newCorrectionRig(t)
	r.report("a cpu:1 disk=ssd, a")
	if r.pend("cpu:3 disk=ssd", 1) || len(r.starting()) > 0 {
		t.Errorf("a node is offered, or %d are launched", len(r.starting()))
	}
}

func TestCorrectionsAreBounded(t *testing.T) {
	const most = 512
	r := newCorrectionRig(t)
	for i := range most + 1 {
		r.offered.Name = fmt.Sprint("m", i)
		r.SetOfferings(r.now, []provider.Offering{r.offered})
		r.report("a cpu:3, a cpu:3")
		r.removeAll()
	}
	if stored := r.clusters["east"].record().Corrections; len(stored) != most || stored["m0"].Digest != "" {
		t.Errorf("%d corrections, and the oldest is %v", len(stored), stored["m0"])
	}
}

func TestAPodWithTooMuchStorageTriesFewOfferings(t *testing.T) {
	r := newCorrectionRig(t)
	var offerings []provider.Offering
	for i := range 20 {
		r.offered.Name = fmt.Sprint("m", i)
		offerings = append(offerings, r.offered)
	}
	r.SetOfferings(r.now, offerings)
	r.launchesFor("ephemeral-storage:1Ti")
	for range 20 {
		for id := range r.east().ByID {
			r.Report(r.now, "east", []rollups.Observation{{ID: id, State: rollups.ObservedReady, Allocatable: capacity.Resources{corev1.ResourceEphemeralStorage: 17 << 30}}})
		}
		r.passAfter(time.Second)
	}
	if n := len(r.east().ByID); n != 4 {
		t.Errorf("%d machines, want two of two offerings", n)
	}
}

func TestOfferingsHaveImpliedLabels(t *testing.T) {
	for _, test := range []struct {
		rule capacity.Requirement
		want string
	}{
		{oneOf("topology.ebs.csi.aws.com/zone", "b"), "b"},
		{oneOf("topology.ebs.csi.aws.com/zone", "c"), ""},
		{oneOf("topology.disk.csi.azure.com/zone", "b"), "b"},
		{oneOf("topology.gke.io/zone", "b"), "b"},
		{oneOf(corev1.LabelFailureDomainBetaZone, "b"), "b"},
		{oneOf("beta.kubernetes.io/arch", "amd64"), "a"},
		{oneOf("beta.kubernetes.io/arch", "arm64"), ""},
		{capacity.Requirement{Key: fleetv1alpha1.LabelProvisioned, Operator: capacity.OperatorExists}, "a"},
		{capacity.Requirement{Key: fleetv1alpha1.LabelProvisioned, Operator: capacity.OperatorDoesNotExist}, ""},
	} {
		if got := newCorrectionRig(t).launchesFor("cpu:1", test.rule); got != test.want {
			t.Errorf("%s: launches in %q, want %q", test.rule, got, test.want)
		}
	}
}

func TestManyReportedLabelsDoNotHideTheZones(t *testing.T) {
	r := newCorrectionRig(t)
	features := ""
	for i := range 100 {
		features += fmt.Sprintf(" feature-%d=true", i)
	}
	r.report("a" + features + ", b" + features)
	feed := r.Feed(r.now, "east")
	if got := templatesIn(t, feed)[0]; got.CouldMeet(oneOf(corev1.LabelTopologyZone, "c")) || !got.CouldMeet(oneOf("feature-99", "true")) {
		t.Errorf("the requirements are %v", got.Requirements)
	}
	if got := feed.Shapes[0].Labels; len(got) != len(r.offered.Labels) {
		t.Errorf("Kueue's check would make pods select %v", got)
	}
}
