package component

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"
	ctrl "sigs.k8s.io/controller-runtime"
	ctrlconfig "sigs.k8s.io/controller-runtime/pkg/config"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/metrics/filters"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/base/version"
)

func init() { ctrlmetrics.Registry.MustRegister(version.Metric()) }

// ShutdownGrace is how long reconciles may continue after a signal.
const ShutdownGrace = 10 * time.Second

// ConfigError is an error in a valid configuration, such as the name of a file that does not exist.
type ConfigError struct{ Err error }

// Error implements error.
func (e *ConfigError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *ConfigError) Unwrap() error { return e.Err }

// Execute runs a command until it ends or receives a signal, within the memory of its container. After an error the exit code is 1.
func Execute(command *cobra.Command) {
	Main(command.Name(), func() error { return execute(ctrl.SetupSignalHandler(), command) })
}

// Main runs a program. Users' text in its log and in its error is escaped. After an error the exit code is 1.
func Main(name string, run func() error) {
	klog.SetLogger(newLogger(os.Stderr, 0))
	if err := run(); err != nil {
		terminal.NewPrinter(os.Stderr).Printf("%s: %v\n", name, err)
		os.Exit(1)
	}
}

// newLogger returns a logger in the format of klog, which alone would not escape a value of several lines.
func newLogger(out io.Writer, verbosity int) logr.Logger {
	return textlogger.NewLogger(textlogger.NewConfig(textlogger.Verbosity(verbosity), textlogger.Output(terminal.NewWriter(out))))
}

func execute(ctx context.Context, command *cobra.Command) error {
	if err := LimitMemory(ctx); err != nil {
		return err
	}
	return command.ExecuteContext(ctx)
}

// Command returns a command that loads config from the file of the flag --config, and calls run with it and the flag --kubeconfig.
func Command[C configv1alpha1.Configuration](
	name, short, verbose string, config C, run func(context.Context, C, string, logr.Logger) error,
) *cobra.Command {
	var configFile, kubeconfig string
	var verbosity int
	cmd := &cobra.Command{
		Use:           name + " --config FILE",
		Short:         short,
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log := newLogger(os.Stderr, verbosity)
			ctrl.SetLogger(log)
			klog.SetLogger(log)
			if err := configv1alpha1.Load(configFile, config); err != nil {
				return err
			}
			err := run(cmd.Context(), config, kubeconfig, log)
			if wrong := (*ConfigError)(nil); errors.As(err, &wrong) {
				return fmt.Errorf("configuration file %s: %w", configFile, err)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&configFile, "config", "", "file of kind "+config.Kind()+" (required)")
	cmd.Flags().StringVar(&kubeconfig, "kubeconfig", "", "kubeconfig file; empty: the pod's service account")
	cmd.Flags().IntVarP(&verbosity, "verbosity", "v", 0, "log level; 1 adds "+verbose)
	_ = cmd.MarkFlagRequired("config")
	version.AddFlag(cmd)
	return cmd
}

// RESTConfig reads a kubeconfig file; empty means the pod's service account. The client has no rate limit, which could delay the renewal of a
// Lease: the API server has priority and fairness.
func RESTConfig(kubeconfig, userAgent string) (*rest.Config, error) {
	var config *rest.Config
	var err error
	if kubeconfig == "" {
		if config, err = rest.InClusterConfig(); err != nil {
			return nil, fmt.Errorf("no --kubeconfig, and not in a pod: %w", err)
		}
	} else if config, err = clientcmd.BuildConfigFromFlags("", kubeconfig); err != nil {
		return nil, fmt.Errorf("kubeconfig %s: %w", kubeconfig, err)
	}
	config.UserAgent = userAgent
	config.QPS = -1
	return config, nil
}

// Options returns the options of a controller-runtime manager with leader election. config has to be valid.
func Options(leaseName string, config *configv1alpha1.ComponentConfig, scheme *runtime.Scheme, log logr.Logger) ctrl.Options {
	grace := ShutdownGrace
	election := config.LeaderElection
	metrics := metricsserver.Options{BindAddress: config.MetricsBindAddress}
	if !config.MetricsInsecure && config.MetricsBindAddress != "0" {
		metrics.SecureServing = true
		metrics.FilterProvider = filters.WithAuthenticationAndAuthorization
	}
	if config.EnableProfiling {
		metrics.ExtraHandlers = ProfileHandlers() // the server puts its filter before them, too
	}
	return ctrl.Options{
		Scheme:                  scheme,
		Logger:                  log,
		Metrics:                 metrics,
		HealthProbeBindAddress:  config.HealthProbeBindAddress,
		GracefulShutdownTimeout: &grace,
		// The priority queue of controller-runtime v0.24 may deadlock when it is shut down.
		Controller: ctrlconfig.Controller{UsePriorityQueue: new(false)},

		LeaderElection:          *election.LeaderElect,
		LeaderElectionID:        leaseName,
		LeaderElectionNamespace: config.Namespace,
		// This requires that the process ends with the manager.
		LeaderElectionReleaseOnCancel: true,
		LeaseDuration:                 &election.LeaseDuration.Duration,
		RenewDeadline:                 &election.RenewDeadline.Duration,
		RetryPeriod:                   &election.RetryPeriod.Duration,
	}
}
