//go:build kubernetes1.37

package capacityrequest

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/scheduler/framework/preemption"
)

// skipEvictions makes the executor leave a victim alone if skips returns true. PreemptPod has another result before Kubernetes 1.37.
func skipEvictions(executor *preemption.Executor, skips func(preemption.Candidate, preemption.ExecutorPreemptor) bool) {
	evict := executor.PreemptPod
	executor.PreemptPod = func(
		ctx context.Context, candidate preemption.Candidate, preemptor preemption.ExecutorPreemptor, victim *corev1.Pod, plugin string,
	) (inMemory bool, err error) {
		if skips(candidate, preemptor) {
			return false, nil
		}
		return evict(ctx, candidate, preemptor, victim, plugin)
	}
}
