package app

import (
	"context"
	"slices"

	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/klog/v2"
	serverconfig "k8s.io/kubernetes/cmd/kube-scheduler/app/config"
	kubeoptions "k8s.io/kubernetes/cmd/kube-scheduler/app/options"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/latest"
	"k8s.io/kubernetes/pkg/scheduler/framework/runtime"

	"github.com/drover-sh/drover/internal/scheduling/podindex"
	"github.com/drover-sh/drover/internal/scheduling/search"
	"github.com/drover-sh/drover/plugins/capacityrequest"
	"github.com/drover-sh/drover/plugins/plannednodes"
	"github.com/drover-sh/drover/plugins/sharednodes"
	"github.com/drover-sh/drover/plugins/vnaffinity"
)

// setUp reads the configuration and builds the scheduler. It replaces kube-scheduler's Setup, which cannot change a profile in between.
func setUp(ctx context.Context, flags *kubeoptions.Options, register Option) (*serverconfig.CompletedConfig, *scheduler.Scheduler, error) {
	completed, err := configOf(ctx, flags)
	if err != nil {
		return nil, nil, err
	}
	settings := &completed.ComponentConfig
	// Users copy what /configz and --write-config-to show, so neither has the plugins of the index.
	profiles := settings.DeepCopy().Profiles
	var fast []config.KubeSchedulerProfile
	for i := range profiles {
		if usesDrover(&profiles[i]) && flags.WriteConfigTo == "" {
			podindex.Enable(&profiles[i])
			fast = append(fast, profiles[i])
		}
	}
	registry := podindex.Registry()
	if err := register(registry); err != nil {
		return nil, nil, err
	}
	indexGangs(registry, fast)
	instances := search.RecordInstances(registry)

	sched, built, err := newScheduler(ctx, completed, profiles, registry)
	if err != nil {
		return nil, nil, err
	}
	if err := kubeoptions.LogOrWriteConfig(klog.FromContext(ctx), flags.WriteConfigTo, settings.DeepCopy(), built); err != nil {
		return nil, nil, err
	}
	options := search.Options{Profiles: fast, PercentageOfNodesToScore: settings.PercentageOfNodesToScore, Instances: instances}
	return completed, sched, search.Install(ctx, sched, options)
}

func configOf(ctx context.Context, flags *kubeoptions.Options) (_ *serverconfig.CompletedConfig, err error) {
	// The defaults depend on the feature gates, which have changed since the flags were created.
	if flags.ComponentConfig, err = latest.Default(); err != nil {
		return nil, err
	}
	if err := utilerrors.NewAggregate(flags.Validate()); err != nil {
		return nil, err
	}
	incomplete, err := flags.Config(ctx)
	if err != nil {
		return nil, err
	}
	completed := incomplete.Complete()
	return &completed, nil
}

// usesDrover reports whether the profile enables a plugin of Drover. Any other profile is plain kube-scheduler.
func usesDrover(profile *config.KubeSchedulerProfile) bool {
	enabled := profile.Plugins.Names()
	for _, plugin := range profile.Plugins.MultiPoint.Enabled {
		enabled = append(enabled, plugin.Name)
	}
	own := []string{capacityrequest.Name, plannednodes.Name, sharednodes.Name, vnaffinity.Name}
	return slices.ContainsFunc(enabled, func(name string) bool { return slices.Contains(own, name) })
}

// newScheduler also returns the profiles as the framework has built them, with the args that it has used.
func newScheduler(
	ctx context.Context, c *serverconfig.CompletedConfig, profiles []config.KubeSchedulerProfile, registry runtime.Registry,
) (_ *scheduler.Scheduler, built []config.KubeSchedulerProfile, _ error) {
	settings := &c.ComponentConfig
	options := []scheduler.Option{
		scheduler.WithProfiles(profiles...),
		scheduler.WithFrameworkOutOfTreeRegistry(registry),
		scheduler.WithBuildFrameworkCapturer(func(profile config.KubeSchedulerProfile) { built = append(built, profile) }),
		scheduler.WithComponentConfigVersion(settings.APIVersion),
		scheduler.WithExtenders(settings.Extenders...),
		scheduler.WithKubeConfig(c.KubeConfig),
		scheduler.WithParallelism(settings.Parallelism),
		scheduler.WithPercentageOfNodesToScore(settings.PercentageOfNodesToScore),
		scheduler.WithPodInitialBackoffSeconds(settings.PodInitialBackoffSeconds),
		scheduler.WithPodMaxBackoffSeconds(settings.PodMaxBackoffSeconds),
		scheduler.WithPodMaxInUnschedulablePodsDuration(c.PodMaxInUnschedulablePodsDuration),
	}
	sched, err := scheduler.New(ctx, c.Client, c.InformerFactory, c.DynInformerFactory, c.EventBroadcaster.NewRecorder, options...)
	return sched, built, err
}
