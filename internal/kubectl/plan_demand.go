package kubectl

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/podgroups"
)

// This file turns the pods of a plan into a roll-up. Plans with the same input for that share the result.

// podDemand is what a plan asks for a pod.
type podDemand struct {
	pod *corev1.Pod
	// extra and hardware are the requirements that the plan has added.
	extra, hardware []capacity.Requirement
	// profile is nil if the pod gets no request. Then refusal is the reason, unless that is not worth a line.
	profile *podneeds.Profile
	refusal string
}

// placement says where a roll-up has the pods that may move.
type placement int

const (
	asIfPending placement = iota
	onPresentNodes
)

// demandInput is all that a roll-up of a plannedCluster depends on.
type demandInput struct {
	placement placement
	// static has the nodes whose pods are no demand.
	static  sets.Set[string]
	demands []*podDemand
}

// demandCount is the result of a roll-up. It takes far less memory than the roll-up. A plan must not change it.
type demandCount struct {
	input    demandInput
	snapshot podneeds.Snapshot
	// survey is empty unless the pods are on their present nodes. It lacks the pods that may not move: the blockers decide which nodes are kept.
	survey podneeds.Survey
	// needOf has the need of each pod of the input.
	needOf map[*corev1.Pod]string
	// workloads and waiting are the workloads and the number of pending pods, by need.
	workloads map[string]map[string]bool
	waiting   map[string]int32
	unplaced  []Unplaced
	warnings  []string
}

// newSnapshot returns a copy in which the caller may set the fields of needs, and add daemons.
func (d *demandCount) newSnapshot() podneeds.Snapshot {
	snapshot := d.snapshot
	snapshot.Needs = slices.Clone(snapshot.Needs)
	snapshot.Daemons = slices.Clip(snapshot.Daemons)
	return snapshot
}

// count sets the plan's roll-up, and replaces its unplaced pods by those that get no request.
func (pb *planBuilder) count(where placement, isStatic func(node string) bool) {
	input := demandInput{placement: where, static: sets.New[string]()}
	for _, node := range slices.Concat(pb.nodes, []*corev1.Node{{}}) { // the last one is for pending pods
		if isStatic(node.Name) {
			input.static.Insert(node.Name)
			continue
		}
		for _, pod := range pb.pods[node.Name] {
			if !isPerNode(pod) {
				input.demands = append(input.demands, pb.demandOf(pod, node))
			}
		}
	}
	pb.demandCount = pb.countOf(input)
	pb.Unplaced = slices.Clone(pb.unplaced)
	for _, warning := range pb.warnings {
		pb.noteOnce("Warning: " + warning + ".")
	}
}

func (c *plannedCluster) countOf(input demandInput) *demandCount {
	for _, known := range c.counts {
		if known.input.placement == input.placement && known.input.static.Equal(input.static) && slices.Equal(known.input.demands, input.demands) {
			return known
		}
	}
	counted := &demandCount{input: input, workloads: map[string]map[string]bool{}, waiting: map[string]int32{}}
	if input.placement == onPresentNodes {
		counted.rollUpPresent(c)
	} else {
		counted.rollUpPending(c)
	}
	c.counts = append(c.counts, counted)
	return counted
}

// rollUpPending has only the static nodes.
func (d *demandCount) rollUpPending(c *plannedCluster) {
	rollup := c.objects.newRollup()
	for _, node := range c.nodes {
		if d.input.static.Has(node.Name) {
			rollup.UpsertNode(asStatic(node)) // so that its pods are no demand
		}
	}
	demands := d.input.demands // in the order of these loops
	for _, node := range slices.Concat(c.nodes, []*corev1.Node{{}}) {
		for _, pod := range c.pods[node.Name] {
			if podneeds.IsMirrorPod(pod) {
				continue // planBuilder.staticPods reads those of all example nodes
			}
			if len(demands) == 0 || demands[0].pod != pod {
				_ = rollup.UpsertPod(pod)
				continue
			}
			d.addPending(rollup, demands[0])
			demands = demands[1:]
		}
	}
	d.countPods(rollup, c.objects)
	d.snapshot = rollup.Snapshot()
	d.setNeeds(func(pod client.ObjectKey) string {
		id, _ := rollup.NeedOf(pod)
		return id
	})
}

func (d *demandCount) rollUpPresent(c *plannedCluster) {
	rollup := managerRollup(c.objects, c.judge.Devices, d.input.static.Has)
	for _, wanted := range d.input.demands {
		if wanted.pod.Spec.NodeName == "" {
			d.addPending(rollup, wanted)
		} else if wanted.profile != nil {
			_ = rollup.UpsertRequest(demand.RequestFor(wanted.pod, *wanted.profile)) // an invalid pod keeps its node
		}
	}
	d.countPods(rollup, c.objects)
	d.snapshot = rollup.Snapshot()
	d.survey = rollup.SurveyAt(c.now)
	for machine, pods := range d.survey.Pods {
		d.survey.Pods[machine] = maps.Clone(pods)
		delete(d.survey.Pods[machine], "")
	}
	d.setNeeds(rollup.CurrentNeedOf)
}

func (d *demandCount) setNeeds(needOf func(client.ObjectKey) string) {
	d.needOf = make(map[*corev1.Pod]string, len(d.input.demands))
	for _, wanted := range d.input.demands {
		d.needOf[wanted.pod] = needOf(client.ObjectKeyFromObject(wanted.pod))
	}
}

// addPending adds a pod as if it were pending, with its request.
func (d *demandCount) addPending(rollup *podneeds.Rollup, wanted *podDemand) {
	refusal := wanted.refusal
	if wanted.profile != nil {
		free := unbound(wanted.pod)
		if err := cmp.Or(rollup.UpsertPod(free), rollup.UpsertRequest(demand.RequestFor(free, *wanted.profile))); err != nil {
			refusal = err.Error()
		}
	}
	if refusal != "" {
		d.unplaced = withUnplaced(d.unplaced, 1, []string{workloadOf(wanted.pod)}, refusal)
	}
}

// countPods applies the PodGroups to the roll-up, and then finds the need of each pod that has a request.
func (d *demandCount) countPods(rollup *podneeds.Rollup, o *objects) {
	result := o.gangs.Apply(rollup)
	for _, pod := range all[*corev1.Pod](o) {
		key := client.ObjectKeyFromObject(pod)
		if !rollup.DemandOf(key).Requested {
			continue
		}
		if warning := result.Warnings[pod]; warning != "" && !slices.Contains(d.warnings, warning) {
			d.warnings = append(d.warnings, warning)
		}
		if hold, held := result.Held[pod]; held {
			d.unplaced = withUnplaced(d.unplaced, 1, []string{workloadOf(pod)}, hold.Message)
			continue
		}
		id, _ := rollup.NeedOf(key)
		if d.workloads[id] == nil {
			d.workloads[id] = map[string]bool{}
		}
		d.workloads[id][workloadOf(pod)] = true
		if pod.Spec.NodeName == "" {
			d.waiting[id]++
		}
	}
}

// withUnplaced adds pods to a list. It changes the list's entries, but not their workloads, which other lists may share.
func withUnplaced(list []Unplaced, pods int32, workloads []string, reason string) []Unplaced {
	i := slices.IndexFunc(list, func(u Unplaced) bool { return u.Reason == reason })
	if i < 0 {
		i = len(list)
		list = append(list, Unplaced{Reason: reason})
	}
	u := &list[i]
	u.Pods += pods
	for _, workload := range workloads {
		if at, known := slices.BinarySearch(u.Workloads, workload); !known {
			u.Workloads = slices.Insert(slices.Clip(u.Workloads), at, workload)
		}
	}
	return list
}

// demandOf returns the same pointer in all plans that add the same requirements to the pod. The node is empty if the pod is pending.
func (pb *planBuilder) demandOf(pod *corev1.Pod, node *corev1.Node) *podDemand {
	extra := pb.extra[pod]
	if pod.Spec.NodeName == "" {
		extra = pb.architectures.requirementsOf(pod)
	}
	hardware := pb.sameHardware(pod, node)
	facts := pb.factsOf(pod)
	for _, known := range facts.demands {
		if sameRequirements(known.extra, extra) && sameRequirements(known.hardware, hardware) {
			return known
		}
	}
	wanted := &podDemand{pod: pod, extra: extra, hardware: hardware}
	wanted.profile, wanted.refusal = pb.profileOf(pod, extra, hardware)
	facts.demands = append(facts.demands, wanted)
	return wanted
}

func sameRequirements(a, b []capacity.Requirement) bool {
	return slices.EqualFunc(a, b, func(x, y capacity.Requirement) bool {
		return x.Key == y.Key && x.Operator == y.Operator && slices.Equal(x.Values, y.Values)
	})
}

// profileOf returns the fields of a podDemand.
func (c *plannedCluster) profileOf(pod *corev1.Pod, extra, hardware []capacity.Requirement) (_ *podneeds.Profile, refusal string) {
	isPending := pod.Spec.NodeName == ""
	if isPending {
		d := decidePending(c.judge, pod)
		switch {
		case !d.Request && d.Silent:
			return nil, ""
		case !d.Request:
			return nil, d.Message
		case !c.schedulers.Has(schedulerOf(pod)):
			return nil, misnamedScheduler(pod)
		}
		extra = slices.Concat(d.ExtraRequirements, extra)
	}
	if c.devices.lacksClaim(pod) {
		return nil, "their ResourceClaims were not read, so their devices are unknown"
	}
	profile := c.judge.Profile(unbound(pod)).WithRequirements(extra...).WithRequirements(hardware...)
	if eviction.MayBeResized(pod) {
		template := c.objects.forEvictions().RolloutOf(eviction.WorkloadOf(pod)).Template
		profile.Resources = eviction.Resize(profile.Resources, profile.Resources, podneeds.RequestsOf(cmp.Or(template, &pod.Spec)))
	}
	members := c.members[podgroups.KeyOf(pod)]
	if g := profile.Group; isPending && g != nil && members < g.MinCount {
		return nil, fmt.Sprintf("the gang %s starts with %d pods, and has %d", g.Name, g.MinCount, members)
	}
	return &profile, ""
}
