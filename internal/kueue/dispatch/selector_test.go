package dispatch

import (
	"testing"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	kueueconstants "sigs.k8s.io/kueue/pkg/controller/constants"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

func TestAJobGetsASelectorOnlyIfItNeedsOne(t *testing.T) {
	const inR2 = fleetv1alpha1.LabelRack + "=r2"
	for name, c := range map[string]struct {
		submit func(*fleet) *kueue.Workload
		want   string
	}{
		"any nodes": {func(f *fleet) *kueue.Workload { return f.submit("job", 4) }, ""},
		"one rack":  {func(f *fleet) *kueue.Workload { return f.submitInRack("job", 4) }, inR2},
		"one rack of an unknown stock": {func(f *fleet) *kueue.Workload {
			f.views["east"].Pools[1].StockUnknown = true
			return f.submitInRack("job", 4)
		}, ""},
		"one rack of nodes that the autoscaler did not launch": {func(f *fleet) *kueue.Workload {
			f.empty("east", "h100", "static", 4)
			return f.submitInRack("job", 4)
		}, ""},
		"an elastic job": {func(f *fleet) *kueue.Workload {
			wl := f.submitInRack("job", 4)
			wl.Annotations["kueue.x-k8s.io/elastic-job"] = "true"
			return wl
		}, ""},
		"a group of a LeaderWorkerSet": {func(f *fleet) *kueue.Workload {
			wl := f.submitInRack("job", 4)
			wl.Annotations[kueueconstants.JobOwnerNameAnnotation] = "serve"
			return wl
		}, ""},
		"any nodes, while another job collects": {func(f *fleet) *kueue.Workload {
			f.empty("east", "h100", "r1", 9)
			f.submitInRack("large", 16)
			f.now = f.now.Add(5 * time.Minute)
			return f.submit("job", 4)
		}, inR2},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t)
			f.offer("h100", "r1", 0, time.Minute, 1, "east")
			f.offer("h100", "r2", 4, time.Minute, 1, "east")
			wl := c.submit(f)
			lines := f.pass()
			if got := wl.Annotations[podsets.AnnotationDispatchedNodes]; got != c.want || len(wl.Status.NominatedClusterNames) == 0 {
				t.Errorf("the selector is %q, expected %q: %v", got, c.want, lines)
			}
		})
	}
}

func TestAJobOnItsWayHoldsNoRoomInOtherRacks(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 0, time.Minute, 1, "east")
	f.offer("h100", "r2", 4, time.Minute, 1, "east")
	f.submitInRack("launches", 4)
	f.expect("launches: east h100, 4 h100/r2 for east")
	f.empty("east", "h100", "r1", 2)
	f.submit("small", 2)
	f.expect("launches: east h100, 4 h100/r2 for east", "small: east h100")
}
