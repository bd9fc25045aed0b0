package kubectl

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// PendingPods are pods of one workload that are pending for the same reason, and that are no shortfall.
type PendingPods struct {
	Workload string `json:"workload"`
	Pods     int    `json:"pods"`
	Reason   string `json:"reason"`
}

// wait says why a pod is pending. It is the short form of what explainPod says.
type wait struct {
	reason string
	// shortNeed is the ID of the pod's need, if no node can be launched for it.
	shortNeed string
	// cause is Shortfall.Cause.
	cause string
}

// noNodeFits reports whether a decision says that no node which can be launched would take the pod. No node is launched for a DaemonSet.
func noNodeFits(pod *corev1.Pod, d podneeds.Decision) bool {
	reasons := []string{podneeds.ReasonNoOffering, podneeds.ReasonNoOfferingMatches, podneeds.ReasonNoOfferingTolerated,
		podneeds.ReasonNoOfferingLargeEnough, podneeds.ReasonNoOfferingHasTopology, podneeds.ReasonNoOfferingHasDevices, podneeds.ReasonTiedToNode}
	return slices.Contains(reasons, d.Reason) && !isPerNode(pod)
}

// topWorkloadOf is workloadOf, but returns the JobSet or the LeaderWorkerSet of a pod that has one.
func topWorkloadOf(pod *corev1.Pod) string {
	if owners := ownersByLabels(pod); len(owners) > 0 {
		return pod.Namespace + "/" + owners[0].name
	}
	return workloadOf(pod)
}

// waitFinder has what is needed for each pending pod, and too slow to compute each time.
type waitFinder struct {
	*clusterSnapshot
	volumes    eviction.Cluster
	schedulers sets.Set[string]
}

// addPending puts each pending pod into a shortfall, or among the other pending pods.
func (s *clusterSnapshot) addPending(out *Status) {
	finder := waitFinder{clusterSnapshot: s, volumes: s.forEvictions(), schedulers: s.knownSchedulers()}
	short := map[wait][]string{}
	others := map[PendingPods]int{}
	for _, pod := range all[*corev1.Pod](s.objects) {
		switch w := finder.waitOf(pod); {
		case w.reason == "":
		case w.shortNeed == "":
			others[PendingPods{Workload: topWorkloadOf(pod), Reason: w.reason}]++
		case w.reason != s.short[w.shortNeed]: // the shortfalls of the roll-up are listed already
			short[w] = append(short[w], topWorkloadOf(pod))
		}
	}
	var shortfalls []Shortfall
	for w, workloads := range short {
		shortfalls = append(shortfalls, Shortfall{Need: w.shortNeed, Workloads: sets.List(sets.New(workloads...)), Reason: w.reason, Cause: w.cause})
	}
	slices.SortFunc(shortfalls, func(a, b Shortfall) int {
		return cmp.Or(slices.Compare(a.Workloads, b.Workloads), cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Need, b.Need))
	})
	out.Shortfalls = append(out.Shortfalls, shortfalls...)
	out.Pending = []PendingPods{}
	for group, pods := range others {
		group.Pods = pods
		out.Pending = append(out.Pending, group)
	}
	slices.SortFunc(out.Pending, func(a, b PendingPods) int {
		return cmp.Or(cmp.Compare(b.Pods, a.Pods), cmp.Compare(a.Workload, b.Workload), cmp.Compare(a.Reason, b.Reason))
	})
}

// waitOf returns no reason for a pod that is not pending.
func (f waitFinder) waitOf(pod *corev1.Pod) wait {
	if pod.Spec.NodeName != "" || pod.DeletionTimestamp != nil || podneeds.IsTerminal(pod) {
		return wait{reason: f.startProblem(pod)}
	}
	claim, _ := f.volumes.Provisioning(pod)
	hold, held := f.gangResult.Held[pod]
	unscheduled := conditions.Unscheduled(pod)
	request := find[*fleetv1alpha1.CapacityRequest](f.objects, pod.Namespace, demand.Name(pod.Name, pod.UID))
	switch {
	case claim != "":
		return wait{reason: "the scheduler has chosen a node, and waits for the volume of the claim " + claim}
	case len(pod.Spec.SchedulingGates) > 0:
		return wait{reason: fmt.Sprintf("the pod is held by the scheduling gate %q", pod.Spec.SchedulingGates[0].Name)}
	case unscheduled != nil && unscheduled.Reason == corev1.PodReasonSchedulerError:
		return wait{reason: "the scheduler has failed: " + unscheduled.Message}
	case held:
		return wait{reason: hold.Message}
	case request != nil:
		return f.waitOfRequest(request)
	case unscheduled == nil:
		return f.waitOfUntried(pod)
	case f.standalone:
		return wait{reason: schedulerOf(pod) + " says: " + unscheduled.Message}
	}
	return f.waitWithoutRequest(pod)
}

func (f waitFinder) waitOfUntried(pod *corev1.Pod) wait {
	name := schedulerOf(pod)
	if !f.schedulers.Has(name) {
		return wait{reason: misnamedScheduler(pod)}
	}
	if d := f.judge.Decide(pod, nil); waitsForClaim(d) {
		return wait{reason: d.Message}
	}
	if machines, _ := f.machines(f.judge.Profile(pod).ID()); len(machines) > 0 { // the scheduler may hold the pod back for them
		return wait{reason: nodesOnTheWay}
	}
	if f.isOverdue(pod) {
		return wait{reason: name + " has not tried the pod, and may be down"}
	}
	return wait{reason: name + " has not tried the pod yet"}
}

const nodesOnTheWay = "nodes are on the way for such pods"

func (f waitFinder) waitOfRequest(request *fleetv1alpha1.CapacityRequest) wait {
	need := f.needOfRequest(request)
	machines, _ := f.machines(need)
	switch {
	case f.short[need] != "":
		return wait{reason: f.short[need], shortNeed: need}
	case request.Status.Phase != fleetv1alpha1.CapacityRequestAcknowledged:
		return wait{reason: "the autoscaler has not accepted the request for a node yet"}
	case len(machines) > 0:
		return wait{reason: nodesOnTheWay}
	}
	return wait{reason: "the autoscaler has the request, and the scheduler has not bound the pod yet"}
}

func (f waitFinder) waitWithoutRequest(pod *corev1.Pod) wait {
	d := decidePending(f.judge, pod)
	need := f.judge.Profile(pod).ID()
	machines, _ := f.machines(need)
	switch {
	case pod.Status.NominatedNodeName != "" && len(machines) == 0:
		return wait{reason: "the scheduler has nominated a node, and waits for free capacity there"}
	case podneeds.NodeWithoutRoom(pod) != "": // the message has the name of the node, so each pod would get a row
		return wait{reason: "the node of this DaemonSet's pod has no room for it"}
	case f.leftToKarpenter(pod, d) != "":
		return wait{reason: f.leftToKarpenter(pod, d)}
	case noNodeFits(pod, d):
		return wait{reason: d.Message, shortNeed: need, cause: d.Reason}
	case !d.Request:
		return wait{reason: d.Message}
	case len(machines) > 0:
		return wait{reason: nodesOnTheWay}
	case f.rollup.DemandOf(client.ObjectKeyFromObject(pod)).Booked:
		return wait{reason: "capacity is reserved for the pod, and the scheduler has not bound it yet"}
	case f.judge.Offerings() == nil:
		return wait{reason: "the pod fits on no node; the offerings are unknown"}
	case f.unread[reflect.TypeFor[*fleetv1alpha1.CapacityRequest]()] != nil:
		return wait{reason: "a new node would help; you may not see whether one is asked for"}
	}
	return wait{reason: "a new node would help, but the pod has no request for one"}
}

func printPending(out terminal.Printer, pending []PendingPods) {
	if len(pending) == 0 {
		return
	}
	rows := []terminal.Text{"PODS\tWORKLOAD\tREASON"}
	for _, p := range pending {
		rows = append(rows, terminal.Sprintf("%d\t%s\t%s", p.Pods, p.Workload, p.Reason))
	}
	table(out, "Other pending pods:", shorten(rows, 2*maxRows))
}
