package shares

import (
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/messages"
)

const (
	// A writer keeps restoring an object if it has done so this many times in a row, each within restoreWindow after it was lowered.
	maxRestores   = 3
	restoreWindow = time.Minute
)

// RestoreDetector detects another writer that keeps restoring the numbers of an object, such as a GitOps tool. Kueue would give too much quota each
// time, and preempt for it afterwards. The zero value is ready to use.
//
// Such a writer is invisible while the numbers are its own. So after a pause, a probe lowers them by one unit.
type RestoreDetector struct {
	// lowered is the result of Drover's last write; nil if that has lowered nothing, or if another writer has changed the numbers since.
	lowered client.Object
	// changed is when the present lowering or pause began.
	changed  time.Time
	restores int
}

// Wrote records a write of Drover.
func (d *RestoreDetector) Wrote(object client.Object, now time.Time) {
	if d.lowered == nil {
		d.changed = now
	}
	d.lowered = nil
	if object.GetAnnotations()[messages.AnnotationWrittenQuota] != "" {
		d.lowered = object
	}
}

// Observe takes the present version of the object, and reports whether a writer keeps restoring it.
func (d *RestoreDetector) Observe(object client.Object, now time.Time) bool {
	switch {
	case d.lowered == nil || object.GetGeneration() < d.lowered.GetGeneration():
	case !sameGroups(object, d.lowered):
		before, _ := Written(d.lowered)
		after, _ := Written(object)
		restores := d.restores + 1
		if !sameGroups(before, after) {
			restores = 0 // it has new numbers
		}
		*d = RestoreDetector{changed: now, restores: restores}
	case now.Sub(d.changed) >= restoreWindow:
		d.restores = 0
	}
	return d.restores >= maxRestores
}

// Probe returns the quotas for an object that another writer keeps restoring: none during the pause, and then one that is lower by a unit.
func (d *RestoreDetector) Probe(written client.Object, now time.Time) map[Cell]Quota {
	if d.lowered == nil && now.Sub(d.changed) < restoreWindow {
		return nil
	}
	probe := map[Cell]Quota{}
	eachQuota(written, func(cell Cell, q *kueue.ResourceQuota) {
		if lower := cell.amount(q.NominalQuota) - cell.amount(cell.quantity(1)); len(probe) == 0 && lower >= 0 {
			quota := Quota{Nominal: lower}
			if q.LendingLimit != nil && q.LendingLimit.Equal(q.NominalQuota) {
				quota.Lending = &lower // Kueue refuses a higher one
			}
			probe[cell] = quota
		}
	})
	return probe
}

func sameGroups(a, b client.Object) bool {
	return equality.Semantic.DeepEqual(GroupsOf(a), GroupsOf(b))
}
