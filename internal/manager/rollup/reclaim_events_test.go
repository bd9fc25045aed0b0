package rollup

import (
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// wantEvents waits until the events of a node are exactly these, each as "reason: message". A wanted text is the start of one.
func wantEvents(t *testing.T, c client.Client, name string, want ...string) {
	t.Helper()
	wantEventsOf(t, c, "Node", node(t, c, name), want...)
}

// wantEventsOf is wantEvents for a Node, or an object in the namespace default.
func wantEventsOf(t *testing.T, c client.Client, kind string, object client.Object, want ...string) {
	t.Helper()
	selector := client.MatchingFields{"involvedObject.kind": kind, "reportingComponent": "drover-rollup",
		"involvedObject.name": object.GetName(), "involvedObject.uid": string(object.GetUID())}
	eventually(t, func() error {
		var list corev1.EventList
		if err := c.List(t.Context(), &list, selector, client.InNamespace("default")); err != nil {
			return err
		}
		slices.SortFunc(list.Items, func(a, b corev1.Event) int { return a.EventTime.Compare(b.EventTime.Time) })
		var got []string
		for _, e := range list.Items {
			got = append(got, e.Reason+": "+e.Message)
			if e.Series != nil {
				got = append(got, "repeated")
			}
		}
		return is(slices.EqualFunc(got, want, strings.HasPrefix), "%s %s has the events %q, want %q", kind, object.GetName(), got, want)
	})
}

func TestNodesGetEventsWithTheCause(t *testing.T) {
	c := api(t)
	create(t, c, managed(0), managed(1), managed(2), builders.Pod("default", "bare").Node("node-02").Obj())
	autoscaler, conn := newFakeAutoscaler(t)
	config := testConfig()
	config.Reclaim.SettleTime.Duration = time.Hour // no drain ends by itself
	startManager(t, conn, config)
	refused := &fleetpb.Reclaim{Id: "r-2", Candidates: []string{"m-02"}, Count: 1, Cause: "Replaced", Reason: "it is too old"}
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{refused,
		{Id: "r-0", Candidates: []string{"m-00"}, Count: 1, Cause: "Consolidated", SavingPerHour: 0.34, Reason: "a smaller node costs 50% less"},
		{Id: "r-1", Candidates: []string{"m-01"}, Count: 1}, // of an autoscaler that sends no cause
	}})
	consolidated := "Consolidated: The node is drained to be removed (cause Consolidated), which saves 0.34 an hour: a smaller node costs 50% less"
	wantEvents(t, c, "node-00", consolidated)
	wantEvents(t, c, "node-01", "Surplus: The node is drained to be removed (cause Surplus)")

	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{refused}})
	wantEvents(t, c, "node-00", consolidated, "DrainWithdrawn: ")
	// Several passes have refused this node by now.
	wantEvents(t, c, "node-02", "DrainRefused: The node cannot be removed (cause Replaced): pod default/bare has no controller")
}

func TestADeploymentWithAHardSpreadByHostGetsOneEvent(t *testing.T) {
	c := api(t)
	pod := func(name string) *corev1.Pod {
		return builders.Pod("default", name).Requests("cpu", "1").Label("app", "spread").Spread(corev1.LabelHostname, 1, corev1.DoNotSchedule).
			Label(appsv1.DefaultDeploymentUniqueLabelKey, "1").Owner("ReplicaSet", "spread-1").Node("node-00").Obj()
	}
	labels := map[string]string{"app": "spread"}
	deployment := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "spread"}, Spec: appsv1.DeploymentSpec{
		Selector: &metav1.LabelSelector{MatchLabels: labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: builders.Pod("default", "").Obj().Spec}}}
	create(t, c, deployment, managed(0), managed(1), managed(2), pod("spread-a"), pod("spread-b"))
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-0", Candidates: []string{"m-00"}, Count: 1, Cause: "Replaced"}}})
	wantEventsOf(t, c, "Deployment", deployment, "SpreadCountsDrainedNode: "+
		"Set nodeTaintsPolicy: Honor in the pods' topology spread constraint for kubernetes.io/hostname. "+
		"Without it, the scheduler still counts a node that is being drained, so each drain can spread the pods over more nodes, which costs more. "+
		"Node node-00 is being drained with 2 of these pods, and maxSkew 1 does not let them all move to one new node")
}
