package nodelifecycle

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
)

func TestOnlyWhatAnEndedMachineHasLeftIsDeleted(t *testing.T) {
	state, _ := fleetclient.NewState(&fleetpb.FeedState{Ended: []string{"ended", ""}, Shapes: []*fleetpb.NodeShape{{}}, Machines: []*fleetpb.UpcomingMachine{
		{Id: "new", Phase: "Launched", NodeName: "starting"}, {Id: "late", Phase: "Failed", NodeName: "broken"}}}, nil, time.Time{})
	for name, test := range map[string]struct {
		change  func(*corev1.Node)
		deleted bool
	}{
		"its kubelet is silent":        {func(*corev1.Node) {}, true},
		"its host has failed to start": {func(n *corev1.Node) { n.Name = "broken" }, true},
		"its host is starting":         {func(n *corev1.Node) { n.Name = "starting" }, false},
		"it is Ready":                  {func(n *corev1.Node) { n.Status.Conditions[0].Status = corev1.ConditionTrue }, false},
		"its kubelet reports":          {func(n *corev1.Node) { n.Status.Conditions[0].Status = corev1.ConditionFalse }, false},
		"it has another machine":       {func(n *corev1.Node) { n.Labels[fleetv1alpha1.LabelMachine] = "other" }, false},
		"it has no machine":            {func(n *corev1.Node) { delete(n.Labels, fleetv1alpha1.LabelMachine) }, false},
		"it is not the provider's":     {func(n *corev1.Node) { delete(n.Labels, fleetv1alpha1.LabelProvisioned) }, false},
		"it is Karpenter's":            {func(n *corev1.Node) { n.Finalizers = []string{karpenterFinalizer} }, false},
	} {
		node := builders.Node("host").Provisioned().Machine("ended").Obj()
		node.UID = "uid"
		node.ResourceVersion = "7"
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}
		test.change(node)
		deleted := false
		c := fake.NewClientBuilder().WithObjects(node).WithInterceptorFuncs(interceptor.Funcs{
			Delete: func(_ context.Context, _ client.WithWatch, _ client.Object, opts ...client.DeleteOption) error {
				if p := (&client.DeleteOptions{}).ApplyOptions(opts).Preconditions; *p.UID != "uid" || *p.ResourceVersion != "7" {
					t.Errorf("%s: the preconditions are %v", name, p)
				}
				deleted = true
				return nil
			}}).Build()
		r := deletionReconciler{client: c, state: func() *fleetclient.State { return state }, recorder: &events.FakeRecorder{}}
		if err := r.delete(t.Context(), operator.Request(node.Name)); err != nil || deleted != test.deleted {
			t.Errorf("%s: deleted: %t, error %v; want %t", name, deleted, err, test.deleted)
		}
	}
}
