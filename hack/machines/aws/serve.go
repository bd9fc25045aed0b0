package main

import (
	"context"
	"fmt"
	"path"
	"time"

	awsv1 "github.com/aws/karpenter-provider-aws/pkg/apis/v1"
	"github.com/aws/karpenter-provider-aws/pkg/controllers/metrics"
	"github.com/aws/karpenter-provider-aws/pkg/providers/sqs"
	"github.com/go-logr/zapr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/cloudprovider/overlay"
	"sigs.k8s.io/karpenter/pkg/events"
	"sigs.k8s.io/karpenter/pkg/operator/logging"
)

const pollPeriod = 200 * time.Millisecond

// serve runs one replica of Karpenter.
func serve(ctx context.Context, c *cloud) error {
	log.SetLogger(logging.IgnoreDebugEvents(zapr.NewLogger(logging.NewLogger(ctx, "controller"))))
	m, err := newManager(ctx)
	if err != nil {
		return err
	}
	recorder := events.NewRecorder(m.GetEventRecorderFor("karpenter")) //nolint:staticcheck,nolintlint // Karpenter takes no other recorder; not every run reports it
	p, err := newProviders(ctx, c, m.GetClient(), recorder, m.Elected())
	if err != nil {
		return err
	}
	if err := m.Add(manager.RunnableFunc(func(ctx context.Context) error { return lead(ctx, m, c, p, recorder) })); err != nil {
		return err
	}
	return m.Start(ctx)
}

// lead takes over the instances. Only then does it start the controllers, which would delete NodeClaims without an instance.
func lead(ctx context.Context, m manager.Manager, c *cloud, p *providers, recorder events.Recorder) error {
	if err := c.restore(); err != nil {
		return err
	}
	notices, err := sqs.NewDefaultProvider(&queue{cloud: c}, clusterName)
	if err != nil {
		return err
	}
	kube := m.GetClient()
	plain := claimLogger{p.cloudProvider, c}
	provider := overlay.Decorate(plain, kube, p.store)
	for _, controller := range p.newControllers(ctx, m, c, recorder, provider, plain, notices) {
		if err := controller.Register(ctx, m); err != nil {
			return err
		}
	}
	go repeat(ctx, pollPeriod, "syncing Nodes", func() error { return c.syncNodes(ctx, kube) })

	// Karpenter refreshes metrics and node classes once a minute, which is too slow for tests.
	gauges := metrics.NewController(kube, provider)
	seen := ""
	repeat(ctx, time.Second, "refreshing prices", func() error {
		s := c.settings()
		if now := fmt.Sprint(s.Prices, s.Reservations, s.Images); now != seen {
			if err := p.reload(ctx); err != nil {
				return err
			}
			if err := touchClasses(ctx, kube); err != nil {
				return err
			}
			seen = now
		}
		_, err := gauges.Reconcile(ctx)
		return err
	})
	return nil
}

func repeat(ctx context.Context, period time.Duration, what string, f func() error) {
	wait.Until(func() {
		if err := f(); err != nil {
			log.FromContext(ctx).Error(err, what)
		}
	}, period, ctx.Done())
}

// touchClasses makes Karpenter reconcile all node classes.
func touchClasses(ctx context.Context, kube client.Client) error {
	var classes awsv1.EC2NodeClassList
	if err := kube.List(ctx, &classes); err != nil {
		return err
	}
	patch := fmt.Appendf(nil, `{"metadata": {"annotations": {"playground.drover.sh/refreshed": %q}}}`, time.Now().Format(time.RFC3339Nano))
	for _, class := range classes.Items {
		if err := kube.Patch(ctx, &class, client.RawPatch(types.MergePatchType, patch)); err != nil {
			return err
		}
	}
	return nil
}

// claimLogger adds the names of NodeClaims to the log of launches. A request to EC2 does not have them.
type claimLogger struct {
	cloudprovider.CloudProvider
	cloud *cloud
}

func (p claimLogger) Create(ctx context.Context, claim *v1.NodeClaim) (*v1.NodeClaim, error) {
	created, err := p.CloudProvider.Create(ctx, claim)
	if err != nil {
		return nil, err
	}
	return created, p.cloud.update(func(l *launch) { l.NodeClaim = claim.Name }, path.Base(created.Status.ProviderID))
}
