package bindings

import (
	"context"
	"fmt"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/bindings/ledger"
)

// An arbiter admits or refuses bindings. It is safe for concurrent use.
type arbiter struct {
	pods   corelisters.PodLister
	nodes  corelisters.NodeLister
	live   corev1client.CoreV1Interface
	reader *nodeReader
	clock  clock.PassiveClock

	mu     sync.Mutex
	ledger *ledger.Ledger
}

func newArbiter(pods corelisters.PodLister, nodes corelisters.NodeLister, live corev1client.CoreV1Interface, c clock.PassiveClock) *arbiter {
	reader := &nodeReader{live: live, clock: c, next: map[string]*sharedRead{}}
	return &arbiter{pods: pods, nodes: nodes, live: live, reader: reader, clock: c, ledger: ledger.New()}
}

// A request is a binding that is not stored yet.
type request struct {
	*corev1.Binding
	own    bool
	dryRun bool
}

// admit returns nil if the binding may be stored, and then claims its room. After an error, it is unknown whether the pod fits.
func (a *arbiter) admit(ctx context.Context, r request) (*ledger.Refusal, error) {
	pod, err := a.podOf(ctx, r.Binding)
	if err != nil || pod == nil {
		return nil, err
	}
	b := ledger.Binding{Pod: pod, Own: r.own}
	b.Node, err = a.nodes.Get(r.Target.Name)
	if err == nil && a.claimUnless(r, pod, func() *ledger.Refusal { return a.ledger.Check(b, a.clock.Now()) }) == nil {
		return nil, nil
	}

	var reading ledger.Reading
	b.Node, reading, err = a.reader.read(ctx, r.Target.Name)
	if err == nil {
		return a.claimUnless(r, pod, func() *ledger.Refusal { return a.ledger.Confirm(b, reading) }), nil
	}
	// The binding may be stored all the same, and later ones have to count it.
	a.claimUnless(r, pod, func() *ledger.Refusal { return nil })
	if apierrors.IsNotFound(err) { // a pod may be bound before its node registers
		return nil, nil
	}
	return nil, err
}

// claimUnless checks and claims in one step.
func (a *arbiter) claimUnless(r request, pod *corev1.Pod, check func() *ledger.Refusal) *ledger.Refusal {
	a.mu.Lock()
	defer a.mu.Unlock()
	refusal := check()
	if refusal == nil && !r.dryRun {
		a.ledger.Claim(pod, r.Target.Name, a.clock.Now())
	}
	return refusal
}

// podOf returns the pod of a binding. It returns nil if the API server will reject the binding by itself.
func (a *arbiter) podOf(ctx context.Context, binding *corev1.Binding) (*corev1.Pod, error) {
	pod, err := a.pods.Pods(binding.Namespace).Get(binding.Name)
	if err == nil && canBind(binding, pod) {
		return pod, nil
	}
	pod, err = a.live.Pods(binding.Namespace).Get(ctx, binding.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading the pod: %w", err)
	case !canBind(binding, pod):
		return nil, nil
	}
	return pod, nil
}

func canBind(binding *corev1.Binding, pod *corev1.Pod) bool {
	isMeant := binding.UID == "" || binding.UID == pod.UID
	return isMeant && pod.Spec.NodeName == "" && pod.DeletionTimestamp == nil && len(pod.Spec.SchedulingGates) == 0
}

// sending keeps the claim of an own binding until the caller calls the result.
func (a *arbiter) sending(uid types.UID) (answered func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ledger.Sending(uid, a.clock.Now())
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.ledger.Answered(uid, a.clock.Now())
	}
}

// setNomination keeps room for one of the scheduler's pods after a failed attempt. node is empty if the pod has no nomination.
func (a *arbiter) setNomination(pod *corev1.Pod, node string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// Unless the cache has the pod as pending, the event that would end the hold may have passed.
	cached, err := a.pods.Pods(pod.Namespace).Get(pod.Name)
	isPending := err == nil && cached.UID == pod.UID && cached.Spec.NodeName == ""
	if isPending && node != "" {
		a.ledger.Hold(cached, node, a.clock.Now())
	} else {
		a.ledger.Release(pod.UID)
	}
}

func (a *arbiter) dropOld(context.Context) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ledger.DropOld(a.clock.Now())
}

// podHandler is for the scheduler's informer, in which a finished pod counts as deleted.
func (a *arbiter) podHandler() cache.ResourceEventHandler {
	return cache.ResourceEventHandlerFuncs{
		AddFunc: func(obj any) { a.setPod(obj.(*corev1.Pod)) },
		UpdateFunc: func(oldObj, newObj any) {
			oldPod := oldObj.(*corev1.Pod)
			pod := newObj.(*corev1.Pod)
			if oldPod.UID != pod.UID {
				a.deletePod(oldPod)
			}
			a.setPod(pod)
		},
		DeleteFunc: func(obj any) {
			if tombstone, ok := obj.(cache.DeletedFinalStateUnknown); ok {
				obj = tombstone.Obj
			}
			if pod, ok := obj.(*corev1.Pod); ok {
				a.deletePod(pod)
			}
		},
	}
}

func (a *arbiter) setPod(pod *corev1.Pod) {
	if pod.Spec.NodeName == "" {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ledger.SetBound(pod, a.clock.Now())
}

func (a *arbiter) deletePod(pod *corev1.Pod) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ledger.Delete(pod.UID)
}
