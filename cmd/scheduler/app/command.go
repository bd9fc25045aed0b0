// Package app has the command drover-scheduler: kube-scheduler with all of Drover's plugins. Import it to build that scheduler with
// further plugins. Start reading at NewCommand.
package app

import (
	"fmt"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	cliflag "k8s.io/component-base/cli/flag"
	"k8s.io/component-base/cli/globalflag"
	"k8s.io/component-base/logs"
	"k8s.io/component-base/metrics/legacyregistry"
	_ "k8s.io/component-base/metrics/prometheus/clientgo" // metrics of the API client
	_ "k8s.io/component-base/metrics/prometheus/version"  // metric with the build's version
	"k8s.io/component-base/term"
	"k8s.io/component-base/version/verflag"
	kubeoptions "k8s.io/kubernetes/cmd/kube-scheduler/app/options"

	"github.com/drover-sh/drover/internal/base/component"
	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/limited"
	"github.com/drover-sh/drover/internal/base/version"
	"github.com/drover-sh/drover/internal/bindings"
	"github.com/drover-sh/drover/internal/demand/featuregates"
)

func init() { legacyregistry.Registerer().MustRegister(version.Metric()) }

// prepareGates has to run before kube-scheduler adds the flag --feature-gates. After that, the defaults of the gates cannot change.
var prepareGates = sync.OnceFunc(func() { utilruntime.Must(featuregates.Prepare(utilfeature.DefaultMutableFeatureGate)) })

// NewCommand returns the command drover-scheduler, with kube-scheduler's flags. Pass it to Run of k8s.io/component-base/cli.
func NewCommand(options ...Option) *cobra.Command {
	prepareGates()
	flags := kubeoptions.NewOptions()
	var webhook bindings.Options
	webhook.AddFlags(flags.Flags.FlagSet("binding webhook"))
	command := &cobra.Command{
		Use: "drover-scheduler",
		Long: "drover-scheduler is kube-scheduler with Drover's plugins. It schedules the pods that name one of its profiles,\n" +
			"and writes a CapacityRequest for each pod that fits on no node.",
		Args: cobra.NoArgs,
		// This applies --feature-gates and --emulated-version.
		PersistentPreRunE: func(*cobra.Command, []string) error { return flags.ComponentGlobalsRegistry.Set() },
		RunE: func(c *cobra.Command, _ []string) error {
			// The flag is kube-scheduler's, which handles its other values, such as raw.
			if c.Flag("version").Value.String() == string(verflag.VersionTrue) {
				_, err := fmt.Fprintln(c.OutOrStdout(), c.Name(), "version", version.Get())
				return err
			}
			if err := webhook.Validate(); err != nil {
				return err
			}
			applyLogFormat(c)
			if err := component.LimitMemory(c.Context()); err != nil {
				return err
			}
			if err := checkOneDocument(flags.ConfigFile); err != nil {
				return err
			}
			err := setGates(c)
			if err == nil {
				err = run(c, flags, webhook, options)
			}
			// Errors of kube-scheduler about its configuration do not name the file.
			if file := flags.ConfigFile; err != nil && file != "" && !strings.Contains(err.Error(), file) {
				return fmt.Errorf("running with configuration file %s: %w", file, err)
			}
			return err
		},
	}
	addFlags(command, flags.Flags)
	return command
}

// addFlags adds the global flags to the sections, and all sections to the command and its help.
func addFlags(command *cobra.Command, sections *cliflag.NamedFlagSets) {
	global := sections.FlagSet("global")
	verflag.AddFlags(global)
	globalflag.AddGlobalFlags(global, command.Name(), logs.SkipLoggingConfigurationFlags())
	for _, name := range sections.Order {
		command.Flags().AddFlagSet(sections.FlagSet(name))
	}
	width, _, _ := term.TerminalSize(command.OutOrStdout()) // without a terminal it is 0, and lines are not wrapped
	cliflag.SetUsageAndHelpFunc(command, *sections, width)
}

// checkOneDocument refuses a configuration file with a second document, which kube-scheduler would drop.
func checkOneDocument(file string) error {
	if file == "" {
		return nil
	}
	data, err := limited.ReadFile(file, limited.File)
	if err != nil {
		return fmt.Errorf("reading configuration: %w", err)
	}
	if _, err := decoding.OnlyDocument(data); err != nil {
		return fmt.Errorf("configuration file %s: %w", file, err)
	}
	return nil
}
