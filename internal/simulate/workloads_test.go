package simulate

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// hashes returns the distinct values of the label of revisions.
func hashes(pods []*pod) []string {
	var values []string
	for _, p := range pods {
		values = append(values, p.Labels[appsv1.DefaultDeploymentUniqueLabelKey]+p.Labels[appsv1.ControllerRevisionHashLabelKey])
	}
	slices.Sort(values)
	return slices.Compact(values)
}

func TestARollingUpdateUsesItsLimitsAndKeepsThem(t *testing.T) {
	for _, test := range []struct{ replicas, most, least int }{{1, 2, 1}, {3, 4, 3}, {4, 5, 3}, {10, 13, 8}} {
		r := newRig(t)
		r.create(fmt.Sprint("replicas: ", test.replicas))
		r.run(time.Minute)
		before := hashes(r.in(ready))
		most := 0
		least := test.replicas
		r.workloads.rollOut("w")
		r.run(10*time.Minute, func() {
			most = max(most, len(r.in(unbound, starting, ready)))
			least = min(least, len(r.in(ready)))
		})
		r.has(0, 0, test.replicas, 0)
		if most != test.most || least != test.least {
			t.Errorf("%d replicas: at most %d pods and at least %d Ready, want %d and %d", test.replicas, most, least, test.most, test.least)
		}
		if after := hashes(r.in(ready)); len(after) != 1 || after[0] == before[0] || len(list[*appsv1.ReplicaSet](r.objects)) != 1 {
			t.Errorf("%d replicas: the revisions were %v and are %v", test.replicas, before, after)
		}
	}
}

func TestRecreateStartsNoPodBeforeAllOldOnesHaveStopped(t *testing.T) {
	r := newRig(t)
	r.create("replicas: 3, strategy: Recreate")
	r.run(time.Minute)
	r.workloads.rollOut("w")
	r.run(10*time.Minute, func() {
		if got := hashes(r.in(unbound, starting, ready, stopping)); len(got) > 1 {
			t.Fatalf("the revisions %v exist together", got)
		}
	})
	r.has(0, 0, 3, 0)
	if got := hashes(r.in(ready)); !slices.Equal(got, []string{revisionHash("w", 1)}) {
		t.Errorf("got the revisions %v", got)
	}
}

func TestARollingUpdateEndsAfterOtherChanges(t *testing.T) {
	for _, replicas := range []int{0, 1, 5, 8, 12} {
		for _, wait := range []time.Duration{0, time.Second, 25 * time.Second} {
			r := newRig(t)
			r.create("replicas: 8")
			r.run(time.Minute)
			r.workloads.rollOut("w")
			r.run(wait)
			r.workloads.scale("w", replicas)
			r.run(wait)
			r.workloads.rollOut("w")
			r.run(20 * time.Minute)
			r.has(0, 0, replicas, 0)
			if got := hashes(r.in(ready)); replicas > 0 && !slices.Equal(got, []string{revisionHash("w", 2)}) {
				t.Errorf("%d replicas after %s: got the revisions %v", replicas, wait, got)
			}
		}
	}
}

func TestAntiAffinityHoldsARollingUpdateUnlessItIsByRevision(t *testing.T) {
	for keys, stuck := range map[string]int{"": 1, "pod-template-hash": 0} {
		r := newRig(t)
		r.createWith("replicas: 2", `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w}}, matchLabelKeys: [`+keys+`]}]}}`)
		r.run(time.Minute)
		r.workloads.rollOut("w")
		r.run(10 * time.Minute)
		r.has(stuck, 0, 2, 0)
	}
}

func TestAJobsPodStartsFromNothingAfterAnEviction(t *testing.T) {
	r := newRig(t)
	r.create("kind: Job, duration: 1h, replicas: 2")
	r.run(30*time.Minute + 20*time.Second + reaction)
	r.mustEvict(r.in(ready)[0], capacity.RemovalSurplus)
	r.run(30*time.Minute - time.Second)
	r.has(0, 0, 2, 0)
	r.run(time.Second)
	r.has(0, 0, 1, 0) // a pod that has finished frees its room at once, and is not replaced
	r.run(30*time.Minute + 20*time.Second)
	r.has(0, 0, 1, 0)
	r.run(time.Hour)
	r.has(0, 0, 0, 0)
	if got, want := r.figures.result().PodDays, 0.104166667; got != want {
		t.Errorf("got %v pod days, want %v: two and a half hours", got, want)
	}
}

func TestAStatefulSetChangesItsPodsInOrder(t *testing.T) {
	r := newRig(t)
	var order []string
	note := func() {
		if changing := r.in(unbound, starting, stopping); len(changing) > 1 {
			t.Fatalf("%d pods change at once", len(changing))
		} else if len(changing) == 1 {
			order = slices.Compact(append(order, changing[0].Name))
		}
	}
	for _, step := range []struct {
		change func()
		want   string
	}{
		{func() { r.create("kind: StatefulSet, replicas: 3") }, "[w-0 w-1 w-2]"},
		{func() { r.workloads.rollOut("w") }, "[w-2 w-1 w-0]"},
		{func() { r.mustEvict(r.in(ready)[1], capacity.RemovalSurplus) }, "[w-1]"},
		{func() { r.workloads.scale("w", 1) }, "[w-2 w-1]"},
		{func() { r.workloads.delete("w"); r.create("kind: StatefulSet, replicas: 2") }, "[w-0 w-1]"},
	} {
		order = nil
		step.change()
		r.run(5*time.Minute, note)
		if fmt.Sprint(order) != step.want {
			t.Errorf("got %v, want %s", order, step.want)
		}
		r.has(0, 0, r.workloads.byName["w"].Replicas, 0)
	}
}

func TestAParallelStatefulSetStartsAllPodsAtOnce(t *testing.T) {
	r := newRig(t)
	r.create("kind: StatefulSet, replicas: 3, podManagementPolicy: Parallel")
	r.run(time.Second)
	r.has(0, 3, 0, 0)
}

func TestDecisionsCanNameTheWorkloadOfAPodWithAVolume(t *testing.T) {
	r := newRig(t, "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: ebs}, provisioner: ebs, volumeBindingMode: WaitForFirstConsumer}")
	for _, n := range r.nodes {
		r.changeNode(n, func(n *corev1.Node) {
			n.Labels = labels.Merge(n.Labels, labels.Set{fleetv1alpha1.LabelMachine: n.Name})
		})
	}
	r.create("kind: StatefulSet, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: ebs}}]")
	r.run(time.Minute)
	needs := r.rollup.Snapshot().Needs
	if len(needs) != 1 || len(needs[0].Profile.Requirements) == 0 || r.needs.describe(needs[0].ID) != "w" {
		t.Errorf("got the needs %+v and the names %v, want one need in the volume's zone, named w", needs, r.needs)
	}
}

func TestTheRollUpKnowsTheClaimsOfAStatefulSet(t *testing.T) {
	for mode, want := range map[string]int32{"ReadWriteOnce": 1, "ReadWriteMany": 0} {
		r := newRig(t, "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: ebs}, provisioner: ebs, volumeBindingMode: WaitForFirstConsumer}")
		for _, n := range r.sortedNodes() {
			r.changeNode(n, func(n *corev1.Node) { n.Labels[fleetv1alpha1.LabelMachine] = n.Name })
		}
		r.create("kind: StatefulSet, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: ebs, accessModes: [" + mode + "]}}]")
		r.run(time.Minute)
		if needs := r.rollup.Snapshot().Needs; len(needs) != 1 || needs[0].Volumes != want {
			t.Errorf("%s: got the needs %+v, want one with %d volumes that only one node can use", mode, needs, want)
		}
	}
}

func TestThePodOfAStatefulSetStaysInTheZoneOfItsVolume(t *testing.T) {
	r := newRig(t, "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: ebs}, provisioner: ebs, volumeBindingMode: WaitForFirstConsumer}")
	r.create("kind: StatefulSet, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: ebs}}]")
	r.run(time.Minute)
	r.has(0, 0, 1, 0)
	p := r.in(ready)[0]
	r.changeNode(p.node, func(n *corev1.Node) { n.Spec.Unschedulable = true })
	r.mustEvict(p, capacity.RemovalSurplus)
	r.run(time.Minute)
	r.has(1, 0, 0, 0)
	r.changeNode(p.node, func(n *corev1.Node) { n.Spec.Unschedulable = false })
	r.run(time.Minute)
	r.has(0, 0, 1, 0)
}

func TestARevisionDescribesEachPodAsTheManagerDoes(t *testing.T) {
	r := newRig(t)
	w := r.create("")
	w.Template.Annotations = map[string]string{eviction.AnnotationDoNotDisrupt: "90s"}
	r.workloads.rollOut("w")
	r.run(time.Minute)
	r.workloads.scale("w", 2)
	r.run(time.Minute)
	r.has(0, 0, 2, 0)
	protected := 0
	for _, p := range r.in(ready) {
		got := p.revision.describe(p.Pod, fit.Cluster{}, r.now())
		want := drain.ResidentOf(p.Pod, fit.Cluster{}, r.now())
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		protected += count(got.Unmovable != "")
	}
	if protected != 1 {
		t.Errorf("%d pods are protected, want only the younger one", protected)
	}
}
