package integration

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// tenantState is what a tenant sees of its jobs and nodes.
type tenantState struct {
	workloads  map[string]*kueue.Workload // by Job
	nodes      map[string]*corev1.Node
	pods       []corev1.Pod
	admissions []string
}

func (n *tenant) state() tenantState {
	n.t.Helper()
	var (
		workloads kueue.WorkloadList
		nodes     corev1.NodeList
		pods      corev1.PodList
	)
	n.read(&pods, client.InNamespace(n.ns))
	n.read(&workloads, client.InNamespace(n.ns))
	n.read(&nodes, client.MatchingLabels{tenantLabel: n.ns})
	s := tenantState{
		workloads: map[string]*kueue.Workload{}, nodes: map[string]*corev1.Node{},
		pods: pods.Items, admissions: n.cluster.admissionsOf(n.ns),
	}
	for _, wl := range workloads.Items {
		s.workloads[wl.OwnerReferences[0].Name] = &wl
	}
	for _, node := range nodes.Items {
		s.nodes[node.Name] = &node
	}
	return s
}

// running returns the pods of a job that run on a node that exists.
func (s tenantState) running(job string) (pods []corev1.Pod) {
	for _, pod := range s.pods {
		runs := pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil
		if runs && cmp.Or(pod.Labels["jobset.sigs.k8s.io/jobset-name"], pod.Labels[batchv1.JobNameLabel]) == job && s.nodes[pod.Spec.NodeName] != nil {
			pods = append(pods, pod)
		}
	}
	return pods
}

// runsCompletely reports whether a job is admitted and all its pods run.
func (s tenantState) runsCompletely(job string) bool {
	wl := s.workloads[job]
	if !is(wl, kueue.WorkloadAdmitted) || is(wl, kueue.WorkloadEvicted) {
		return false
	}
	pods := 0
	for _, set := range wl.Spec.PodSets {
		pods += int(set.Count)
	}
	return len(s.running(job)) == pods
}

// nodeOf returns one of the nodes of a running job.
func (s tenantState) nodeOf(job string) string { return s.running(job)[0].Spec.NodeName }

// podsBy counts the running pods of a job by a label of their nodes.
func (s tenantState) podsBy(job, label string) map[string]int {
	counts := map[string]int{}
	for _, pod := range s.running(job) {
		counts[s.nodes[pod.Spec.NodeName].Labels[label]]++
	}
	return counts
}

func (s tenantState) podsNotIn(other tenantState) (names []string) {
	for _, pod := range s.pods {
		if !slices.ContainsFunc(other.pods, func(p corev1.Pod) bool { return p.UID == pod.UID }) {
			names = append(names, pod.Name)
		}
	}
	return names
}

func (s tenantState) String() string {
	nodes := tally(slices.Collect(maps.Values(s.nodes)), func(n *corev1.Node) string {
		return strings.TrimSpace(n.Labels[corev1.LabelInstanceTypeStable] + " " + n.Labels[fleetv1alpha1.LabelRack])
	})
	pods := tally(s.pods, func(p corev1.Pod) string {
		return fmt.Sprint(p.Labels[batchv1.JobNameLabel], " ", p.Status.Phase, " ", p.Spec.NodeSelector)
	})
	text := fmt.Sprintf("\n  admissions: %v\n  nodes: %q\n  pods: %q%s", s.admissions, nodes, pods, summary(s.workloads))
	for _, job := range slices.Sorted(maps.Keys(s.workloads)) {
		wl := s.workloads[job]
		text += fmt.Sprintf("\n  %s: active %t, %d evictions, unhealthy nodes %v; %s",
			job, ptr.Deref(wl.Spec.Active, true), evictionsOf(wl), wl.Status.UnhealthyNodes, consideredBy(wl))
	}
	return text
}

// await is eventually without the dump, most of which would be about other tenants.
func (n *tenant) await(what string, wanted func(tenantState) bool) (s tenantState) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), waitTimeout)
	defer cancel()
	if _, ok := poll(ctx, func(context.Context) (bool, string) {
		s = n.state()
		return wanted(s), ""
	}); !ok {
		n.t.Fatalf("timed out; expected in %s: %s; found:%s", n.ns, what, s)
	}
	return s
}

func (n *tenant) awaitRunning(job string) tenantState {
	n.t.Helper()
	return n.await("all pods of "+job+" run", func(s tenantState) bool { return s.runsCompletely(job) })
}

// awaitAdmissions waits until the last of these jobs runs. It fails as soon as Kueue has admitted other jobs, or in another order.
func (n *tenant) awaitAdmissions(admissions ...string) tenantState {
	n.t.Helper()
	job := admissions[len(admissions)-1]
	s := n.await(fmt.Sprintf("the admissions are %v, and all pods of %s run", admissions, job), func(s tenantState) bool {
		if slices.Equal(s.admissions, admissions) {
			return s.runsCompletely(job)
		}
		return len(s.admissions) >= len(admissions)
	})
	if !slices.Equal(s.admissions, admissions) {
		n.t.Fatalf("want the admissions %v; found:%s", admissions, s)
	}
	return s
}

// awaitWaiting waits until Drover has answered for a job, and fails if the job is admitted. Jobs that are created afterwards are younger,
// although timestamps have only seconds.
func (n *tenant) awaitWaiting(job string) {
	n.t.Helper()
	s := n.await("Drover has answered for "+job, func(s tenantState) bool {
		wl := s.workloads[job]
		if wl == nil || time.Now().Unix() == wl.CreationTimestamp.Unix() {
			return false
		}
		return slices.ContainsFunc(wl.Status.AdmissionChecks, func(c kueue.AdmissionCheckState) bool { return c.Message != "" })
	})
	if slices.Contains(s.admissions, job) {
		n.t.Fatalf("%s is admitted, and should wait:%s", job, s)
	}
}

func (n *tenant) awaitBackoff(job string) tenantState {
	n.t.Helper()
	return n.await(job+" backs off", func(s tenantState) bool { return backsOff(s.workloads[job]) })
}

// backsOff reports whether a workload is active, has no quota, and has a time at which it is queued again.
func backsOff(wl *kueue.Workload) bool {
	return wl != nil && ptr.Deref(wl.Spec.Active, true) && !is(wl, kueue.WorkloadQuotaReserved) &&
		wl.Status.RequeueState != nil && wl.Status.RequeueState.RequeueAt != nil
}

func (n *tenant) expectPodsBy(s tenantState, job, label string, want map[string]int) {
	n.t.Helper()
	if got := s.podsBy(job, label); !maps.Equal(got, want) {
		n.t.Fatalf("pods of %s by %s: %v, want %v%s", job, label, got, want, s)
	}
}

func (n *tenant) expectEvictions(s tenantState, job string, want int32) {
	n.t.Helper()
	if got := evictionsOf(s.workloads[job]); got != want {
		n.t.Fatalf("Kueue has evicted %s %d times, want %d%s", job, got, want, s)
	}
}
