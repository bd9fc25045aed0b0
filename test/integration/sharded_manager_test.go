package integration

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/manager"
	"github.com/drover-sh/drover/internal/sharding"
)

// TestShardedManagers runs three replicas of the manager with manager.sharded, the permissions of the chart, the real coordinator
// and the real Kueue. Replicas are killed and restarted, and the leader loses its Lease, while workloads and pods wait.
func TestShardedManagers(t *testing.T) {
	s := startSharded(t, "manager-a", "manager-b", "manager-c")
	t.Run("capacity is reserved once", s.promisesOnce)
	t.Run("every replica serves its pods", s.servesPods)
	t.Run("rights", s.usesItsRights)
}

// promisesOnce: there are nodes for six of ten workloads. No node is reserved twice, whichever replica decides, and the workloads
// are admitted in order.
func (s *shardedFleet) promisesOnce(t *testing.T) {
	k := s.kueue.in(t, "sharded-promises")
	account := s.audit(t, k.ns, "gpu-h100")
	account.carries(25)
	k.hint("gpu-h100", 25) // 200 GPUs
	k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "512", "gpu-h100")
	for i := range 10 {
		k.job(fmt.Sprintf("job-%d", i), 4, "8")
		if i == 2 {
			s.kill(t, s.decides(t))
		}
	}
	in, wls := k.admitted(6, 10)
	var waiting []string
	for name := range wls {
		if !slices.Contains(in, name) {
			waiting = append(waiting, name)
		}
	}
	slices.SortFunc(waiting, func(a, b string) int {
		return cmp.Or(wls[a].CreationTimestamp.Compare(wls[b].CreationTimestamp.Time), cmp.Compare(a, b))
	})
	s.settled(t)
	faults := []struct {
		what string
		do   func()
	}{
		{"the replica that decides is killed", func() { s.kill(t, s.decides(t)) }},
		{"the replica that decides is stopped", func() { s.restart(t, s.decides(t)) }},
		{"the leader loses its Lease", func() { s.stopLeader(t) }},
		{"a replica is added, and the one that decides is killed", func() {
			s.configure("manager-d")
			s.fleet.start("manager-d")
			s.kill(t, s.decides(t))
		}},
	}
	for i, next := range waiting {
		in = append(in, next)
		slices.Sort(in)
		nodes := int32(24 + 4*(i+1))
		account.carries(nodes)
		faults[i].do()
		k.hint("gpu-h100", nodes)
		if got, _ := k.admitted(7+i, 10); !slices.Equal(got, in) {
			t.Fatalf("%v are admitted after %s, expected %v: %s was next", got, faults[i].what, in, next)
		}
	}
	s.settled(t)
	eventually(t, "one replica has reserved 40 nodes for ten workloads", func(ctx context.Context) (bool, string) {
		by, state := s.metric(ctx, `drover_kueue_promised_nodes{offering="gpu-h100"}`)
		return len(by) == 1 && sum(by) == 40, state
	})
	_, wls = k.admitted(10, 10)
	if t.Failed() {
		return
	}
	for _, wl := range wls {
		if is(wl, kueue.WorkloadEvicted) {
			t.Errorf("workload %s was evicted on the way", wl.Name)
		}
	}
	background := client.PropagationPolicy(metav1.DeletePropagationBackground)
	if err := k.client.DeleteAllOf(t.Context(), &batchv1.Job{}, client.InNamespace(k.ns), background); err != nil {
		t.Fatal(err)
	}
	eventually(t, "there are no reservations", func(ctx context.Context) (bool, string) {
		by, state := s.metric(ctx, `drover_kueue_promised_nodes{offering="gpu-h100"}`)
		return len(by) == 0, state
	})
	account.expectNothingTwice(t)
}

// servesPods: the replicas divide the pods of a scheduler without the plugin. Each pod gets one request. When a replica is
// killed, the others handle its pods.
func (s *shardedFleet) servesPods(t *testing.T) {
	ns := namespace(t, "sharded-backstop")
	const written = `drover_demand_writes_total{result="created",source="backstop"}`
	before, _ := s.counted(t, written, 0)
	ask := func(name string, n int) {
		for i := range n {
			p := pod(t, ns, fmt.Sprintf("%s-%d", name, i), requests("cpu", "1"), func(spec *corev1.PodSpec) {
				spec.SchedulerName = corev1.DefaultSchedulerName // it does not run: the test sets the conditions of the pods
			})
			old := p.DeepCopy()
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse,
				Reason: corev1.PodReasonUnschedulable, Message: "no nodes available to schedule pods", LastTransitionTime: metav1.Now()}}
			if err := env.client.Status().Patch(t.Context(), p, client.MergeFrom(old)); err != nil {
				t.Fatal(err)
			}
		}
	}
	expectRequests := func(n int) {
		t.Helper()
		eventually(t, fmt.Sprintf("%d pods have a request each", n), func(ctx context.Context) (bool, string) {
			var all fleetv1alpha1.CapacityRequestList
			failure := list(ctx, &all, client.InNamespace(ns))
			owners := map[types.UID]int{}
			for i := range all.Items {
				owners[all.Items[i].OwnerReferences[0].UID]++
			}
			return len(owners) == n && len(all.Items) == n, fmt.Sprintf("%d requests of %d pods %s", len(all.Items), len(owners), failure)
		})
	}
	ask("calm", 60)
	expectRequests(60)
	// A replica updates its metric after the write, so the last request may be visible earlier.
	after, state := s.counted(t, written, sum(before)+60)
	for _, name := range s.members() {
		if after[name] <= before[name] {
			t.Errorf("%s has written no request: %s", name, state)
		}
	}
	if n := sum(after) - sum(before); n != 60 {
		t.Errorf("60 pods took %v creations: %s", n, state)
	}
	s.expectNoLabels(t, ns)

	ask("before", 20)
	victim := s.members()[0]
	if err := s.fleet.running[victim].Kill(); err != nil {
		t.Fatal(err)
	}
	ask("after", 20)
	expectRequests(100)
	s.fleet.start(victim)
	s.settled(t)
}

// expectNoLabels: the pods are not labelled.
func (s *shardedFleet) expectNoLabels(t *testing.T, ns string) {
	t.Helper()
	var pods corev1.PodList
	if failure := list(t.Context(), &pods, client.InNamespace(ns)); failure != "" {
		t.Fatal(failure)
	}
	for i := range pods.Items {
		if label := pods.Items[i].Labels[sharding.LabelVirtualNode]; label != "" {
			t.Errorf("pod %s carries the label of Virtual Node %s", pods.Items[i].Name, label)
		}
	}
}

// usesItsRights: the additional permissions of a member are needed and used.
func (s *shardedFleet) usesItsRights(t *testing.T) {
	used := usedRights(t)
	const role = "drover-watchgroup-member"
	for _, r := range kindOf[rbacv1.ClusterRole](t, build(t, "watchgroup"), "ClusterRole") {
		if r.Name != role {
			continue
		}
		granted := grantedTo(t, role, nil, []rbacv1.Role{{ // as it is bound
			ObjectMeta: metav1.ObjectMeta{Name: role, Namespace: system}, Rules: r.Rules,
		}})
		expectUsed(t, role, used["drover-manager"], slices.DeleteFunc(granted, func(g right) bool {
			return (g.verb == "get" && g.resource == "virtualnodeslices") || // only after a conflict
				(g.verb == "list" && g.resource == "leases") // only for the resources of a group, and this one has none
		}))
	}
	for _, binding := range kindOf[rbacv1.RoleBinding](t, build(t, "default"), "RoleBinding") {
		if binding.RoleRef.Name == role {
			t.Errorf("RoleBinding %s of the default installation grants a member's rights", binding.Name)
		}
	}
}

// shardedFleet is several managers, the coordinator, and Kueue.
type shardedFleet struct {
	fleet *fleet
	kueue *kueueCluster
	// client supports workloads and VirtualNodeSlices, and can watch.
	client client.WithWatch
}

// startSharded starts Kueue, the coordinator, and managers with these names.
func startSharded(t *testing.T, members ...string) *shardedFleet {
	t.Helper()
	k := startKueueWithout(t, "autoscaler", "scheduler", "manager")
	s := &shardedFleet{fleet: k.fleet, kueue: k}
	if err := lbv1alpha1.AddToScheme(k.client.Scheme()); err != nil {
		t.Fatal(err)
	}
	var err error
	if s.client, err = client.NewWithWatch(env.cp.Config(), client.Options{Scheme: k.client.Scheme()}); err != nil {
		t.Fatal(err)
	}
	base := filepath.Join(env.root, chart.Dir, "coordinator")
	if out, err := kubectl(t.Context(), "apply", "--server-side", "-f", base); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	s.deployGroup(t)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if out, err := kubectl(ctx, "delete", "--ignore-not-found", "-f", base); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	t.Cleanup(func() { s.dissolve(t) })
	s.configureCoordinator()
	for _, name := range members {
		s.configure(name)
	}
	s.fleet.launch(members[0])
	s.unready(t, members[0])
	for _, name := range members[1:] {
		s.fleet.launch(name)
	}
	s.fleet.start("coordinator")
	for _, name := range members {
		s.fleet.waitReady(name)
	}
	s.settled(t)
	return s
}

// dissolve deletes the WatchGroup and stops the programs before their roles are deleted, so that no request is rejected.
func (s *shardedFleet) dissolve(t *testing.T) {
	ctx, cancel := cleanupContext()
	defer cancel()
	for _, member := range s.members() {
		if err := s.fleet.running[member].Stop(20 * time.Second); err != nil {
			t.Error(err)
		}
	}
	group := &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: system, Name: "drover-manager"}}
	if err := client.IgnoreNotFound(s.client.Delete(ctx, group)); err != nil {
		t.Error(err)
	}
	if state, gone := poll(ctx, func(ctx context.Context) (bool, string) {
		err := s.client.Get(ctx, client.ObjectKeyFromObject(group), group)
		return apierrors.IsNotFound(err), fmt.Sprintf("%v %v", err, group.Status)
	}); !gone {
		t.Errorf("the WatchGroup is not deleted: %s", state)
	}
	if err := s.fleet.group.Stop(20 * time.Second); err != nil {
		t.Error(err)
	}
}

// deployGroup creates the chart's objects for members, with shorter Leases.
func (s *shardedFleet) deployGroup(t *testing.T) {
	t.Helper()
	objects := build(t, "sharded-manager")
	groups := kindOf[lbv1alpha1.WatchGroup](t, objects, "WatchGroup")
	if len(groups) != 1 {
		t.Fatalf("the chart has %d WatchGroups", len(groups))
	}
	group := &groups[0]
	group.Spec.Lease = lbv1alpha1.LeaseParameters{
		LeaseDuration: of(8 * time.Second), RenewDeadline: of(5 * time.Second), RetryPeriod: of(300 * time.Millisecond),
		RequestTimeout: of(2500 * time.Millisecond),
	}
	group.Spec.NewcomerGrace = of(time.Second)
	made := []client.Object{group}
	for _, b := range kindOf[rbacv1.RoleBinding](t, objects, "RoleBinding") {
		if b.RoleRef.Name == "drover-watchgroup-member" {
			made = append(made, &b)
		}
	}
	if len(made) != 2 {
		t.Fatalf("the chart binds a member's role %d times", len(made)-1)
	}
	for _, o := range made {
		if err := s.client.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			ctx, cancel := cleanupContext()
			defer cancel()
			if err := client.IgnoreNotFound(s.client.Delete(ctx, o)); err != nil {
				t.Error(err)
			}
		})
	}
}

func (s *shardedFleet) configureCoordinator() {
	f := s.fleet
	c := &configv1alpha1.CoordinatorConfiguration{TypeMeta: metav1.TypeMeta{
		APIVersion: configv1alpha1.GroupVersion.String(), Kind: "CoordinatorConfiguration",
	}}
	c.Webhook.Enabled = ptr.To(false) // the WatchGroup has no resources
	health := f.port()
	c.HealthProbeBindAddress = address(health)
	c.MetricsBindAddress = "0"
	f.args["coordinator"] = []string{"--config=" + f.writeYAML("coordinator.yaml", c), "--kubeconfig=" + f.kubeconfig("coordinator")}
	f.ready["coordinator"] = "http://" + address(health) + "/readyz"
}

func (s *shardedFleet) configure(member string) {
	s.fleet.configureManager(member, func(c *configv1alpha1.ManagerConfiguration) {
		c.Kueue.Enabled = true
		c.Sharding.Enabled = true
		c.Backstop.SchedulerNames = []string{corev1.DefaultSchedulerName}
		c.Sharding.LeaveTimeout = of(5 * time.Second)
	})
}

// unready waits until the only replica runs without being ready, as it owns no Virtual Nodes. A replica whose election is slow waits for
// another leader, and is ready from then on. So it is started again.
func (s *shardedFleet) unready(t *testing.T, member string) {
	t.Helper()
	eventually(t, member+" is not ready", func(ctx context.Context) (bool, string) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.fleet.ready[member], nil)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := http.DefaultClient.Do(req)
		if err != nil {
			return false, err.Error()
		}
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		if answer.StatusCode == http.StatusOK {
			if err := s.fleet.running[member].Stop(20 * time.Second); err != nil {
				t.Fatal(err)
			}
			s.fleet.launch(member)
		}
		return answer.StatusCode != http.StatusOK && strings.Contains(string(text), "[-]sharding") &&
			strings.Contains(string(text), "[+]rollup"), fmt.Sprint(string(text), err)
	})
}

// members returns the running replicas.
func (s *shardedFleet) members() []string {
	var names []string
	for name, p := range s.fleet.running {
		if strings.HasPrefix(name, "manager-") && p.Running() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// settled waits until the running replicas own all Virtual Nodes, and none moves.
func (s *shardedFleet) settled(t *testing.T) {
	t.Helper()
	want := int32(len(s.members()))
	eventually(t, fmt.Sprintf("%d members own all Virtual Nodes", want), func(ctx context.Context) (bool, string) {
		group := &lbv1alpha1.WatchGroup{}
		if err := s.client.Get(ctx, client.ObjectKey{Namespace: system, Name: "drover-manager"}, group); err != nil {
			return false, err.Error()
		}
		st := group.Status
		if st.Members != want || st.Owned != group.Spec.VirtualNodes || st.Moving != 0 {
			return false, fmt.Sprintf("%d members own %d, %d are moving", st.Members, st.Owned, st.Moving)
		}
		var slices lbv1alpha1.VirtualNodeSliceList
		if err := s.client.List(ctx, &slices, client.InNamespace(system)); err != nil {
			return false, err.Error()
		}
		for _, slice := range slices.Items {
			if slice.Spec.Counts.Owned == 0 {
				return false, fmt.Sprintf("%s owns nothing", slice.Name)
			}
		}
		return len(slices.Items) == int(want), fmt.Sprintf("%d slices", len(slices.Items))
	})
}

// decides returns the replica that decides for Kueue.
func (s *shardedFleet) decides(t *testing.T) (owner string) {
	t.Helper()
	eventually(t, "a replica decides for Kueue", func(ctx context.Context) (bool, string) {
		var list lbv1alpha1.VirtualNodeSliceList
		if err := s.client.List(ctx, &list, client.InNamespace(system)); err != nil {
			return false, err.Error()
		}
		for _, slice := range list.Items {
			owned, err := sharding.ParseSet(string(slice.Spec.Owned))
			if err != nil {
				t.Fatal(err)
			}
			if owned.Has(sharding.VirtualNodeOf(booking.HashKey, 1000)) && s.fleet.running[slice.Spec.Member].Running() {
				owner = slice.Spec.Member
				return true, ""
			}
		}
		return false, fmt.Sprintf("%d slices", len(list.Items))
	})
	return owner
}

// kill restarts a replica after kill -9, as soon as another replica decides for Kueue.
func (s *shardedFleet) kill(t *testing.T, member string) {
	t.Helper()
	if err := s.fleet.running[member].Kill(); err != nil {
		t.Fatal(err)
	}
	s.decides(t)
	s.fleet.start(member)
}

// restart stops a replica gracefully and starts it again.
func (s *shardedFleet) restart(t *testing.T, member string) {
	t.Helper()
	if err := s.fleet.running[member].Stop(20 * time.Second); err != nil {
		t.Fatal(err)
	}
	s.fleet.start(member)
}

// stopLeader overwrites the Lease of the leader, which then exits. Other replicas get its Virtual Nodes.
func (s *shardedFleet) stopLeader(t *testing.T) {
	t.Helper()
	key := client.ObjectKey{Namespace: system, Name: manager.LeaseName}
	var stopped string
	eventually(t, "the leader ends", func(ctx context.Context) (bool, string) {
		lease := &coordinationv1.Lease{}
		if err := s.client.Get(ctx, key, lease); err != nil {
			return false, err.Error()
		}
		before := lease.DeepCopy()
		now := metav1.NowMicro()
		lease.Spec.HolderIdentity = ptr.To("somebody")
		lease.Spec.RenewTime = &now
		lease.Spec.LeaseDurationSeconds = ptr.To[int32](4)
		if err := s.client.Patch(ctx, lease, client.MergeFrom(before)); err != nil {
			return false, err.Error()
		}
		for name, p := range s.fleet.running {
			if strings.HasPrefix(name, "manager-") && !p.Running() {
				stopped = name
			}
		}
		return stopped != "", "all run on"
	})
	// The Lease has a holder that does not exist.
	if err := removeLease(t.Context(), manager.LeaseName); err != nil {
		t.Fatal(err)
	}
	s.decides(t)
	s.fleet.start(stopped)
}

// counted waits until all replicas respond and the sum of a metric is at least so much.
func (s *shardedFleet) counted(t *testing.T, sample string, least float64) (by map[string]float64, state string) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s is %v at least", sample, least), func(ctx context.Context) (bool, string) {
		by, state = s.metric(ctx, sample)
		for _, n := range by {
			if n < 0 {
				return false, state
			}
		}
		return sum(by) >= least, state
	})
	return by, state
}

// metric returns a sample of each running replica, without values of 0.
func (s *shardedFleet) metric(ctx context.Context, sample string) (by map[string]float64, state string) {
	by = map[string]float64{}
	for _, name := range s.members() {
		v, _, err := s.fleet.metric(ctx, name, scraperToken(s.fleet.t), sample)
		if err != nil {
			state += fmt.Sprintf(" %s: %v", name, err)
			by[name] = -1
		} else if v != 0 {
			by[name] = v
		}
	}
	return by, fmt.Sprint(by, state)
}

func sum(by map[string]float64) (total float64) {
	for _, v := range by {
		total += v
	}
	return total
}

// account watches all reservations. The events are in the order of the writes, so it sees each state.
type account struct {
	check string
	watch watch.Interface
	done  chan struct{}

	mu      sync.Mutex
	nodes   int32
	holders map[types.UID]int32
	most    int32
	wrong   []string
}

func (s *shardedFleet) audit(t *testing.T, check, offering string) *account {
	t.Helper()
	w, err := s.client.Watch(t.Context(), &kueue.WorkloadList{}, client.InNamespace(check))
	if err != nil {
		t.Fatal(err)
	}
	a := &account{check: check, watch: w, done: make(chan struct{}), holders: map[types.UID]int32{}}
	t.Cleanup(w.Stop)
	go func() {
		defer close(a.done)
		for e := range w.ResultChan() {
			if wl, ok := e.Object.(*kueue.Workload); ok {
				a.see(wl, e.Type == watch.Deleted)
			}
		}
	}()
	return a
}

// carries sets the number of existing nodes.
func (a *account) carries(nodes int32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.nodes = nodes
}

func (a *account) see(wl *kueue.Workload, gone bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.holders, wl.UID)
	for _, state := range wl.Status.AdmissionChecks {
		if gone || string(state.Name) != a.check || state.State != kueue.CheckStateReady ||
			!apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadQuotaReserved) {
			continue
		}
		for _, set := range wl.Spec.PodSets {
			a.holders[wl.UID] += set.Count // a node each
		}
	}
	var total int32
	for _, n := range a.holders {
		total += n
	}
	a.most = max(a.most, total)
	if total > a.nodes {
		a.wrong = append(a.wrong, fmt.Sprintf("%d of %d nodes after %s", total, a.nodes, wl.Name))
	}
}

func (a *account) expectNothingTwice(t *testing.T) {
	t.Helper()
	a.watch.Stop()
	<-a.done
	if len(a.wrong) > 0 {
		t.Errorf("more nodes were reserved than there are:\n  %s", strings.Join(a.wrong, "\n  "))
	}
	if a.most != 40 {
		t.Errorf("at most %d nodes were reserved at the same time, expected 40", a.most)
	}
}
