package kwok

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFixture(t *testing.T, name string, value any) {
	data, err := json.MarshalIndent(value, "", " ")
	must(t, err)
	path := filepath.Join(os.Getenv("FIXTURES"), name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, append(data, '\n'), 0o644))
}

// TestWriteFixturesOfTheConfiguration writes what the release makes of each file in config.
func TestWriteFixturesOfTheConfiguration(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(os.Getenv("FIXTURES"), "config", "*.yaml"))
	must(t, err)
	for _, file := range files {
		data, err := os.ReadFile(file)
		must(t, err)
		var head struct {
			Kind     string
			Profiles []struct {
				PluginConfig []struct{ Args json.RawMessage }
			}
		}
		must(t, yaml.Unmarshal(data, &head))
		var read []any
		switch head.Kind {
		case "OfferingList":
			read = append(read, offeringsIn(t, file))
		case "KubeSchedulerConfiguration":
			for _, profile := range head.Profiles {
				for _, plugin := range profile.PluginConfig {
					if strings.Contains(string(plugin.Args), "config.drover.sh") {
						read = append(read, decoded(t, plugin.Args))
					}
				}
			}
		default:
			read = append(read, decoded(t, data))
		}
		writeFixture(t, filepath.Join("read", strings.TrimSuffix(filepath.Base(file), ".yaml")+".json"), read)
	}
}

func decoded(t *testing.T, data []byte) configv1alpha1.Configuration {
	var head struct{ Kind string }
	must(t, yaml.Unmarshal(data, &head))
	for _, c := range append(releaseKinds(), &configv1alpha1.AutoscalerConfiguration{}, &configv1alpha1.ManagerConfiguration{},
		&configv1alpha1.CoordinatorConfiguration{}, &configv1alpha1.CapacityRequestArgs{}, &configv1alpha1.VNAffinityArgs{}) {
		if c.Kind() == head.Kind {
			must(t, configv1alpha1.Decode(data, c))
			return c
		}
	}
	t.Fatalf("kind %q", head.Kind)
	return nil
}

func TestWriteFixturesOfNodes(t *testing.T) {
	o := offeringsIn(t, filepath.Join(os.Getenv("FIXTURES"), "config", "offerings.yaml"))[0]
	var nodes []*corev1.Node
	for _, id := range []string{"1", "2"} {
		nodes = append(nodes, node(provider.Request{
			Ref:      provider.Ref{ID: filepath.Base(os.Getenv("FIXTURES")) + "-" + id, Cluster: "east"},
			Offering: o.Name, Domain: o.Domains[0].Name, Labels: o.Labels, Allocatable: o.Allocatable, Taints: o.Taints,
			RequestedAt: time.Date(2026, 4, 14, 10, 30, 0, 0, time.UTC),
		}))
	}
	writeFixture(t, "nodes.json", nodes)
}
