package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// Only the manager taints nodes with running pods, and its admission policy has all taints that it may set.
func TestEveryTaintOfDroverIsToleratedOrExcludedFromTheDescheduler(t *testing.T) {
	root, _ := pagesOf(t)
	policy, err := os.ReadFile(filepath.Join(root, "manifests/chart/manager/policy.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	want := []string{corev1.TaintNodeUnschedulable} // Kubernetes adds it for a cordon
	for _, match := range regexp.MustCompile(`'([^']+/[^']+)': '(?:NoSchedule|PreferNoSchedule|NoExecute)'`).FindAllSubmatch(policy, -1) {
		want = append(want, string(match[1]))
	}
	got := excludedTaints(t, filepath.Join(root, "manifests/examples/descheduler-values.yaml"))
	var pod corev1.Pod
	eviction.AddDrainTolerations(&pod)
	for _, toleration := range pod.Spec.Tolerations {
		got = append(got, toleration.Key)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("pods tolerate or the values exclude %q, want %q", got, want)
	}
}

// excludedTaints reads the values for the descheduler's chart.
func excludedTaints(t *testing.T, file string) (keys []string) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	type plugin struct {
		Name string
		Args struct{ ExcludedTaints []string }
	}
	var values struct {
		DeschedulerPolicy struct {
			Profiles []struct{ PluginConfig []plugin }
		}
	}
	if err := yaml.Unmarshal(text, &values); err != nil {
		t.Fatal(err)
	}
	for _, profile := range values.DeschedulerPolicy.Profiles {
		for _, p := range profile.PluginConfig {
			if p.Name == "RemovePodsViolatingNodeTaints" {
				keys = append(keys, p.Args.ExcludedTaints...)
			}
		}
	}
	return keys
}
