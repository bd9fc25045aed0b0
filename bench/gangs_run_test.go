package bench

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/gangs"
	"github.com/drover-sh/drover/internal/harness/gangload"
	"github.com/drover-sh/drover/internal/harness/multikueue"
)

// These times, like those of the load and of the results, are those of production. The run divides them by its speed.
const (
	gangProvisioning = 2 * time.Minute
	// gangPatience is how long the run goes on after the last arrival.
	gangPatience = time.Hour
)

const gangNamespace = "training"

// gangRun is the run of one side.
type gangRun struct {
	side  gangSide
	speed time.Duration
	fleet *multikueue.Fleet

	mu    sync.Mutex
	begin time.Time
	meter *gangs.Meter
	// ends has the time at which a gang that has started has done its work.
	ends map[string]time.Duration
}

// startGangRun starts the clusters of a side. All times that take part in a decision are the defaults, divided by speed.
func startGangRun(b *testing.B, side gangSide, dir string, speed int) *gangRun {
	b.Helper()
	r := &gangRun{side: side, speed: time.Duration(speed), ends: map[string]time.Duration{}}
	var manager configv1alpha1.ManagerConfiguration
	var autoscaler configv1alpha1.AutoscalerConfiguration
	manager.Default()
	autoscaler.Default()
	policy := autoscaler.Policy
	dispatcher := manager.Kueue.Dispatcher
	r.shorten(policy.ConsolidationDelay, policy.CollapseHold, policy.KeptBackoff, policy.LaunchBackoffBase, policy.LaunchBackoffMax,
		dispatcher.CollectAfter, dispatcher.StartTimeout)
	policy.MaxReclaimsPerMinute *= int32(speed)
	dispatcher.Enabled = side.drover
	o := multikueue.Options{
		Dir: dir, Namespace: gangNamespace, Offerings: r.offerings(b), Provisioning: gangProvisioning / r.speed, Policy: policy, Dispatcher: dispatcher,
	}
	if !side.drover {
		o.WorkerManager = baselineManager(b)
	}
	var err error
	if r.fleet, err = multikueue.Start(b.Context(), o); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := r.fleet.Stop(); err != nil {
			b.Error(err)
		}
	})
	for _, worker := range r.fleet.Workers() {
		if err := r.configureCheck(b.Context(), worker); err != nil {
			b.Fatal(err)
		}
	}
	if side.strict {
		if err := r.makeStrict(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
	return r
}

func (r *gangRun) shorten(times ...*metav1.Duration) {
	for _, t := range times {
		t.Duration /= r.speed
	}
}

func (r *gangRun) offerings(b *testing.B) []configv1alpha1.Offering {
	b.Helper()
	var list configv1alpha1.OfferingList
	if err := configv1alpha1.Load("gangs.yaml", &list); err != nil {
		b.Fatal(err)
	}
	for i := range list.Offerings {
		list.Offerings[i].ProvisioningTime = &metav1.Duration{Duration: gangProvisioning / r.speed}
	}
	return list.Offerings
}

func (r *gangRun) configureCheck(ctx context.Context, worker *multikueue.Cluster) error {
	config := &fleetv1alpha1.CapacityCheckConfig{}
	if err := worker.Client.Get(ctx, client.ObjectKey{Name: "gpu"}, config); err != nil {
		return err
	}
	s := &config.Spec // the API server has set the defaults
	r.shorten(s.Timeout, s.BackoffBase, s.BackoffMax, s.CheckPeriod, s.PromiseTimeout, s.LaunchTimeout, s.CollectAfter)
	s.Mode = r.side.mode
	s.MinAvailability = fleetv1alpha1.AvailabilityLow // with the default, the baseline's check would refuse the last nodes of the stock
	return worker.Client.Update(ctx, config)
}

// now returns the time since the start of the load.
func (r *gangRun) now() time.Duration { return time.Since(r.begin) * r.speed }

// play creates the gangs and ends their pods, until all have run and their nodes are gone, or until gangPatience is over.
func (r *gangRun) play(ctx context.Context, load []gangload.Gang) (gangs.Figures, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.begin = time.Now()
	r.meter = gangs.NewMeter(load)
	for _, worker := range r.fleet.Workers() {
		if err := r.watch(ctx, worker); err != nil {
			return gangs.Figures{}, err
		}
	}
	if err := r.watchStarts(ctx); err != nil {
		return gangs.Figures{}, err
	}
	var sampled time.Time
	deadline := load[len(load)-1].Arrival + gangPatience
	for {
		for ; len(load) > 0 && load[0].Arrival <= r.now(); load = load[1:] {
			job, err := r.fleet.Job(load[0].Name, load[0].Pods)
			if err == nil {
				r.setLimit(job, load[0])
				err = r.fleet.Manager.Client.Create(ctx, job)
			}
			if err != nil {
				return gangs.Figures{}, fmt.Errorf("%s: creating %s: %w", r.side.name, load[0].Name, err)
			}
		}
		if r.side.limits && time.Since(sampled) >= time.Second {
			sampled = time.Now()
			if err := r.sampleIdle(ctx); err != nil {
				return gangs.Figures{}, err
			}
		}
		done, figures := r.look()
		if figures.NotStarted+figures.Nodes == 0 || r.now() > deadline {
			return figures, nil
		}
		for _, pod := range done {
			if err := r.succeed(ctx, pod); err != nil {
				return gangs.Figures{}, fmt.Errorf("%s: ending pod %s: %w", r.side.name, pod.Name, err)
			}
		}
		pause(50 * time.Millisecond)
	}
}

// look returns the running pods of the gangs that have done their work, and the figures so far.
func (r *gangRun) look() (done []gangs.Object, _ gangs.Figures) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	for name, end := range r.ends {
		if end <= now {
			done = append(done, r.meter.Running(name)...)
		}
	}
	return done, r.meter.Figures(now)
}

// succeed ends a pod, as its kubelet would.
func (r *gangRun) succeed(ctx context.Context, pod gangs.Object) error {
	worker := r.fleet.East
	if pod.Cluster != worker.ID {
		worker = r.fleet.West
	}
	object := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: gangNamespace, Name: pod.Name}}
	return client.IgnoreNotFound(worker.Client.Status().Patch(ctx, object, client.RawPatch(types.MergePatchType, []byte(`{"status":{"phase":"Succeeded"}}`))))
}

// watch passes the changes of a worker's nodes and pods to the meter, until ctx ends.
func (r *gangRun) watch(ctx context.Context, worker *multikueue.Cluster) error {
	clients, err := worker.ControlPlane.Clientset()
	if err != nil {
		return err
	}
	factory := informers.NewSharedInformerFactoryWithOptions(clients, 0, informers.WithNamespace(gangNamespace))
	for _, informer := range []cache.SharedIndexInformer{factory.Core().V1().Nodes().Informer(), factory.Core().V1().Pods().Informer()} {
		if _, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
			AddFunc:    func(object any) { r.see(worker.ID, object, true) },
			UpdateFunc: func(_, object any) { r.see(worker.ID, object, true) },
			DeleteFunc: func(object any) { r.see(worker.ID, object, false) },
		}); err != nil {
			return err
		}
	}
	factory.Start(ctx.Done())
	return nil
}

func (r *gangRun) see(cluster string, object any, exists bool) {
	if stale, is := object.(cache.DeletedFinalStateUnknown); is {
		object = stale.Obj
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	switch o := object.(type) {
	case *corev1.Node:
		if key := (gangs.Object{Cluster: cluster, Name: o.Name}); exists {
			r.meter.NodeAdded(key, now)
		} else {
			r.meter.NodeRemoved(key, now)
		}
	case *corev1.Pod:
		name := o.Labels[multikueue.LabelJob]
		key := gangs.Object{Cluster: cluster, Name: o.Name}
		if !exists || o.Status.Phase != corev1.PodRunning {
			r.meter.PodStops(name, key)
		} else if g, starts := r.meter.PodRuns(name, key, o.Spec.NodeName, now); starts {
			r.ends[name] = now + g.Run
		}
	}
}
