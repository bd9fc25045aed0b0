package v1alpha1

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func writeFile(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestLoadRefusesASecondDocument(t *testing.T) {
	for _, c := range []Configuration{&AutoscalerConfiguration{}, &ManagerConfiguration{}, &CoordinatorConfiguration{}, &OfferingList{}} {
		path := writeFile(t, "{apiVersion: config.drover.sh/v1alpha1, kind: "+c.Kind()+"}\n---\npolicy: {dryRun: true}\n")
		want := path + ": line 3: a second YAML document"
		if err := Load(path, c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", c.Kind(), err, want)
		}
	}
}

func TestLoadSkipsEmptyDocuments(t *testing.T) {
	path := writeFile(t, "---\n# Source: a.yaml\n---\n{apiVersion: config.drover.sh/v1alpha1, kind: CoordinatorConfiguration, namespace: own}\n---\n")
	var c CoordinatorConfiguration
	if err := Load(path, &c); err != nil || c.Namespace != "own" {
		t.Errorf("got the namespace %q and the error %v, want the file's namespace", c.Namespace, err)
	}
}
