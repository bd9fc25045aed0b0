package booking

import (
	"context"
	"fmt"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/drover-sh/drover/internal/capacity/devices/devicetaints"
)

// +kubebuilder:rbac:groups=resource.k8s.io,resources=devicetaintrules,verbs=list;watch

// WatchTaintRules makes Read apply DeviceTaintRules. Call it once, before the first Read. The source starts a pass when a rule changes.
func (r *ClusterReader) WatchTaintRules(mgr manager.Manager) (source.Source, error) {
	rules, err := devicetaints.New(mgr.GetConfig(), mgr.GetLogger().WithName("kueue"))
	if err != nil {
		return nil, err
	}
	if err := mgr.Add(rules); err != nil {
		return nil, fmt.Errorf("adding the cache of DeviceTaintRules: %w", err)
	}
	r.taintRules = rules
	return source.Func(func(_ context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		return rules.OnChange(func() { queue.Add(reconcile.Request{}) })
	}), nil
}
