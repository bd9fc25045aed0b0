// Command parentchild has three subcommands: the sample controller, a controller that creates many Parents, and a tool that shows
// the progress. See README.md.
package main

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/drover-sh/drover/controllers/sharded"
	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/examples/parentchild/controller"
	"github.com/drover-sh/drover/examples/parentchild/creation"
	"github.com/drover-sh/drover/examples/parentchild/scrape"
)

func main() {
	if err := command().ExecuteContext(ctrl.SetupSignalHandler()); err != nil {
		fmt.Fprintln(os.Stderr, "parentchild:", err)
		os.Exit(1)
	}
}

// common are the flags of both controllers.
type common struct {
	kubeconfig, metrics, health string
	qps                         float32
	verbosity                   int
}

func (c *common) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&c.kubeconfig, "kubeconfig", "", "kubeconfig file; empty: the pod's service account")
	f.StringVar(&c.metrics, "metrics-bind-address", "0", "where metrics are served, without TLS; 0: nowhere")
	f.StringVar(&c.health, "health-probe-bind-address", "0", "where /readyz is served; 0: nowhere")
	f.Float32Var(&c.qps, "qps", 20, "requests per second, and burst; less than 0: no limit")
	f.IntVarP(&c.verbosity, "verbosity", "v", 0, "how much is logged")
}

// options returns the configuration of the client and the common options of a manager.
func (c *common) options() (*rest.Config, ctrl.Options, error) {
	log := textlogger.NewLogger(textlogger.NewConfig(textlogger.Verbosity(c.verbosity)))
	ctrl.SetLogger(log)
	klog.SetLogger(log)
	config, err := clientcmd.BuildConfigFromFlags("", c.kubeconfig)
	if err != nil {
		return nil, ctrl.Options{}, fmt.Errorf("flag --kubeconfig: %q: %w", c.kubeconfig, err)
	}
	config.QPS = c.qps
	config.Burst = max(int(c.qps), 1)
	scheme := runtime.NewScheme()
	return config, ctrl.Options{
		Scheme: scheme, Logger: log,
		Metrics:                server.Options{BindAddress: c.metrics},
		HealthProbeBindAddress: c.health,
	}, v1alpha1.AddToScheme(scheme)
}

func command() *cobra.Command {
	cmd := &cobra.Command{
		Use: "parentchild", Short: "The sample controller and what measures it", Version: version(),
		SilenceUsage: true, SilenceErrors: true,
	}
	cmd.AddCommand(controllerCommand(), creationCommand(), scrape.Command())
	return cmd
}

// version returns the version of the main module, as the go command has recorded it.
func version() string {
	if build, found := debug.ReadBuildInfo(); found && build.Main.Version != "" {
		return build.Main.Version
	}
	return "(devel)"
}

func controllerCommand() *cobra.Command {
	var (
		c       common
		o       sharded.Options
		workers int
		work    time.Duration
	)
	cmd := &cobra.Command{
		Use: "controller", Short: "Creates a Child for each Parent, as a member of a WatchGroup or unsharded", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			config, options, err := c.options()
			if err != nil {
				return err
			}
			return runController(cmd.Context(), config, options, o, &controller.Reconciler{Work: work}, workers)
		},
	}
	c.flags(cmd)
	f := cmd.Flags()
	f.IntVar(&workers, "workers", 5, "number of concurrent reconciles")
	f.DurationVar(&work, "work", 0, "duration of each reconcile, in addition to its requests")
	f.StringVar(&o.WatchGroup, "watch-group", "", "the WatchGroup; empty: unsharded")
	f.StringVar(&o.Namespace, "namespace", "", "namespace of the WatchGroup; empty: that of the pod")
	f.StringVar(&o.Member, "member", "", "name of this member; empty: that of the pod, or of the host")
	f.IntVar(&o.Weight, "weight", 0, "weight relative to the other members; 0: 1")
	f.DurationVar(&o.LeaveTimeout, "leave-timeout", 10*time.Second,
		"how long to wait for the handoff when stopped; less than 0: do not wait")
	f.DurationVar(&o.Resync.Period, "resync-period", 0,
		"how often an unchanged Parent is reconciled; 0: 10h, less than 0: never")
	f.DurationVar(&o.Resync.Slice, "resync-slice", 0, "the Parents are evenly spread over slices of the period with this length; 0: 1m")
	f.DurationVar(&o.Resync.Tick, "resync-tick", 0, "how often Parents that are due are enqueued; 0: 1m, or the slice")
	return cmd
}

// runController runs the sample controller. Only its first line differs from a controller that is not sharded. A program that needs no
// options calls sharded.NewManager.
func runController(ctx context.Context, config *rest.Config, options ctrl.Options, o sharded.Options,
	r *controller.Reconciler, workers int,
) error {
	mgr, err := sharded.New(o).NewManager(config, options)
	if err != nil {
		return err
	}
	r.Client = mgr.GetClient()
	if err := r.SetupWithManager(mgr, workers); err != nil {
		return err
	}
	if err := mgr.AddReadyzCheck("ping", healthz.Ping); err != nil {
		return err
	}
	return mgr.Start(ctx)
}

func creationCommand() *cobra.Command {
	var c common
	cmd := &cobra.Command{
		Use: "creation", Short: "Creates the Parents of ParentCreations", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			config, options, err := c.options()
			if err != nil {
				return err
			}
			mgr, err := ctrl.NewManager(config, options)
			if err != nil {
				return err
			}
			if err := (&creation.Reconciler{Client: mgr.GetClient()}).SetupWithManager(mgr); err != nil {
				return err
			}
			return mgr.Start(cmd.Context())
		},
	}
	c.flags(cmd)
	return cmd
}
