package capacityrequest

import (
	"context"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/trace"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/tracing/provider"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/exclusions"
	"github.com/drover-sh/drover/internal/demand/featuregates"
	"github.com/drover-sh/drover/internal/demand/fromscheduler"
	"github.com/drover-sh/drover/internal/demand/podgroups"
)

const (
	// sourceName identifies this plugin as the writer of requests in logs, metrics and events.
	sourceName = "scheduler"
	// informerQPS is added to the client's rate limit, so that writes do not delay the informers.
	informerQPS = 10
	// schedulerIdleTime is how long the scheduler has to be idle before the writer uses its full rate: see demand.Options.Yield. It is much
	// longer than a scheduling attempt, which takes milliseconds.
	schedulerIdleTime = 100 * time.Millisecond
)

var decodeArgs = configv1alpha1.DecodeArgs[configv1alpha1.CapacityRequestArgs]

// Factory returns the plugin's factory.
//
// Both arguments may be nil. configFile returns the path of the scheduler's configuration file, which is added to error messages. onWritten
// is called for each request that was written or is already up to date: see demand.Options.Written. It is called again when the
// request's pod stops waiting for a new node, and may preempt.
func Factory(
	configFile func() string, onWritten func(*fleetv1alpha1.CapacityRequest),
) func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) {
	return func(ctx context.Context, obj runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
		plugin, err := newFromArgs(ctx, obj, handle, onWritten)
		if err == nil {
			return plugin, nil
		}
		if configFile == nil || configFile() == "" {
			return nil, err
		}
		return nil, fmt.Errorf("configuration file %s: pluginConfig %s: %w", configFile(), Name, err)
	}
}

// newFromArgs returns the plugin and starts its writer and informers, which run until ctx ends.
func newFromArgs(
	ctx context.Context, obj runtime.Object, handle fwk.Handle, onWritten func(*fleetv1alpha1.CapacityRequest),
) (fwk.Plugin, error) {
	args, err := decodeArgs(obj)
	if err != nil {
		return nil, fmt.Errorf("args: %w", err)
	}
	if err := demand.RegisterMetrics(legacyregistry.Registerer()); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	// The writer limits itself to args.QPS. The client's limit is higher, because the informers use the same client.
	client, err := demand.RESTClient(handle.KubeConfig(), args.QPS+informerQPS, int(args.Burst)+informerQPS)
	if err != nil {
		return nil, err
	}
	events, err := demand.NewEvents(handle.KubeConfig(), args.QPS, int(args.Burst), sourceName)
	if err != nil {
		return nil, err
	}
	logger := klog.LoggerWithName(klog.FromContext(ctx), Name)
	groups, err := podgroups.New(handle.KubeConfig())
	if err != nil {
		return nil, err
	}
	traces, err := provider.New(ctx, "drover-scheduler", args.Tracing)
	if err != nil {
		return nil, fmt.Errorf("args: tracing: %w", err)
	}
	var p *CapacityRequest // set below, before the informer starts
	templates := newTemplateInformer(client, args.CapacityNamespace, func() {
		p.exclusions.filterRunner.OfferingsChanged()
		p.writer.Recheck()
	})
	launches := newLaunchInformers(client, args.CapacityNamespace, templates, func(request *fleetv1alpha1.CapacityRequest) {
		p.waits.requestChanged(request)
	})
	deps := dependencies{
		launches:  launches,
		requests:  demand.NewRequests(client),
		written:   onWritten,
		events:    events,
		groups:    groups,
		templates: templates.list,
		tracer:    traces.Tracer(Name),
		clock:     clock.RealClock{},
		logger:    logger,
	}
	p, err = newPlugin(args, handle, deps)
	if err != nil {
		return nil, err
	}
	if *args.Events {
		if err := warnAboutIgnoredGroups(ctx, handle, p.podGroupFeatures, deps); err != nil {
			return nil, err
		}
	}
	groups.OnChange(p.gangs.updateRequests)

	closeTracesOnShutdown := func(ctx context.Context) {
		<-ctx.Done()
		traces.Close()
	}
	loops := []func(context.Context){groups.Run, templates.run, closeTracesOnShutdown}
	if args.PreferNewNodeFor.Duration > 0 {
		loops = append(loops, launches.run)
	}
	p.start(ctx, loops...)
	return p, nil
}

// dependencies holds the clients and caches that the plugin uses. Tests replace them with fakes.
type dependencies struct {
	requests  demand.Requests
	written   func(*fleetv1alpha1.CapacityRequest) // optional
	events    demand.Events
	groups    demand.Groups
	templates func() []*fleetv1alpha1.AvailableCapacity
	launches  launchCache
	tracer    trace.Tracer // optional
	clock     clock.WithTicker
	logger    klog.Logger
}

// newPlugin returns the plugin without starting anything.
func newPlugin(args *configv1alpha1.CapacityRequestArgs, handle fwk.Handle, deps dependencies) (*CapacityRequest, error) {
	pods := handle.SharedInformerFactory().Core().V1().Pods()
	judge := fromscheduler.JudgeOf(handle)
	judge.Groups = deps.groups
	judge.Templates = deps.templates
	judge.Freshness = args.TemplateFreshness.Duration
	judge.Clock = deps.clock

	framework, ok := handle.(exclusions.Framework)
	if !ok {
		return nil, fmt.Errorf("the scheduler's handle, a %T, does not list its plugins", handle)
	}
	filterRunner := exclusions.NewFilterRunner(framework, deps.templates, judge.Profile, deps.clock)
	isStillPending := stillPendingFunc(pods.Lister())

	waits := newWaits(args.PreferNewNodeFor.Duration, handle, judge, deps)

	options := writerOptions(args, deps)
	options.Decide = judge.Decide
	options.Describe = judge.Profile
	options.Answer = filterRunner.Answer
	options.Pending = isStillPending
	options.Amend = waits.amendRequest
	options.Hindered = waits.refuse
	writer, err := demand.NewWriter(options)
	if err != nil {
		return nil, err
	}
	if err := watchPods(pods.Informer(), writer, waits); err != nil {
		return nil, err
	}
	p := &CapacityRequest{
		handle:           handle,
		nodes:            handle.SharedInformerFactory().Core().V1().Nodes().Lister(),
		namespaces:       sets.New(args.Namespaces...),
		podGroupFeatures: featuregates.PodGroupsOf(utilfeature.DefaultMutableFeatureGate),
		writer:           writer,
		gangs:            newGangRequester(pods.Informer().GetIndexer(), deps.groups, writer, judge.Decide),
		waits:            waits,
		exclusions: &exclusionUpdater{
			filterRunner:   filterRunner,
			writer:         writer,
			activator:      handle,
			isStillPending: isStillPending,
			clock:          deps.clock,
			logger:         deps.logger,
		},
	}
	p.guard = newPreemptionGuard(p)
	return p, nil
}

// writerOptions returns the writer's clients and limits. The caller adds the functions that inspect pods.
func writerOptions(args *configv1alpha1.CapacityRequestArgs, deps dependencies) demand.Options {
	options := demand.Options{
		Source:        sourceName,
		Requests:      deps.requests,
		Written:       deps.written,
		QPS:           args.QPS,
		Burst:         int(args.Burst),
		Yield:         schedulerIdleTime,
		RewritePeriod: args.RewritePeriod.Duration,
		DrainTimeout:  args.ShutdownGracePeriod.Duration,
		Tracer:        deps.tracer,
		Clock:         deps.clock,
		Logger:        deps.logger,
	}
	if *args.Events {
		options.Events = deps.events
	}
	return options
}

// start runs the plugin's background loops and the extra functions, each in its own goroutine. They run until ctx ends or Close is called.
func (p *CapacityRequest) start(ctx context.Context, extra ...func(context.Context)) {
	ctx, p.cancel = context.WithCancel(ctx)
	for _, run := range append(extra, p.writer.Run, p.gangs.run, p.exclusions.run, p.waits.run) {
		p.goroutines.Go(func() { run(ctx) })
	}
}
