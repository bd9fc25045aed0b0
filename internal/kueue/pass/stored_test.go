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
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/phase"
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
		it := &item{object: &kueue.Workload{Status: kueue.WorkloadStatus{Conditions: c.Conditions}}, w: assess.Workload{QuotaReservedAt: now}}
		h := historyOf(it, now.Add(time.Hour))
		if h.phase != phase.Collecting || h.firmSince.Equal(now.Add(5*time.Minute)) != c.Firm {
			t.Errorf("%s: phase %d, with a firm start since %s", c.Form, h.phase, h.firmSince)
		}
	}
}

func TestAFirmStartIsStoredUntilTheWorkloadPasses(t *testing.T) {
	for status, want := range map[metav1.ConditionStatus]time.Time{metav1.ConditionFalse: now, metav1.ConditionTrue: {}} {
		wl := &kueue.Workload{}
		setConditions(wl, metav1.Condition{Type: fleetv1alpha1.ConditionCapacityChosen, Status: status}, shownStart{firmSince: now})
		if got := historyOf(&item{object: wl}, now.Add(time.Hour)).firmSince; !got.Equal(want) {
			t.Errorf("a firm start since %s is read from %v", got, wl.Status.Conditions)
		}
	}
}
