package backstop

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/sharding"
)

// share has the pods that this replica reconciles. The key of a pod is the hash of its name, not a label: each replica caches all pods for
// the roll-up anyway, so labels would save no memory, but cost a write per pod. Two replicas may handle a pod at the same time, as its
// request has only one possible name.
type share struct {
	reader client.Reader
	group  *sharded.Group // nil: all pods
	forget func(types.UID)
}

func keyOf(pod client.ObjectKey) string {
	return sharding.ObjectRef{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}.Key()
}

func (s *share) keys(r *Reconciler) sharded.Keys {
	return sharded.Keys{
		Of: func(req reconcile.Request) string { return keyOf(req.NamespacedName) },
		List: func(ctx context.Context) (list []reconcile.Request, err error) {
			err = s.pods(ctx, func(pod *corev1.Pod) {
				if _, waits := waitsSince(pod); waits && r.mayServe(pod) {
					list = append(list, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(pod)})
				}
			})
			return list, err
		},
		Lost: func(ctx context.Context, _ sharding.Epoch, lost func(reconcile.Request) bool) {
			// After an error, the writer forgets the pods later: when it handles them, or when they are bound.
			_ = s.pods(ctx, func(pod *corev1.Pod) {
				key := client.ObjectKeyFromObject(pod)
				if lost(reconcile.Request{NamespacedName: key}) && !s.group.Owns(keyOf(key)) {
					s.forget(pod.UID)
				}
			})
		},
	}
}

// pods visits the pods that waitsSince may apply to.
func (s *share) pods(ctx context.Context, visit func(*corev1.Pod)) error {
	var list corev1.PodList
	if err := s.reader.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return err
	}
	for i := range list.Items {
		if pod := &list.Items[i]; pod.Spec.NodeName == "" || unstarted(pod) {
			visit(pod)
		}
	}
	return nil
}

// pending excludes pods that now belong to another member from demand.Options.Pending.
func (s *share) pending(pending func(*corev1.Pod) bool) func(*corev1.Pod) bool {
	if s.group == nil {
		return pending
	}
	return func(pod *corev1.Pod) bool {
		return s.group.Owns(keyOf(client.ObjectKeyFromObject(pod))) && pending(pod)
	}
}

// runnable runs on the leader, or on every replica.
type runnable struct {
	run     func(context.Context)
	leading bool
}

var _ manager.LeaderElectionRunnable = runnable{}

// Start implements manager.Runnable.
func (r runnable) Start(ctx context.Context) error { r.run(ctx); return nil }

// NeedLeaderElection implements manager.LeaderElectionRunnable.
func (r runnable) NeedLeaderElection() bool { return r.leading }
