package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/preemption"
)

// sharedCluster is a namespace and a running scheduler. The test acts as a second scheduler, which is called "another".
type sharedCluster struct {
	*testing.T
	client    client.Client
	namespace string
	scheduler *process
}

// newSharedCluster starts the chart's scheduler, and creates nodes of four CPUs.
func newSharedCluster(t *testing.T, nodes ...string) *sharedCluster {
	t.Helper()
	c, ns := newClient(t)
	ensureSystemNamespace(t, c)
	for _, name := range nodes {
		addNode(t, c, name, "4")
	}
	s := &sharedCluster{T: t, client: c, namespace: ns, scheduler: startScheduler(t, configFile(t, chartConfig))}
	t.Cleanup(func() { s.scheduler.stop(t) })
	return s
}

type podChange func(*corev1.Pod)

func ofAnotherScheduler(p *corev1.Pod) { p.Spec.SchedulerName = "another" }

func withLabel(key, value string) podChange {
	return func(p *corev1.Pod) { p.Labels = map[string]string{key: value} }
}

func avoiding(app, topologyKey string) podChange {
	return func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
				TopologyKey: topologyKey, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}},
			}},
		}}
	}
}

func withHostPort(p *corev1.Pod) {
	p.Spec.Containers[0].Ports = []corev1.ContainerPort{{ContainerPort: 80, HostPort: 80}}
}

// withPriority returns a change that gives a pod a new PriorityClass.
func (s *sharedCluster) withPriority(value int32) podChange {
	class := &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{GenerateName: s.namespace}, Value: value}
	create(s.T, s.client, class)
	return func(p *corev1.Pod) { p.Spec.PriorityClassName = class.Name }
}

// add creates a pod. If the pod is deleted, it only stops when the test calls end.
func (s *sharedCluster) add(name, cpu string, changes ...podChange) *corev1.Pod {
	s.Helper()
	p := pod(s.namespace, name, cpu)
	p.Annotations = map[string]string{"playground.drover.sh/stop-for": "1h"}
	for _, change := range changes {
		change(p)
	}
	// Admission may not have seen a new PriorityClass yet.
	poll(s.T, "pod "+name+" is created", func(ctx context.Context) (bool, error) { return true, s.client.Create(ctx, p) })
	return p
}

// bind creates a pod of the other scheduler, and binds it.
func (s *sharedCluster) bind(name, cpu, node string, changes ...podChange) {
	s.Helper()
	p := s.add(name, cpu, append(changes, ofAnotherScheduler)...)
	binding := &corev1.Binding{Target: corev1.ObjectReference{Name: node}}
	if err := s.client.SubResource("binding").Create(s.Context(), p, binding); err != nil {
		s.Fatal(err)
	}
}

func (s *sharedCluster) nominate(p *corev1.Pod, node string) {
	s.Helper()
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"status":{"nominatedNodeName":%q}}`, node))
	if err := s.client.Status().Patch(s.Context(), p, patch); err != nil {
		s.Fatal(err)
	}
}

func (s *sharedCluster) end(names ...string) {
	s.Helper()
	for _, name := range names {
		if err := s.client.Delete(s.Context(), pod(s.namespace, name, "0"), client.GracePeriodSeconds(0)); err != nil {
			s.Fatal(err)
		}
	}
}

func (s *sharedCluster) waitForNodes(want map[string]string) {
	s.Helper()
	waitForNodes(s.T, s.scheduler, s.client, s.namespace, want)
}

// waitForMessage waits until the scheduler's message about a pending pod contains the text.
func (s *sharedCluster) waitForMessage(name, text string) *corev1.Pod {
	s.Helper()
	p := &corev1.Pod{}
	eventually(s.T, s.scheduler, "the message of "+name+" has "+text, func(ctx context.Context) (bool, error) {
		if err := s.client.Get(ctx, client.ObjectKey{Namespace: s.namespace, Name: name}, p); err != nil {
			return false, err
		}
		if p.Spec.NodeName != "" {
			s.Fatalf("%s is bound to %s", name, p.Spec.NodeName)
		}
		return strings.Contains(conditions.SchedulerMessage(p), text), nil
	})
	return p
}

func (s *sharedCluster) waitForRequests(names ...string) {
	s.Helper()
	eventually(s.T, s.scheduler, fmt.Sprint(names, " have requests"), func(ctx context.Context) (bool, error) {
		got, err := requests(ctx, s.client, s.namespace)
		return !slices.ContainsFunc(names, func(name string) bool { return got[name] == nil }), err
	})
}

// waitForVictims waits until exactly these pods are stopping because they were preempted. The names are sorted.
func (s *sharedCluster) waitForVictims(want ...string) {
	s.Helper()
	eventually(s.T, s.scheduler, fmt.Sprint("the victims are ", want), func(ctx context.Context) (bool, error) {
		var pods corev1.PodList
		if err := s.client.List(ctx, &pods, client.InNamespace(s.namespace)); err != nil {
			return false, err
		}
		var got []string
		for i := range pods.Items {
			if preemption.AsVictim(&pods.Items[i]) != nil {
				got = append(got, pods.Items[i].Name)
			}
		}
		if !slices.Equal(got, want) {
			return false, fmt.Errorf("they are %v", got)
		}
		return true, nil
	})
}

func TestAPodThatFitsIsBoundBehindPodsOfTheSameSize(t *testing.T) {
	s := newSharedCluster(t, "a")
	s.bind("database", "2", "a", avoiding("batch", corev1.LabelHostname))
	s.bind("leaves", "2", "a")
	var names []string
	for i := range 10 {
		names = append(names, s.add(fmt.Sprint("batch-", i), "2", withLabel("app", "batch")).Name)
	}
	s.add("web", "2", withLabel("app", "web"))
	s.waitForRequests(append(names, "web")...)
	s.end("leaves")
	s.waitForNodes(map[string]string{"web": "a"})
}

const keptForNominated = "another scheduler has nominated"

func TestTheNominationsOfAnotherSchedulerAreRespected(t *testing.T) {
	for name, endNomination := range map[string]func(*sharedCluster, *corev1.Pod){
		"until the nomination is cleared": func(s *sharedCluster, p *corev1.Pod) { s.nominate(p, "") },
		"until it names another node":     func(s *sharedCluster, p *corev1.Pod) { s.nominate(p, "elsewhere") },
		"until the pod is deleted":        func(s *sharedCluster, p *corev1.Pod) { s.end(p.Name) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSharedCluster(t, "a")
			theirs := s.add("theirs", "2", ofAnotherScheduler, withHostPort)
			s.nominate(theirs, "a")
			s.add("beside", "1")
			s.waitForNodes(map[string]string{"beside": "a"})
			s.add("large", "2")
			s.add("port", "100m", withHostPort)
			s.waitForMessage("large", keptForNominated)
			s.waitForMessage("port", keptForNominated)
			s.waitForRequests("large", "port")
			endNomination(s, theirs)
			s.waitForNodes(map[string]string{"large": "a", "port": "a"})
		})
	}
}

func TestAHigherPriorityIgnoresTheNominationsOfAnotherScheduler(t *testing.T) {
	s := newSharedCluster(t, "a")
	s.nominate(s.add("theirs", "4", ofAnotherScheduler), "a")
	s.add("equal", "4")
	s.waitForMessage("equal", keptForNominated)
	s.add("higher", "4", s.withPriority(1))
	s.waitForNodes(map[string]string{"higher": "a"})
}

// preemptOnA fills nodes a and b with pods of the other scheduler, and lets the pod "urgent" preempt a1 and a2.
func preemptOnA(t *testing.T) *sharedCluster {
	t.Helper()
	s := newSharedCluster(t, "a", "b")
	s.bind("a1", "2", "a")
	s.bind("a2", "2", "a")
	s.bind("b1", "4", "b", s.withPriority(1)) // the second choice
	s.add("urgent", "3", s.withPriority(10))
	s.waitForVictims("a1", "a2")
	s.waitForMessage("urgent", "Insufficient cpu")
	return s
}

func TestNoSecondSetIsPreemptedIfAnotherSchedulerTakesTheRoom(t *testing.T) {
	restart := func(s *sharedCluster, meanwhile func()) {
		s.scheduler.stop(s.T)
		meanwhile()
		s.scheduler = startScheduler(s.T, configFile(s.T, chartConfig))
	}
	takeRoom := func(s *sharedCluster) {
		s.end("a1")
		s.bind("newcomer", "2", "a")
	}
	for name, play := range map[string]func(*sharedCluster){
		"by a binding":                    takeRoom,
		"while the scheduler is replaced": func(s *sharedCluster) { restart(s, func() { takeRoom(s) }) },
		"before the scheduler is replaced": func(s *sharedCluster) {
			takeRoom(s)
			s.waitForMessage("urgent", preemption.RoomTakenMessage)
			restart(s, func() {})
		},
		"by a nomination": func(s *sharedCluster) {
			s.nominate(s.add("theirs", "2", ofAnotherScheduler, s.withPriority(10)), "a")
			s.end("a1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := preemptOnA(t)
			play(s)
			// This does not wait for the last victim.
			if urgent := s.waitForMessage("urgent", preemption.RoomTakenMessage); urgent.Status.NominatedNodeName != "" {
				t.Errorf("the pod is still nominated for %s", urgent.Status.NominatedNodeName)
			}
			s.waitForRequests("urgent")
			s.end("a2")
			s.waitForMessage("urgent", "excluded from a second preemption")
			addNode(t, s.client, "new", "4")
			s.waitForNodes(map[string]string{"urgent": "new"})
			s.waitForVictims()
		})
	}
}

// The scheduler clears the nominations of a gang that it rejects.
func TestNoSecondSetIsPreemptedAfterTheNominationWasCleared(t *testing.T) {
	s := preemptOnA(t)
	s.nominate(pod(s.namespace, "urgent", "3"), "")
	s.bind("newcomer", "2", "a")
	s.end("a1")
	s.waitForMessage("urgent", preemption.RoomTakenMessage)
	s.waitForVictims("a2")
}

func TestNoSecondSetIsPreemptedIfTheReplacementBlocksThePodFromAnotherNode(t *testing.T) {
	s := newSharedCluster(t, "a", "b")
	for _, name := range []string{"a", "b"} {
		patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"rack":"1"}}}`))
		if err := s.client.Patch(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}, patch); err != nil {
			t.Fatal(err)
		}
	}
	s.bind("web", "1", "a", withLabel("app", "web"))
	s.add("sign", "100") // its attempt shows that the scheduler has caught up
	s.waitForMessage("sign", "Insufficient cpu")
	s.add("urgent", "1", s.withPriority(10), avoiding("web", "rack"))
	s.waitForVictims("web")
	s.bind("replacement", "1", "b", withLabel("app", "web"))
	s.end("web")
	s.waitForMessage("urgent", preemption.RoomTakenMessage)
	s.waitForVictims()
}

// The scheduler also nominates a pod while it waits for the pod's volumes.
func TestAPodThatWasNominatedWithoutVictimsMayPreempt(t *testing.T) {
	s := newSharedCluster(t, "a")
	s.scheduler.stop(t)
	s.nominate(s.add("urgent", "3", s.withPriority(10)), "a")
	s.bind("newcomer", "2", "a")
	s.scheduler = startScheduler(t, configFile(t, chartConfig))
	s.waitForVictims("newcomer")
}

func TestAPreemptorKeepsItsNodeIfANewcomerLeavesEnoughRoom(t *testing.T) {
	s := preemptOnA(t)
	s.end("a1")
	s.bind("newcomer", "1", "a")
	s.add("later", "4") // its attempt shows that the scheduler has seen the newcomer
	s.waitForMessage("later", "Insufficient cpu")
	s.end("a2")
	s.waitForNodes(map[string]string{"urgent": "a"})
}

func TestAPodPreemptsAgainIfItsOwnSchedulerTakesTheRoom(t *testing.T) {
	s := preemptOnA(t)
	s.end("a1")
	s.add("critical", "2", s.withPriority(100))
	s.waitForNodes(map[string]string{"critical": "a"})
	s.end("a2")
	s.waitForVictims("b1")
	s.end("b1")
	s.waitForNodes(map[string]string{"urgent": "b"})
}
