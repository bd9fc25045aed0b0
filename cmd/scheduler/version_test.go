package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"k8s.io/component-base/metrics/legacyregistry"
)

func TestTheSchedulerServesTheBuildInfo(t *testing.T) {
	if n, err := testutil.GatherAndCount(legacyregistry.DefaultGatherer, "drover_build_info"); n != 1 || err != nil {
		t.Errorf("%d samples of drover_build_info, %v, want one", n, err)
	}
}

func TestVersionIsThatOfDroverUnlessItIsRaw(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for flag, want := range map[string]string{"--version": "drover-scheduler version ", "--version=raw": "version.Info{"} {
		cmd := exec.CommandContext(t.Context(), self, flag)
		cmd.Env = append(os.Environ(), asScheduler+"=1")
		if out, err := cmd.Output(); err != nil || !strings.HasPrefix(string(out), want) {
			t.Errorf("%s: %q, %v, want %q at the start", flag, out, err, want)
		}
	}
}
