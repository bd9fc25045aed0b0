package multikueue

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	// Manifests is the folder of the repository with the objects that a user applies.
	Manifests = "manifests/kueue/multikueue/"
	// Queue is the name of the ClusterQueues and LocalQueues in Manifests.
	Queue = "training"
	// LabelJob has the name of a pod's Job.
	LabelJob = "app"

	startTimeout = 5 * time.Minute
	stopGrace    = 10 * time.Second
)

// Options of Start.
type Options struct {
	// Dir is the directory of all files. It stays after Stop, for its logs.
	Dir string
	// Namespace is created in all clusters, and gets their LocalQueues.
	Namespace string
	// Offerings are those of the autoscaler, until SetOfferings.
	Offerings []configv1alpha1.Offering
	// Provisioning is the time from the request for a machine to its Node.
	Provisioning time.Duration
	// Policy is the autoscaler's.
	Policy configv1alpha1.PolicyConfig
	// Dispatcher has the times of Drover's dispatcher. If it is not enabled, Kueue's own dispatcher copies each workload to all workers.
	Dispatcher configv1alpha1.DispatcherConfig
	// WorkerManager is the path of the program drover-manager for the workers. Default: the one in the repository's bin.
	WorkerManager string
}

// Fleet is the running clusters and their autoscaler.
type Fleet struct {
	Manager, East, West *Cluster
	Autoscaler          *Program

	options Options
	root    string // of the repository
	group   *process.Group
	access  *access
}

// Start returns when the manager's queue is active. ctx limits only the start. On error it stops everything that it has started.
func Start(ctx context.Context, o Options) (*Fleet, error) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		return nil, err
	}
	f := &Fleet{options: o, root: root}
	cluster := func(id string) *Cluster {
		return &Cluster{ID: id, root: root, dir: filepath.Join(o.Dir, id), namespace: o.Namespace}
	}
	f.Manager = cluster("manager")
	f.East = cluster("east")
	f.West = cluster("west")
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("%s have passed", startTimeout))
	defer cancel()
	if err := f.start(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("starting the MultiKueue clusters: %w", err), f.Stop())
	}
	return f, nil
}

func (f *Fleet) start(ctx context.Context) (err error) {
	if f.group, err = process.NewGroup(f.options.Dir); err != nil {
		return err
	}
	if f.access, err = newAccess(f.options.Dir); err != nil {
		return err
	}
	if err := f.SetOfferings(f.options.Offerings); err != nil {
		return err
	}
	if f.options.Dispatcher.Enabled {
		f.Manager.dispatcher = dispatcherName
	}
	if err := inParallel(f.Clusters(), func(c *Cluster) error { return c.start(ctx, controlplane.Options{KWOK: c != f.Manager}) }); err != nil {
		return err
	}
	programs, err := f.configure()
	if err != nil {
		return err
	}
	if err := inParallel(programs, func(p *Program) error { return p.Start(ctx) }); err != nil {
		return err
	}
	if err := inParallel(f.Workers(), func(c *Cluster) error { return c.join(ctx, f.Manager) }); err != nil {
		return err
	}
	return f.Manager.applyQueue(ctx, "manager.yaml")
}

// Workers returns east and west.
func (f *Fleet) Workers() []*Cluster { return []*Cluster{f.East, f.West} }

// Clusters returns the manager and the workers.
func (f *Fleet) Clusters() []*Cluster { return []*Cluster{f.Manager, f.East, f.West} }

// SetOfferings replaces the offerings. The autoscaler reads them within a second.
func (f *Fleet) SetOfferings(offerings []configv1alpha1.Offering) error {
	return writeYAML(f.offeringsFile(), &configv1alpha1.OfferingList{TypeMeta: kind("OfferingList"), Offerings: offerings})
}

func (f *Fleet) offeringsFile() string { return filepath.Join(f.options.Dir, "offerings.yaml") }

// Job returns the Job of Manifests with another name and number of pods. Each pod needs a node.
func (f *Fleet) Job(name string, pods int32) (*batchv1.Job, error) {
	data, err := os.ReadFile(filepath.Join(f.root, Manifests, "job.yaml"))
	if err != nil {
		return nil, err
	}
	job := &batchv1.Job{}
	if err := yaml.UnmarshalStrict(data, job); err != nil {
		return nil, fmt.Errorf("%sjob.yaml: %w", Manifests, err)
	}
	job.Namespace = f.options.Namespace
	job.Name = name
	job.Spec.Parallelism = &pods
	job.Spec.Completions = &pods
	labels := map[string]string{LabelJob: name}
	job.Spec.Template.Labels = labels
	job.Spec.Template.Spec.Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].LabelSelector.MatchLabels = labels
	return job, nil
}

// Reserved returns how many machines the dispatcher has reserved for a worker. It waits until the autoscaler answers.
func (f *Fleet) Reserved(ctx context.Context, worker *Cluster) (machines int32, _ error) {
	view, err := f.access.describe(ctx, worker.ID)
	for _, r := range view.GetReservations() {
		for _, m := range r.Machines {
			machines += m.Count
		}
	}
	return machines, err
}

// Stop ends all processes.
func (f *Fleet) Stop() (err error) {
	if f.group != nil {
		err = f.group.Stop(stopGrace)
	}
	// The manager's Kueue watches the workers, and an API server waits for its watches when it stops.
	return errors.Join(err, f.Manager.stop(), inParallel(f.Workers(), (*Cluster).stop))
}

func inParallel[T any](items []T, do func(T) error) error {
	errs := make([]error, len(items))
	var running sync.WaitGroup
	for i, item := range items {
		running.Go(func() { errs[i] = do(item) })
	}
	running.Wait()
	return errors.Join(errs...)
}
