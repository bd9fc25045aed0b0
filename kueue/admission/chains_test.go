package admission

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

func TestStatusesAreWrittenConcurrentlyAndFailSeparately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newMemoryPass(t, theCheck(defaultSpec, 3)...)
		d.pass()
		d.create(reservedFor("first", 1, 0), reservedFor("refused", 1, 0), reservedFor("third", 1, 0))
		recorder := events.NewFakeRecorder(10)
		d.recorder = recorder
		d.writeWorkers = defaultWriteWorkers

		// No write ends before all have begun. Writes in sequence would be a deadlock, which synctest reports.
		var begun sync.WaitGroup
		begun.Add(3)
		slow := interceptor.NewClient(d.client.(client.WithWatch), interceptor.Funcs{
			SubResourcePatch: func(ctx context.Context, c client.Client, _ string, o client.Object, p client.Patch, _ ...client.SubResourcePatchOption) error {
				begun.Done()
				begun.Wait()
				if o.GetName() == "refused" {
					return errors.New("denied")
				}
				return c.Status().Patch(ctx, o, p)
			},
		})
		d.workloads = workloads.NewStore(slow, slow, checks.ControllerName)

		if _, err := d.reconcile(); err == nil || !strings.Contains(err.Error(), "refused: denied") {
			t.Errorf("the pass has returned %v, want the error of the refused write", err)
		}
		d.expect("first", kueue.CheckStateReady, "")
		d.expect("refused", kueue.CheckStatePending, "")
		d.expect("third", kueue.CheckStateReady, "")
		if len(recorder.Events) != 2 {
			t.Errorf("%d Events, want one for each status that was written", len(recorder.Events))
		}
	})
}
