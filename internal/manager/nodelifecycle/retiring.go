package nodelifecycle

import (
	"context"
	"errors"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// +kubebuilder:rbac:groups="",resources=pods,verbs=patch

const (
	// debounce collects the events of nodes and pods for one step.
	debounce = 250 * time.Millisecond
	// maxFeedAge is how long the marks stay without a message of the autoscaler. They should outlast a restart of it, but they must not
	// keep pods off nodes that the autoscaler does not reclaim.
	maxFeedAge = 10 * time.Minute
)

// stepper steps the Marker, and waits for its writes.
type stepper struct {
	env    operator.Env
	feed   *fleetclient.Feed
	marker *retire.Marker
	keys   operator.Keys
	// began is the time of the first step; zero before it.
	began time.Time

	mu      sync.Mutex
	changed changes // since the last step
}

// changes are the objects that have had an event.
type changes struct {
	// nodes are looked at in any case, and hosts only if they are marked.
	nodes, hosts sets.Set[string]
	// replicaSets has one pod of each.
	replicaSets map[replicaSet]*corev1.Pod
}

type replicaSet struct {
	namespace string
	uid       types.UID
}

func newChanges() changes {
	return changes{nodes: sets.New[string](), hosts: sets.New[string](), replicaSets: map[replicaSet]*corev1.Pod{}}
}

// SetupRetiring adds the controller. It runs on the leader, and gets an event for each node and pod when it starts.
func SetupRetiring(ctx context.Context, env operator.Env, feed *fleetclient.Feed) error {
	s := &stepper{env: env, feed: feed, marker: retire.New(*env.Config.Reclaim.DeletionCostQPS), keys: operator.NewKeys("retiring"),
		changed: newChanges()}
	feed.OnChange(func(fleetclient.Change) { s.keys.Enqueue(operator.PassKey) })
	return errors.Join(
		operator.AddIndex(ctx, env, &corev1.Node{}, indexMachine, machineOf),
		operator.AddIndex(ctx, env, &corev1.Pod{}, indexReplicaSet, func(pod *corev1.Pod) string { return string(retire.ReplicaSetOf(pod)) }),
		s.keys.Controller(env, 1).
			Watches(&corev1.Node{}, operator.OnEvents(s.onNode)).
			Watches(&corev1.Pod{}, operator.OnEvents(s.onPod)).
			Complete(s))
}

func (s *stepper) onNode(node *corev1.Node) {
	if machineOf(node) != "" || retire.Marked(node) {
		s.note(func(c changes) { c.nodes.Insert(node.Name) })
	}
}

func (s *stepper) onPod(pod *corev1.Pod) {
	if pod.Spec.NodeName == "" {
		return
	}
	s.note(func(c changes) {
		c.hosts.Insert(pod.Spec.NodeName)
		if retire.PodMarked(pod) {
			c.nodes.Insert(pod.Spec.NodeName)
		}
		if uid := retire.ReplicaSetOf(pod); uid != "" {
			c.replicaSets[replicaSet{namespace: pod.Namespace, uid: uid}] = pod
		}
	})
}

func (s *stepper) note(change func(changes)) {
	s.mu.Lock()
	change(s.changed)
	s.mu.Unlock()
	s.keys.AddAfter(operator.Request(operator.PassKey), debounce)
}

// Reconcile implements reconcile.Reconciler: it makes one step.
func (s *stepper) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	now := s.env.Clock.Now()
	state := s.feed.Current()
	if s.began.IsZero() {
		s.began = now
	}
	switch {
	case state == nil && now.Sub(s.began) < maxFeedAge:
		s.takeChanges(&view{ctx: ctx, cache: s.env.GetClient()}, false)
		return ctrl.Result{RequeueAfter: time.Minute}, nil // the marks of the last leader stay
	case state == nil || now.Sub(state.ReceivedAt) >= maxFeedAge:
		state = &fleetclient.State{}
	}
	s.marker.Receive(state.Retiring)
	v := &view{ctx: ctx, cache: s.env.GetClient()}
	s.takeChanges(v, len(state.Retiring) > 0)
	out := s.marker.Step(now, v)
	if v.err != nil { // the writes may be wrong
		for _, name := range out.Examined {
			s.marker.Touch(name)
		}
		return ctrl.Result{}, v.err
	}
	s.env.Metrics.DeletionCostsDeferred.Set(float64(out.Deferred))
	s.write(ctx, out)
	if out.Wait > 0 {
		return ctrl.Result{RequeueAfter: min(out.Wait, time.Minute)}, nil
	}
	return ctrl.Result{RequeueAfter: time.Minute}, nil // to notice that the feed is silent, and to repeat refused writes
}

// takeChanges tells the Marker of the nodes whose marks may depend on an object that has changed.
func (s *stepper) takeChanges(v *view, anyRetiring bool) {
	s.mu.Lock()
	changed := s.changed
	s.changed = newChanges()
	s.mu.Unlock()
	if anyRetiring {
		for _, pod := range changed.replicaSets {
			for replica := range v.Replicas(pod) {
				changed.hosts.Insert(replica.Spec.NodeName)
			}
		}
		for name := range changed.hosts {
			if node := v.Node(name); node != nil && retire.Marked(node) {
				s.marker.Touch(name)
			}
		}
	}
	for name := range changed.nodes {
		s.marker.Touch(name)
	}
}
