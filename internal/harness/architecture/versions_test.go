package architecture

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestVersionsPageIsUpToDate compares docs/install.md with go.mod and with the control plane that the tests use, and CONTRIBUTING.md with the
// versions of `make test-next`.
func TestVersionsPageIsUpToDate(t *testing.T) {
	root := repositoryRoot(t)
	read := func(name string) string {
		data, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	page := read("docs/install.md")
	for name, module := range map[string]string{
		"Kubernetes": "k8s.io/kubernetes", "Kueue": "sigs.k8s.io/kueue", "controller-runtime": "sigs.k8s.io/controller-runtime",
	} {
		version := strings.TrimPrefix(requiredVersion(t, module), "v")
		programs := string(run(t, filepath.Join(root, "hack/controlplane/programs"), nil, "go", "list", "-m", "-f", "{{.Version}}", module))
		if got := strings.TrimPrefix(strings.TrimSpace(programs), "v"); got != version {
			t.Errorf("hack/controlplane/programs/go.mod requires %s %s, and go.mod %s", module, got, version)
		}
		minor := version[:strings.LastIndex(version, ".")]
		if row := "| " + name + " | " + version + " | "; !strings.Contains(page, row+minor) && !strings.Contains(page, row+"|") {
			t.Errorf("the page has no row that begins with %q, followed by clusters of version %s or none", row, minor)
		}
	}
	next := strings.TrimSpace(read("hack/next"))
	if !strings.Contains(read("CONTRIBUTING.md"), "hack/kubernetes.sh "+next+" build") {
		t.Errorf("CONTRIBUTING.md does not build for the versions in hack/next, %q", next)
	}
	if minor := regexp.MustCompile(`^1\.\d+`).FindString(next); !strings.Contains(read("manifests/chart/templates/_scheduler.tpl"), "\n"+minor+"\n") {
		t.Errorf("the chart never chooses the scheduler for %s, which is in hack/next", minor)
	}
}
