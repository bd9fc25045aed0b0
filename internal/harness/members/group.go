// Package members runs a WatchGroup with a minimal coordinator on a real API server, for tests of its members.
package members

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/membership"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// Name is the name of the WatchGroup, and VirtualNodes the number of its Virtual Nodes.
const (
	Name         = "parents"
	VirtualNodes = 60
)

// Patience is how long to wait for a condition on a slow machine.
const Patience = 2 * time.Minute

// pollInterval is long enough that polls do not keep the API server busy.
const pollInterval = 40 * time.Millisecond

// Eventually waits until ok returns no error.
func Eventually(t testing.TB, what string, ok func() error) {
	t.Helper()
	poller := polling.Poller{Interval: pollInterval, Timeout: Patience}
	poller.Until(t, what, func(context.Context) error { return ok() })
}

// A Server is an API server. The zero Server is shared by the tests of a package.
type Server struct {
	*controlplane.ControlPlane
	Config *rest.Config
}

var shared = struct {
	sync.Mutex
	server *Server
}{}

// Main runs the tests of a package, and stops the shared API server.
func Main(m *testing.M) {
	code := m.Run()
	if shared.server != nil {
		if err := errors.Join(shared.server.Stop(), os.RemoveAll(shared.server.Dir())); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
	os.Exit(code)
}

// Shared returns the shared API server. The first call starts it.
func Shared(t testing.TB) *Server {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.server == nil {
		dir, err := os.MkdirTemp("", "members")
		if err != nil {
			t.Fatal(err)
		}
		shared.server = start(t, context.Background(), dir, nil)
	}
	return shared.server
}

// Own returns an API server for one test, with these feature gates.
func Own(t testing.TB, gates string) *Server {
	t.Helper()
	s := start(t, t.Context(), t.TempDir(), map[string][]string{"feature-gates": {gates}})
	t.Cleanup(func() {
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func start(t testing.TB, ctx context.Context, dir string, args map[string][]string) *Server {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		t.Fatal(err)
	}
	cp, err := controlplane.Start(ctx, controlplane.Options{Dir: dir, APIServerArgs: args, CRDPaths: []string{filepath.Join(root, "manifests", "chart", "crd")}})
	if err != nil {
		t.Fatal(err)
	}
	config := cp.Config()
	config.QPS = -1
	return &Server{ControlPlane: cp, Config: config}
}

// Scheme has the built-in kinds and those of WatchGroups.
func Scheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, lbv1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			panic(err)
		}
	}
	return scheme
}

// A Group is a WatchGroup of ConfigMaps and Secrets in its own namespace.
type Group struct {
	T         testing.TB
	Server    *Server
	Client    client.Client
	Namespace string
	Spec      lbv1alpha1.WatchGroupSpec
	Policy    sharding.LeasePolicy
	Tape      *Tape
	Stop      func() // stops the coordinator

	counted *int32 // the number of members in the status

	watch sharding.LeaseWatch
	mu    sync.Mutex
	holds map[string]string
	over  map[string]bool // sessions whose end is on the tape
	dead  map[string]bool // members whose Leases have expired
}

// LeasesFor sets the duration of a group's Leases. By default they do not expire, even on a slow machine.
func LeasesFor(d time.Duration) func(*lbv1alpha1.WatchGroupSpec) {
	return func(s *lbv1alpha1.WatchGroupSpec) {
		s.Lease.LeaseDuration = &metav1.Duration{Duration: d}
		s.Lease.RenewDeadline = &metav1.Duration{Duration: d / 2}
		s.Lease.RequestTimeout = &metav1.Duration{Duration: d * 3 / 8}
	}
}

// New creates a WatchGroup, and coordinates it until the test ends. change may be nil.
func New(t testing.TB, s *Server, change func(*lbv1alpha1.WatchGroupSpec)) *Group {
	t.Helper()
	c, err := client.New(s.Config, client.Options{Scheme: Scheme()})
	if err != nil {
		t.Fatal(err)
	}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "members-"}}
	if err := c.Create(t.Context(), ns); err != nil {
		t.Fatal(err)
	}
	d := func(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }
	group := &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: Name}, Spec: lbv1alpha1.WatchGroupSpec{
		VirtualNodes: VirtualNodes,
		Resources:    []lbv1alpha1.Resource{{Resource: "configmaps"}, {Resource: "secrets"}},
		Lease: lbv1alpha1.LeaseParameters{
			LeaseDuration: d(10 * time.Minute), RenewDeadline: d(5 * time.Minute), RetryPeriod: d(300 * time.Millisecond), RequestTimeout: d(time.Minute),
		},
	}}
	if change != nil {
		change(&group.Spec)
	}
	if err := c.Create(t.Context(), group); err != nil {
		t.Fatal(err)
	}
	g := &Group{T: t, Server: s, Client: c, Namespace: ns.Name, Spec: group.Spec, Policy: wire.LeasePolicy(group.Spec), Tape: &Tape{start: time.Now()},
		holds: make(map[string]string), over: make(map[string]bool), dead: make(map[string]bool)}
	g.coordinate()
	return g
}

// coordinate starts the coordinator.
func (g *Group) coordinate() {
	g.counted = nil
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for membership.Sleep(ctx, pollInterval) {
			if err := g.step(ctx); err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) {
				g.T.Logf("coordinator: %v", err)
			}
		}
	}()
	g.Stop = func() { cancel(); <-done }
	g.T.Cleanup(g.Stop)
}

// Write changes the slice of a member, after the coordinator was stopped.
func (g *Group) Write(member string, change func(*sharding.Slice)) sharding.Slice {
	g.T.Helper()
	var next sharding.Slice
	Eventually(g.T, "slice of "+member+" written", func() error {
		old := g.slices(context.Background())
		next = old[member]
		next.Epoch++
		next.Grants = slices.Clone(next.Grants)
		next.Incoming = slices.Clone(next.Incoming)
		next.Draining = slices.Clone(next.Draining)
		change(&next)
		return g.write(context.Background(), sharding.Write{Op: sharding.Update, Slice: next}, slices.Collect(maps.Values(old)))
	})
	return next
}

// step is one step of the coordinator.
func (g *Group) step(ctx context.Context) error {
	var obs sharding.Observation
	for _, s := range g.slices(ctx) {
		obs.Slices = append(obs.Slices, s)
		for _, r := range s.Status.Released {
			if s.Status.Session == s.Session {
				g.Tape.Add(history.Record{Kind: history.Released, Member: s.Member, Session: s.Session, VNs: r.VNs})
			}
		}
	}
	var leases coordinationv1.LeaseList
	if err := g.Client.List(ctx, &leases, client.InNamespace(g.Namespace), client.HasLabels{lbv1alpha1.LabelWatchGroup}); err != nil {
		return err
	}
	var count int32
	for i := range leases.Items {
		l := &leases.Items[i]
		member := strings.TrimPrefix(l.Name, Name+".")
		holder := ptr.Deref(l.Spec.HolderIdentity, "")
		if old := g.holds[member]; old != "" && old != holder {
			g.Ended(member, old)
		}
		g.watch.Observe(sharding.LeaseRecord{Member: member, Session: holder, Renewal: l.ResourceVersion, Duration: g.Policy.LeaseDuration}, membership.Now())
		if holder != "" && g.expired(member) {
			l.Spec.HolderIdentity = nil
			if err := g.Client.Update(ctx, l); err != nil {
				return err
			}
			g.Ended(member, holder)
			holder = ""
		}
		g.holds[member] = holder
		if holder != "" {
			count++
		}
		facts := sharding.MemberFacts{Session: holder, LeaveAsked: slices.ContainsFunc(obs.Slices, func(s sharding.Slice) bool {
			return s.Member == member && s.Status.Leaving && s.Status.Session == holder
		})}
		obs.Members = append(obs.Members, sharding.MemberState{ID: member, Session: holder, Phase: facts.Phase()})
	}
	coordinator := sharding.Coordinator{Claim: "test", VirtualNodes: VirtualNodes, Mode: sharding.Exclusive, Assignment: sharding.Balanced{}}
	for _, w := range coordinator.Step(obs) {
		if err := g.write(ctx, w, obs.Slices); err != nil {
			return err
		}
	}
	return g.writeStatus(ctx, count)
}

// writeStatus accepts the group, and counts its members. It writes only after a change.
func (g *Group) writeStatus(ctx context.Context, count int32) error {
	if g.counted != nil && *g.counted == count {
		return nil
	}
	accepted := metav1.Condition{Type: lbv1alpha1.ConditionAccepted, Status: metav1.ConditionTrue, Reason: lbv1alpha1.ReasonAccepted,
		LastTransitionTime: metav1.Now()}
	patch, err := json.Marshal(map[string]any{"status": map[string]any{"members": count, "conditions": []metav1.Condition{accepted}}})
	if err != nil {
		return err
	}
	group := &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: g.Namespace, Name: Name}}
	if err := g.Client.Status().Patch(ctx, group, client.RawPatch(types.MergePatchType, patch)); err != nil {
		return client.IgnoreNotFound(err)
	}
	g.counted = &count
	return nil
}

// Delete deletes the WatchGroup, and returns a function that creates it again.
func (g *Group) Delete() (create func()) {
	g.T.Helper()
	g.Stop()
	group := &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: g.Namespace, Name: Name}, Spec: g.Spec}
	if err := g.Client.Delete(g.T.Context(), group); err != nil {
		g.T.Fatal(err)
	}
	return func() {
		g.T.Helper()
		if err := g.Client.Create(g.T.Context(), group); err != nil {
			g.T.Fatal(err)
		}
		g.coordinate()
	}
}

func (g *Group) write(ctx context.Context, w sharding.Write, observed []sharding.Slice) error {
	obj := &lbv1alpha1.VirtualNodeSlice{Spec: wire.SliceSpec(Name, w.Slice)}
	obj.Namespace = g.Namespace
	obj.Name = lbv1alpha1.MemberName(Name, w.Slice.Member)
	switch w.Op {
	case sharding.Create:
		return g.Client.Create(ctx, obj)
	case sharding.Delete:
		return g.Client.Delete(ctx, obj, client.Preconditions{ResourceVersion: &w.Slice.Version})
	}
	// A grant is recorded before the member can act on it.
	gained := w.Slice.Owned
	for _, s := range observed {
		if s.Member == w.Slice.Member && s.Session == w.Slice.Session {
			gained = gained.Minus(s.Owned)
		}
	}
	record := func(kind history.Kind) {
		if !gained.Empty() {
			g.Tape.Add(history.Record{Kind: kind, Member: w.Slice.Member, Session: w.Slice.Session, VNs: gained})
		}
	}
	record(history.Granted)
	obj.ResourceVersion = w.Slice.Version
	err := g.Client.Update(ctx, obj)
	if err != nil {
		record(history.Released)
	}
	return err
}

func (g *Group) expired(member string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.dead[member] || g.watch.Session(member, membership.Now()) == ""
}

// Expire expires the Lease of a member that has ended without releasing it.
func (g *Group) Expire(member string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.dead[member] = true
}

// Ended records the end of a session, once.
func (g *Group) Ended(member, session string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.over[session] {
		g.over[session] = true
		g.Tape.Add(history.Record{Kind: history.SessionEnded, Member: member, Session: session})
	}
}

func (g *Group) slices(ctx context.Context) map[string]sharding.Slice {
	var list lbv1alpha1.VirtualNodeSliceList
	if err := g.Client.List(ctx, &list, client.InNamespace(g.Namespace)); err != nil && ctx.Err() == nil {
		g.T.Logf("slices: %v", err)
	}
	found := make(map[string]sharding.Slice)
	for i := range list.Items {
		s, err := wire.Slice(&list.Items[i])
		if err != nil {
			g.T.Error(err)
		}
		found[s.Member] = s
	}
	return found
}

// Slice returns the slice of a member from the API server.
func (g *Group) Slice(member string) sharding.Slice { return g.slices(context.Background())[member] }

// Holder returns the session that holds a member's Lease.
func (g *Group) Holder(member string) string {
	g.T.Helper()
	var lease coordinationv1.Lease
	if err := g.Client.Get(context.Background(), client.ObjectKey{Namespace: g.Namespace, Name: lbv1alpha1.MemberName(Name, member)}, &lease); err != nil {
		g.T.Fatal(err)
	}
	return ptr.Deref(lease.Spec.HolderIdentity, "")
}

// Shared waits until the members own all Virtual Nodes in equal shares, and none moves.
func (g *Group) Shared(members ...string) {
	g.T.Helper()
	Eventually(g.T, "shares", func() error {
		total := 0
		all := g.slices(context.Background())
		for _, name := range members {
			s := all[name]
			n := s.Owned.Len()
			if s.Moving() != 0 || s.Status.Session != s.Session || s.Status.Settled != s.Epoch || n < VirtualNodes/len(members) || n > (VirtualNodes+len(members)-1)/len(members) {
				return fmt.Errorf("slice of %s: %+v", name, s)
			}
			total += n
		}
		if total != VirtualNodes {
			return fmt.Errorf("%d of %d owned", total, VirtualNodes)
		}
		return nil
	})
}

// A Tape stores records in the order of the calls. It is safe for concurrent use.
type Tape struct {
	sync.Mutex
	start   time.Time
	records []history.Record
}

// Add records something.
func (t *Tape) Add(r history.Record) {
	t.Lock()
	defer t.Unlock()
	t.Append(r)
}

// Append is Add for a caller that has locked the tape.
func (t *Tape) Append(r history.Record) {
	r.At = time.Since(t.start)
	t.records = append(t.records, r)
}

// All returns the records.
func (t *Tape) All() []history.Record {
	t.Lock()
	defer t.Unlock()
	return slices.Clone(t.records)
}
