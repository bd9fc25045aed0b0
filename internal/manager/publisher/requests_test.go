package publisher

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/operator"
)

func TestTheSenderChangesOnlyTheConditionAccepted(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := fleetv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	metrics, err := operator.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	r := &request{object: builders.CapacityRequest("team", "urgent").Obj()}
	stored := r.object.DeepCopy()
	stored.Status.Conditions = &[]metav1.Condition{{Type: fleetv1alpha1.ConditionLaunchRefused, Status: metav1.ConditionTrue}}
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(stored).WithStatusSubresource(stored).Build()
	expectConditions := func(want ...string) {
		t.Helper()
		if err := r.acknowledge(t.Context(), c, metrics); err != nil {
			t.Fatal(err)
		}
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(stored), stored); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, condition := range ptr.Deref(stored.Status.Conditions, nil) {
			got = append(got, condition.Type)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the request has the conditions %v, want %v", got, want)
		}
	}
	r.refusal.Store(&metav1.Condition{Type: fleetv1alpha1.ConditionAccepted, Status: metav1.ConditionFalse})
	expectConditions(fleetv1alpha1.ConditionLaunchRefused, fleetv1alpha1.ConditionAccepted)
	r.refusal.Store(nil)
	expectConditions(fleetv1alpha1.ConditionLaunchRefused)
	if stored.Status.Phase != fleetv1alpha1.CapacityRequestAcknowledged {
		t.Errorf("the request has the phase %q", stored.Status.Phase)
	}
}
