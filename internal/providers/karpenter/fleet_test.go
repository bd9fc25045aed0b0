package karpenter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/percluster"
	"github.com/drover-sh/drover/internal/providers/fake"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

func TestALinkStartsANewProviderAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answers := make(chan error)
		events := make(chan provider.Event, 10)
		probe := func(ctx context.Context) error {
			select {
			case err := <-answers:
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		l := &link{cluster: "east", clock: clock.RealClock{}, log: logr.Discard(), failure: errConnecting}
		l.connect = func(ctx context.Context) (*connection, error) {
			return &connection{fake.NewCloud(clock.RealClock{}).Provider(), probe}, probe(ctx)
		}
		go l.run(t.Context(), func(e provider.Event) { events <- e })
		down := errors.New("down")
		providers := map[provider.Interface]bool{nil: true}
		for i, step := range []struct {
			answer            error
			unreachable       bool
			events, providers int
		}{
			{down, true, 1, 0}, {down, true, 1, 0}, {nil, false, 1, 1}, {nil, false, 2, 1},
			{down, false, 2, 1}, {nil, false, 2, 1}, {down, false, 2, 1},
			{down, true, 3, 1}, {nil, false, 3, 2}, {nil, false, 4, 2},
		} {
			answers <- step.answer
			synctest.Wait()
			p, err := l.get()
			providers[p] = true
			if errors.Is(err, percluster.ErrUnreachable) != step.unreachable || len(events) != step.events || len(providers)-1 != step.providers {
				t.Fatalf("step %d: %v, %d events and %d providers, want %+v", i, err, len(events), len(providers)-1, step)
			}
		}
	})
}

func TestAMissingKubeconfigIsAnErrorOfItsCluster(t *testing.T) {
	p, err := New(&configv1alpha1.KarpenterProvider{NodePools: &configv1alpha1.KarpenterNodePools{},
		Clusters: []configv1alpha1.KarpenterCluster{{ID: "east", Kubeconfig: "no-such-file"}}}, logr.Discard())
	must(t, err)
	events := make(chan provider.Event, 1)
	go func() { _ = p.Run(t.Context(), func(e provider.Event) { events <- e }) }()
	if _, err := p.List(t.Context(), (<-events).Cluster); !errors.Is(err, percluster.ErrUnreachable) || !strings.Contains(err.Error(), `kubeconfig: "no-such-file"`) {
		t.Errorf("listing east: %v", err)
	}
	if _, err := p.List(t.Context(), "west"); !errors.Is(err, provider.ErrUnknownCluster) {
		t.Errorf("listing west: %v", err)
	}
}

var inReservation = map[string]string{labelCapacityType: capacityReserved, labelReservation: "cr-1", corev1.LabelInstanceTypeStable: "p5.48xlarge"}

func reservedClaims(t *testing.T, drovers, karpenters int) byName {
	all := byName{"unlaunched": object(t, "{metadata: {labels: {%s: cr-1}}}", labelReservation)}
	for i := range drovers + karpenters {
		claim := object(t, "{metadata: {labels: {%s: cr-1}}, status: {providerID: i}}", labelReservation)
		if i < drovers {
			mark(claim)
		}
		all[fmt.Sprint(i)] = claim
	}
	return all
}

func reservedLaunch(cluster, id string) provider.Request {
	return provider.Request{Ref: provider.Ref{ID: id, Cluster: cluster}, Labels: inReservation}
}

func TestKarpentersMachinesCountAgainstADeclaredSize(t *testing.T) {
	r := newReservations(map[string]int32{"cr-1": 8}, 3)
	r.count(noon, "east", reservedClaims(t, 2, 3))
	r.refuse(noon, reservedLaunch("west", "m"))
	if got := r.count(noon, "west", reservedClaims(t, 1, 0))["cr-1"]; got != 5 {
		t.Errorf("the stock is %d, want 5", got)
	}
}

func TestARefusalShowsTheSizeOfAReservation(t *testing.T) {
	r := newReservations(nil, 2)
	want := func(after time.Duration, machines int, stock int32, why string) {
		t.Helper()
		if got := r.count(noon.Add(after), "east", reservedClaims(t, machines, 0))["cr-1"]; got != stock {
			t.Errorf("%s: the stock is %d, want %d", why, got, stock)
		}
	}
	r.refuse(noon, reservedLaunch("east", "m"))
	want(0, 2, ec2.NoLimit, "the machines of west are not known")
	r.count(noon, "west", reservedClaims(t, 1, 0))
	want(0, 2, 3, "both clusters count")
	want(time.Second, 3, 4, "a launch was reported after the refusal")
	want(time.Minute, 0, 4, "machines have ended")
	want(learnedFor, 3, ec2.NoLimit, "it may have grown")
}

func TestOneLaunchWaitsForEachMachineThatAnotherClusterHasFreed(t *testing.T) {
	r := newReservations(nil, 2)
	r.free(noon, provider.Ref{Cluster: "west"}, inReservation)
	r.free(noon, provider.Ref{Cluster: "west"}, map[string]string{corev1.LabelInstanceTypeStable: "p5.48xlarge"})
	r.free(noon, provider.Ref{Cluster: "west"}, with(maps.Clone(inReservation), labelReservation, "cr-2"))
	want := func(after time.Duration, cluster, id string, waits bool) {
		t.Helper()
		if got := r.refuse(noon.Add(after), reservedLaunch(cluster, id)); got != waits {
			t.Errorf("%s in %s after %s: waits: %t, want %t", id, cluster, after, got, waits)
		}
	}
	want(0, "west", "own", false)
	want(0, "east", "first", true)
	want(0, "east", "second", false)
	want(time.Minute, "east", "first", true)
	r.giveUp(reservedLaunch("east", "first").Ref)
	want(time.Minute, "east", "third", true)
	want(unclearFor, "east", "third", false)
}

func TestAClusterThatCannotUseAFreedMachinePauses(t *testing.T) {
	r := newReservations(map[string]int32{"cr-1": 4}, 2)
	r.count(noon, "west", reservedClaims(t, 0, 4))
	r.count(noon, "west", reservedClaims(t, 3, 0)) // Karpenter has removed one, and Drover has adopted the others
	end := noon.Add(unclearFor)
	if !r.refuse(noon, reservedLaunch("east", "m")) || r.refuse(noon, reservedLaunch("east", "other")) || r.refuse(end, reservedLaunch("east", "m")) {
		t.Fatal("want one launch that waits, and then fails")
	}
	got := fmt.Sprint(r.count(end, "east", nil), r.count(end, "west", nil), r.count(end.Add(learnedFor), "east", nil))
	if got != "map[cr-1:0] map[cr-1:4] map[cr-1:4]" {
		t.Errorf("the stocks of east, of west, and of east after the pause are %s", got)
	}
}

func TestAnOfferingOfAFileEndsWithItsCapacityBlock(t *testing.T) {
	k, err := onAWS(t, "name: block, labels: {"+labelReservation+": cr-1}", "name: plain, labels: {"+labelReservation+": cr-2}")
	must(t, err)
	for _, day := range []string{"01", "08"} {
		changed := k.setClass(object(t, `{status: {capacityReservations: [{id: cr-1, reservationType: capacity-block, endTime: "2027-03-%sT11:30:00Z"},
  {id: cr-2, reservationType: default, endTime: "2027-03-01T11:30:00Z"}]}}`, day))
		must(t, k.refresh())
		all := k.current.Load().byName
		if end := all["block"].EndsAt.Format(time.DateTime); !changed || end != "2027-03-"+day+" 11:00:00" || !all["plain"].EndsAt.IsZero() {
			t.Errorf("changed: %t; the block ends at %s, and the other reservation at %s", changed, end, all["plain"].EndsAt)
		}
	}
}
