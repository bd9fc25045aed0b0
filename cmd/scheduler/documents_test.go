package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestASecondDocumentStopsTheScheduler(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	file := writeConfig(t, "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n---\nparallelism: 1\n")
	cmd := exec.CommandContext(t.Context(), self, "--config="+file, "--write-config-to="+file+".out")
	cmd.Env = append(os.Environ(), asScheduler+"=1")
	want := file + ": line 4: a second YAML document"
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
		t.Errorf("got %q and %v, want an error with %q", out, err, want)
	}
}
