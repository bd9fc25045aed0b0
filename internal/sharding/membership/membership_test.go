package membership_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

func TestMain(m *testing.M) { members.Main(m) }

func withoutResources(s *lbv1alpha1.WatchGroupSpec) { s.Resources = nil }

// A member runs until the test ends, or until stop is called.
type member struct {
	*membership.Member
	gate members.Gate
	stop func()
}

func join(g *members.Group, name string, change func(*membership.Options)) *member {
	g.T.Helper()
	o := membership.Options{WatchGroup: members.Name, Namespace: g.Namespace, Member: name, Address: name + ".example:1", Record: g.Tape.Add}
	if change != nil {
		change(&o)
	}
	m := &member{}
	config := rest.CopyConfig(g.Server.Config)
	config.Wrap(m.gate.Wrap)
	var err error
	if m.Member, err = membership.New(o, config, nil, nil, logr.Discard(), true); err != nil {
		g.T.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	m.stop = func() {
		m.gate.Open()
		cancel()
		if err := <-done; err != nil {
			g.T.Error(err)
		}
		done <- nil
	}
	g.T.Cleanup(m.stop)
	return m
}

func owned(m *member) (vns sharding.Set) {
	shares, _ := m.Owned()
	for _, share := range shares {
		vns = vns.Union(share.VNs)
	}
	return vns
}

// A group without resources divides keys, and members find the addresses of the others.
func TestMembersDivideKeys(t *testing.T) {
	g := members.New(t, members.Shared(t), withoutResources)
	a := join(g, "a", nil)
	g.Shared("a")
	work, err := a.Begin("cluster")
	if err != nil {
		t.Fatal(err)
	}
	if shares, _ := a.Owned(); work.Epoch != shares[len(shares)-1].Epoch {
		t.Errorf("the work is of epoch %d, owned is %v", work.Epoch, shares)
	}
	if err := work.Send(t.Context(), func(context.Context) error { return nil }); err != nil {
		t.Error(err)
	}
	b := join(g, "b", nil)
	members.Eventually(t, "b owns its half, less what a is working on", func() error {
		if got := owned(b).Len(); got < members.VirtualNodes/2-1 {
			return fmt.Errorf("b owns %d", got)
		}
		return nil
	})
	if _, err := b.Begin("cluster"); !errors.Is(err, sharding.ErrNotOwned) {
		t.Errorf("b works on the key of a: %v", err)
	}
	work.End()
	g.Shared("a", "b")
	if a.Owns("cluster") == b.Owns("cluster") {
		t.Error("both members own the key, or none does")
	}
	members.Eventually(t, "each has the other's address", func() error {
		if got := a.Peers()["b"].Status.Address + b.Peers()["a"].Status.Address; got != "b.example:1a.example:1" {
			return errors.New(got)
		}
		return nil
	})
	b.stop()
	g.Shared("a")
	if got := g.Holder("b"); got != "" {
		t.Errorf("the Lease of a member that has left is held by %q", got)
	}
}

// A member that cannot renew its Lease stops by itself, is replaced, and rejoins with a new session. Its old work
// cannot write any more.
func TestAFencedMemberStops(t *testing.T) {
	g := members.New(t, members.Shared(t), func(s *lbv1alpha1.WatchGroupSpec) {
		withoutResources(s)
		members.LeasesFor(4 * time.Second)(s)
	})
	a := join(g, "a", nil)
	b := join(g, "b", nil)
	g.Shared("a", "b")
	key := "key"
	for i := 0; !b.Owns(key); i++ {
		key = fmt.Sprint("key-", i)
	}
	work, err := b.Begin(key)
	if err != nil {
		t.Fatal(err)
	}
	b.gate.Close()
	members.Eventually(t, "b is fenced", func() error {
		if err := b.Ready(); err == nil {
			return errors.New("it is ready")
		}
		return nil
	})
	if err := work.Send(t.Context(), func(context.Context) error { t.Error("a fenced member writes"); return nil }); !errors.Is(err, sharding.ErrFenced) {
		t.Errorf("a write of a fenced member: %v", err)
	}
	if _, err := b.Begin(key); !errors.Is(err, sharding.ErrFenced) || b.Owns(key) {
		t.Errorf("a fenced member begins to work: %v", err)
	}
	g.Shared("a")
	b.gate.Open()
	g.Shared("a", "b")
	<-work.Session.Done()
	if a.Ready() != nil || b.Ready() != nil {
		t.Errorf("not ready: %v, %v", a.Ready(), b.Ready())
	}
	work.End()
}

// No other member can take over from the last one, so it does not wait.
func TestTheLastMemberLeavesAtOnce(t *testing.T) {
	g := members.New(t, members.Shared(t), withoutResources)
	a := join(g, "a", func(o *membership.Options) { o.LeaveTimeout = 2 * members.Patience })
	g.Shared("a")
	a.stop()
	if got := g.Holder("a"); got != "" {
		t.Errorf("its Lease is held by %q", got)
	}
}

// A member whose slice is deleted starts a new session, and gets a new slice.
func TestADeletedSliceEndsTheSession(t *testing.T) {
	g := members.New(t, members.Shared(t), withoutResources)
	join(g, "a", nil)
	g.Shared("a")
	before := g.Holder("a")
	slice := &lbv1alpha1.VirtualNodeSlice{}
	slice.Namespace = g.Namespace
	slice.Name = lbv1alpha1.MemberName(members.Name, "a")
	if err := g.Client.Delete(t.Context(), slice); err != nil {
		t.Fatal(err)
	}
	members.Eventually(t, "another session", func() error {
		if now := g.Holder("a"); now == before || now == "" {
			return fmt.Errorf("the Lease is held by %q", now)
		}
		return nil
	})
	g.Shared("a")
}

func TestAMissingGroupIsNamed(t *testing.T) {
	s := members.Shared(t)
	_, err := membership.New(membership.Options{WatchGroup: "none", Namespace: "default", Member: "a"}, s.Config, nil, nil, logr.Discard(), false)
	if err == nil || !strings.Contains(err.Error(), "read WatchGroup default/none") {
		t.Errorf("%v: does not name the group", err)
	}
}

// Errors that a user has to fix are logged as errors: a member without permissions is never ready.
func TestAMissingRightIsLogged(t *testing.T) {
	group := lbv1alpha1.GroupVersion.WithResource("virtualnodeslices").GroupResource()
	kind := lbv1alpha1.GroupVersion.WithKind("VirtualNodeSlice").GroupKind()
	for name, tc := range map[string]struct {
		err    error
		logged bool
	}{
		"a missing right":   {apierrors.NewForbidden(group, "g.a", errors.New("cannot update resource")), true},
		"no credentials":    {apierrors.NewUnauthorized("no token"), true},
		"an invalid object": {apierrors.NewInvalid(kind, "g.a", nil), true},
		"a server start":    {apierrors.NewServiceUnavailable("starting"), false},
		"a conflict":        {apierrors.NewConflict(group, "g.a", nil), false},
		"no answer":         {errors.New("connection refused"), false},
	} {
		var lines []string
		m := &membership.Member{Log: funcr.New(func(_, args string) { lines = append(lines, args) }, funcr.Options{})}
		m.LogRetry(tc.err, "status not written", "resource", "parents")
		if logged := len(lines) == 1 && strings.Contains(lines[0], `"resource"="parents"`); logged != tc.logged {
			t.Errorf("%s: logged %q, want %t", name, lines, tc.logged)
		}
	}
}

func TestOptionsOfMembersAreChecked(t *testing.T) {
	t.Setenv("POD_NAME", "pod-0")
	long := strings.Repeat("m", 63) + "." + strings.Repeat("m", 63) + "." + strings.Repeat("m", 62)
	for name, tc := range map[string]struct {
		options membership.Options
		want    []string
	}{
		"several errors": {membership.Options{WatchGroup: "a.b", Namespace: "ns", Member: "other", Weight: -1},
			[]string{`WatchGroup: "a.b"`, `Member: "other" is not the name of the Pod, "pod-0"`, "Weight: -1"}},
		"more than the API server or the coordinator allows": {membership.Options{WatchGroup: "a", Namespace: "ns", Member: long, Pod: membership.Pod{Name: long}, Weight: 1001},
			[]string{fmt.Sprintf("Member: %q is longer than 189", long), "Weight: 1001"}},
		"the longest name and the largest weight": {membership.Options{WatchGroup: "a", Namespace: "ns", Member: long[1:], Pod: membership.Pod{Name: long[1:]}, Weight: 1000}, nil},
		"the environment":                         {membership.Options{WatchGroup: "a", Namespace: "ns"}, nil},
	} {
		err := tc.options.WithDefaults().Validate()
		if (err == nil) != (tc.want == nil) {
			t.Errorf("%s: %v", name, err)
		}
		for _, want := range tc.want {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v: does not have %q", name, err, want)
			}
		}
	}
}

// puts counts the updates that a member sends.
type puts struct {
	http.RoundTripper
	statuses, others atomic.Int32
}

func (p *puts) RoundTrip(r *http.Request) (*http.Response, error) {
	switch {
	case r.Method != http.MethodPut:
	case strings.HasSuffix(r.URL.Path, "/status"):
		p.statuses.Add(1)
	default:
		p.others.Add(1)
	}
	return p.RoundTripper.RoundTrip(r)
}

// While the slice belongs to another session, the member retries the write of its status with a delay.
func TestAStatusThatIsNotAcceptedIsRepeatedLater(t *testing.T) {
	g := members.New(t, members.Shared(t), withoutResources)
	var count puts
	config := rest.CopyConfig(g.Server.Config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		count.RoundTripper = next
		return &count
	})
	g.Server = &members.Server{ControlPlane: g.Server.ControlPlane, Config: config}
	a := join(g, "a", func(o *membership.Options) { o.LeaveTimeout = -1 })
	g.Shared("a")
	g.Stop()
	g.Write("a", func(s *sharding.Slice) { s.Session = "other" })
	a.Do((*sharding.Member).Leave) // changes the status
	statuses := count.statuses.Load()
	renewals := count.others.Load()
	members.Eventually(t, "the Lease is renewed", func() error {
		if count.others.Load() < renewals+5 {
			return errors.New("not yet")
		}
		return nil
	})
	if got := count.statuses.Load() - statuses; got == 0 || got > 20 {
		t.Errorf("%d writes of the status during 5 renewals of the Lease", got)
	}
}

// caches records the last Ready.
type caches struct{ sharding.Ready }

func (c *caches) Proceed(next sharding.Ready)                { c.Ready = next }
func (c *caches) Clear()                                     {}
func (c *caches) Handled(*sharding.Member) sharding.Versions { return nil }

// The event that completes the last cache is handled immediately, although no Virtual Node moves after it.
func TestTheLastEventIsFollowedAtOnce(t *testing.T) {
	g := members.New(t, members.Shared(t), func(s *lbv1alpha1.WatchGroupSpec) { s.Resources = s.Resources[:1] })
	m, err := membership.New(membership.Options{WatchGroup: members.Name, Namespace: g.Namespace, Member: "a"}, g.Server.Config, nil, nil,
		logr.Discard(), false)
	if err != nil {
		t.Fatal(err)
	}
	c := &caches{}
	vns := sharding.SetOf(0)
	m.Use(c)
	observe := func(s sharding.Slice) {
		m.Do(func(m *sharding.Member) {
			s.Member = "a"
			if err := m.Observe(s, membership.Now()); err != nil {
				t.Error(err)
			}
		})
	}
	listed := func() {
		for _, l := range c.Lists {
			m.Do(func(m *sharding.Member) {
				if _, err := m.Listed(l, "10"); err != nil {
					t.Error(err)
				}
			})
		}
	}
	observe(sharding.Slice{Epoch: 1, Incoming: []sharding.Order{{Epoch: 1, VNs: vns}}})
	listed()
	watch := c.Watches[0]
	observe(sharding.Slice{Epoch: 2, Owned: vns, Grants: []sharding.Grant{{Epoch: 2, VNs: vns, Known: &sharding.Versions{"configmaps": "11"}}}})
	m.DoWork(func(m *sharding.Member) {
		if _, err := m.Event(watch, 0, "11"); err != nil {
			t.Error(err)
		}
	})
	listed() // on a slow machine the member has not waited for the event
	m.Look(func(m *sharding.Member) {
		if !m.Served().Equal(vns) {
			t.Errorf("serves %v, want %v", m.Served(), vns)
		}
	})
}
