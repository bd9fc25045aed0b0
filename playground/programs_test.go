package playground

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/component-base/version"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/localconfig"
)

// The scheduler and the manager have the flags and the configuration that Helm renders, except for the table of package localconfig.
func TestProgramsDifferFromTheChartOnlyByTheTable(t *testing.T) {
	const (
		secondProfile = "drover-scheduler profiles[1]"
		queueSort     = "drover-scheduler profiles[0].plugins.queueSort"
	)
	for name, test := range map[string]struct {
		options   Options
		helmFlags []string
		// except are the settings in which these options have to differ from the chart. doc.go lists them.
		except []string
	}{
		"the chart's defaults": {options: Options{KubeScheduler: true}},
		"with Kueue":           {options: Options{KubeScheduler: true, Kueue: true}, helmFlags: []string{"--set=kueue.enabled=true"}},
		"beside another autoscaler": {options: Options{KubeScheduler: true, OwnPodsOnly: true},
			helmFlags: []string{"--values=manifests/examples/migration.yaml"}},
		"beside another autoscaler, without kube-scheduler": {options: Options{OwnPodsOnly: true},
			helmFlags: []string{"--values=manifests/examples/migration.yaml"}, except: []string{secondProfile, queueSort}},
		"no options": {except: []string{secondProfile, queueSort, "drover-manager backstop.schedulerNames"}},
	} {
		t.Run(name, func(t *testing.T) {
			objects, err := chart.Render(t.Context(), "", append(test.helmFlags, "--kube-version="+version.DefaultKubeBinaryVersion+".0")...)
			must(t, err)
			programs := configured(t, test.options)
			differences := slices.Concat(
				differencesOf(t, programs["drover-scheduler"], installed(t, objects, "scheduler")),
				differencesOf(t, programs["drover-manager"], installed(t, objects, "manager")))
			for _, setting := range test.except {
				before := len(differences)
				differences = slices.DeleteFunc(differences, func(d string) bool { return strings.HasPrefix(d, setting) })
				if len(differences) == before {
					t.Errorf("%s is as in the chart, want a difference", setting)
				}
			}
			for _, difference := range differences {
				t.Errorf("%s; set it in manifests/chart/config, or add it to the table in internal/harness/localconfig", difference)
			}
		})
	}
}

func TestKubeSchedulerHasItsDefaults(t *testing.T) {
	defaults := &program{config: object{"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}}
	for _, difference := range differencesOf(t, configured(t, Options{KubeScheduler: true})["kube-scheduler"], defaults) {
		t.Error(difference)
	}
}

func TestTheSecondProfileLacksOnlyCapacityRequest(t *testing.T) {
	plugins := map[string]sets.Set[string]{"profiles[0]": {}, "profiles[1]": {}}
	settings := settingsOf(t, configured(t, Options{})["drover-scheduler"])
	for setting, value := range settings {
		if profile, _, _ := strings.Cut(setting, "."); plugins[profile] != nil && strings.HasSuffix(setting, ".name") {
			plugins[profile].Insert(value)
		}
	}
	if diff := cmp.Diff(sets.New("CapacityRequest"), plugins["profiles[0]"].Difference(plugins["profiles[1]"])); diff != "" {
		t.Errorf("plugins that only the first profile has (-want +got):\n%s", diff)
	}
	if name := settings["profiles[1].schedulerName"]; name != "default-scheduler" {
		t.Errorf("the second profile is for %q, want default-scheduler", name)
	}
}

// configured returns the programs that a playground would start, by name.
func configured(t *testing.T, o Options) map[string]*program {
	t.Helper()
	root, err := controlplane.RepositoryRoot()
	must(t, err)
	o.Dir = t.TempDir()
	programs, err := newPlayground(o, clusterID, root).configure()
	must(t, err)
	byName := map[string]*program{}
	for _, p := range programs {
		byName[p.Name] = p
	}
	return byName
}

// installed returns a component as the rendered chart starts it, without the flag --config.
func installed(t *testing.T, objects []*unstructured.Unstructured, component string) *program {
	t.Helper()
	p := &program{}
	for _, u := range objects {
		switch u.GetKind() + " " + u.GetName() {
		case "ConfigMap drover-" + component + "-config":
			text, _, err := unstructured.NestedString(u.Object, "data", component+".yaml")
			must(t, err)
			must(t, yaml.Unmarshal([]byte(text), &p.config))
		case "Deployment drover-" + component:
			var deployment appsv1.Deployment
			must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &deployment))
			container := deployment.Spec.Template.Spec.Containers[0]
			p.Args = slices.DeleteFunc(append(container.Command, container.Args...), func(arg string) bool { return strings.HasPrefix(arg, "--config=") })
		}
	}
	if p.config == nil {
		t.Fatalf("the chart has no configuration of the %s", component)
	}
	return p
}

// differencesOf describes the settings in which a local program differs from an installed one, and for which the table has no reason.
func differencesOf(t *testing.T, local, installed *program) (differences []string) {
	t.Helper()
	got := settingsOf(t, local)
	want := settingsOf(t, installed)
	all := maps.Clone(got)
	maps.Copy(all, want)
	for _, setting := range slices.Sorted(maps.Keys(all)) {
		gotValue, isSet := got[setting]
		wantValue, isWanted := want[setting]
		same := gotValue == wantValue && isSet == isWanted
		if !same && localconfig.Reason(want["kind"], setting) == "" {
			differences = append(differences, fmt.Sprintf("%s %s is %q, and %q in an installation", local.Name, setting, gotValue, wantValue))
		}
	}
	return differences
}

// settingsOf returns the values of a program's flags by name, and the values of its configuration by path.
func settingsOf(t *testing.T, p *program) map[string]string {
	t.Helper()
	text, err := yaml.Marshal(p.config)
	must(t, err)
	var config object
	must(t, yaml.Unmarshal(text, &config))
	if config["kind"] == "ManagerConfiguration" { // the templates write out some defaults
		var withDefaults configv1alpha1.ManagerConfiguration
		must(t, configv1alpha1.Decode(text, &withDefaults))
		config, err = runtime.DefaultUnstructuredConverter.ToUnstructured(&withDefaults)
		must(t, err)
	}
	settings := map[string]string{}
	flatten("", config, settings)
	for _, arg := range p.Args {
		name, value, _ := strings.Cut(arg, "=")
		settings[name] = value
	}
	return settings
}

func flatten(path string, value any, into map[string]string) {
	switch value := value.(type) {
	case object:
		for name, field := range value {
			flatten(strings.TrimPrefix(path+"."+name, "."), field, into)
		}
	case []any:
		for i, item := range value {
			flatten(fmt.Sprintf("%s[%d]", path, i), item, into)
		}
	default:
		into[path] = fmt.Sprint(value)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
