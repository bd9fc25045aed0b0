package kubectl

import (
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/scheduling/gangs"
)

func TestASummaryGivesNeitherAPriceNorABound(t *testing.T) {
	summary := builders.AvailableCapacity("summary.1", 1).Requires(corev1.LabelInstanceTypeStable, capacity.OperatorIn, "small", "large").Obj()
	summary.Spec.Summarizes, summary.Spec.Cost = 2, 0.1
	node := builders.Node("n").Machine("m").Label(corev1.LabelInstanceTypeStable, "large").Obj()
	o := &objects{found: map[reflect.Type]map[client.ObjectKey]client.Object{reflect.TypeOf(summary): {{}: summary}, reflect.TypeOf(node): {{}: node}}}
	o.gangs = gangs.NewTracker()
	if got, want := *costOf(o, nil), (Cost{NoBound: true, Unpriced: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
