package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestTheSchedulerReadsItsMemoryLimitBeforeItsConfiguration(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self, "--config=missing.yaml")
	cmd.Env = append(os.Environ(), asScheduler+"=1", "GOMEMLIMIT=", "CONTAINER_MEMORY_LIMIT=1Gi")
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "CONTAINER_MEMORY_LIMIT") {
		t.Errorf("got %q and %v, want an error that names the variable", out, err)
	}
}
