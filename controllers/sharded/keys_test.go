package sharded_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlconfig "sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/sharding"
)

// keyed records the work of all members on ServiceAccounts, which are not in the group and have no label.
type keyed struct {
	t  *testing.T
	mu sync.Mutex
	// at has the member that is working on an object; last has the one that did so last.
	at, last map[string]string
	// taken has the epochs for which Takeover was called, by member: true if it is done.
	taken map[string]map[sharding.Epoch]bool
	lost  map[string]int
	wrong []string
}

func (k *keyed) note(format string, args ...any) {
	k.wrong = append(k.wrong, fmt.Sprintf(format, args...))
}

// A keyedMember is one member's controller.
type keyedMember struct {
	*keyed
	client.Client
	name  string
	epoch sharding.Epoch
}

func (m *keyedMember) takeover(_ context.Context, epoch sharding.Epoch) (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, asked := m.taken[m.name][epoch]
	m.taken[m.name][epoch] = asked // done with the second call
	m.epoch = epoch
	return asked, nil
}

func (m *keyedMember) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	m.mu.Lock()
	if other := m.at[req.Name]; other != "" {
		m.note("%s and %s work on %s at once", other, m.name, req.Name)
	}
	if !m.taken[m.name][m.epoch] {
		m.note("%s works on %s before epoch %d is taken over", m.name, req.Name, m.epoch)
	}
	m.at[req.Name] = m.name
	m.mu.Unlock()

	err := m.mark(ctx, req)

	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.at, req.Name)
	if err == nil {
		m.last[req.Name] = m.name
	}
	return reconcile.Result{}, err
}

// mark writes the member's name on the object.
func (m *keyedMember) mark(ctx context.Context, req reconcile.Request) error {
	var account corev1.ServiceAccount
	if err := m.Get(ctx, req.NamespacedName, &account); err != nil {
		return client.IgnoreNotFound(err)
	}
	before := account.DeepCopy()
	metav1.SetMetaDataAnnotation(&account.ObjectMeta, "example.com/by", m.name)
	return m.Patch(ctx, &account, client.MergeFrom(before))
}

// build adds a controller that divides ServiceAccounts by their names.
func (k *keyed) build(p *participant) error {
	m := &keyedMember{keyed: k, Client: p.mgr.GetClient(), name: p.name}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.taken[p.name] = map[sharding.Epoch]bool{}
	return sharded.ControllerManagedBy(p.mgr).For(&corev1.ServiceAccount{}).WithOptions(controller.Options{MaxConcurrentReconciles: 1}).
		ByKey(sharded.Keys{
			Of: func(req reconcile.Request) string { return req.Name },
			List: func(ctx context.Context) (list []reconcile.Request, err error) {
				var accounts corev1.ServiceAccountList
				err = p.mgr.GetCache().List(ctx, &accounts, client.InNamespace(p.Namespace))
				for i := range accounts.Items {
					list = append(list, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&accounts.Items[i])})
				}
				return list, err
			},
			Takeover: m.takeover,
			Lost: func(_ context.Context, _ sharding.Epoch, lost func(reconcile.Request) bool) {
				k.mu.Lock()
				defer k.mu.Unlock()
				for object := range k.last {
					if lost(reconcile.Request{NamespacedName: client.ObjectKey{Namespace: p.Namespace, Name: object}}) {
						k.lost[p.name]++
					}
				}
			},
		}).Complete(m)
}

// Each object without a label has one owner at any time. A new owner reconciles it.
func TestKeysAreDividedAndMove(t *testing.T) {
	w := newWorld(t)
	k := &keyed{t: t, at: map[string]string{}, last: map[string]string{}, taken: map[string]map[sharding.Epoch]bool{}, lost: map[string]int{}}
	w.build = k.build
	const objects = 40
	for i := range objects {
		account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: fmt.Sprint("object-", i)}}
		if err := w.Client.Create(t.Context(), account); err != nil {
			t.Fatal(err)
		}
	}
	settled := func(what string, members ...*participant) {
		t.Helper()
		eventually(t, what, func() error {
			k.mu.Lock()
			defer k.mu.Unlock()
			share := map[string]int{}
			for i := range objects {
				name := fmt.Sprint("object-", i)
				var owner string
				for _, p := range members {
					if p.group.Owns(name) {
						owner = p.name
					}
				}
				if owner == "" || k.last[name] != owner {
					return fmt.Errorf("%s is %q's and was reconciled by %q", name, owner, k.last[name])
				}
				share[owner]++
			}
			if len(share) != len(members) {
				return fmt.Errorf("the shares are %v", share)
			}
			return nil
		})
	}
	a := w.join("a", func(o *sharded.Options) { o.LeaveTimeout = -1 })
	settled("a alone", a)
	b := w.join("b", nil)
	settled("b has come", a, b)
	c := w.join("c", nil)
	settled("c has come", a, b, c)
	b.stop()
	settled("b has left", a, c)
	a.stop() // as in a crash
	w.Expire("a")
	settled("a has crashed", c)

	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.wrong) > 0 {
		t.Error(strings.Join(k.wrong, "\n"))
	}
	if k.lost["a"] == 0 || k.lost["c"] != 0 {
		t.Errorf("losses: %v; a has lost objects to b and c, and c none", k.lost)
	}
}

func TestByKeyIsRefusedIfAKeyCouldHaveTwoOwners(t *testing.T) {
	w := newWorld(t)
	manager := func(group string) ctrl.Manager {
		g := sharded.New(sharded.Options{WatchGroup: group, Namespace: w.Namespace, Member: "a"})
		mgr, err := ctrl.NewManager(w.Server.Config, ctrl.Options{Scheme: members.Scheme(), NewCache: g.NewCache, NewClient: g.NewClient,
			Metrics: metricsserver.Options{BindAddress: "0"}, Controller: ctrlconfig.Controller{SkipNameValidation: ptr.To(true), UsePriorityQueue: ptr.To(false)}})
		if err != nil {
			t.Fatal(err)
		}
		return mgr
	}
	ordinary := reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) { return reconcile.Result{}, nil })
	err := sharded.ControllerManagedBy(manager(members.Name)).For(&corev1.ConfigMap{}).ByKey(sharded.Keys{}).Complete(ordinary)
	if err == nil || !strings.Contains(err.Error(), "configmaps") || !strings.Contains(err.Error(), w.Namespace+"/"+members.Name) {
		t.Errorf("a kind of the group: %v", err)
	}
	eventual := &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "eventual"},
		Spec: lbv1alpha1.WatchGroupSpec{VirtualNodes: members.VirtualNodes, Handoff: lbv1alpha1.HandoffEventual}}
	if err := w.Client.Create(t.Context(), eventual); err == nil || !strings.Contains(err.Error(), "handoff") {
		t.Errorf("a group without resources and an owner at any time: %v", err)
	}
	eventual.Spec.Resources = []lbv1alpha1.Resource{{Resource: "configmaps"}}
	if err := w.Client.Create(t.Context(), eventual); err != nil {
		t.Fatal(err)
	}
	err = sharded.ControllerManagedBy(manager("eventual")).For(&corev1.ServiceAccount{}).ByKey(sharded.Keys{}).Complete(ordinary)
	if err == nil || !strings.Contains(err.Error(), `spec.handoff: "Eventual"`) {
		t.Errorf("a group in which a key can have two owners: %v", err)
	}
}
