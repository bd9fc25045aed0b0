package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"time"

	"github.com/samber/lo"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/operator/options"
)

// newManager replaces Karpenter's operator, which listens on all interfaces and has a fixed lease duration. The replica is named $POD_NAME.
func newManager(ctx context.Context) (manager.Manager, error) {
	o := options.FromContext(ctx)
	file := os.Getenv("KUBECONFIG")
	if file == "" {
		return nil, errors.New("KUBECONFIG is empty")
	}
	config, err := clientcmd.BuildConfigFromFlags("", file)
	if err != nil {
		return nil, fmt.Errorf("KUBECONFIG %s: %w", file, err)
	}
	config.QPS = float32(o.KubeClientQPS)
	config.Burst = o.KubeClientBurst
	config.UserAgent = "karpenter"
	// The Lease is long, so that a busy machine causes no election. A test that kills the leader shortens it.
	const renewDeadline = 2 * time.Minute
	lock, err := resourcelock.NewFromKubeconfig(resourcelock.LeasesResourceLock, metav1.NamespaceSystem, o.LeaderElectionName,
		resourcelock.ResourceLockConfig{Identity: os.Getenv("POD_NAME") + "_" + string(uuid.NewUUID())}, config, renewDeadline)
	if err != nil {
		return nil, err
	}
	m, err := manager.New(config, manager.Options{
		LeaderElection: true, LeaderElectionResourceLockInterface: lock,
		LeaseDuration: new(renewDeadline + time.Minute), RenewDeadline: new(renewDeadline), RetryPeriod: new(time.Second),
		Metrics:                server.Options{BindAddress: fmt.Sprint("127.0.0.1:", o.MetricsPort)},
		HealthProbeBindAddress: fmt.Sprint("127.0.0.1:", o.HealthProbePort),
		BaseContext:            func() context.Context { return ctx },
	})
	if err != nil {
		return nil, err
	}
	return m, errors.Join(m.AddReadyzCheck("ping", healthz.Ping), addIndexes(ctx, m))
}

// addIndexes adds the indexes that the controllers expect.
func addIndexes(ctx context.Context, m manager.Manager) error {
	err := errors.Join(
		index(ctx, m, &corev1.Pod{}, "spec.nodeName", func(p *corev1.Pod) string { return p.Spec.NodeName }),
		index(ctx, m, &storagev1.VolumeAttachment{}, "spec.nodeName", func(a *storagev1.VolumeAttachment) string { return a.Spec.NodeName }),
		index(ctx, m, &corev1.Node{}, "spec.providerID", func(n *corev1.Node) string { return n.Spec.ProviderID }),
		index(ctx, m, &corev1.Node{}, "spec.instanceID", func(n *corev1.Node) string { return path.Base(n.Spec.ProviderID) }),
		index(ctx, m, &v1.NodeClaim{}, "status.providerID", func(c *v1.NodeClaim) string { return c.Status.ProviderID }),
		index(ctx, m, &v1.NodeClaim{}, "status.instanceID", func(c *v1.NodeClaim) string { return path.Base(c.Status.ProviderID) }),
	)
	fields := func(r *v1.NodeClassReference) map[string]string {
		return map[string]string{"group": r.Group, "kind": r.Kind, "name": r.Name}
	}
	for _, f := range lo.Keys(fields(&v1.NodeClassReference{})) {
		err = errors.Join(err,
			index(ctx, m, &v1.NodeClaim{}, "spec.nodeClassRef."+f, func(c *v1.NodeClaim) string { return fields(c.Spec.NodeClassRef)[f] }),
			index(ctx, m, &v1.NodePool{}, "spec.template.spec.nodeClassRef."+f, func(p *v1.NodePool) string { return fields(p.Spec.Template.Spec.NodeClassRef)[f] }))
	}
	return err
}

func index[T client.Object](ctx context.Context, m manager.Manager, kind T, field string, value func(T) string) error {
	return m.GetFieldIndexer().IndexField(ctx, kind, field, func(o client.Object) []string { return []string{value(o.(T))} })
}
