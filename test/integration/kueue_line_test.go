package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/waiting"
)

func (n *tenant) patch(object client.Object, change string) {
	n.t.Helper()
	if err := n.client.Patch(n.t.Context(), object, client.RawPatch(types.MergePatchType, []byte(change))); err != nil {
		n.t.Fatal(err)
	}
}

func (n *tenant) enableBackfill() {
	n.t.Helper()
	n.patch(n.clusterQueue("queue"), fmt.Sprintf(`{"metadata":{"annotations":{%q:"true"}}}`, waiting.AnnotationBackfill))
}

// awaitStart waits until a job is shown a start with the text. Jobs that are created afterwards are younger.
func (n *tenant) awaitStart(job, text string) tenantState {
	n.t.Helper()
	return n.await(fmt.Sprintf("the start of %s says %q", job, text), func(s tenantState) bool {
		start, _ := waiting.StartOf(orEmpty(s.workloads[job]))
		return strings.Contains(start.Text, text)
	})
}

// awaitHead waits until Kueue has tried a job in vain. Jobs that are created afterwards are younger.
func (n *tenant) awaitHead(job string) {
	n.t.Helper()
	n.await("Kueue has tried "+job, func(s tenantState) bool {
		wl := orEmpty(s.workloads[job])
		return len(wl.Status.ResourceRequests) > 0 && time.Now().Unix() > wl.CreationTimestamp.Unix()
	})
}

// These queues are StrictFIFO, and their quota is the stock of four machines.
func TestKueueBackfillWithinTheQuota(t *testing.T) {
	startSharedCluster(t).runTenants(map[string]func(*tenant){
		"line-gang":    shortJobPassesGang,
		"line-misfit":  misfitBlocksNobody,
		"line-refused": refusedMoveIsUndone,
		"line-range":   correctedLimitRangeEndsTheSetAside,
	})
}

// shortJobPassesGang also pins the time by which Kueue sorts: nothing else lets the short job pass.
func shortJobPassesGang(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 4}))
	n.addQueue("queue", n.newDefaultCheck(), strictFIFO, preempting)
	n.followStock("queue")
	n.enableBackfill()
	n.addJob("first", 2, limitedTo(time.Hour))
	n.awaitAdmissions("first")
	n.addJob("too-large", 5, limitedTo(time.Hour))
	n.awaitStart("too-large", "it needs more than the stock")
	n.addJob("gang", 4, limitedTo(time.Hour))
	n.awaitStart("gang", "which is not firm, as an earlier workload")
	n.addJob("long", 1, limitedTo(2*time.Hour))
	n.awaitStart("long", "it is expected to start at ")
	n.addJob("short", 1, limitedTo(10*time.Minute))
	n.awaitAdmissions("first", "short")
	n.endJob("short")
	n.endJob("first")
	n.awaitAdmissions("first", "short", "gang")
}

func misfitBlocksNobody(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 6}))
	n.addQueue("queue", strictFIFO, quotaOfNodes(4))
	n.enableBackfill()
	n.addJob("stopped", 5, urgentWorkload)
	n.awaitStart("stopped", "it needs more than the ClusterQueue can ever have")
	n.addJob("huge", 5, urgentWorkload)
	n.addJob("small", 1)
	s := n.awaitAdmissions("small")
	n.patch(s.workloads["stopped"], `{"spec":{"active":false}}`)
	n.await("Kueue has seen the stop", func(s tenantState) bool { return is(s.workloads["stopped"], kueue.WorkloadEvicted) })
	n.changeQueue("queue", func(spec *kueue.ClusterQueueSpec) { quotaOfNodes(6)(spec, nil) })
	n.awaitAdmissions("small", "huge")
}

// removePods deletes the pods of a group without waiting for Kueue, which would keep their finalizers, or create the Workload again.
func (n *tenant) removePods(names []string) {
	n.t.Helper()
	for _, name := range names {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: n.ns, Name: name}}
		deleted := n.client.Delete(n.t.Context(), pod)
		patched := n.client.Patch(n.t.Context(), pod, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`)))
		if err := errors.Join(deleted, client.IgnoreNotFound(patched)); err != nil {
			n.t.Error(err)
		}
	}
}

// refusedMoveIsUndone moves a group of plain pods that Kueue does not admit. Its pods have to outlast the condition Evicted.
func refusedMoveIsUndone(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 4}))
	n.addQueue("queue", strictFIFO, quotaOfNodes(4))
	n.addJob("first", 2, limitedTo(time.Hour))
	n.awaitAdmissions("first")
	n.addJob("gang", 4, limitedTo(time.Hour))
	n.awaitHead("gang")
	pods := []string{"member-0", "member-1"}
	for _, name := range pods {
		n.create(&corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: n.ns, Name: name,
				// The flavor has no topology.
				Annotations: map[string]string{"kueue.x-k8s.io/pod-group-total-count": "2", kueue.PodSetRequiredTopologyAnnotation: corev1.LabelHostname},
				Labels:      map[string]string{queueLabel: "queue", "kueue.x-k8s.io/pod-group-name": "group", "kueue.x-k8s.io/max-exec-time-seconds": "60"},
			},
			Spec: corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever, Containers: []corev1.Container{{
				Name: "main", Image: "any", Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("8")}},
			}}},
		})
	}
	defer n.removePods(pods)
	n.enableBackfill()

	s := n.await("the move of the group is undone", func(s tenantState) bool {
		wl := orEmpty(s.workloads[pods[0]])
		if other := s.workloads[pods[1]]; other != nil {
			wl = other
		}
		start, _ := waiting.StartOf(wl)
		return strings.Contains(start.Text, "Kueue refuses it for another reason than quota") && !is(wl, kueue.WorkloadEvicted)
	})
	for _, name := range pods {
		if !slices.ContainsFunc(s.pods, func(pod corev1.Pod) bool { return pod.Name == name && pod.DeletionTimestamp == nil }) {
			n.t.Errorf("pod %s was deleted:%s", name, s)
		}
	}
	n.awaitStart("gang", "it starts by ")
	n.endJob("first")
	n.awaitAdmissions("first", "gang")
}

// correctedLimitRangeEndsTheSetAside has a head that Kueue refuses although its quota is free.
func correctedLimitRangeEndsTheSetAside(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 4}))
	n.addQueue("queue", strictFIFO, quotaOfNodes(4))
	n.enableBackfill()
	limits := &corev1.LimitRange{ObjectMeta: metav1.ObjectMeta{Namespace: n.ns, Name: "range"}, Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{
		{Type: corev1.LimitTypePod, Max: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("4")}},
	}}}
	n.create(limits)
	n.addJob("wide", 1, podsNeed(8, corev1.ResourceCPU))
	n.awaitStart("wide", "outside a LimitRange")
	n.addJob("small", 1, podsNeed(1, corev1.ResourceCPU))
	n.awaitAdmissions("small")
	n.patch(limits, `{"spec":{"limits":[{"type":"Pod","max":{"cpu":"8"}}]}}`)
	n.awaitAdmissions("small", "wide")
}
