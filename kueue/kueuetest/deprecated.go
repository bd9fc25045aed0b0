// Package kueuetest runs the Kueue manager for tests in a copy of Drover's repository, after `make control-plane`.
//
// Deprecated: Install Kueue in the cluster of your test, or use playground.Start with Options.Kueue.
package kueuetest

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/drover-sh/drover/internal/harness/kueuemanager"
)

// Options configure Kueue.
//
// Deprecated: Use playground.Options.
type Options = kueuemanager.Options

// Manager is a running Kueue manager.
//
// Deprecated: Use playground.Playground.
type Manager = kueuemanager.Manager

// Start installs Kueue's CRDs and webhooks, starts Kueue, and waits until it is ready.
//
// Deprecated: Use playground.Start with Options.Kueue.
func Start(ctx context.Context, cluster kueuemanager.Cluster, o Options) (*Manager, error) {
	return kueuemanager.Start(ctx, cluster, o)
}

// Uninstall removes Kueue's webhooks, which block requests while Kueue is stopped.
//
// Deprecated: Use playground.Playground.Stop, which ends the whole cluster.
func Uninstall(ctx context.Context, cluster kueuemanager.Cluster) error {
	return kueuemanager.Uninstall(ctx, cluster)
}

// Scheme returns a scheme with the types of Kubernetes and Kueue, and ProvisioningRequest.
//
// Deprecated: Use AddToScheme of the packages with these types.
func Scheme() *runtime.Scheme { return kueuemanager.Scheme() }
