package rollup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/buffers"
	"github.com/drover-sh/drover/internal/manager/drains"
	"github.com/drover-sh/drover/internal/manager/feedsync"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/karpenterfallback"
	"github.com/drover-sh/drover/internal/manager/nodelifecycle"
	"github.com/drover-sh/drover/internal/manager/nominations"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/manager/publisher"
	"github.com/drover-sh/drover/internal/manager/refusals"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// Permissions for the demand, which other jobs use, too. The markers of the others are in their packages.
// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=pods,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=nodes,verbs=list;watch;patch
// +kubebuilder:rbac:groups=apps,resources=daemonsets;deployments;statefulsets,verbs=list;watch
// +kubebuilder:rbac:groups=batch,resources=cronjobs,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=namespaces;resourcequotas;persistentvolumeclaims,verbs=list;watch
// +kubebuilder:rbac:groups=policy,resources=poddisruptionbudgets,verbs=list;watch
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

// Options configure the controllers.
type Options struct {
	// Config must be valid, with its defaults set.
	Config *configv1alpha1.ManagerConfiguration
	// Conn is the connection to the autoscaler; see Dial. The autoscaler may be down.
	Conn grpc.ClientConnInterface
	// Tracer traces roll-ups with requests that have a trace. It should sample all of them. Default: no traces.
	Tracer trace.Tracer
	// Clock is for debounce, periods, back-off and drains. Default: the real clock. RequeueAfter always uses the real clock.
	Clock clock.WithDelayedExecution
	// CurrentAt returns the time up to which the manager's cache is current. Default: Clock's now.
	CurrentAt func() time.Time
	// Registerer is for the metrics. Default: controller-runtime's registry.
	Registerer prometheus.Registerer
	// HoldDrained is how long a drained node stays cordoned after the autoscaler has withdrawn its reclaim: the machine may be
	// terminating. Default: one minute.
	HoldDrained time.Duration
}

// Setup adds the controllers to a manager whose cache uses CacheOptions. Only the leader sends and writes, but every replica keeps the
// roll-up up to date.
func Setup(ctx context.Context, mgr manager.Manager, opts Options) (err error) {
	env := operator.Env{Manager: mgr, Config: opts.Config, Clock: cmp.Or[clock.WithDelayedExecution](opts.Clock, clock.RealClock{})}
	if opts.CurrentAt == nil {
		opts.CurrentAt = env.Clock.Now
	}
	registry := cmp.Or[prometheus.Registerer](opts.Registerer, ctrlmetrics.Registry)
	if env.Metrics, err = operator.NewMetrics(registry); err != nil {
		return fmt.Errorf("registering metrics: %w", err)
	}
	certificates := env.Metrics.Certificates
	certificates.AddChain("autoscaler.tls.certFile", env.Config.Autoscaler.TLS.CertFile)
	certificates.AddAuthorities("autoscaler.tls.caFile", env.Config.Autoscaler.TLS.CAFile)
	certificates.AddChain("kueue.dispatcher.tls.certFile", env.Config.Kueue.Dispatcher.TLS.CertFile)
	if env.Devices, err = operator.NewDevices(ctx, mgr); err != nil {
		return err
	}
	var pools *karpenterfallback.Fallback
	if env.Config.NodePoolFallback {
		if pools, err = karpenterfallback.Setup(env, opts.Conn, registry); err != nil {
			return fmt.Errorf("setting up the fallback to Karpenter: %w", err)
		}
		opts.Conn = pools.Conn
	}
	feed, reports, err := fleetclient.Setup(env, opts.Conn)
	if err != nil {
		return err
	}
	demand, err := publisher.Setup(ctx, env, opts.Conn, feed, cmp.Or[trace.Tracer](opts.Tracer, noop.Tracer{}), opts.CurrentAt)
	if err != nil {
		return err
	}
	if pools != nil {
		err = pools.FollowPods(feed, demand)
	}
	return errors.Join(
		err,
		operator.AddIndex(ctx, mgr, &corev1.Pod{}, operator.IndexPodNode, operator.NodeOf),
		drains.Setup(ctx, env, feed, reports, demand, cmp.Or(opts.HoldDrained, drain.DefaultHold)),
		nodelifecycle.SetupRetiring(ctx, env, feed),
		nominations.Setup(ctx, env, feed, reports, demand),
		refusals.Setup(ctx, env, feed, demand),
		nodelifecycle.SetupKeepReasons(env, feed),
		nodelifecycle.SetupDeletion(env, feed),
		buffers.Setup(env, feed, demand),
		feedsync.Setup(ctx, env, feed, reports, demand),
	)
}

// UpcomingNodesOf returns the UpcomingNodes for the machines of a message.
func UpcomingNodesOf(msg *fleetpb.FeedState) (nodes []*fleetv1alpha1.UpcomingNode) {
	state, _ := fleetclient.NewState(msg, nil, time.Time{})
	for _, id := range slices.Sorted(maps.Keys(state.Machines)) {
		node := &fleetv1alpha1.UpcomingNode{Spec: state.Machines[id].Spec}
		node.Name = id
		node.Status.Phase = state.Machines[id].Status.Phase
		nodes = append(nodes, node)
	}
	return nodes
}
