package kubectl

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/apimachinery/pkg/util/sets"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/kueue/backlog"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// Why explains why a pod or CapacityRequest is pending, from the scheduler's message to the node that is launched for it. Or it explains
// why a node exists.
type Why struct {
	Subject string `json:"subject"`
	Chain   []Link `json:"chain"`

	// queue is the LocalQueue of a workload that has no quota.
	queue types.NamespacedName
	// waiting is the pod that is explained, if it needs a node. unrequested is the index of the link that says that it lacks a request; 0: none.
	waiting     *corev1.Pod
	unrequested int
	// stuck is the pod that is explained, if its own events may have the cause: it does not start, or its claim is not created.
	stuck *corev1.Pod
}

// Link is a step of the explanation.
type Link struct {
	// About is kueue, quota, check, considered, start, controller, pods, pod, scheduler, request, roll-up, verdict, devices, machine, time, fallback,
	// remedy or rights. For a node it is node, machine, time, pods, devices, use, retiring, drain, keeps, room, brake, remedy, feed or rights.
	// For both it may be provider.
	About string `json:"about"`
	Says  string `json:"says"`
	// Cluster and Flavor name what was considered for a workload of Kueue. Only a MultiKueue manager considers clusters.
	Cluster string `json:"cluster,omitempty"`
	Flavor  string `json:"flavor,omitempty"`
}

func (w *Why) add(about, format string, args ...any) {
	w.Chain = append(w.Chain, Link{About: about, Says: fmt.Sprintf(format, args...)})
}

func (w *Why) print(out terminal.Printer) {
	out.Println(w.Subject)
	for _, link := range w.Chain {
		if !w.repeatsCheck(link) {
			out.Printf("  %-10s %s\n", link.About, link.Says)
		}
	}
}

// explain explains a pod, a CapacityRequest or a workload.
func (s *clusterSnapshot) explain(namespace string, t target) (*Why, error) {
	for _, pod := range allIn[*corev1.Pod](s.objects, namespace) {
		if t.matches(reference{kind: podKind, name: pod.Name}) {
			w := &Why{Subject: fmt.Sprintf("Pod %s/%s", namespace, t.name)}
			s.explainPod(w, pod)
			s.explainGate(w, pod)
			return w, nil
		}
	}
	for _, request := range allIn[*fleetv1alpha1.CapacityRequest](s.objects, namespace) {
		if t.matches(reference{kind: requestKind, name: request.Name}) {
			w := &Why{Subject: fmt.Sprintf("CapacityRequest %s/%s", namespace, t.name)}
			s.explainRequest(w, request)
			return w, nil
		}
	}
	for _, workload := range allIn[*kueue.Workload](s.objects, namespace) {
		if job := metav1.GetControllerOfNoCopy(workload); job != nil && t.matches(reference{kind: workloadKind, name: workload.Name}) {
			return s.explain(namespace, exactly(referenceTo(job)))
		}
	}
	kind, workloads, pods := s.partsOf(namespace, t)
	if kind == "" {
		return nil, fmt.Errorf("%q: namespace %s has no such pod or CapacityRequest, and no workload of that name with pods or in a queue of Kueue",
			t, namespace)
	}
	w := &Why{Subject: fmt.Sprintf("%s %s/%s", kind, namespace, t.name)}
	if len(workloads) > 0 {
		s.explainWorkloads(w, workloads)
	}
	s.explainMissing(w, t, pods, len(workloads) > 0)
	if len(pods) > 0 {
		s.explainPods(w, pods)
	}
	if len(workloads) == 0 && slices.ContainsFunc(pods, isGatedByKueue) {
		s.explainNoWorkload(w, namespace)
	}
	return w, nil
}

// partsOf returns the kind of a target, its current Workloads and its pods. The kind is empty if nothing shows that the target exists.
func (s *clusterSnapshot) partsOf(namespace string, t target) (kind string, workloads []*kueue.Workload, pods []*corev1.Pod) {
	index := indexWorkloads(s.objects, namespace)
	owned := sets.New[*kueue.Workload]()
	for _, workload := range index.sorted {
		names := append(ownersOfWorkload(workload), reference{kind: workloadKind, name: workload.Name})
		if owner, found := t.find(names); found {
			kind = owner.kind.Kind
			owned.Insert(index.currentFor(workload))
		}
	}
	kindOfCreator, controllers := s.creators.of(t)
	parts := sets.New[reference]()
	for _, c := range controllers {
		parts.Insert(c.reference)
	}
	ofPods := sets.New[*kueue.Workload]()
	for _, pod := range allIn[*corev1.Pod](s.objects, namespace) {
		workload := index.ofPod(pod)
		owners := ownersOfPod(pod)
		owner, found := t.find(owners)
		if !found && !owned.Has(workload) && !parts.HasAny(owners...) {
			continue
		}
		kind = cmp.Or(kind, owner.kind.Kind)
		pods = append(pods, pod)
		if workload != nil {
			ofPods.Insert(workload)
		}
	}
	return cmp.Or(kind, kindOfCreator), owned.Union(ofPods).UnsortedList(), pods
}

// explainGate explains the Workload of a pod, if Kueue has gated the pod.
func (s *clusterSnapshot) explainGate(w *Why, pod *corev1.Pod) {
	if !isGatedByKueue(pod) {
		return
	}
	if workload := indexWorkloads(s.objects, pod.Namespace).ofPod(pod); workload != nil {
		s.explainQueued(w, workload)
		return
	}
	s.explainNoWorkload(w, pod.Namespace)
}

func (s *clusterSnapshot) explainNoWorkload(w *Why, namespace string) {
	if s.unread[reflect.TypeFor[*kueue.Workload]()] == nil {
		w.add("kueue", "There is no Workload yet. For a pod group, Kueue creates it when all pods exist. See kubectl events -n %s", namespace)
	}
}

// explainQueued explains why a workload is in a queue of Kueue, its variants, and its CapacityRequest.
func (s *clusterSnapshot) explainQueued(w *Why, workload *kueue.Workload) {
	if waits := w.addWorkload(workload, s.now); !waits {
		return
	}
	family := []*kueue.Workload{workload}
	for _, variant := range all[*kueue.Workload](s.objects) {
		if metav1.IsControlledBy(variant, workload) && backlog.IsVariant(variant) {
			family = append(family, variant)
			w.addConsidered(ofVariant(variant))
		}
	}
	s.explainHolder(w, family)
	hasVariants := len(family) > 1
	if other := s.refusedByShape().like(workload); other != nil && !hasVariants {
		w.add("quota", "Kueue has not tried it. Workload %s asks for the same, and got none: %s", other.Name, quotaMessage(other))
	}
	for _, request := range all[*fleetv1alpha1.CapacityRequest](s.objects) {
		if slices.ContainsFunc(family, func(owner *kueue.Workload) bool { return metav1.IsControlledBy(request, owner) }) {
			s.explainRequest(w, request)
			return
		}
	}
}

// explainPods explains the oldest pending pod of a workload.
func (s *clusterSnapshot) explainPods(w *Why, pods []*corev1.Pod) {
	var waiting []*corev1.Pod
	for _, pod := range pods {
		if pod.Spec.NodeName == "" && !podneeds.IsTerminal(pod) {
			waiting = append(waiting, pod)
		}
	}
	w.add("pods", "%s, %d without a node.", count(len(pods), "pod", "pods"), len(waiting))
	if len(waiting) > 0 {
		s.explainPod(w, slices.MinFunc(waiting, func(a, b *corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) }))
	} else if stuck := slices.IndexFunc(pods, func(pod *corev1.Pod) bool { return s.startProblem(pod) != "" }); stuck >= 0 {
		s.explainBound(w, pods[stuck])
	}
}

func (s *clusterSnapshot) since(t time.Time) string { return duration.HumanDuration(s.now.Sub(t)) }

func (s *clusterSnapshot) explainPod(w *Why, pod *corev1.Pod) {
	if podneeds.IsTerminal(pod) {
		w.add("pod", "%s has ended: %s.", pod.Name, pod.Status.Phase)
		if pod.Status.Message != "" {
			w.add("pod", "Its status says: %s", pod.Status.Message)
		}
		return
	}
	if pod.Spec.NodeName != "" {
		s.explainBound(w, pod)
		return
	}
	w.add("pod", "%s has waited for a node for %s.", pod.Name, s.since(pod.CreationTimestamp.Time))
	if claim, node := s.forEvictions().Provisioning(pod); claim != "" {
		w.add("scheduler", "It has chosen node %s, and waits for the volume of the claim %s. No other node would help.", node, claim)
		w.add("remedy", "See what the provisioner says: kubectl describe pvc -n %s %s", pod.Namespace, claim)
		return
	}
	unscheduled := conditions.Unscheduled(pod)
	gates := pod.Spec.SchedulingGates
	switch {
	case len(gates) > 0:
		w.add("scheduler", "It does not try the pod until the scheduling gate %s is removed.", gates[0].Name)
	case unscheduled != nil:
		w.add("scheduler", "%s says: %s", schedulerOf(pod), unscheduled.Message)
	default:
		w.add("scheduler", "%s has not tried the pod yet.", schedulerOf(pod))
	}
	if unscheduled != nil && unscheduled.Reason == corev1.PodReasonSchedulerError {
		explainSchedulerError(w, pod, unscheduled.Message)
		return
	}
	if s.explainPreemption(w, pod) {
		return
	}
	if len(gates) == 0 {
		w.waiting = pod
	}
	name := demand.Name(pod.Name, pod.UID)
	for _, request := range all[*fleetv1alpha1.CapacityRequest](s.objects) {
		if request.Namespace == pod.Namespace && request.Name == name {
			s.explainNewNodeWait(w, request)
			s.explainRequest(w, request)
			return
		}
	}
	if len(gates) > 0 {
		return
	}
	if s.standalone {
		w.add("request", "There is none: %s.", standaloneText)
		return
	}
	d := decidePending(s.judge, pod)
	unread := s.unread[reflect.TypeFor[*fleetv1alpha1.CapacityRequest]()]
	helps := "A new node would help"
	if s.judge.Offerings() == nil {
		helps = "A new node may help (the offerings are unknown)"
	}
	switch {
	case d.Reason == podneeds.ReasonNoRoomForDaemon:
		s.explainDaemon(w, pod, d)
	case d.Silent:
		w.add("request", "There is none: %s.", d.Message)
	case s.leftToKarpenter(pod, d) != "":
		w.add("request", "There is none: %s.", s.leftToKarpenter(pod, d))
		s.explainClaims(w, pod, d)
		s.explainOtherNodes(w, pod, d)
	case !d.Request:
		w.add("request", "There is none, because no new node would help: %s.", d.Message)
		s.explainClaims(w, pod, d)
		s.explainOtherNodes(w, pod, d)
	case s.gangStops(pod, unscheduled != nil):
		s.explainGang(w, pod)
	case unscheduled == nil:
		w.add("request", "There is none, as no scheduler has said that the pod fits on no node.")
	case apierrors.IsForbidden(unread):
		w.add("request", "%s. You may not see whether one is asked for.", helps)
	case unread != nil:
		w.unrequested = len(w.Chain)
		w.add("request", "%s, but Drover is not installed in this cluster.", helps)
	default:
		w.unrequested = len(w.Chain)
		w.add("request", "%s, but nothing has asked for one yet. %s", helps, adviceOnScheduler(pod))
		if machines, _ := s.machines(s.judge.Profile(pod).ID()); len(machines) > 0 {
			s.explainUpcoming(w, machines[0])
		}
	}
	if waitsForClaim(d) {
		w.stuck = pod
	}
	if unscheduled == nil && pod.DeletionTimestamp == nil {
		s.explainUntried(w, pod, d)
	}
}

func (s *clusterSnapshot) explainRequest(w *Why, request *fleetv1alpha1.CapacityRequest) {
	pod := s.podOf(request)
	if s.explainGang(w, pod) {
		return
	}
	if request.Status.Phase != fleetv1alpha1.CapacityRequestAcknowledged {
		s.explainUnacknowledged(w, request)
		return
	}
	w.add("request", "%s was written %s ago, and the autoscaler has received it.", request.Name, s.since(request.CreationTimestamp.Time))
	if pod != nil && s.hasNode(pod) {
		s.explainPod(w, pod)
		return
	}
	id := s.needOfRequest(request)
	at := slices.IndexFunc(s.needs, func(n podneeds.Need) bool { return n.ID == id })
	if at < 0 {
		w.add("roll-up", "It does not count: its pod has ended, or fits on a node that is not Drover's.")
		return
	}
	need := &s.needs[at]
	each := " each"
	if need.Count == 1 {
		each = ""
	}
	pending := count(int(need.Pending), "has", "have") + " no node"
	if owner := metav1.GetControllerOfNoCopy(request); owner != nil && slices.Contains([]string{"Workload", "ProvisioningRequest"}, owner.Kind) {
		pending = "It includes the pods that the " + owner.Kind + " is going to get"
	} else if !hasPodOwner(request) {
		pending = "This request has no pod, and counts as one"
	}
	if !s.countsAllDemand() {
		pending += ". Pods of other namespaces may be missing from these numbers"
	}
	w.add("roll-up", "Row %s has %s %s%s. %s.", need.ID, count(int(need.Count), "pod that needs", "pods that need"),
		resourcesText(need.Profile.Resources), each, pending)
	machines, pods := s.machines(need.ID)
	learning, _ := s.machines(devices.LearnPrefix + need.ID)
	failure := s.failedRollUpAfter(request.CreationTimestamp.Time)
	switch short := s.shortfallOf(need.ID); {
	case len(learning) > 0:
		w.add("verdict", "One node is launched to learn whether its devices match the ResourceClaims of these pods. Further nodes follow if they do.")
		machines = learning
	case short != "":
		w.add("verdict", "%s.", strings.TrimSuffix(short, "."))
		s.explainFailedLaunch(w, short)
		if need.Profile.Devices != nil {
			s.explainOffered(w, need.Profile)
		}
	case len(machines) > 0:
		w.add("verdict", "%s on the way, with room for %d of these pods.", count(len(machines), "node is", "nodes are"), pods)
	case !seesAll[*fleetv1alpha1.UpcomingNode](s.objects):
		w.add("verdict", "You may not see whether a node is on the way.")
	case failure != nil && need.Pending > 0:
		w.add("verdict", "No node is on the way. %s ago, the manager reported: %s", s.since(timeOf(failure)), failure.Message)
	case s.providerError() != "" && need.Pending > 0:
		w.add("verdict", "No node is on the way for these pods yet.")
	case !hasPodOwner(request) || need.Profile.Devices != nil:
		s.explainRoom(w, need)
	default:
		w.add("verdict", "No node is on the way for these pods yet. Drover waits for the scheduler to bind them to nodes that are ready. "+
			"If they are still pending after policy.settleTime, it launches other nodes.")
		if slices.ContainsFunc(all[*corev1.Node](s.objects), inNodePool) {
			w.add("verdict", "If they fit a NodePool that is not taken over, Drover first leaves them to Karpenter.")
		}
	}
	if len(machines) == 0 {
		return
	}
	s.explainUpcoming(w, machines[0])
}

func (s *clusterSnapshot) explainUpcoming(w *Why, un *fleetv1alpha1.UpcomingNode) {
	w.add("machine", "%s (%s) is %s.", un.Name, typeAndZone(un.Spec.Labels), cmp.Or(un.Status.Phase, fleetv1alpha1.UpcomingNodeProvisioning))
	if un.Status.Message != "" {
		w.add("machine", "The provider says: %s", un.Status.Message)
	}
	if taints := s.startupTaints(un); len(taints) > 0 {
		w.add("machine", "Its Node takes no pods until it loses %s: %s.", count(len(taints), "taint", "taints"), strings.Join(taints, ", "))
	}
	switch expected := un.Status.EstimatedReadyTime; {
	case un.Status.Phase == fleetv1alpha1.UpcomingNodeFailed || un.Status.Phase == fleetv1alpha1.UpcomingNodeReady:
	case expected == nil:
		w.add("time", "There is no estimate of when it will be ready.")
	case expected.After(s.now):
		w.add("time", "It is expected to be ready in %s.", duration.HumanDuration(expected.Sub(s.now)))
	default:
		w.add("time", "It was expected to be ready %s ago.", s.since(expected.Time))
	}
}

// startupTaints returns the taints of a machine's Node that its offering does not have, and that keep pods away.
func (s *clusterSnapshot) startupTaints(un *fleetv1alpha1.UpcomingNode) (taints []string) {
	for _, node := range all[*corev1.Node](s.objects) {
		if un.Status.NodeRef == nil || un.Status.NodeRef.Name != node.Name {
			continue
		}
		for _, t := range node.Spec.Taints {
			if t.Effect != corev1.TaintEffectPreferNoSchedule && !slices.ContainsFunc(un.Spec.Taints, func(own corev1.Taint) bool { return own.MatchTaint(&t) }) {
				taints = append(taints, t.ToString())
			}
		}
	}
	return taints
}

func inNodePool(n *corev1.Node) bool { return n.Labels[nodepool.LabelNodePool] != "" }

// typeAndZone describes a node by its instance type and zone.
func typeAndZone(labels map[string]string) string {
	if zone := labels[corev1.LabelTopologyZone]; zone != "" {
		return instanceTypeOf(labels) + " in " + zone
	}
	return instanceTypeOf(labels)
}
