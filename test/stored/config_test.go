package stored

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

// releases are the folders of testdata, oldest first.
var releases = []string{"b39c076", "afa68fa", "bd2cd162", "cc418e07", "b2a0407a", "fea20e46", "e632f1fe"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// lost returns the values that before has and after has not, both encoded as JSON. after may have more fields.
func lost(t *testing.T, before, after any) []string {
	t.Helper()
	generic := func(value any) (out any) {
		data, err := json.Marshal(value)
		must(t, err)
		decoder := json.NewDecoder(bytes.NewReader(data))
		decoder.UseNumber()
		must(t, decoder.Decode(&out))
		return out
	}
	return differences("", generic(before), generic(after))
}

func differences(path string, before, after any) (out []string) {
	switch before := before.(type) {
	case map[string]any:
		after, _ := after.(map[string]any)
		for name := range before {
			out = append(out, differences(path+"."+name, before[name], after[name])...)
		}
		return out
	case []any:
		if after, _ := after.([]any); len(after) == len(before) {
			for i := range before {
				out = append(out, differences(fmt.Sprintf("%s[%d]", path, i), before[i], after[i])...)
			}
			return out
		}
	case nil:
		return nil
	default:
		if before == after || sameDuration(before, after) {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s: %v became %v", path, before, after)}
}

// sameDuration reports whether both are texts for one duration, like 1m and 1m0s.
func sameDuration(before, after any) bool {
	text, _ := before.(string)
	d, err := time.ParseDuration(text)
	return err == nil && after == d.String()
}

// read reads a file as its program does. The result has the offerings, the args of each of Drover's plugins, or the configuration.
func read(t *testing.T, file string) (out []any, err error) {
	data, err := os.ReadFile(file)
	must(t, err)
	var head struct {
		Kind     string
		Profiles []struct {
			PluginConfig []struct {
				Name string
				Args *runtime.Unknown
			}
		}
	}
	must(t, yaml.Unmarshal(data, &head))
	switch head.Kind {
	case "OfferingList":
		catalogue, err := provider.ReadCatalogue(file, clock.RealClock{}, logr.Discard())
		return []any{catalogue.Offerings()}, err
	case "KubeSchedulerConfiguration":
		for _, profile := range head.Profiles {
			for _, plugin := range profile.PluginConfig {
				var args any
				switch plugin.Name {
				case "CapacityRequest":
					args, err = configv1alpha1.DecodeArgs[configv1alpha1.CapacityRequestArgs](plugin.Args)
				case "PlannedNodes":
					args, err = configv1alpha1.DecodeArgs[configv1alpha1.PlannedNodesArgs](plugin.Args)
				case "VNAffinity":
					args, err = configv1alpha1.DecodeArgs[configv1alpha1.VNAffinityArgs](plugin.Args)
				default:
					continue
				}
				if err != nil {
					return nil, err
				}
				out = append(out, args)
			}
		}
		return out, nil
	}
	c := map[string]configv1alpha1.Configuration{
		"AutoscalerConfiguration":  &configv1alpha1.AutoscalerConfiguration{},
		"CoordinatorConfiguration": &configv1alpha1.CoordinatorConfiguration{},
		"ManagerConfiguration":     &configv1alpha1.ManagerConfiguration{},
	}[head.Kind]
	return []any{c}, configv1alpha1.Load(file, c)
}

// isDefaultOfDemand reports whether a difference is that the field demand, which has no effect, has no default.
func isDefaultOfDemand(difference string) bool {
	return strings.HasSuffix(difference, "].demand: Total became <nil>")
}

// Each value that a release has read from a file, or filled in as a default, is the same today.
func TestFilesOfEveryReleaseKeepTheirMeaning(t *testing.T) {
	// The error names the field, and says what to do.
	refused := map[string][]string{
		"b39c076/scheduler-schedulers":         {"schedulers: Invalid value", "drover-scheduler", "delete this field", "leaderElect to true"},
		"b39c076/autoscaler-without-client-ca": {"tls.clientCAFile: Required value", "set it to the authority"},
	}
	converted := map[string]string{"b39c076/autoscaler-named-port": "[0].listenAddress: :https became :443"}
	for _, release := range releases {
		files, err := filepath.Glob(filepath.Join("testdata", release, "config", "*.yaml"))
		if err != nil || len(files) < 10 {
			t.Fatalf("files %v: %v", files, err)
		}
		for _, file := range files {
			name := strings.TrimSuffix(filepath.Base(file), ".yaml")
			key := release + "/" + name
			t.Run(key, func(t *testing.T) {
				got, err := read(t, file)
				if parts := refused[key]; parts != nil {
					for _, part := range parts {
						if err == nil || !strings.Contains(err.Error(), part) {
							t.Errorf("got the error %v, want one with %q", err, part)
						}
					}
					return
				}
				must(t, err)
				then, err := os.ReadFile(filepath.Join("testdata", release, "read", name+".json"))
				must(t, err)
				changes := slices.DeleteFunc(lost(t, json.RawMessage(then), got), isDefaultOfDemand)
				if diff := strings.Join(changes, "\n"); diff != converted[key] {
					t.Errorf("differences:\n%s\nwant: %s", diff, converted[key])
				}
			})
		}
	}
}
