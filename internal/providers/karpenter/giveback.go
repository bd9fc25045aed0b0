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
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
	"github.com/drover-sh/drover/internal/providers/objects"
)

// GiveBack gives all NodePools back to Karpenter, with their nodes, and returns when that is complete. It needs no running autoscaler.
// It labels the NodePools, so that one that runs does not take them over again. Without a kubeconfig it works on the pod's own cluster.
func GiveBack(ctx context.Context, kubeconfig string, log logr.Logger) error {
	config, err := objects.RESTConfig(kubeconfig)
	if err != nil {
		return fmt.Errorf("kubeconfig: %q: %w", kubeconfig, err)
	}
	return giveBack(ctx, config, nil, log)
}

// Uninstall is GiveBack for an autoscaler that is about to be deleted, and has its Lease in that namespace. Its replicas then take no
// NodePool over for ten minutes, even if a tool restores the label. The requests impersonate user.
func Uninstall(ctx context.Context, kubeconfig, namespace, user string, log logr.Logger) error {
	config, err := objects.RESTConfig(kubeconfig)
	if err != nil {
		return fmt.Errorf("kubeconfig: %q: %w", kubeconfig, err)
	}
	config.Impersonate.UserName = user
	lease, err := leaseIn(config, namespace, clock.RealClock{}.Now())
	if err != nil {
		return err
	}
	return giveBack(ctx, config, lease, log)
}

func giveBack(ctx context.Context, config *rest.Config, lease *nodepoollease.Lease, log logr.Logger) error {
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return err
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
	g := &giver{watches: newWatches(k, &running), members: newMembers(k), labelled: sets.New[string]()}
	busyAt := k.clock.Now()
	g.watches.loop(passes, func() (err error) {
		if lease != nil {
			err = lease.GiveBack(passes, k.clock.Now())
		}
		done, stepErr := g.step(passes)
		switch {
		case !done || err != nil:
			busyAt = k.clock.Now()
		case k.clock.Since(busyAt) >= handover: // an autoscaler has had the time to notice it
			finish()
		}
		return errors.Join(err, stepErr)
	})
	return ctx.Err()
}

type giver struct {
	watches *watches
	members *members
	// labelled are the NodePools whose label was set. If a tool restores it, it is not set again.
	labelled sets.Set[string]
}

func (g *giver) step(ctx context.Context) (done bool, err error) {
	allPools, allClaims, allNodes, err := g.watches.poolsAndMembers(ctx)
	if err != nil {
		return false, err
	}
	given := map[string]move{}
	for name, pool := range allPools {
		if !nodepoollease.Taken(pool) && (label(pool, fleetv1alpha1.LabelManaged) != "true" || g.labelled.Has(name)) {
			given[name] = toKarpenter
			continue
		}
		written, failure := tryPatch(ctx, g.watches.client, nodePools, pool, func(pool *unstructured.Unstructured) error {
			pool.SetLabels(with(pool.GetLabels(), fleetv1alpha1.LabelManaged, "false"))
			return unblock(pool)
		})
		if written {
			g.labelled.Insert(name)
		}
		err = errors.Join(err, failure)
	}
	done, membersErr := g.members.step(ctx, given, allClaims, allNodes)
	return done && len(given) == len(allPools), errors.Join(err, membersErr)
}
