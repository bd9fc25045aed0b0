package app

import (
	"github.com/spf13/cobra"
	"k8s.io/apiserver/pkg/server"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	cliflag "k8s.io/component-base/cli/flag"
	logsapi "k8s.io/component-base/logs/api/v1"
	"k8s.io/component-base/version/verflag"
	kubescheduler "k8s.io/kubernetes/cmd/kube-scheduler/app"
	kubeoptions "k8s.io/kubernetes/cmd/kube-scheduler/app/options"
	"k8s.io/kubernetes/pkg/scheduler/framework/runtime"

	"github.com/drover-sh/drover/internal/bindings"
)

// run builds the scheduler, adds the parts of Drover that cannot be plugins, and runs it until the process gets a signal.
// kube-scheduler's own command has no access to the scheduler between these steps.
func run(c *cobra.Command, flags *kubeoptions.Options, webhook bindings.Options, options []Option) error {
	verflag.PrintAndExitIfRequested()
	if err := logsapi.ValidateAndApply(flags.Logs, utilfeature.DefaultFeatureGate); err != nil {
		return err
	}
	cliflag.PrintFlags(c.Flags())
	if err := nameInformers(flags); err != nil {
		return err
	}

	ctx := server.SetupSignalContext()
	configFile := func() string { return flags.ConfigFile }
	config, scheduler, err := setUp(ctx, flags, func(registry runtime.Registry) error {
		return registerPlugins(registry, configFile, options)
	})
	if err != nil {
		return err
	}
	if err := bindings.Install(ctx, webhook, config, scheduler); err != nil {
		return err
	}
	utilfeature.DefaultMutableFeatureGate.AddMetrics()
	flags.ComponentGlobalsRegistry.AddMetrics()
	return kubescheduler.Run(ctx, config, scheduler)
}
