//go:build kubernetes1.38

package capacityrequest

import (
	fwk "k8s.io/kube-scheduler/framework"
	internalcache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/feature"
	"k8s.io/kubernetes/pkg/scheduler/framework/preemption"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
)

func init() {
	withoutGates := func(handle fwk.Handle) fwk.PreemptionManager {
		return preemption.NewPreemptionManager(handle, feature.Features{})
	}
	laterOptions = append(laterOptions, func(*internalcache.Snapshot) frameworkruntime.Option {
		return frameworkruntime.WithPreemptionManager(withoutGates)
	})
}
