package pass

import (
	"errors"
	"os"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/yaml"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/kueue/internal/assess"
	"github.com/drover-sh/drover/kueue/internal/collect"
	"github.com/drover-sh/drover/kueue/internal/phase"
)

func TestARestartReadsAFirmStartInEachStoredForm(t *testing.T) {
	var cases []struct {
		Form       string
		Firm       bool
		Conditions []metav1.Condition
	}
	data, err := os.ReadFile("testdata/collecting.yaml")
	if err := errors.Join(err, yaml.UnmarshalStrict(data, &cases)); err != nil || len(cases) == 0 {
		t.Fatalf("%d cases: %v", len(cases), err)
	}
	for _, c := range cases {
		it := &item{object: &kueue.Workload{Status: kueue.WorkloadStatus{Conditions: c.Conditions}}, w: assess.Workload{Reserved: now}}
		h := historyOf(it, now.Add(time.Hour))
		if h.phase != phase.Collecting || h.firmSince.Equal(now.Add(5*time.Minute)) != c.Firm {
			t.Errorf("%s: phase %d, with a firm start since %s", c.Form, h.phase, h.firmSince)
		}
	}
}

func TestAFirmStartIsStoredOnlyWhileTheWorkloadCollects(t *testing.T) {
	wl := &kueue.Workload{}
	chosen := metav1.Condition{Type: fleetv1alpha1.ConditionCapacityChosen, Reason: reasonCollecting, LastTransitionTime: metav1.NewTime(now)}
	setConditions(wl, chosen, shownStart{protection: collect.Protected})
	if !hasFirmStart(wl, &chosen) {
		t.Errorf("no firm start is read from %v", wl.Status.Conditions)
	}
	chosen.Reason = assess.ReasonNodesReady
	setConditions(wl, chosen, shownStart{})
	if len(wl.Status.Conditions) != 1 {
		t.Errorf("a workload that has passed has %v", wl.Status.Conditions)
	}
}
