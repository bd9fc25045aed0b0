package integration

import (
	"context"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// The manager does not write an AvailableCapacity without its label. So the count stays as it was before the launches, also after a restart.
func TestKueuePromisesNoMachineThatALateCountShows(t *testing.T) {
	offerings := strings.NewReplacer("stock: 52", "stock: 4", "stock: 64", "stock: 0").Replace(defaultOfferings)
	k := startKueueWith(t, fleetOptions{offerings: offerings}).in(t, "kueue-late-count")
	onFleet := func(j *batchv1.Job) { j.Spec.Template.Spec.SchedulerName = "drover-scheduler" }
	setWriter := func(name string) {
		out, err := kubectl(context.WithoutCancel(t.Context()),
			"label", "--overwrite", "-n", fleetv1alpha1.SystemNamespace, "availablecapacity", "gpu-8", fleetv1alpha1.LabelManagedBy+"="+name)
		if err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	}
	k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "512", "gpu-8")
	waitAvailable(t, "gpu-8", 4)
	k.job("too-large", 5, "8", onFleet)
	eventually(t, "the count is confirmed", func(ctx context.Context) (bool, string) {
		wls, _ := k.workloads(ctx)
		return strings.Contains(summary(wls), "for only 4 pods"), summary(wls)
	})
	setWriter("other")
	defer setWriter(fleetv1alpha1.ManagedByManager)

	k.job("first", 3, "8", onFleet)
	k.untilPodsRun(3)
	k.promises("gpu-8", 0)
	k.job("second", 2, "8", onFleet)
	k.admitted(1, 3)
	k.fleet.kill("manager")
	k.job("third", 2, "8", onFleet)
	k.admitted(1, 4)
	waitAvailable(t, "gpu-8", 4)

	setWriter(fleetv1alpha1.ManagedByManager)
	k.job("small", 1, "8", onFleet)
	k.untilPodsRun(4)
	if names, _ := k.admitted(2, 5); !slices.Equal(names, []string{"first", "small"}) {
		t.Errorf("%v are admitted", names)
	}
}
