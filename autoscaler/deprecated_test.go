package autoscaler

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// unlistable is a provider that cannot list the machines of one cluster.
type unlistable struct {
	provider.Interface
	cluster *string
}

func (u unlistable) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	if cluster == *u.cluster {
		return nil, errors.New("the provider is down")
	}
	return u.Interface.List(ctx, cluster)
}

func TestDeprecatedSurveyFindsLostMachinesOfEveryClusterThatCanBeListed(t *testing.T) {
	down := ""
	w := newWorld(t, testPolicy(), small(100))
	w.wrap = func(p provider.Interface) provider.Interface { return unlistable{p, &down} }
	w.start()
	lost := map[string]string{}
	for _, cluster := range []string{"east", "north", "west"} {
		w.active(cluster, 3)
	}
	for _, m := range w.cloud.Machines() {
		lost[m.Cluster] = m.ID
	}
	for _, id := range lost {
		w.cloud.Vanish(id)
	}
	w.clock.Step(time.Second)
	down = "north"
	(&Runner{w.runner}).Survey(t.Context())
	for cluster, want := range map[string]bool{"east": false, "north": true, "west": false} {
		state, _, _ := w.machine(cluster, lost[cluster])
		if active := state == Active; active != want {
			t.Errorf("%s: the lost machine is Active: %t, want %t", cluster, active, want)
		}
	}
}
