package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/pages"
)

const kueueGuide = "docs/kueue.md"

// TestKueueGuide runs the guide's files with the chart's configuration and offerings. No pod names a scheduler.
func TestKueueGuide(t *testing.T) {
	const values = "kueue.enabled=true"
	all := startKueueWith(t, fleetOptions{kubeScheduler: true, values: values, offerings: shippedOfferings(t)})

	t.Run("the first job runs, and its nodes stay", func(t *testing.T) {
		const section = "Run a first job"
		k := all.inDefaultNamespace(t)
		expectPageShows(t, kueueGuide, section, "manifests/kueue/examples/job.yaml")
		for _, command := range commandsOf(t, kueueGuide, section) {
			if command.Args[0] != "helm" {
				mustEnter(t, command)
			} else if !slices.Contains(command.Args, values) {
				t.Fatalf("%s: the programs of the test have the values %s", command, values)
			}
		}
		k.untilPodsRun(4)
		launched := waitNodes(t, 4)

		// The autoscaler removes the node of a later job. So it has had the time to remove the others.
		k.job("short", 1, "8", inQueue("training"), withoutScheduler)
		k.untilPodsRun(5)
		k.remove("short")
		for _, node := range waitNodes(t, 4) {
			if !slices.ContainsFunc(launched, func(n corev1.Node) bool { return n.UID == node.UID }) {
				t.Errorf("node %s has replaced one of the first job", node.Name)
			}
		}
		k.untilPodsRun(4)
	})

	t.Run("a job gets its nodes in one rack", func(t *testing.T) {
		k := all.inDefaultNamespace(t)
		for _, command := range commandsOf(t, kueueGuide, "Topology") {
			mustEnter(t, command)
		}
		t.Cleanup(func() {
			ctx, cancel := cleanupContext()
			defer cancel()
			if out, err := kubectl(ctx, "delete", "topology", "racks", "--wait=false"); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
		k.job("gang", 2, "8", inQueue("racks"), withoutScheduler, requiresRack)
		k.untilPodsRun(2)
		found := waitNodes(t, 2)
		if first := found[0].Labels[fleetv1alpha1.LabelRack]; first == "" || first != found[1].Labels[fleetv1alpha1.LabelRack] {
			t.Errorf("the nodes are not in one rack: %v and %v", found[0].Labels, found[1].Labels)
		}
	})

	t.Run("behind the fence for Karpenter, the check passes a job and says why", func(t *testing.T) {
		k := all.in(t, "kueue-fenced")
		fence := filepath.Join(env.root, chart.Dir, "karpenter", "fence.yaml")
		k.kubectl("apply", "-f", fence)
		t.Cleanup(func() {
			ctx, cancel := cleanupContext()
			defer cancel()
			if out, err := kubectl(ctx, "delete", "-f", fence); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{CheckPeriod: shortTimeouts().CheckPeriod}, "8000", "a3-highgpu-8g")
		// No offering has the labels that it selects, so it waits until the check has read the fence.
		k.job("fenced", 1, "8", withoutScheduler, func(j *batchv1.Job) { j.Spec.Template.Spec.NodeSelector = map[string]string{"pool": "karpenter"} })
		k.untilAdmitted("fenced")
		expectParts(t, []string{"why", "job/fenced", "-n", k.ns}, "an admission policy keeps these pods off its nodes")
	})
}

// shippedOfferings returns the example offerings of the chart, with the taint of simulated nodes.
func shippedOfferings(t *testing.T) (offerings string) {
	t.Helper()
	for _, m := range kindOf[corev1.ConfigMap](t, build(t, "default", withKWOK), "ConfigMap") {
		offerings += m.Data["offerings.yaml"]
	}
	return offerings
}

// inDefaultNamespace is kueueCluster.in for the namespace of the examples.
func (k *kueueCluster) inDefaultNamespace(t *testing.T) *kueueCluster {
	own := &kueueCluster{t: t, fleet: k.fleet, client: k.client, ns: metav1.NamespaceDefault}
	t.Cleanup(func() {
		own.clean()
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := k.client.DeleteAllOf(ctx, &kueue.LocalQueue{}, client.InNamespace(own.ns)); err != nil {
			t.Error(err)
		}
	})
	return own
}

// expectPageShows checks that the first YAML of a page is in this section, and equals a file without its opening comment.
func expectPageShows(t *testing.T, page, section, file string) {
	t.Helper()
	blocks, err := pages.Blocks(filepath.Join(env.root, page))
	if err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(filepath.Join(env.root, file))
	if err != nil {
		t.Fatal(err)
	}
	_, want, _ := strings.Cut(string(content), "apiVersion:")
	i := slices.IndexFunc(blocks, func(b pages.Block) bool { return b.Language == "yaml" })
	if i < 0 || blocks[i].Section != section || blocks[i].Text != "apiVersion:"+want {
		t.Errorf("the first YAML of %s is not %s in the section %q", page, file, section)
	}
}

// mustEnter runs a command of a page, and fails the test if it does.
func mustEnter(t *testing.T, command pages.Command) {
	t.Helper()
	if out, err := enter(t.Context(), command); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

// withoutScheduler leaves the pods to kube-scheduler.
func withoutScheduler(j *batchv1.Job) { j.Spec.Template.Spec.SchedulerName = "" }
