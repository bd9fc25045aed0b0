package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// turn, reply and their parts mirror PeerTurn and PeerReply in internal/simulate/peer_messages.go, which describes them.
type turn struct {
	Now, Until time.Time
	Offerings  []offering
	DaemonSets []*appsv1.DaemonSet
	Nodes      []*corev1.Node
	Pods       []struct {
		Pod  *corev1.Pod
		Gone bool
	}
	Budgets []*policyv1.PodDisruptionBudget
	Refused []types.NamespacedName
}

type offering struct {
	Name        string
	Price       float64
	Allocatable corev1.ResourceList
	Zones       []string
}

type reply struct {
	At           time.Time
	Launches     []launch
	Taints       map[string][]corev1.Taint
	Evictions    []types.NamespacedName
	Terminations []string
}

type launch struct {
	Name, Offering, Zone string
	Labels               map[string]string
	Taints               []corev1.Taint
}

// nodeLabels are those that Karpenter sees on a new Node. The pods of the day select by no others, and each label slows its searches down.
var nodeLabels = []string{corev1.LabelHostname, corev1.LabelTopologyZone, corev1.LabelInstanceTypeStable, v1.CapacityTypeLabelKey, v1.NodePoolLabelKey}

// simulator passes the simulator's changes to Karpenter, and collects Karpenter's actions for the reply.
type simulator struct {
	api *apiServer
	// acted has a value if next has an action.
	acted chan struct{}

	mu   sync.Mutex
	next reply
	// evictions wait for the next turn, which says whether they were refused.
	evictions map[types.NamespacedName]chan bool
}

func newSimulator() *simulator {
	s := &simulator{acted: make(chan struct{}, 1), evictions: map[types.NamespacedName]chan bool{}}
	s.api = newAPIServer(s.evict)
	s.api.cache.informerOf(&corev1.Node{}).follow(toolscache.ResourceEventHandlerFuncs{
		UpdateFunc: func(before, after any) { s.passTaints(before.(*corev1.Node), after.(*corev1.Node)) },
	})
	return s
}

// play lets Karpenter run until it acts, or until the end of the turn.
func (s *simulator) play(t *turn) (reply, error) {
	if !t.Now.Equal(time.Now()) {
		return reply{}, fmt.Errorf("the simulator's time is %s, and Karpenter's is %s", t.Now, time.Now())
	}
	if err := s.apply(t); err != nil {
		return reply{}, err
	}
	select {
	case <-s.acted:
	case <-time.After(time.Until(t.Until)):
	}
	synctest.Wait() // for all other actions of this moment
	select {
	case <-s.acted:
	default:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.next
	r.At = time.Now()
	s.next = reply{}
	return r, nil
}

func (s *simulator) apply(t *turn) error {
	s.mu.Lock()
	answered := s.evictions
	s.evictions = map[types.NamespacedName]chan bool{}
	s.mu.Unlock()

	for _, set := range t.DaemonSets {
		s.api.cache.set(set)
	}
	for _, budget := range t.Budgets {
		s.api.cache.set(budget)
	}
	for _, node := range t.Nodes {
		node.ResourceVersion = ""
		maps.DeleteFunc(node.Labels, func(key, _ string) bool { return !slices.Contains(nodeLabels, key) })
		node.Status.Capacity = node.Status.Allocatable
		if err := s.api.client.Create(context.Background(), node); err != nil {
			return fmt.Errorf("registering node %s: %w", node.Name, err)
		}
	}
	for _, change := range t.Pods {
		if change.Gone {
			s.api.cache.remove(change.Pod)
		} else {
			s.api.cache.set(change.Pod)
		}
	}
	for pod, refused := range answered {
		refused <- slices.Contains(t.Refused, pod)
	}
	return nil
}

// act adds an action to the reply.
func (s *simulator) act(add func(*reply)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	add(&s.next)
	select {
	case s.acted <- struct{}{}:
	default:
	}
}

func (s *simulator) passTaints(before, after *corev1.Node) {
	if equality.Semantic.DeepEqual(before.Spec.Taints, after.Spec.Taints) {
		return
	}
	s.act(func(r *reply) {
		if r.Taints == nil {
			r.Taints = map[string][]corev1.Taint{}
		}
		r.Taints[after.Name] = after.Spec.Taints
	})
}

// evict returns the answer of the simulated API server. No virtual time passes until then.
func (s *simulator) evict(pod types.NamespacedName) error {
	refused := make(chan bool, 1)
	s.act(func(r *reply) {
		r.Evictions = append(r.Evictions, pod)
		s.evictions[pod] = refused
	})
	if <-refused {
		return apierrors.NewTooManyRequests("a PodDisruptionBudget forbids the eviction", 0)
	}
	return nil
}
