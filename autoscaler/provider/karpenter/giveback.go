package karpenter

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/clock"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider/objects"
)

// GiveBack gives all NodePools back to Karpenter, with their nodes, and returns when that is complete. It needs no running autoscaler.
// It labels the NodePools, so that one that runs does not take them over again. Without a kubeconfig it works on the pod's own cluster.
func GiveBack(ctx context.Context, kubeconfig string, log logr.Logger) error {
	client, _, err := objects.Connect(kubeconfig)
	if err != nil {
		return fmt.Errorf("kubeconfig: %q: %w", kubeconfig, err)
	}
	if _, err := client.Resource(nodePools).List(ctx, metav1.ListOptions{Limit: 1}); apierrors.IsNotFound(err) {
		return nil // Karpenter is not installed
	} else if err != nil {
		return fmt.Errorf("listing NodePools: %w", err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	passes, finish := context.WithCancel(ctx)
	defer finish()
	k := &claims{client: client, clock: clock.RealClock{}, log: log}
	w, m := newWatches(k, &running), newMembers(k)
	w.loop(passes, func() error {
		done, err := giveBackStep(passes, w, m)
		if done {
			finish()
		}
		return err
	})
	return ctx.Err()
}

func giveBackStep(ctx context.Context, w *watches, m *members) (done bool, err error) {
	allPools, allClaims, allNodes, err := w.poolsAndMembers(ctx)
	if err != nil {
		return false, err
	}
	given := map[string]bool{}
	for name, pool := range allPools {
		if !wasTaken(pool) && label(pool, fleetv1alpha1.LabelManaged) != "true" {
			given[name] = false
			continue
		}
		err = errors.Join(err, patch(ctx, w.client, nodePools, pool, func(pool *unstructured.Unstructured) error {
			pool.SetLabels(with(pool.GetLabels(), fleetv1alpha1.LabelManaged, "false"))
			return unblock(pool)
		}))
	}
	done, membersErr := m.step(ctx, given, allClaims, allNodes)
	return done && len(given) == len(allPools), errors.Join(err, membersErr)
}
