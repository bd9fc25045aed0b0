package integration

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// fullNode is a static node that is full of pods with a low priority. If they are preempted, they only stop when the test calls endVictims.
type fullNode struct {
	t         *testing.T
	namespace string
	name      string
	// urgent gives a pod a higher priority.
	urgent podOption

	mu sync.Mutex
	// preempted has the names of all pods that were ever preempted. ended has those that endVictims has removed.
	preempted, ended sets.Set[string]
}

func ofDefaultScheduler(s *corev1.PodSpec) { s.SchedulerName = corev1.DefaultSchedulerName }

// fillNode creates a node, and a ReplicaSet "low" with one pod for each of its CPUs.
func fillNode(t *testing.T, ns string, cpus int32, options ...podOption) *fullNode {
	t.Helper()
	class := &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "urgent-" + ns}, Value: 1000}
	create(t, class)
	n := &fullNode{
		t: t, namespace: ns, name: staticNode(t, "full", "cpu", fmt.Sprint(cpus)).Name, urgent: priorityClass(class.Name),
		preempted: sets.New[string](), ended: sets.New[string](),
	}
	follow(t, cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}}, toolscache.ResourceEventHandlerFuncs{
		UpdateFunc: func(_, object any) {
			n.mu.Lock()
			defer n.mu.Unlock()
			if p := object.(*corev1.Pod); conditions.IsPreempted(p) {
				n.preempted.Insert(p.Name)
			}
		},
	}, &corev1.Pod{})

	spec := podSpec(append(options, requests("cpu", "1"))...)
	spec.TerminationGracePeriodSeconds = ptr.To[int64](3600)
	spec.NodeSelector = map[string]string{corev1.LabelHostname: n.name} // so that no node is launched for them
	labels := map[string]string{"app": "low"}
	low := &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "low"},
		Spec: appsv1.ReplicaSetSpec{
			Replicas: ptr.To(cpus),
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels, Annotations: map[string]string{"playground.drover.sh/stop-for": "1h"}}, Spec: spec,
			},
		},
	}
	create(t, low)
	waitRunning(t, ns, "low", int(cpus))
	return n
}

// expectPreempted waits until so many pods were preempted, and fails the test if there were more.
func (n *fullNode) expectPreempted(want int) {
	n.t.Helper()
	got := 0
	eventually(n.t, fmt.Sprintf("%d pods are preempted", want), func(context.Context) (bool, string) {
		n.mu.Lock()
		defer n.mu.Unlock()
		got = n.preempted.Len()
		return got >= want, fmt.Sprint(got)
	})
	if got != want {
		n.t.Fatalf("%d pods were preempted, want %d", got, want)
	}
}

func (n *fullNode) endVictims(count int) {
	n.t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range sets.List(n.preempted.Difference(n.ended))[:count] {
		victim := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: n.namespace, Name: name}}
		if err := env.client.Delete(n.t.Context(), victim, client.GracePeriodSeconds(0)); err != nil {
			n.t.Fatal(err)
		}
		n.ended.Insert(name)
	}
}

// waitForRejection waits until the scheduler's message about a pod of the app contains the text.
func (n *fullNode) waitForRejection(app, text string) {
	n.t.Helper()
	eventually(n.t, "a pod of "+app+" is rejected with "+text, func(ctx context.Context) (bool, string) {
		var pods corev1.PodList
		failure := list(ctx, &pods, client.InNamespace(n.namespace), client.MatchingLabels{"app": app})
		messages := tally(pods.Items, func(p corev1.Pod) string { return conditions.SchedulerMessage(&p) })
		return strings.Contains(fmt.Sprint(messages), text), fmt.Sprint(messages, failure)
	})
}

// expectUrgentOnIt fails the test unless the pod "urgent" comes to run on the node.
func (n *fullNode) expectUrgentOnIt() {
	n.t.Helper()
	if node := waitRunning(n.t, n.namespace, "urgent", 1)[0].Spec.NodeName; node != n.name {
		n.t.Errorf("the urgent pod runs on %s, want %s", node, n.name)
	}
}

// kube-scheduler does not read the nominations of drover-scheduler, and tries to bind the victims' replacements into the room.
func TestTwoSchedulersTheWebhookKeepsTheRoom(t *testing.T) {
	f := startFleet(t, onlySchedulers)
	f.awaitWebhook("scheduler", true)
	ns := namespace(t, "room-held")
	node := fillNode(t, ns, 8, ofDefaultScheduler)
	pod(t, ns, "urgent", requests("cpu", "6"), node.urgent)
	node.expectPreempted(6)
	node.endVictims(3)
	node.waitForRejection("low", "is kept for a pod that has preempted")
	node.endVictims(3)
	node.expectUrgentOnIt()
	awaitUnschedulable(t, ns, 6)
	node.expectPreempted(6)
}

// Without the webhook, these bindings succeed.
func TestTwoSchedulersKubeSchedulerTakesTheRoom(t *testing.T) {
	f := startFleet(t, fleetOptions{
		values: "scheduler.bindingWebhook=false", kubeScheduler: true, offerings: strings.ReplaceAll(defaultOfferings, "stock: 20", "stock: 0"),
	})
	ns := namespace(t, "room-taken")
	node := fillNode(t, ns, 8, ofDefaultScheduler)
	pod(t, ns, "urgent", requests("cpu", "6"), node.urgent)
	node.expectPreempted(6)
	node.endVictims(3)
	waitRunning(t, ns, "low", 5)
	node.endVictims(3)
	waitRunning(t, ns, "low", 8)

	expectParts(t, []string{"why", "-n", ns, "urgent"}, "pods of another scheduler took the room", "scheduler.defaultFor", "the autoscaler has received it")
	f.setOfferings(t, defaultOfferings)
	waitRunning(t, ns, "urgent", 1)
	node.expectPreempted(6)
}

// With scheduler.defaultFor, drover-scheduler also places the victims' replacements. So the urgent pod gets its room, even without stock.
func TestTwoSchedulersWithTheValueNoRoomIsTaken(t *testing.T) {
	f := startFleet(t, fleetOptions{
		values: forLabelledNamespaces, kubeScheduler: true, offerings: strings.ReplaceAll(defaultOfferings, "stock: 20", "stock: 0"),
	})
	ns := namespace(t, "room-kept")
	f.sendToDrover(ns)
	node := fillNode(t, ns, 8, noScheduler)
	pod(t, ns, "urgent", requests("cpu", "6"), node.urgent)
	node.expectPreempted(6)
	node.endVictims(3)
	node.waitForRejection("low", "Insufficient cpu")
	node.endVictims(3)
	node.expectUrgentOnIt()
	node.expectPreempted(6)
}

func TestTwoSchedulersDroverLeavesTheRoom(t *testing.T) {
	startFleet(t, fleetOptions{kubeScheduler: true})
	ns := namespace(t, "room-left")
	node := fillNode(t, ns, 8)
	pod(t, ns, "urgent", requests("cpu", "6"), node.urgent, ofDefaultScheduler)
	node.expectPreempted(6)
	node.waitForRejection("urgent", "Insufficient cpu") // the same write has the nomination
	node.endVictims(3)
	node.waitForRejection("low", "another scheduler has nominated")
	node.endVictims(3)
	node.expectUrgentOnIt()
	node.expectPreempted(6)
}

// Of two urgent pods, one preempts and the other gets a node.
func TestAPodThatPreemptsGetsNoNode(t *testing.T) {
	startFleet(t, fleetOptions{})
	ns := namespace(t, "preempts")
	node := fillNode(t, ns, 10)
	seen := record(t)
	replicas(t, ns, "urgent", 2, requests("cpu", "10"), node.urgent)
	node.expectPreempted(10)
	waitRunning(t, ns, "urgent", 1)
	expectParts(t, []string{"why", "-n", ns, "replicaset/urgent"}, "It has preempted other pods on node "+node.name, "No node is launched for the pod")
	node.endVictims(10)
	waitRunning(t, ns, "urgent", 2)
	seen.expectNodes(t, 1)
}
