package newnode

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/pending"
)

var now = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func podOf(kind string, changes ...func(*corev1.Pod)) *corev1.Pod {
	pod := &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	pod.Namespace = "team"
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: "owner", UID: "owner", Controller: new(true)}}
	for _, change := range changes {
		change(pod)
	}
	return pod
}

func TestOnlyRunningJobsAndGangsLoseWork(t *testing.T) {
	weight := func(value string) map[string]string {
		return map[string]string{fleetv1alpha1.AnnotationEvictionWeight: value}
	}
	weighted := func(p *corev1.Pod) { p.Annotations = weight("5") }
	labelled := func(key string) func(*corev1.Pod) {
		return func(p *corev1.Pod) { p.Labels = map[string]string{key: "group"} }
	}
	native := func(p *corev1.Pod) { p.Spec.SchedulingGroup = &corev1.PodSchedulingGroup{PodGroupName: new("group")} }
	ofKAI := func(p *corev1.Pod) {
		p.Spec.SchedulerName = "kai-scheduler"
		p.Annotations = map[string]string{pending.AnnotationKAI: "group"}
	}
	admitted := func(p *corev1.Pod) { p.Labels = map[string]string{"kueue.x-k8s.io/managed": "true"} }
	starting := func(p *corev1.Pod) { p.Status.Phase = corev1.PodPending }
	succeeded := func(p *corev1.Pod) { p.Status.Phase = corev1.PodSucceeded }
	ofAnother := func(p *corev1.Pod) { p.OwnerReferences[0].UID = "another" }
	for name, c := range map[string]struct {
		victim, other   *corev1.Pod
		namespaceWeight string
		want            bool
	}{
		"a Job":                             {victim: podOf("Job"), want: true},
		"a step of a workflow":              {victim: podOf("Workflow", func(p *corev1.Pod) { p.Spec.RestartPolicy = corev1.RestartPolicyNever }), want: true},
		"a gang of Coscheduling":            {victim: podOf("StatefulSet", labelled(eviction.LabelPodGroup)), want: true},
		"a pod group of Kueue":              {victim: podOf("StatefulSet", labelled(eviction.LabelKueuePodGroup)), want: true},
		"a PodGroup of Kubernetes":          {victim: podOf("StatefulSet", native), want: true},
		"a gang of KAI":                     {victim: podOf("StatefulSet", ofKAI), want: true},
		"a Ray cluster":                     {victim: podOf("RayCluster"), want: true},
		"a Job in a dear namespace":         {victim: podOf("Job"), namespaceWeight: "10", want: true},
		"a service":                         {victim: podOf("ReplicaSet")},
		"a service of KAI":                  {victim: podOf("ReplicaSet", ofKAI)},
		"a Job with a weight":               {victim: podOf("Job", weighted)},
		"a Job of Kueue with a weight":      {victim: podOf("Job", weighted, admitted)},
		"a Job in a cheap namespace":        {victim: podOf("Job"), namespaceWeight: "1"},
		"a Job that has not started":        {victim: podOf("Job", starting), other: podOf("Job", starting)},
		"a starting pod of a running Job":   {victim: podOf("Job", starting), other: podOf("Job"), want: true},
		"a starting pod beside another Job": {victim: podOf("Job", starting), other: podOf("Job", ofAnother)},
		"a starting member of a gang":       {victim: podOf("StatefulSet", native, starting), want: true},
		"a starting member with a weight":   {victim: podOf("StatefulSet", native, starting, weighted)},
		"a member that has finished":        {victim: podOf("Job", native, succeeded)},
		"a Job that is stopping":            {victim: podOf("Job", func(p *corev1.Pod) { p.DeletionTimestamp = &metav1.Time{Time: now} })},
	} {
		var cluster eviction.Cluster
		if c.namespaceWeight != "" {
			cluster.Namespace = func(string) *corev1.Namespace {
				return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Annotations: weight(c.namespaceWeight)}}
			}
		}
		podsIn := func(string) []*corev1.Pod { return []*corev1.Pod{c.victim, c.other} }
		if got := LosesWork(c.victim, cluster, podsIn); got != c.want {
			t.Errorf("%s: loses work: %t, want %t", name, got, c.want)
		}
	}
}

func TestDaemonsAndSystemPodsNeverWait(t *testing.T) {
	inClass := func(name string) func(*corev1.Pod) { return func(p *corev1.Pod) { p.Spec.PriorityClassName = name } }
	for name, c := range map[string]struct {
		pod  *corev1.Pod
		want bool
	}{
		"a service":    {pod: podOf("ReplicaSet", inClass("urgent")), want: true},
		"a DaemonSet":  {pod: podOf("DaemonSet", inClass("urgent"))},
		"a system pod": {pod: podOf("ReplicaSet", inClass("system-cluster-critical"))},
	} {
		if got := MayWait(c.pod); got != c.want {
			t.Errorf("%s: may wait: %t, want %t", name, got, c.want)
		}
	}
}

type offering = fleetv1alpha1.AvailableCapacity

func marketOf(change func(*offering), upcoming ...*fleetv1alpha1.UpcomingNode) Market {
	offered := &offering{Spec: fleetv1alpha1.AvailableCapacitySpec{
		AvailableCount: 1, Availability: fleetv1alpha1.AvailabilityHigh, EstimatedProvisioningTime: &metav1.Duration{Duration: 2 * time.Minute},
		Resources:    fleetv1alpha1.ResourceList{corev1.ResourceCPU: resource.MustParse("4")},
		NodeTemplate: fleetv1alpha1.NodeTemplate{Labels: map[string]string{"kind": "gpu"}},
	}}
	offered.Name = "gpu"
	offered.Status.ObservedTime = &metav1.Time{Time: now.Add(-time.Minute)}
	change(offered)
	return Market{Offered: []*offering{offered}, Templates: []podneeds.Template{podneeds.TemplateOf(offered)}, Upcoming: upcoming}
}

func slow(o *offering) { o.Spec.EstimatedProvisioningTime.Duration = 7 * time.Minute }

func TestAnOfferingIsTimelyIfItsNodeCanBeThereWithinTheWait(t *testing.T) {
	soldOut := func(o *offering) { o.Spec.AvailableCount = 0 }
	machine := func(kind string, readyIn time.Duration, phase fleetv1alpha1.UpcomingNodePhase) *fleetv1alpha1.UpcomingNode {
		return &fleetv1alpha1.UpcomingNode{
			Spec:   fleetv1alpha1.UpcomingNodeSpec{Labels: map[string]string{"kind": kind}},
			Status: fleetv1alpha1.UpcomingNodeStatus{Phase: phase, EstimatedReadyTime: &metav1.Time{Time: now.Add(readyIn)}},
		}
	}
	const launched = fleetv1alpha1.UpcomingNodeLaunched
	for name, c := range map[string]struct {
		market Market
		want   bool
	}{
		"in stock":                        {market: marketOf(func(*offering) {}), want: true},
		"an unknown stock":                {market: marketOf(func(o *offering) { o.Spec.Stock = fleetv1alpha1.StockUnknown }), want: true},
		"an unknown start time":           {market: marketOf(func(o *offering) { o.Spec.EstimatedProvisioningTime = nil }), want: true},
		"the last machine is on its way":  {market: marketOf(soldOut, machine("gpu", time.Minute, launched)), want: true},
		"a slow machine is nearly there":  {market: marketOf(slow, machine("gpu", time.Minute, launched)), want: true},
		"sold out":                        {market: marketOf(soldOut)},
		"unavailable":                     {market: marketOf(func(o *offering) { o.Spec.Availability = fleetv1alpha1.AvailabilityNone })},
		"slow":                            {market: marketOf(slow)},
		"a dry run":                       {market: marketOf(func(o *offering) { o.Spec.DryRun = true })},
		"stale":                           {market: marketOf(func(o *offering) { o.Status.ObservedTime.Time = now.Add(-3 * time.Minute) })},
		"its machine is late":             {market: marketOf(soldOut, machine("gpu", 3*time.Minute, launched))},
		"its machine is long overdue":     {market: marketOf(soldOut, machine("gpu", -3*time.Minute, launched))},
		"its machine is a little overdue": {market: marketOf(soldOut, machine("gpu", -time.Second, launched)), want: true},
		"its machine has failed":          {market: marketOf(soldOut, machine("gpu", time.Minute, fleetv1alpha1.UpcomingNodeFailed))},
		"a machine of another offering":   {market: marketOf(soldOut, machine("cpu", time.Minute, launched))},
	} {
		if got := len(c.market.Within(2*time.Minute, now).Timely) > 0; got != c.want {
			t.Errorf("%s: timely: %t, want %t", name, got, c.want)
		}
	}
}

func TestASlowOfferingIsAllowedOnlyIfItsMachineIsTheLastHope(t *testing.T) {
	nearlyThere := &fleetv1alpha1.UpcomingNode{
		Spec:   fleetv1alpha1.UpcomingNodeSpec{Labels: map[string]string{"kind": "gpu"}},
		Status: fleetv1alpha1.UpcomingNodeStatus{EstimatedReadyTime: &metav1.Time{Time: now.Add(time.Minute)}},
	}
	withFast := func(market Market) Market {
		fast := marketOf(func(o *offering) { o.Name = "fast" })
		market.Offered = append(market.Offered, fast.Offered...)
		market.Templates = append(market.Templates, fast.Templates...)
		return market
	}
	for name, c := range map[string]struct {
		market   Market
		milliCPU int64
		want     []string
	}{
		"a pod that fits":                           {market: withFast(marketOf(slow)), milliCPU: 1000, want: []string{"gpu"}},
		"a pod that does not fit":                   {market: withFast(marketOf(slow)), milliCPU: 8000},
		"a machine on its way, and a fast offering": {market: withFast(marketOf(slow, nearlyThere)), milliCPU: 1000, want: []string{"gpu"}},
		"only a machine on its way":                 {market: marketOf(slow, nearlyThere), milliCPU: 1000},
	} {
		profile := podneeds.Profile{Resources: capacity.Resources{corev1.ResourceCPU: c.milliCPU}}
		canUse := func(offerings []podneeds.Template) bool { return len(offerings) > 0 }
		if got := c.market.Within(2*time.Minute, now).TooSlowFor(profile, canUse); !slices.Equal(got, c.want) {
			t.Errorf("%s: too slow: %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyThePodsWithoutAPlaceAreRefused(t *testing.T) {
	request := func(name string, left time.Duration) *fleetv1alpha1.CapacityRequest {
		return &fleetv1alpha1.CapacityRequest{
			ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name)},
			Spec:       fleetv1alpha1.CapacityRequestSpec{PreemptAfter: &metav1.Time{Time: now.Add(left)}},
		}
	}
	late := now.Add(5 * time.Minute)
	waiting := []*fleetv1alpha1.CapacityRequest{request("last", 3*time.Second), request("first", time.Second), request("second", 2*time.Second)}
	for name, c := range map[string]struct {
		answer Answer
		want   []string
	}{
		"no answer yet":              {},
		"no stock":                   {answer: Answer{Short: true}, want: []string{"first", "second", "last"}},
		"stock for two":              {answer: Answer{Short: true, Places: []time.Time{now, {}}}, want: []string{"last"}},
		"only other pods are short":  {answer: Answer{Short: true, Places: make([]time.Time, 5)}},
		"only one is planned so far": {answer: Answer{Places: []time.Time{now}}},
		"a slow machine for two":     {answer: Answer{Places: []time.Time{late, late, now}}, want: []string{"second", "last"}},
		"a narrow miss":              {answer: Answer{Places: []time.Time{now.Add(10 * time.Second)}}},
	} {
		var got []string
		for _, refused := range Refuse(waiting, c.answer) {
			got = append(got, refused.Name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: refused %v, want %v", name, got, c.want)
		}
	}
}
