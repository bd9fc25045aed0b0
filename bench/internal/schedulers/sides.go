package schedulers

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/localconfig"
)

// SideName names a scheduler in the results.
type SideName string

// The sides.
const (
	Drover SideName = "Drover"
	// Default and Tuned are kube-scheduler.
	Default SideName = "default"
	Tuned   SideName = "tuned"
	// Earlier is another build of drover-scheduler.
	Earlier SideName = "earlier"
)

// These environment variables add the side Earlier. They name its program and, if that cannot read the chart's, its configuration.
const (
	envEarlier       = "DROVER_BENCH_CPU_EARLIER"
	envEarlierConfig = "DROVER_BENCH_CPU_EARLIER_CONFIG"
)

// Side is a scheduler with its configuration.
type Side struct {
	Name    SideName
	program string
	config  map[string]any
	gogc    int
	// writesRequests is true if an unschedulable pod gets a CapacityRequest.
	writesRequests bool
}

// Sides returns the schedulers to compare. All have the chart's rate limit, and no leader election.
func Sides(setting Setting) ([]Side, error) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		return nil, err
	}
	chartFile := filepath.Join(root, "manifests/chart/config/scheduler.yaml")
	drover, droverErr := controlplane.Program("drover-scheduler")
	kube, kubeErr := controlplane.Binary("kube-scheduler")
	var chart, tuned map[string]any
	chartErr := readYAML(chartFile, &chart)
	tunedErr := readYAML(filepath.Join(root, "bench/internal/schedulers/tuned.yaml"), &tuned)
	if err := errors.Join(droverErr, kubeErr, chartErr, tunedErr); err != nil {
		return nil, err
	}
	if setting.Coscheduling {
		kube = drover // kube-scheduler lacks the plugin
	}
	defaults := map[string]any{"profiles": []any{map[string]any{"schedulerName": schedulerName}}}
	sides := []Side{
		{Name: Drover, program: drover, config: chart, gogc: 100, writesRequests: true},
		{Name: Default, program: kube, config: defaults, gogc: 100},
		{Name: Tuned, program: kube, config: tuned, gogc: 400},
	}
	if program := os.Getenv(envEarlier); program != "" {
		earlier := Side{Name: Earlier, program: program, gogc: 100, writesRequests: true}
		if err := readYAML(cmp.Or(os.Getenv(envEarlierConfig), chartFile), &earlier.config); err != nil {
			return nil, fmt.Errorf("%s: %w", envEarlierConfig, err)
		}
		sides = append(sides, earlier)
	}
	for _, side := range sides {
		side.config["clientConnection"] = chart["clientConnection"]
		if !setting.Coscheduling {
			continue
		}
		if err := side.addCoscheduling(filepath.Join(root, "manifests/chart/config/coscheduling.yaml")); err != nil {
			return nil, fmt.Errorf("adding Coscheduling to the side %s: %w", side.Name, err)
		}
	}
	return sides, nil
}

// addCoscheduling changes the side's profile as the chart's value coscheduling.enabled does.
func (s Side) addCoscheduling(file string) error {
	var added struct {
		QueueSort       map[string]any `json:"queueSort"`
		PluginConfig    []any          `json:"pluginConfig"`
		ExtensionPoints []string       `json:"extensionPoints"`
	}
	if err := readYAML(file, &added); err != nil {
		return err
	}
	profile := s.config["profiles"].([]any)[0].(map[string]any)
	errs := []error{
		unstructured.SetNestedMap(profile, added.QueueSort, "plugins", "queueSort"),
		appendTo(profile, added.PluginConfig, "pluginConfig"),
	}
	for _, point := range added.ExtensionPoints {
		errs = append(errs, appendTo(profile, []any{map[string]any{"name": "Coscheduling"}}, "plugins", point, "enabled"))
	}
	return errors.Join(errs...)
}

func appendTo(section map[string]any, items []any, path ...string) error {
	list, _, err := unstructured.NestedSlice(section, path...)
	if err != nil {
		return err
	}
	return unstructured.SetNestedSlice(section, append(list, items...), path...)
}

// localProgram returns the flags and the configuration for a process of the side.
func (s Side) localProgram(kubeconfig string) (*localconfig.Program, error) {
	program, err := localconfig.KubeScheduler(kubeconfig)
	if err != nil {
		return nil, err
	}
	local := program.Config
	program.Config = runtime.DeepCopyJSON(s.config)
	delete(local, "clientConnection")
	maps.Copy(program.Config, local)
	return program, program.Set("clientConnection.kubeconfig", kubeconfig)
}

func readYAML(file string, into any) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := yaml.UnmarshalStrict(data, into); err != nil {
		return fmt.Errorf("reading %s: %w", file, err)
	}
	return nil
}
