package component

import (
	"math"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/spf13/cobra"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
)

func TestManagersServeTheBuildInfo(t *testing.T) {
	if n, err := testutil.GatherAndCount(ctrlmetrics.Registry, "drover_build_info"); n != 1 || err != nil {
		t.Errorf("%d samples of drover_build_info, %v, want one", n, err)
	}
}

func TestAProgramLimitsItsMemoryBeforeItRuns(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	t.Setenv("CONTAINER_MEMORY_LIMIT", "1000000000") // for a system whose cgroup has no limit
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	limit := int64(math.MaxInt64)
	command := &cobra.Command{Run: func(*cobra.Command, []string) { limit = debug.SetMemoryLimit(-1) }}
	command.SetArgs([]string{})
	if err := execute(t.Context(), command); err != nil || limit == math.MaxInt64 {
		t.Errorf("the command ran with the limit %d and the error %v, want a limit", limit, err)
	}
}

func TestTheLogEscapesValuesOfSeveralLines(t *testing.T) {
	var out strings.Builder
	newLogger(&out, 0).Info("Kept a node", "owner", "x\x1b[31m\u202e\nforged")
	if got := out.String(); !strings.Contains(got, `x\x1b[31m\u202e`) || strings.Contains(got, "\nforged") {
		t.Errorf("the log has %q", got)
	}
}
