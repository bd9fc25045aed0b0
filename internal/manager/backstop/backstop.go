// Package backstop writes CapacityRequests for unschedulable pods that the scheduler plugin CapacityRequest does not see: pods of schedulers
// without the plugin, and failures for which the scheduler calls no PostFilter plugins, because there are no nodes or a later step failed.
//
// It reconciles pods with condition PodScheduled=False and reason Unschedulable. Whether a new node could help depends on the pod, its
// volumes, AvailableCapacity, and the message of the condition. Package demand writes the requests, for the plugin as well, so that a pod
// gets only one. The plugin is first, as the back-stop waits for Delay. It also waits while pods that were preempted for a pod stop.
//
// The back-stop also writes an event about each pod that was created with a spec.nodeName that does not exist.
//
// Start reading at Reconciler.
package backstop

import (
	"context"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/trace"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/metrics"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/pending"
	"github.com/drover-sh/drover/internal/demand/podgroups"
	"github.com/drover-sh/drover/internal/demand/read"
)

// source is demand.Options.Source.
const source = "backstop"

// yield is demand.Options.Yield.
const yield = time.Second

// minDelay is the shortest requeue delay.
const minDelay = time.Millisecond

// Options configure the back-stop.
type Options struct {
	// Config has to have its defaults set.
	Config configv1alpha1.BackstopConfig
	// AlsoServes reports whether a pod is to get a node although Config does not select it, or disables the back-stop. It is asked again
	// while the pod is unschedulable. Default: no such pod.
	AlsoServes func(context.Context, *corev1.Pod) (bool, error)
	// NoPlugin are the schedulers without the plugin CapacityRequest.
	NoPlugin []string
	// Namespace is that of AvailableCapacity. Default fleet-system.
	Namespace string
	// Group is the manager's. If set, the pods are divided among all replicas; otherwise the leader reconciles all.
	Group *sharded.Group
	// Tracer is demand.Options.Tracer.
	Tracer trace.Tracer
	// Clock is for tests. Default: the real clock.
	Clock clock.WithTicker
}

// SetupWithManager adds the back-stop to mgr, unless it would serve no pod. The manager's scheme needs corev1, storagev1 and fleet.lucy.sh.
func SetupWithManager(mgr ctrl.Manager, opts Options) error {
	if !ptr.Deref(opts.Config.Enabled, true) && opts.AlsoServes == nil {
		return nil
	}
	if opts.Clock == nil {
		opts.Clock = clock.RealClock{}
	}
	if opts.Namespace == "" {
		opts.Namespace = fleetv1alpha1.SystemNamespace
	}
	if err := demand.RegisterMetrics(metrics.Registry); err != nil {
		return fmt.Errorf("registering metrics: %w", err)
	}
	qps := opts.Config.QPS
	burst := int(opts.Config.Burst)
	rest, err := demand.RESTClient(mgr.GetConfig(), qps, burst)
	if err != nil {
		return err
	}
	events, err := demand.NewEvents(mgr.GetConfig(), qps, burst, source)
	if err != nil {
		return err
	}
	logger := mgr.GetLogger().WithName(source)
	groups, err := podgroups.New(mgr.GetConfig())
	if err != nil {
		return err
	}
	reader := mgr.GetClient()
	share := &share{reader: reader, group: opts.Group}
	judge := read.Judge(reader, opts.Namespace)
	judge.Groups = groups
	judge.Clock = opts.Clock
	options := demand.Options{
		Source:   source,
		Requests: demand.NewRequests(rest),
		Events:   events,
		Decide:   judge.Decide,
		Describe: judge.Profile,
		Pending:  share.pending(pendingIn(reader)),
		QPS:      qps, Burst: burst, Yield: yield,
		Tracer: opts.Tracer,
		Clock:  opts.Clock,
		Logger: logger,
	}
	writer, err := demand.NewWriter(options)
	if err != nil {
		return err
	}
	r := &Reconciler{
		Reader:   reader,
		Writer:   writer,
		Serves:   servesFor(opts.Config),
		Delay:    delayOf(opts.Config),
		NoPlugin: opts.NoPlugin,
		Clock:    opts.Clock,

		alsoServes: opts.AlsoServes,
	}
	if err := mgr.GetFieldIndexer().IndexField(context.Background(), &corev1.Pod{}, gangIndex, gangOf); err != nil {
		return fmt.Errorf("indexing pods by their group: %w", err)
	}
	if err := mgr.GetFieldIndexer().IndexField(context.Background(), &corev1.Pod{}, victimIndex, nodeOfVictim); err != nil {
		return fmt.Errorf("indexing preempted pods by their node: %w", err)
	}
	groups.OnChange(verifierOf(reader, writer))
	share.forget = writer.Forget
	for _, run := range []func(context.Context){writer.Run, groups.Run} {
		if err := mgr.Add(runnable{run: run, leading: opts.Group == nil}); err != nil {
			return fmt.Errorf("adding the writer: %w", err)
		}
	}
	b := sharded.ControllerManagedBy(mgr).Named(source).
		For(&corev1.Pod{}, builder.WithPredicates(r.predicate())).
		Watches(&fleetv1alpha1.AvailableCapacity{}, observer{changed: func(before, after client.Object) {
			if !demand.SameTemplate(before, after) {
				writer.Recheck()
			}
		}}).
		WithOptions(controller.Options{MaxConcurrentReconciles: 4})
	if opts.Group != nil {
		b = b.ByKey(share.keys(r))
	}
	if err := b.Complete(r); err != nil {
		return fmt.Errorf("building controller %s: %w", source, err)
	}
	return nil
}

func delayOf(c configv1alpha1.BackstopConfig) time.Duration {
	if c.Delay == nil {
		return configv1alpha1.DefaultBackstopDelay
	}
	return c.Delay.Duration
}

// servesFor returns whether the back-stop is responsible for a pod.
func servesFor(c configv1alpha1.BackstopConfig) func(*corev1.Pod) bool {
	return func(pod *corev1.Pod) bool { return ptr.Deref(c.Enabled, true) && pending.Selected(c, pod) }
}

func pendingIn(reader client.Reader) func(*corev1.Pod) bool {
	return func(pod *corev1.Pod) bool {
		ctx, cancel := context.WithTimeout(context.Background(), read.Timeout)
		defer cancel()
		var now corev1.Pod
		err := reader.Get(ctx, client.ObjectKeyFromObject(pod), &now)
		return err == nil && now.UID == pod.UID && now.DeletionTimestamp == nil &&
			(now.Spec.NodeName == "" || unstarted(&now))
	}
}
