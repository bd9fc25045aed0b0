package chart

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// chartAfterBuild returns a copy of the chart after `make images` has built a tag. With an empty tag, it has not run.
func chartAfterBuild(t *testing.T, tag string) string {
	t.Helper()
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(root, Dir))); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "image-tag")
	err = os.RemoveAll(file)
	if tag != "" {
		err = os.WriteFile(file, []byte(tag+"\n"), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// runManager replaces the manager's Deployment by one whose image has the tag.
func (c *cluster) runManager(tag string) {
	c.t.Helper()
	labels := map[string]string{"app": "manager"}
	deployments := c.clients.AppsV1().Deployments(system)
	if err := deployments.DeleteCollection(c.t.Context(), metav1.DeleteOptions{}, metav1.ListOptions{}); err != nil {
		c.t.Fatal(err)
	}
	_, err := deployments.Create(c.t.Context(), &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Name: "drover-manager"},
		Spec: appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}, Template: corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: labels},
			Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "manager", Image: "example.com:5000/drover-manager:" + tag}}},
		}},
	}, metav1.CreateOptions{})
	if err != nil {
		c.t.Fatal(err)
	}
}

func TestAnUpgradeRunsTheNewBuildOrIsRefused(t *testing.T) {
	c := startCluster(t)
	if err := c.client.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: system}}); err != nil {
		t.Fatal(err)
	}
	const image = "image: drover-manager:"
	for _, test := range []struct{ name, running, built, value, want string }{
		{"a new build", "build-1", "build-2", "", image + "build-2\n"},
		{"a new value", "v1", "build-2", "v2", image + "v2\n"},
		{"the value of the build", "v2", "v2", "v2", image + "v2\n"},
		{"a value in a chart from git", "v1", "", "v1", image + "v1\n"},
		{"no build at all", "latest", "", "", image + "run-make-images\n"},
		{"a stored value hides a new build", "v1", "build-2", "v1", "image.tag: v1: would keep the programs that run"},
		{"another checkout", "build-1", "", "", "--set image.tag=build-1"},
	} {
		c.runManager(test.running)
		out, err := Helm(t.Context(), "template", "drover", chartAfterBuild(t, test.built), "--set", "image.tag="+test.value,
			"--dry-run=server", "--take-ownership", "--kubeconfig", c.plane.Kubeconfig())
		if err != nil {
			out = err.Error()
		}
		if !strings.Contains(out, test.want) {
			t.Errorf("%s: the output lacks %q; error: %v", test.name, test.want, err)
		}
	}
}
