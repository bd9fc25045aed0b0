package uninstall

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

const (
	// pause is the time between two passes, and between two checks of a component's pods.
	pause = 2 * time.Second
	// maxFailures is the number of failed passes after which Run gives up. They count after the wait for drained nodes.
	maxFailures = 10
	// evictionTimeout ends the client's own retries, which take minutes if a PodDisruptionBudget was not observed yet.
	evictionTimeout = 5 * time.Second
	pageSize        = 500
	workers         = 16
)

// Remover removes the manager's marks, whose decisions are in marks.go. Its rights are in manifests/chart/uninstall.
type Remover struct {
	// Client has no cache, and has the types of Scheme.
	Client client.Client
	Clock  clock.Clock
	Log    logr.Logger
	// Namespace is that of the manager.
	Namespace string
	// TerminationWait is how long drained nodes stay cordoned, so that no pod starts on a machine that is being terminated.
	TerminationWait time.Duration
	// KueueOnly is true if the manager runs with kueue.standalone. It has changed only Kueue's objects then, and the Job may read no others.
	KueueOnly bool

	// unmarked has the names of the nodes that were written. An autoscaler annotates those of its NodePools again, until it has given them back.
	unmarked sync.Map
}

// Run stops the manager, which would put the marks back, and then removes them. It needs neither a manager nor an autoscaler, and can be
// repeated. The error names each object that keeps a mark; all other objects have none.
//
// If Kueue's objects cannot be listed at the last try, Run only logs that: Drover may never have changed one of them.
func (r *Remover) Run(ctx context.Context) error {
	found, err := r.stop(ctx, managerName)
	if err != nil {
		return err
	}
	if !found {
		r.Log.Info("Found no manager to stop. One that runs elsewhere puts its taints and annotations back", "namespace", r.Namespace)
	}
	defer r.logBlockedQueues(ctx)
	stopped := r.Clock.Now()
	failures := 0
	for ctx.Err() == nil {
		var limitErr, passErr error
		var skipped []string
		if !r.KueueOnly {
			limitErr = r.liftLimits(ctx)
			skipped, passErr = r.pass(ctx, r.Clock.Since(stopped) < r.TerminationWait)
		}
		unlisted, kueueErr := r.releaseKueue(ctx)
		err := errors.Join(passErr, limitErr, kueueErr)
		switch {
		case len(skipped) > 0:
			r.Log.Info("Waiting for the autoscaler to terminate drained nodes", "nodes", skipped)
		case err == nil && unlisted == nil:
			return ctx.Err()
		default:
			failures++
			if failures < maxFailures {
				break
			}
			if unlisted != nil {
				r.Log.Error(unlisted, "Quotas of Kueue may stay lowered, and workloads inactive. Run remove-marks again when Kueue works")
			}
			return err
		}
		r.Clock.Sleep(pause)
	}
	return ctx.Err()
}

// stop returns when no replica of a component runs. found is false if the component has no Deployment or StatefulSet.
func (r *Remover) stop(ctx context.Context, name string) (found bool, err error) {
	key := metav1.ObjectMeta{Namespace: r.Namespace, Name: name}
	toZero := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"replicas":0}}`))
	for _, workload := range []client.Object{&appsv1.Deployment{ObjectMeta: key}, &appsv1.StatefulSet{ObjectMeta: key}} {
		err := r.Client.SubResource("scale").Patch(ctx, workload, toZero, client.WithSubResourceBody(&autoscalingv1.Scale{}))
		if err == nil {
			found = true
			break
		}
		if !apierrors.IsNotFound(err) {
			return false, fmt.Errorf("stopping %s/%s: %w", r.Namespace, name, err)
		}
	}
	for {
		var pods corev1.PodList
		if err := r.Client.List(ctx, &pods, client.InNamespace(r.Namespace), client.MatchingLabels{labelName: name}); err != nil {
			return false, fmt.Errorf("listing the pods of %s/%s: %w", r.Namespace, name, err)
		}
		i := slices.IndexFunc(pods.Items, func(pod corev1.Pod) bool { return mayRun(&pod, r.Clock.Now()) })
		if i < 0 {
			return found, nil
		}
		r.Log.Info("Waiting for a pod to stop", "pod", pods.Items[i].Name)
		r.Clock.Sleep(pause)
	}
}

// liftLimits lets Karpenter launch nodes for all NodePools, in place of the stopped manager. After a rollback, nothing else does that.
func (r *Remover) liftLimits(ctx context.Context) error {
	pools := nodepoollease.NewList()
	if err := r.Client.List(ctx, pools); ignoreAbsentKind(err) != nil {
		return fmt.Errorf("listing NodePools: %w", err)
	}
	return forEach(ctx, pools.Items, func(ctx context.Context, pool unstructured.Unstructured) error {
		if !nodepoollease.Blocked(&pool) {
			return nil
		}
		if err := r.Client.Patch(ctx, &pool, client.RawPatch(types.MergePatchType, []byte(nodepoollease.LiftPatch))); err != nil {
			return fmt.Errorf("removing the limit of NodePool %s: %w", pool.GetName(), err)
		}
		r.Log.Info("Removed the limit of a NodePool", "nodePool", pool.GetName())
		return nil
	})
}

// pass tries once to unmark each object. It returns the drained nodes that it has skipped.
func (r *Remover) pass(ctx context.Context, skipDrained bool) (skipped []string, err error) {
	pods, occupied, err := r.listPods(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing pods: %w", err)
	}
	var all corev1.NodeList
	if err := r.Client.List(ctx, &all); err != nil {
		return nil, fmt.Errorf("listing nodes: %w", err)
	}
	var nodes []*corev1.Node
	for i := range all.Items {
		node := &all.Items[i]
		if skipDrained && awaitsTermination(node, occupied.Has(node.Name)) {
			skipped = append(skipped, node.Name)
		} else {
			nodes = append(nodes, node)
		}
	}
	return skipped, errors.Join(forEach(ctx, nodes, r.unmarkNode), forEach(ctx, pods, r.unmarkPod))
}

// listPods returns the pods with marks, and the names of the nodes that pods occupy.
func (r *Remover) listPods(ctx context.Context) (marked []*corev1.Pod, occupied sets.Set[string], err error) {
	occupied = sets.New[string]()
	for next := ""; ; {
		var page corev1.PodList
		if err := r.Client.List(ctx, &page, client.Limit(pageSize), client.Continue(next)); err != nil {
			return nil, nil, err
		}
		for _, pod := range page.Items {
			if occupies(&pod) {
				occupied.Insert(pod.Spec.NodeName)
			}
			if podMarked(&pod) {
				marked = append(marked, &pod)
			}
		}
		next = page.Continue
		if next == "" {
			return marked, occupied, nil
		}
	}
}

// ignoreAbsentKind drops the error of a list whose kind is not installed.
func ignoreAbsentKind(err error) error {
	if meta.IsNoMatchError(err) {
		return nil
	}
	return client.IgnoreNotFound(err)
}

// forEach goes on after errors, and returns all of them except those of deleted objects.
func forEach[T any](ctx context.Context, objects []T, do func(context.Context, T) error) error {
	errs := make([]error, len(objects))
	workqueue.ParallelizeUntil(ctx, workers, len(objects), func(i int) { errs[i] = client.IgnoreNotFound(do(ctx, objects[i])) })
	return errors.Join(errs...)
}

func (r *Remover) unmarkNode(ctx context.Context, read *corev1.Node) error {
	node := unmarkedNode(read)
	if _, done := r.unmarked.Load(read.Name); done || equality.Semantic.DeepEqual(read, node) {
		return nil
	}
	if err := r.Client.Patch(ctx, node, changeOf(read)); err != nil {
		return fmt.Errorf("removing Drover's taints and annotations from node %s: %w", read.Name, err)
	}
	r.unmarked.Store(read.Name, nil)
	r.Log.Info("Removed Drover's taints and annotations from a node", "node", read.Name)
	return nil
}

func (r *Remover) unmarkPod(ctx context.Context, read *corev1.Pod) error {
	if orphaned(read) {
		return r.evict(ctx, read)
	}
	key := client.ObjectKeyFromObject(read)
	pod := unmarkedPod(read)
	if !equality.Semantic.DeepEqual(read, pod) {
		if err := r.Client.Patch(ctx, pod, changeOf(read)); err != nil {
			return fmt.Errorf("undoing Drover's changes to pod %s: %w", key, err)
		}
	}
	if nominatedByManager(pod) {
		change := changeOf(pod.DeepCopy())
		pod.Status.NominatedNodeName = ""
		if err := r.Client.Status().Patch(ctx, pod, change); err != nil {
			return fmt.Errorf("removing the nomination of pod %s: %w", key, err)
		}
	}
	r.Log.Info("Undid Drover's changes to a pod", "pod", key)
	return nil
}

func (r *Remover) evict(ctx context.Context, pod *corev1.Pod) error {
	ctx, cancel := context.WithTimeout(ctx, evictionTimeout)
	defer cancel()
	key := client.ObjectKeyFromObject(pod)
	eviction := &policyv1.Eviction{DeleteOptions: metav1.NewPreconditionDeleteOptions(string(pod.UID))}
	if err := r.Client.SubResource("eviction").Create(ctx, pod, eviction); err != nil {
		return fmt.Errorf("evicting released pod %s, whose ReplicaSet is deleted: %w", key, err)
	}
	r.Log.Info("Evicted a released pod, as its ReplicaSet is deleted", "pod", key)
	return nil
}

// changeOf returns a patch that fails if the object has changed: it replaces all taints or owners, and a user may set a cost at any time.
func changeOf(read client.Object) client.Patch {
	return client.MergeFromWithOptions(read, client.MergeFromWithOptimisticLock{})
}
