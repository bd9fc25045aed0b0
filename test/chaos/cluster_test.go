package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/wire"
	"github.com/drover-sh/drover/test/chaos/recording"
)

const (
	namespace    = "chaos"
	groupName    = "parents"
	virtualNodes = 1000

	leaseDuration = 6 * time.Second
	// waitTimeout limits each wait.
	waitTimeout = 5 * time.Minute
)

func TestMain(m *testing.M) {
	if os.Getenv(asMember) != "" {
		os.Exit(memberMain())
	}
	ctrl.SetLogger(logr.Discard())
	os.Exit(m.Run())
}

// A cluster is a control plane with coordinators and members.
type cluster struct {
	t      *testing.T
	dir    string
	cp     *controlplane.ControlPlane
	group  *process.Group
	store  *store
	user   *recording.Recorder
	client client.Client // of the test

	coordinatorPath string

	admission    admission
	members      []*member
	coordinators []*program
	coordinator  string        // the kubeconfig of all coordinators
	controller   string        // the kubeconfig of all members, without the address
	work         time.Duration // of a reconcile, besides its requests
	workers      int           // of each member
	ending       atomic.Bool
}

type options struct {
	handoff      lbv1alpha1.HandoffMode
	members      int
	coordinators int
	apiServer    map[string][]string
	work         time.Duration
	workers      int           // of each member; default: 5
	lease        time.Duration // of members; default: leaseDuration
}

func start(t *testing.T, o options) *cluster {
	t.Helper()
	c := &cluster{t: t, work: o.work, workers: cmp.Or(o.workers, 5)}
	var err error
	if c.coordinatorPath, err = controlplane.Program("drover-coordinator"); err != nil {
		t.Fatal(err)
	}
	if c.dir, err = os.MkdirTemp("", "drover-chaos-"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("history, logs and record files are kept in %s", c.dir)
			return
		}
		os.RemoveAll(c.dir)
	})
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		t.Fatal(err)
	}
	c.cp, err = controlplane.Start(t.Context(), controlplane.Options{
		Dir: filepath.Join(c.dir, "control-plane"), ControllerManager: true, APIServerArgs: o.apiServer,
		CRDPaths: []string{filepath.Join(root, "manifests/chart/crd"), filepath.Join(root, "examples/parentchild/crd")},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.cp.Stop(); err != nil {
			t.Error(err)
		}
	})
	c.store = watchStore(t, c.cp.EtcdURL())
	if c.group, err = process.NewGroup(filepath.Join(c.dir, "programs")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.group.Stop(10 * time.Second) })
	c.connect()
	c.ticks()
	c.setUp(o)
	c.admit(root, o.coordinators)
	c.authorize(root)
	for i := range o.coordinators {
		c.coordinators = append(c.coordinators, c.newCoordinator(i))
	}
	for i := range o.members {
		c.members = append(c.members, c.newMember(i))
	}
	return c
}

func testScheme() *runtime.Scheme {
	s := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(s), lbv1alpha1.AddToScheme(s), v1alpha1.AddToScheme(s)); err != nil {
		panic(err)
	}
	return s
}

// connect creates the client of the test. Like those of the members, it records its writes.
func (c *cluster) connect() {
	c.t.Helper()
	var err error
	if c.user, err = recording.Create(filepath.Join(c.dir, "user.jsonl")); err != nil {
		c.t.Fatal(err)
	}
	config := c.cp.Config()
	config.QPS = -1
	c.user.Configure(config, recording.Identity{Actor: history.User})
	if c.client, err = client.New(config, client.Options{Scheme: testScheme()}); err != nil {
		c.t.Fatal(err)
	}
}

// ticks writes an object ten times a second. These writes limit the time at which a change without a recorded request was made.
func (c *cluster) ticks() {
	ctx, cancel := context.WithCancel(context.Background())
	var wait sync.WaitGroup
	c.t.Cleanup(func() { cancel(); wait.Wait() })
	wait.Go(func() {
		every := time.NewTicker(100 * time.Millisecond)
		defer every.Stop()
		for n := 0; ; n++ {
			select {
			case <-ctx.Done():
				return
			case <-every.C:
			}
			request, done := context.WithTimeout(ctx, 2*time.Second)
			tick := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "clock"}}
			patch := client.RawPatch("application/merge-patch+json", fmt.Appendf(nil, `{"data":{"tick":"%d"}}`, n))
			if err := c.client.Patch(request, tick, patch); err != nil {
				tick.Data = map[string]string{"tick": "new"}
				_ = c.client.Create(request, tick) // fails if it exists or the API server is down
			}
			done()
		}
	})
}

func (c *cluster) setUp(o options) {
	c.t.Helper()
	seconds := func(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }
	lease := cmp.Or(o.lease, leaseDuration)
	for _, obj := range []client.Object{
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}},
		&v1alpha1.Gate{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: v1alpha1.GateName}, Spec: v1alpha1.GateSpec{Open: true},
		},
		&lbv1alpha1.WatchGroup{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: groupName},
			Spec: lbv1alpha1.WatchGroupSpec{
				VirtualNodes: virtualNodes, Handoff: o.handoff,
				Resources: []lbv1alpha1.Resource{
					{Group: v1alpha1.GroupVersion.Group, Resource: "parents"},
					{Group: v1alpha1.GroupVersion.Group, Resource: "children", OptIn: lbv1alpha1.OptInAnnotated},
				},
				Lease: lbv1alpha1.LeaseParameters{
					LeaseDuration: seconds(lease), RenewDeadline: seconds(lease / 2),
					RetryPeriod: seconds(500 * time.Millisecond), RequestTimeout: seconds(2 * time.Second),
				},
				NewcomerGrace: seconds(time.Second),
			},
		},
	} {
		if err := c.client.Create(c.t.Context(), obj); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *cluster) path(name string) string { return filepath.Join(c.dir, name) }

// note records the begin or the end of a fault.
func (c *cluster) note(who, what string) {
	c.user.Record(history.Record{Kind: history.Changed, Member: who, What: what})
}

// eventually polls until check returns no error.
func (c *cluster) eventually(what string, check func(context.Context) error) {
	c.t.Helper()
	poller := polling.Poller{Interval: 500 * time.Millisecond, Timeout: waitTimeout, Dump: c.dump}
	poller.Until(c.t, what, check)
}

// settled returns an error while Virtual Nodes move, are not evenly assigned to so many members, or are not in their owners' caches.
func (c *cluster) settled(ctx context.Context, members int) error {
	var g lbv1alpha1.WatchGroup
	if err := c.client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: groupName}, &g); err != nil {
		return err
	}
	s := g.Status
	if int(s.Members) != members || s.Unowned != 0 || s.Moving != 0 || s.UnlabelledObjects != 0 || s.Owned != virtualNodes {
		return fmt.Errorf("members %d, owned %d, unowned %d, moving %d, unlabelled %d; conditions %s", s.Members, s.Owned,
			s.Unowned, s.Moving, s.UnlabelledObjects, conditions(s.Conditions))
	}
	for _, condition := range []string{
		lbv1alpha1.ConditionUnowned, lbv1alpha1.ConditionMoving, lbv1alpha1.ConditionUnlabelled,
	} {
		if !meta.IsStatusConditionFalse(s.Conditions, condition) {
			return fmt.Errorf("conditions %s", conditions(s.Conditions))
		}
	}
	slices, err := c.slices(ctx)
	if err != nil {
		return err
	}
	working := 0
	for member, s := range slices {
		switch most := virtualNodes*11/members/10 + 1; {
		case s.Owned.Empty():
		case s.Owned.Len() > most:
			return fmt.Errorf("%s owns %d Virtual Nodes, more than %d", member, s.Owned.Len(), most)
		case s.Status.Session != s.Session || s.Status.Settled < s.Epoch:
			return fmt.Errorf("%s has not filled its caches for epoch %d: status %+v", member, s.Epoch, s.Status)
		default:
			working++
		}
	}
	if working != members {
		return fmt.Errorf("%d of %d members own something", working, members)
	}
	return nil
}

// slices returns the VirtualNodeSlice of each member.
func (c *cluster) slices(ctx context.Context) (map[string]sharding.Slice, error) {
	var list lbv1alpha1.VirtualNodeSliceList
	if err := c.client.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, err
	}
	byMember := make(map[string]sharding.Slice)
	for i := range list.Items {
		s, err := wire.Slice(&list.Items[i])
		if err != nil {
			return nil, err
		}
		byMember[s.Member] = s
	}
	return byMember, nil
}

func conditions(list []metav1.Condition) string {
	var b strings.Builder
	for _, c := range list {
		fmt.Fprintf(&b, "%s=%s(%s) ", c.Type, c.Status, c.Message)
	}
	return b.String()
}

// dump returns the last lines of each log.
func (c *cluster) dump() string {
	var b strings.Builder
	logs, _ := filepath.Glob(filepath.Join(c.group.LogDir(), "*.log"))
	for _, log := range logs {
		fmt.Fprintf(&b, "the end of %s:\n%s\n", filepath.Base(log), process.Tail(log, 10))
	}
	return b.String()
}
