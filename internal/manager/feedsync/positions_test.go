package feedsync

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/protocol/feedposition"
)

// The count of both offerings is rounded, and stays the same.
func TestACountIsRewrittenForItsLaunchesAndNotForEachMessage(t *testing.T) {
	hint := &fleetv1alpha1.AvailableCapacity{}
	c := fake.NewClientBuilder().WithScheme(testScheme()).WithStatusSubresource(hint).Build()
	var state *fleetclient.State
	r := &hintReconciler{state: func() *fleetclient.State { return state }, hints: mirror{client: c, namespace: "fleet-system"}}
	shapeOf := map[byte]int32{'a': 0, 'b': 1, 'c': 2}
	versions := map[string]string{}
	for i, step := range []struct {
		what, offerings, machines string
		// written has the name and the sequence of each object that is written. A machine's name begins with that of its offering.
		written string
	}{
		{"the first message", "a b", "", "a@0 b@0"},
		{"a repetition", "a b", "", ""},
		{"a launch", "a b", "b1", "b@2"},
		{"a repetition with the launch", "a b", "b1", ""},
		{"a second launch", "a b", "b1 b2", "b@4"},
		{"a Ready node confirms the count", "a b", "b2", "b@4"},
		{"a machine that matches no offering", "a b", "b2 c1", "a@6 b@6"},
		{"a new offering", "a b c", "b2 c1", "a@7 c@7"},
		{"a removed offering", "b c", "b2 c1", "b@8"},
	} {
		msg := &fleetpb.FeedState{}
		for _, name := range []string{"a", "b", "c"} {
			msg.Shapes = append(msg.Shapes, &fleetpb.NodeShape{Labels: map[string]string{"type": name}})
		}
		for name := range strings.FieldsSeq(step.offerings) {
			msg.Offerings = append(msg.Offerings, &fleetpb.Offering{Name: name, Shape: shapeOf[name[0]], Stock: "Rounded", Availability: "High", AvailableCount: 96})
		}
		for id := range strings.FieldsSeq(step.machines) {
			msg.Machines = append(msg.Machines, &fleetpb.UpcomingMachine{Id: id, Shape: shapeOf[id[0]], Phase: "Launched"})
		}
		before := state
		state, _ = fleetclient.NewState(msg, before, time.Unix(1e6+int64(i), 0))
		state.SetPositions(fleetv1alpha1.FeedPosition{Session: "s", Sequence: int64(i)}, before)

		var written []string
		for name := range strings.FieldsSeq(step.offerings) {
			_, err := r.Reconcile(t.Context(), operator.Request(name))
			if err := errors.Join(err, c.Get(t.Context(), client.ObjectKey{Namespace: "fleet-system", Name: name}, hint)); err != nil {
				t.Fatal(err)
			}
			if versions[name] == hint.ResourceVersion {
				continue
			}
			versions[name] = hint.ResourceVersion
			written = append(written, fmt.Sprint(name, "@", hint.Spec.Position.Sequence))
			if hint.Spec.NamesHash != feedposition.NamesHash(strings.Fields(step.offerings)) {
				t.Errorf("%s: %s has the hash of another list", step.what, name)
			}
		}
		if got := strings.Join(written, " "); got != step.written {
			t.Errorf("%s: %q are written, want %q", step.what, got, step.written)
		}
	}
	if at := state.Machines["b2"].Spec.Position; at.Sequence != 4 {
		t.Errorf("a machine of message 4 has the position %v", at)
	}
}

func TestTheOldCountOfAnInvalidOfferingIncludesNoNewLaunch(t *testing.T) {
	var before *fleetclient.State
	launch := []*fleetpb.UpcomingMachine{machineAt("m", "Launched")}
	for i, step := range []struct {
		availability string
		machines     []*fleetpb.UpcomingMachine
		want         int64
	}{{"High", nil, 0}, {"invalid", launch, 0}, {"High", launch, 2}} {
		offerings := []*fleetpb.Offering{{Name: "a", Availability: step.availability}}
		state, _ := fleetclient.NewState(&fleetpb.FeedState{Shapes: shapes(), Offerings: offerings, Machines: step.machines}, before, time.Time{})
		state.SetPositions(fleetv1alpha1.FeedPosition{Session: "s", Sequence: int64(i)}, before)
		if got := state.Offerings["a"].Position.Sequence; got != step.want {
			t.Errorf("message %d: the position is %d, want %d", i, got, step.want)
		}
		before = state
	}
}

func TestAPositionThatAnEarlierCRDDropsCausesNoEarlyWrite(t *testing.T) {
	wanted := fleetv1alpha1.AvailableCapacitySpec{Cost: 1, Position: &fleetv1alpha1.FeedPosition{Session: "s"}, NamesHash: "hash"}
	if !differsOnlyInFigures(fleetv1alpha1.AvailableCapacitySpec{}, &wanted) {
		t.Error("a new price is written at once")
	}
}
