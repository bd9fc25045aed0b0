package replicas

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/harness/autoscalers"
)

const (
	clusters = 12
	// bound is how long, in addition to a Lease, a cluster may have no replica that plans for it.
	bound = 2 * time.Second
)

func TestMain(m *testing.M) {
	autoscalers.Main()
	ctrl.SetLogger(logr.Discard())
	os.Exit(m.Run())
}

// Each cluster has a replica that plans for it, except for at most a Lease and two seconds. No machine is launched twice, and
// none is lost.
func TestThreeReplicas(t *testing.T) {
	seed := rand.Uint64()
	if v := os.Getenv("DROVER_CHAOS_SEED"); v != "" {
		var err error
		if seed, err = strconv.ParseUint(v, 10, 64); err != nil {
			t.Fatalf("environment variable DROVER_CHAOS_SEED: %v", err)
		}
	}
	t.Logf("DROVER_CHAOS_SEED=%d", seed)
	random := rand.New(rand.NewPCG(seed, 1))

	f := autoscalers.Start(t, clusters)
	for i := range 3 {
		f.StartReplica(fmt.Sprintf("autoscaler-%d", i))
	}
	f.Eventually("each replica has a third", f.Balanced)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	var managers []*manager
	for i := range clusters {
		m := newManager(f, autoscalers.ClusterID(i))
		managers = append(managers, m)
		running.Go(func() { m.run(ctx) })
	}
	clock := startPulse(t)
	more := func() {
		for _, m := range managers {
			m.demand.Add(random.Int32N(3))
		}
	}
	faults := slices.Concat(autoscalers.Faults, autoscalers.Faults)
	random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	for _, fault := range faults {
		more()
		f.Eventually("every cluster is served", served(managers, time.Now()))
		victim := f.Replicas[random.IntN(len(f.Replicas))]
		t.Logf("%s %s of %s", time.Now().Format(time.StampMilli), fault, victim.Name)
		more()
		f.InjectFault(victim, fault)
		f.Eventually("each replica has a third again", f.Balanced)
	}
	more()
	f.Eventually("every cluster is served", served(managers, time.Now()))
	f.Eventually("every cluster has its machines", func(context.Context) error { return complete(f.Cloud, managers) })
	stop()
	running.Wait()

	for _, m := range managers {
		from, to := m.longestGap(clock)
		stalled := clock.stalled(from, to)
		t.Logf("%s: %s without an answer", m.cluster, to.Sub(from))
		if to.Sub(from)-stalled > autoscalers.LeaseDuration+bound {
			t.Errorf("%s had no replica for %s, from %s on; the machine was suspended for %s of it", m.cluster, to.Sub(from),
				from.Format(time.StampMilli), stalled)
		}
	}
	compare(t, f, f.State, managers)
}

// served returns an error until each cluster has had a response since a time.
func served(managers []*manager, since time.Time) func(context.Context) error {
	return func(context.Context) error {
		for _, m := range managers {
			if last := m.last(); last.Before(since) {
				return fmt.Errorf("%s had its last response at %s", m.cluster, last.Format(time.StampMilli))
			}
		}
		return nil
	}
}

// complete returns an error until each cluster has as many machines as it needs.
func complete(cloud *autoscalers.Cloud, managers []*manager) error {
	have := map[string]int32{}
	for _, m := range cloud.Machines() {
		have[m.Cluster]++
	}
	for _, m := range managers {
		if got, want := have[m.cluster], m.demand.Load(); got < want {
			return fmt.Errorf("%s has %d machines, wants %d", m.cluster, got, want)
		}
	}
	return nil
}

// compare checks the launched and the stored machines. The demand has only increased.
func compare(t *testing.T, f *autoscalers.Fleet, state string, managers []*manager) {
	t.Helper()
	f.Stop()
	want := 0
	for _, m := range managers {
		want += int(m.demand.Load())
	}
	exists := map[string]string{}
	for _, m := range f.Cloud.Machines() {
		exists[m.ID] = m.Cluster
	}
	if launched := len(f.Cloud.Launched()); launched != want || len(exists) != want {
		t.Errorf("%d machines were launched and %d exist, want %d", launched, len(exists), want)
	}
	blobs, err := store.Open(t.Context(), state)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = blobs.Close() }()
	saved, err := blobs.Load(t.Context(), nil)
	if err != nil || len(saved.Corrupt) > 0 {
		t.Fatalf("loading the state: %v, %v", err, saved.Corrupt)
	}
	stored := map[string]string{}
	for _, r := range saved.Records {
		for _, m := range r.Machines {
			stored[m.ID] = r.Cluster
		}
	}
	if !maps.Equal(stored, exists) {
		t.Errorf("stored are %v, but there are %v", stored, exists)
	}
}
