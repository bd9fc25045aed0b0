package replicas

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/blobstore"
	"github.com/drover-sh/drover/internal/harness/autoscalers"
)

// runManagers starts a manager for each cluster. They run until stop is called.
func runManagers(t *testing.T, f *autoscalers.Fleet, clusters int) (managers []*manager, stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for i := range clusters {
		m := newManager(f, autoscalers.ClusterID(i))
		managers = append(managers, m)
		running.Go(func() { m.run(ctx) })
	}
	return managers, func() {
		cancel()
		running.Wait()
	}
}

// grow adds demand, and waits until the autoscaler has acknowledged it. The launches are then still in progress.
func grow(f *autoscalers.Fleet, managers []*manager, pods int32) {
	for _, m := range managers {
		m.demand.Add(pods)
	}
	for range 2 { // the first response may be to an earlier roll-up
		f.Eventually("every cluster is served", served(managers, time.Now()))
	}
}

func awaitMachines(f *autoscalers.Fleet, managers []*manager) {
	f.Eventually("every cluster has its machines", func(context.Context) error { return complete(f.Cloud, managers) })
}

// stored returns the objects of a state.
func stored(ctx context.Context, state string) (map[string]string, error) {
	bucket, err := blobstore.Open(ctx, state)
	if err != nil {
		return nil, err
	}
	defer func() { _ = bucket.Close() }()
	objects := map[string]string{}
	for key, err := range bucket.List(ctx, "", 0) {
		if err != nil {
			return nil, err
		}
		data, _, err := bucket.Read(ctx, key)
		if err != nil {
			return nil, err
		}
		objects[key] = string(data)
	}
	return objects, nil
}

// refuseLaunches adds demand whose launches the cloud refuses, and waits for its plan. The calls then exist only in the leader's queue.
func refuseLaunches(f *autoscalers.Fleet, managers []*manager) {
	f.Cloud.Refuses.Store(true)
	grow(f, managers, 2)
	for _, m := range managers {
		awaitPlanned(f, f.Leader(nil), m)
	}
}

// The standby alone launches what the leader has acknowledged, and what is asked for later. No machine is launched twice, and none is lost.
func TestAStandbyTakesOver(t *testing.T) {
	const clusters = 3
	f := autoscalers.StartWithStandby(t, clusters)
	f.RunAsCandidate(f.AddReplica("autoscaler-0"))
	f.RunAsCandidate(f.AddReplica("autoscaler-1"))
	managers, stop := runManagers(t, f, clusters)
	for _, c := range []struct {
		fault, moment string
		reach         func()
	}{
		{"kill", "after a roll-up", func() { grow(f, managers, 3) }},
		{"kill", "while launches are repeated", func() { refuseLaunches(f, managers) }},
		{"kill", "while machines start", func() { grow(f, managers, 3); awaitMachines(f, managers) }},
		{"pause", "while launches are repeated", func() { refuseLaunches(f, managers) }},
		{"partition", "after a roll-up", func() { grow(f, managers, 3) }},
		{"restart", "after a roll-up", func() { grow(f, managers, 3) }},
	} {
		c.reach()
		leader := f.Leader(nil)
		began := time.Now()
		f.Depose(leader, c.fault)
		f.Cloud.Refuses.Store(false)
		awaitMachines(f, managers)
		grow(f, managers, 1)
		awaitMachines(f, managers)
		t.Logf("%s of %s %s: the standby has launched all machines after %s", c.fault, leader.Name, c.moment, time.Since(began).Round(100*time.Millisecond))
		f.RunAsCandidate(leader)
	}
	checkForwarding(t, f)
	stop()
	compare(t, f, f.State, managers)
}

// checkForwarding checks that a cluster gets its feed from each replica.
func checkForwarding(t *testing.T, f *autoscalers.Fleet) {
	t.Helper()
	cluster := autoscalers.ClusterID(0)
	for _, r := range f.Replicas {
		feed := fleetpb.NewCapacityFeedClient(f.Dial(cluster, r))
		f.Eventually(r.Name+" sends the feed", func(ctx context.Context) error {
			stream, err := feed.Subscribe(ctx, &fleetpb.SubscribeRequest{ClusterId: cluster})
			if err == nil {
				_, err = stream.Recv()
			}
			return err
		})
	}
}

// The steps are those of "Move the state" in docs/operations.md, there and back. Each but the last leaves launches that only the
// state knows, and the managers are away at the next start. So an autoscaler that has lost the state would not make these launches.
func TestTheStateMovesToTheAPIServerAndBack(t *testing.T) {
	const clusters = 2
	f := autoscalers.StartWithStandby(t, clusters)
	r := f.AddReplica("autoscaler-0")
	dir := t.TempDir()
	volume := "file://" + dir
	if err := os.WriteFile(filepath.Join(dir, "other"), []byte("a file of the user"), 0o600); err != nil {
		t.Fatal(err)
	}
	managers := []*manager{newManager(f, autoscalers.ClusterID(0)), newManager(f, autoscalers.ClusterID(1))}
	sequence := uint64(0)
	send := func(m *manager) {
		sequence++
		f.Eventually("the roll-up is stored", func(ctx context.Context) error { return m.send(ctx, 0, sequence) })
	}
	// The plan has to come from the state. Its launches wait for a roll-up.
	awaitStoredLaunches := func() {
		for _, m := range managers {
			awaitPlanned(f, r, m)
			send(m)
		}
		awaitMachines(f, managers)
	}
	for i, step := range []struct {
		name  string
		start func()
		// unused is the state that has only the traces of a move after the step.
		unused string
	}{
		{"the installation", func() { f.RunAlone(r, volume, "") }, f.State},
		{"the move", func() { f.RunAlone(r, r.State(), volume) }, volume},
		{"a restart after the move", func() { f.RunAlone(r, r.State(), volume) }, volume},
		{"the standby", func() { f.RunAsCandidate(r) }, volume},
		{"the move back", func() { f.RunAlone(r, volume, r.State()) }, f.State},
	} {
		f.Cloud.Refuses.Store(false)
		step.start()
		if i > 0 {
			awaitStoredLaunches()
		}
		f.Cloud.Refuses.Store(true)
		for _, m := range managers {
			m.demand.Add(2)
			send(m)
			awaitPlanned(f, r, m)
		}
		f.StopReplica(r)
		left, err := stored(t.Context(), step.unused)
		want := map[string]string{}
		if step.unused == volume {
			want["other"] = "a file of the user"
			want["drover-moved-to"] = r.State()
		} else if i > 0 {
			want["drover-moved-to"] = volume
		}
		maps.DeleteFunc(left, func(_, content string) bool { return strings.Contains(content, "the state was moved") })
		if diff := cmp.Diff(want, left); err != nil || diff != "" {
			t.Fatalf("after %s, the other place has (-want +got): %s, %v", step.name, diff, err)
		}
	}
	f.Cloud.Refuses.Store(false)
	f.RunAlone(r, volume, "")
	awaitStoredLaunches()
	compare(t, f, volume, managers)
}

// awaitPlanned waits until the feed has a machine for each pod. The autoscaler publishes only what it has stored.
func awaitPlanned(f *autoscalers.Fleet, r *autoscalers.Replica, m *manager) {
	feed := fleetpb.NewCapacityFeedClient(f.Dial(m.cluster, r))
	f.Eventually(m.cluster+" has its plan", func(ctx context.Context) error {
		stream, err := feed.Subscribe(ctx, &fleetpb.SubscribeRequest{ClusterId: m.cluster})
		for err == nil {
			var state *fleetpb.FeedState
			state, err = stream.Recv()
			if len(state.GetMachines()) >= int(m.demand.Load()) {
				return nil
			}
		}
		return err
	})
}

// Roll-ups without a change cause no request for the state, and a launch causes a few saves.
func TestLoadOfAStandby(t *testing.T) {
	const launches, maxRequests = 3, 16
	f := autoscalers.StartWithStandby(t, 1)
	f.RunAsCandidate(f.AddReplica("autoscaler-0"))
	f.RunAsCandidate(f.AddReplica("autoscaler-1"))
	managers, stop := runManagers(t, f, 1)
	defer stop()
	// settle returns the requests so far, once ten roll-ups in a row have caused none. That is longer than a launch takes.
	settle := func() (requests map[string]int) {
		awaitMachines(f, managers)
		f.Eventually("the API server gets no more requests", func(context.Context) error {
			requests = f.StateRequests()
			for range 5 {
				grow(f, managers, 0)
			}
			if diff := cmp.Diff(requests, f.StateRequests()); diff != "" {
				return fmt.Errorf("they have changed: %s", diff)
			}
			return nil
		})
		return requests
	}
	before := settle()
	var after map[string]int
	for range launches {
		grow(f, managers, 1)
		after = settle()
	}
	var verbs []string
	total := 0
	for verb, n := range after {
		total += n - before[verb]
		verbs = append(verbs, fmt.Sprintf("%s %.1f", verb, float64(n-before[verb])/launches))
	}
	slices.Sort(verbs)
	t.Logf("requests for each launch: %s", strings.Join(verbs, ", "))
	if total == 0 || total > launches*maxRequests {
		t.Errorf("%d requests for %d launches, want some, and at most %d for each", total, launches, maxRequests)
	}
}
