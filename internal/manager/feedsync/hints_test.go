package feedsync

import (
	"fmt"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
)

// The price and the count change every second for a minute. Then the offering is sold out.
func TestPricesOfALargeCatalogueTakeFourWritesAMinute(t *testing.T) {
	const creation, soldOut = 2, 1
	for summarizes, inAMinute := range map[int32]int{900: 4, 0: 60 + 2} {
		hint := &fleetv1alpha1.AvailableCapacity{}
		c := fake.NewClientBuilder().WithScheme(testScheme()).WithStatusSubresource(hint).Build()
		var state *fleetclient.State
		r := &hintReconciler{state: func() *fleetclient.State { return state }, hints: mirror{client: c, namespace: "fleet-system"}}
		for second := range int32(62) {
			row := &fleetpb.Offering{Name: "a", Summarizes: summarizes, Stock: "Unknown", Availability: "Medium", AvailableCount: 1e6 - second, Cost: float64(second)}
			if second == 61 {
				row.Availability = "None"
				row.AvailableCount = 0
			}
			state, _ = fleetclient.NewState(&fleetpb.FeedState{Shapes: shapes(), Offerings: []*fleetpb.Offering{row}}, nil, time.Unix(1e6+int64(second), 0))
			if _, err := r.Reconcile(t.Context(), operator.Request("a")); err != nil {
				t.Fatal(err)
			}
		}
		// The fake client counts the writes of an object in its version.
		err := c.Get(t.Context(), client.ObjectKey{Namespace: "fleet-system", Name: "a"}, hint)
		if want := fmt.Sprint(creation + inAMinute + soldOut); err != nil || hint.ResourceVersion != want || hint.Spec.AvailableCount != 0 {
			t.Errorf("summarizes %d: %s writes, want %s; the count is %d; %v", summarizes, hint.ResourceVersion, want, hint.Spec.AvailableCount, err)
		}
	}
}
