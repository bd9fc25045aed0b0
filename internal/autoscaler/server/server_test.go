package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/ownership"
)

func TestThePolicyFollowsItsFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config.yaml")
	write := func(policy string) {
		t.Helper()
		text := fmt.Sprintf("apiVersion: config.drover.sh/v1alpha1\nkind: AutoscalerConfiguration\ntls: {insecure: true}\n"+
			"provider: {kwok: {offeringsFile: x, clusters: [{id: east}]}}\npolicy: %s\n", policy)
		if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(path+".new", path); err != nil {
			t.Fatal(err)
		}
	}
	write("{}")
	clk := &stepClock{steps: make(chan func() bool)}
	policies := make(chan scope.Policy, 1)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = watchPolicy(ctx, path, clk, logr.Discard(), reloads{policies: policies})
	}()
	look := func() { clk.steps <- nil }
	look()
	look() // unchanged
	write("{dryRun: true}")
	look()
	if p := <-policies; !p.DryRun {
		t.Error("dryRun is not set")
	}
	write("{dryRun: perhaps}")
	look()
	write("{disableReclaim: true}")
	look()
	if p := <-policies; !p.DisableReclaim || p.DryRun {
		t.Error("the policy is not the file's")
	}
	cancel()
	<-done
	if len(policies) > 0 {
		t.Error("a file that is not valid changed the policy")
	}
}

// stepClock is a clock whose After ends when the test wants.
type stepClock struct {
	clock.RealClock
	steps chan func() bool
}

func (c *stepClock) After(time.Duration) <-chan time.Time {
	out := make(chan time.Time)
	go func() {
		if _, open := <-c.steps; open {
			out <- time.Time{}
		}
	}()
	return out
}

func TestRandomIDs(t *testing.T) {
	if a, b := RandomID(), RandomID(); a == b || len(a) != 10 || strings.ToLower(a) != a {
		t.Errorf("%q and %q are no random ids", a, b)
	}
}

// ownedAt says that the replica at an address owns all clusters.
type ownedAt struct {
	ownership.Replicas
	address string
}

func (o ownedAt) Owner(string) string                           { return o.address }
func (ownedAt) Owned() ([]ownership.Ownership, <-chan struct{}) { return nil, nil }

// Unused connections are closed, maybe just before a call. As the caller has not cancelled it, it has to retry.
func TestACallOnAClosedConnectionIsUnavailable(t *testing.T) {
	const address = "127.0.0.1:1"
	f := &forwarder{replicas: ownedAt{address: address}, credentials: insecure.NewCredentials(), conns: map[string]*grpc.ClientConn{}}
	conn, err := f.to(address)
	if err != nil {
		t.Fatal(err)
	}
	if err := conn.Close(); err != nil {
		t.Fatal(err)
	}
	err = f.forward(t.Context(), "east", func(ctx context.Context, c *grpc.ClientConn) error {
		_, err := fleetpb.NewInfrastructureAutoscalerClient(c).UpdateClusterNeeds(ctx, &fleetpb.ClusterCapacityNeeds{ClusterId: "east"})
		return err
	})
	if status.Code(err) != codes.Unavailable {
		t.Errorf("got %v, want Unavailable", err)
	}
}

func TestTheWholeStateIsSent(t *testing.T) {
	state := &fleetpb.FeedState{ClusterId: "east", Survey: true, Terminating: []string{"m-1"}, Shapes: []*fleetpb.NodeShape{{}},
		Machines: []*fleetpb.UpcomingMachine{{Id: "m-2"}}, Offerings: []*fleetpb.Offering{{Name: "small"}},
		Reclaims: []*fleetpb.Reclaim{{Id: "r-1"}}, Verdicts: []*fleetpb.Verdict{{NeedId: "n"}}, ProviderError: "no list",
		PrivateProviderError: "no list: why", IgnoredFiles: "one",
		Retiring: []*fleetpb.RetiringMachine{{}}, Staying: []*fleetpb.StayingMachine{{}}, Closed: []string{"m-3"},
		DeviceTemplates: []*fleetpb.DeviceTemplate{{}}, Ended: []string{"m-4"}, Awaited: []*fleetpb.AwaitedWorkload{{}}}
	clk := clocktesting.NewFakeClock(time.Unix(1000, 0))
	s := &Server{clock: clk, session: "s", started: clk.Now()}
	clk.Step(time.Second)
	sent := s.message(state).ProtoReflect()
	for i := range sent.Descriptor().Fields().Len() {
		if field := sent.Descriptor().Fields().Get(i); !sent.Has(field) && field.Name() != "delta" {
			t.Errorf("%s is not sent", field.Name())
		}
	}
}
