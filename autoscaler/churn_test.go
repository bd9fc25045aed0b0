package autoscaler

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"gocloud.dev/blob/memblob"
	"k8s.io/utils/clock"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/autoscaler/provider/fake"
	"github.com/drover-sh/drover/capacity/plan"
)

// TestKillsUnderChurn kills the running autoscaler repeatedly, each time at another step of its work for several clusters.
// Every existing machine has a record at all times, and in the end every cluster has the machines that it needs.
func TestKillsUnderChurn(t *testing.T) {
	const lives, demand = 50, 5
	bucket := memblob.OpenBucket(nil)
	defer func() { _ = bucket.Close() }()
	store := NewStore(bucket)
	cloud := fake.NewCloud(clock.RealClock{}, small(1000))
	random := rand.New(rand.NewPCG(1, 2))
	policy := fastPolicy()
	policy.ConsolidationDelay = 0
	policy.CollapseHold = time.Millisecond
	policy.MaxReclaimsPerMinute = 1_000_000
	clusters := []string{"a", "b", "c", "d"}
	sequence := uint64(0)
	for life := 1; life <= lives; life++ {
		k := &killer{at: 1 + random.IntN(40), landed: random.IntN(2) == 0}
		if life == lives {
			k.at = 0
		}
		runner := NewRunner(NewEngine(policy, plan.Fleet, RandomID), mortalStore{Store: store, k: k},
			mortalProvider{cloud.Provider(), k}, clock.RealClock{}, logr.Discard(), prometheus.NewRegistry())
		if err := runner.Restore(t.Context()); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = runner.Run(ctx)
		}()
		server := NewServer(runner, clock.RealClock{}, 0, time.Minute)
		send := func(cluster string, count int32) error {
			sequence++
			m := needMessage(count)
			m.ClusterId = cluster
			m.Sequence = sequence
			_, err := server.UpdateClusterNeeds(ctx, m)
			return err
		}
		for i := 0; life < lives && !k.isDead(); i++ {
			_ = send(clusters[i%len(clusters)], 1+random.Int32N(9))
		}
		if life == lives {
			for _, cluster := range clusters {
				if err := send(cluster, demand); err != nil {
					t.Fatal(err)
				}
			}
			deadline := time.After(2 * time.Minute)
			for !runner.served(cloud, clusters, demand) {
				runner.obey(clusters)
				select {
				case <-deadline:
					t.Fatalf("%d machines exist, want %d for each of %d clusters", len(cloud.Machines()), demand, len(clusters))
				case <-time.After(time.Millisecond):
				}
			}
		}
		cancel()
		<-done
		saved, err := store.Load(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range cloud.Machines() {
			if !slices.ContainsFunc(saved.Records, func(r *Record) bool { return r.Cluster == m.Cluster && records(r, m.ID) }) {
				t.Errorf("life %d: machine %s of cluster %s exists and is not recorded", life, m.ID, m.Cluster)
			}
		}
	}
}

func records(r *Record, machine string) bool {
	for _, m := range r.Machines {
		if m.ID == machine {
			return true
		}
	}
	return false
}

func (k *killer) isDead() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.dead
}

// served reports whether each cluster has exactly count machines, in the cloud and in the engine.
func (r *Runner) served(cloud *fake.Cloud, clusters []string, count int) (served bool) {
	r.inner.Read(func(_ time.Time, e engine.Control) {
		machines := cloud.Machines()
		served = len(machines) == count*len(clusters) &&
			!slices.ContainsFunc(machines, func(m provider.Request) bool { return !records(e.Record(m.Cluster), m.ID) }) &&
			!slices.ContainsFunc(clusters, func(id string) bool { return len(e.Record(id).Machines) != count })
	})
	return served
}

// obey gives back the machines of all instructions, and reports every launched machine as Ready.
func (r *Runner) obey(clusters []string) {
	for _, cluster := range clusters {
		var feed *fleetpb.FeedState
		r.inner.Read(func(now time.Time, e engine.Control) { feed = e.Feed(now, cluster) })
		var seen []Observation
		for _, m := range feed.Machines {
			if m.Phase == "Launched" || m.Phase == "Registered" {
				seen = append(seen, Observation{ID: m.Id, State: ObservedReady, NodeName: m.Id})
			}
		}
		for _, reclaim := range feed.Reclaims {
			for _, id := range reclaim.Candidates[:reclaim.Count] {
				seen = append(seen, Observation{ID: id, State: ObservedDrained, ReclaimID: reclaim.Id})
			}
		}
		_ = r.inner.Report(context.Background(), cluster, seen)
	}
}
