package playground

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

func TestParseRollUp(t *testing.T) {
	text := "# HELP drover_rollup_rows Rows\ndrover_rollup_rows 2\ndrover_rollup_bytes 1.2e+03\n" +
		"drover_rollup_sends_total{result=\"success\"} 17\ndrover_rollup_sends_total{result=\"error\"} 3\n"
	got, err := parseRollUp(strings.NewReader(text))
	if want := (rollUp{rows: 2, bytes: 1200}); err != nil || got != want {
		t.Errorf("got %+v, %v; expected %+v", got, err, want)
	}
	if _, err := parseRollUp(strings.NewReader("drover_rollup_rows many\n")); err == nil {
		t.Error("rows \"many\" is no error")
	}
}

// output returns what show writes to a console whose output is a file.
func output(t *testing.T, show func(*Console)) string {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	show(NewConsole(file))
	data, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestOutputToAFileIsPlainText(t *testing.T) {
	got := output(t, func(c *Console) {
		c.Status("starting etcd")
		c.Output("", "kubectl get x", "NAME\na\nb\nc\nd\ne\nf\n\nOTHER\nz\n", tableRows)
		c.Line("ok: %d pods", 64)
	})
	const want = `           $ kubectl get x
           NAME
           a
           b
           c
           d
           ... 2 more
           OTHER
           z
ok: 64 pods
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestStoriesAreFoundByName(t *testing.T) {
	for _, name := range StoryNames() {
		if found, err := FindStories(name); err != nil || len(found) != 1 || found[0].Name != name {
			t.Errorf("story %q: %v, %v", name, found, err)
		}
	}
	if all, err := FindStories("all"); err != nil || len(all) != len(Stories()) {
		t.Errorf("all: %d stories, %v", len(all), err)
	}
	if _, err := FindStories("nonsense"); err == nil || !strings.Contains(err.Error(), "nonsense") ||
		!strings.Contains(err.Error(), "training") {
		t.Errorf("unknown story: %v; expected an error with its name and the valid names", err)
	}
}

func TestConfigurationsAreValid(t *testing.T) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		t.Fatal(err)
	}
	p := newPlayground(Options{Dir: t.TempDir(), Kueue: true}, clusterID, root)
	p.Kubeconfig = "/kubeconfig"
	programs, err := p.configure()
	if err != nil {
		t.Fatal(err)
	}
	for _, program := range programs {
		if err := writeYAML(filepath.Join(p.Dir, program.Name+".yaml"), program.config); err != nil {
			t.Fatal(err)
		}
	}
	manager := &configv1alpha1.ManagerConfiguration{}
	for name, config := range map[string]configv1alpha1.Configuration{
		"drover-autoscaler": &configv1alpha1.AutoscalerConfiguration{}, "drover-manager": manager,
		"drover-coordinator": &configv1alpha1.CoordinatorConfiguration{}, "offerings": &configv1alpha1.OfferingList{},
	} {
		if err := configv1alpha1.Load(filepath.Join(p.Dir, name+".yaml"), config); err != nil {
			t.Error(err)
		}
	}
	if !manager.Kueue.Enabled {
		t.Error("Kueue runs, and is disabled in the manager")
	}
}

func TestStoryFleet(t *testing.T) {
	play(t, "kwok", []string{"fleet"}, "west got 2 nodes from playground, whose pods have a lower priority")
}

// TestRepeatedStories plays the stories whose subjects test/integration and test/chaos also test. Those about nodes have the real
// controllers of Karpenter and Cluster API.
func TestRepeatedStories(t *testing.T) {
	for _, test := range []struct {
		provider string
		stories  []string
		want     []string
	}{
		{"kwok", []string{"scale-from-zero", "kueue", "kueue-fallback", "kueue-priority", "sharding"}, []string{"needs 4 × 8 nvidia.com/gpu in flavor story-h100; ",
			"machines can be launched for only 1 pod",
			"considered flavor a100: needs 4 × 8 nvidia.com/gpu", "4 pods running in the second flavor", "low was preempted once"}},
		{"karpenter", []string{"training", "packing", "withdrawal", "stockout"}, []string{"64 nodes: 64 in rack-1a-07", "10 pods running on 10 nodes",
			"The autoscaler cannot serve 8 pods"}},
		{"clusterapi", []string{"training", "packing", "withdrawal", "stockout"}, []string{"64 nodes: 64 in rack-1a-07"}},
	} {
		t.Run(test.provider, func(t *testing.T) { play(t, test.provider, test.stories, test.want...) })
	}
}

// play plays stories, and expects some texts in their output.
func play(t *testing.T, provider string, names []string, wanted ...string) {
	t.Helper()
	stories, err := FindStories(names...)
	if err != nil {
		t.Fatal(err)
	}
	text := output(t, func(c *Console) { err = Play(t.Context(), c, stories, provider) })
	if err != nil {
		t.Errorf("%v\n%s", err, text)
	}
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("the output does not contain %q:\n%s", want, text)
		}
	}
}
