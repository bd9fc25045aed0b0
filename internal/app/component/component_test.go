package component

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
)

func TestManagersServeTheBuildInfo(t *testing.T) {
	if n, err := testutil.GatherAndCount(ctrlmetrics.Registry, "drover_build_info"); n != 1 || err != nil {
		t.Errorf("%d samples of drover_build_info, %v, want one", n, err)
	}
}
