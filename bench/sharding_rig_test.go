package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kruntime "k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
	"github.com/drover-sh/drover/test/chaos/recording"
)

const (
	groupName = "parents"
	// waitTimeout limits each wait.
	waitTimeout = 2 * time.Minute
)

// A shardedRig is a control plane with a coordinator, a WatchGroup for Parents and Children, and its members.
type shardedRig struct {
	b       *testing.B
	dir     string
	cp      *controlplane.ControlPlane
	group   *process.Group
	client  client.WithWatch
	v       int
	buckets sharding.Buckets
	socket  string
	objects map[sharding.VirtualNode]int // number of Parents and Children in each
	parents int
	changes int

	coordinator *process.Process

	mu       sync.Mutex
	changed  chan struct{} // closed and replaced when one of the next fields changes
	slices   map[string]sharding.Slice
	leases   map[string]time.Duration // by member: when the last change of its Lease's holder was observed
	handled  map[string]bool          // by member: whether its Lease has the versions of handled events of Parents and Children
	leaving  map[string]time.Duration // by member: when its request to leave was observed
	draining []seen
	settled  []seen
	beats    func(message)
	usages   map[string]*usage
	members  map[string]*rigMember
}

// seen is an event for several Virtual Nodes. It is evaluated after the measurement, to save time.
type seen struct {
	at  time.Duration
	vns sharding.Set
}

type rigMember struct {
	process *process.Process
	conn    net.Conn
}

type rigOptions struct {
	virtualNodes  int
	webhook       bool
	noCoordinator bool
	lease         lbv1alpha1.LeaseParameters
}

// startSharded starts everything except for members. There is no webhook, because the benchmark creates labelled objects.
func startSharded(b *testing.B, o rigOptions) *shardedRig {
	b.Helper()
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		b.Fatal(err)
	}
	r := &shardedRig{
		b: b, dir: b.TempDir(), v: o.virtualNodes, objects: make(map[sharding.VirtualNode]int), changed: make(chan struct{}),
		slices: make(map[string]sharding.Slice), leases: make(map[string]time.Duration), handled: make(map[string]bool),
		leaving: make(map[string]time.Duration),
		usages:  make(map[string]*usage), members: make(map[string]*rigMember),
	}
	r.cp, err = controlplane.Start(context.Background(), controlplane.Options{
		Dir:      filepath.Join(r.dir, "control-plane"),
		CRDPaths: []string{filepath.Join(root, "manifests/chart/crd"), filepath.Join(root, "examples/parentchild/crd")},
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := r.cp.Stop(); err != nil {
			b.Error(err)
		}
	})
	if r.group, err = process.NewGroup(filepath.Join(r.dir, "programs")); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		for _, m := range r.members {
			_ = m.process.Kill()
		}
		if err := r.group.Stop(10 * time.Second); err != nil {
			b.Error(err)
		}
		if b.Failed() {
			b.Logf("the end of the coordinator's log:\n%s", process.Tail(r.group.LogFile("coordinator"), 20))
		}
	})
	scheme := kruntime.NewScheme()
	err = errors.Join(clientgoscheme.AddToScheme(scheme), lbv1alpha1.AddToScheme(scheme), v1alpha1.AddToScheme(scheme))
	if err != nil {
		b.Fatal(err)
	}
	config := r.cp.Config()
	config.QPS = -1
	if r.client, err = client.NewWithWatch(config, client.Options{Scheme: scheme}); err != nil {
		b.Fatal(err)
	}
	r.makeGroup(o)
	r.listen()
	r.watch()
	if !o.noCoordinator {
		r.startCoordinator(o)
	}
	return r
}

func (r *shardedRig) makeGroup(o rigOptions) {
	r.b.Helper()
	g := &lbv1alpha1.WatchGroup{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: groupName},
		Spec: lbv1alpha1.WatchGroupSpec{
			VirtualNodes: int32(o.virtualNodes),
			Resources: []lbv1alpha1.Resource{
				{Group: v1alpha1.GroupVersion.Group, Resource: "parents"},
				{Group: v1alpha1.GroupVersion.Group, Resource: "children", OptIn: lbv1alpha1.OptInOwned},
			},
			Lease: o.lease, NewcomerGrace: &metav1.Duration{},
		},
	}
	gate := &v1alpha1.Gate{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: v1alpha1.GateName}, Spec: v1alpha1.GateSpec{Open: true},
	}
	for _, obj := range []client.Object{g, gate} {
		if err := r.client.Create(context.Background(), obj); err != nil {
			r.b.Fatal(err)
		}
	}
	r.buckets = wire.Buckets(g.Spec)
}

func (r *shardedRig) startCoordinator(o rigOptions) {
	r.b.Helper()
	webhook := "{enabled: false}"
	if o.webhook {
		webhook = r.admit()
	}
	file := filepath.Join(r.dir, "coordinator.yaml")
	config := fmt.Sprintf(`apiVersion: config.drover.sh/v1alpha1
kind: CoordinatorConfiguration
namespace: %s
metricsBindAddress: "0"
healthProbeBindAddress: "0"
webhook: %s
`, namespace, webhook)
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		r.b.Fatal(err)
	}
	r.coordinator = r.launch("coordinator", coordinatorEnv+"="+file, kubeconfigEnv+"="+r.cp.Kubeconfig())
}

func (r *shardedRig) launch(name string, env ...string) *process.Process {
	r.b.Helper()
	p, err := r.group.Start(process.Spec{
		Name: name, Path: os.Args[0], Env: append(env, "POD_NAME=", "POD_NAMESPACE=", "POD_UID=", "CONTAINER_NAME="),
	})
	if err != nil {
		r.b.Fatal(err)
	}
	return p
}

// listen receives the messages of the members.
func (r *shardedRig) listen() {
	r.b.Helper()
	r.socket = filepath.Join(r.dir, "bench.sock")
	l, err := net.Listen("unix", r.socket)
	if err != nil {
		r.b.Fatal(err)
	}
	r.b.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go r.hear(conn)
		}
	}()
}

func (r *shardedRig) hear(conn net.Conn) {
	defer conn.Close()
	in := json.NewDecoder(bufio.NewReaderSize(conn, 1<<16))
	for {
		var m message
		if in.Decode(&m) != nil {
			return
		}
		r.note(func() {
			switch {
			case m.Object != "":
				if r.beats != nil {
					r.beats(m)
				}
			case m.Usage != nil:
				r.usages[m.Member] = m.Usage
			case m.Settled != nil:
				r.settled = append(r.settled, seen{m.At, m.Settled})
			default:
				r.members[m.Member].conn = conn
			}
		})
	}
}

// note changes the protected fields and wakes up all waits.
func (r *shardedRig) note(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	close(r.changed)
	r.changed = make(chan struct{})
}

// until waits until done returns true. It calls done with the lock.
func (r *shardedRig) until(what string, done func() bool) {
	r.b.Helper()
	timeout := time.NewTimer(waitTimeout)
	defer timeout.Stop()
	for {
		r.mu.Lock()
		ok := done()
		changed := r.changed
		r.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-changed:
		case <-timeout.C:
			r.b.Fatalf("timed out; expected: %s", what)
		}
	}
}

// watch watches VirtualNodeSlices and Leases, and records the time of each change.
func (r *shardedRig) watch() {
	r.b.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	r.b.Cleanup(cancel)
	follow := func(list client.ObjectList, see func(watch.Event)) {
		if err := r.client.List(ctx, list, client.InNamespace(namespace)); err != nil {
			r.b.Fatal(err)
		}
		w, err := r.client.Watch(ctx, list, client.InNamespace(namespace),
			&client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: list.GetResourceVersion()}})
		if err != nil {
			r.b.Fatal(err)
		}
		go func() {
			defer w.Stop()
			for e := range w.ResultChan() {
				r.note(func() { see(e) })
			}
		}()
	}
	holders := make(map[string]string)
	follow(&coordinationv1.LeaseList{}, func(e watch.Event) {
		if lease, ok := e.Object.(*coordinationv1.Lease); ok {
			member := lease.Name[min(len(groupName)+1, len(lease.Name)):]
			var handled sharding.Versions
			_ = json.Unmarshal([]byte(lease.Annotations[lbv1alpha1.AnnotationHandled]), &handled) // missing at first
			r.handled[member] = len(handled) == 2
			if holder := ptr.Deref(lease.Spec.HolderIdentity, ""); holder != holders[member] {
				holders[member] = holder
				r.leases[member] = recording.Now()
			}
		}
	})
	follow(&lbv1alpha1.VirtualNodeSliceList{}, func(e watch.Event) {
		if o, ok := e.Object.(*lbv1alpha1.VirtualNodeSlice); ok {
			r.seeSlice(o, e.Type == watch.Deleted)
		}
	})
}

func (r *shardedRig) seeSlice(o *lbv1alpha1.VirtualNodeSlice, deleted bool) {
	now := recording.Now()
	s, err := wire.Slice(o)
	if err != nil {
		r.b.Error(err)
		return
	}
	if deleted {
		delete(r.slices, s.Member)
		return
	}
	before := r.slices[s.Member]
	r.slices[s.Member] = s
	if s.Status.Leaving && r.leaving[s.Member] == 0 {
		r.leaving[s.Member] = now
	}
	known := make(map[sharding.Epoch]bool)
	for _, d := range before.Draining {
		known[d.Epoch] = true
	}
	for _, d := range s.Draining {
		if !known[d.Epoch] {
			r.draining = append(r.draining, seen{now, d.VNs})
		}
	}
}

// join starts a member and returns its process.
func (r *shardedRig) join(c memberConfig) *rigMember {
	r.b.Helper()
	c.Kubeconfig = r.cp.Kubeconfig()
	c.Group = groupName
	c.Socket = r.socket
	text, err := json.Marshal(c)
	if err != nil {
		r.b.Fatal(err)
	}
	m := &rigMember{}
	r.note(func() { r.members[c.Name] = m })
	m.process = r.launch(c.Name, memberEnv+"="+string(text))
	return m
}

// quiet waits until the Virtual Nodes are evenly assigned to so many members, and none moves.
func (r *shardedRig) quiet(members int) {
	r.b.Helper()
	r.until(fmt.Sprintf("%d members have their share", members), func() bool { return r.isQuiet(members) })
}

func (r *shardedRig) isQuiet(members int) bool {
	owned := 0
	working := 0
	for _, s := range r.slices {
		if n := s.Owned.Len(); n > 0 {
			owned += n
			working++
		}
		if s.Moving() > 0 || s.Status.Settled < s.Epoch || s.Status.Session != s.Session {
			return false
		}
	}
	return owned == r.v && working == members && len(r.slices) == members
}

// usageOf returns the resource usage of a member.
func (r *shardedRig) usageOf(name string) usage {
	r.b.Helper()
	var conn net.Conn
	r.until(name+" is connected", func() bool {
		conn = r.members[name].conn
		return conn != nil
	})
	r.note(func() { delete(r.usages, name) })
	if _, err := conn.Write([]byte("usage\n")); err != nil {
		r.b.Fatal(err)
	}
	r.until(name+" has told what it uses", func() bool { return r.usages[name] != nil })
	return *r.usages[name]
}

// populate creates labelled Parents, each with its Child if children is set.
func (r *shardedRig) populate(parents int, children bool) {
	r.b.Helper()
	inParallel(r.b, parents, func(i int) error {
		name := parentName(i)
		vn := r.virtualNodeOf(name)
		labels := map[string]string{
			sharding.LabelVirtualNode: vn.LabelValue(), sharding.LabelBucket: fmt.Sprint(r.buckets.Of(vn)),
		}
		meta := metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: labels}
		p := &v1alpha1.Parent{ObjectMeta: meta, Spec: v1alpha1.ParentSpec{Value: "v"}}
		if err := r.client.Create(context.Background(), p); err != nil || !children {
			return err
		}
		meta.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(p, v1alpha1.GroupVersion.WithKind("Parent"))}
		return r.client.Create(context.Background(), &v1alpha1.Child{ObjectMeta: meta, Spec: v1alpha1.ChildSpec{Value: "v"}})
	})
	r.parents = parents
	for i := range parents {
		n := 1
		if children {
			n = 2
		}
		r.objects[r.virtualNodeOf(parentName(i))] += n
	}
}

func parentName(i int) string { return fmt.Sprintf("parent-%05d", i) }

func (r *shardedRig) virtualNodeOf(parent string) sharding.VirtualNode {
	ref := sharding.ObjectRef{Group: v1alpha1.GroupVersion.Group, Kind: "Parent", Namespace: namespace, Name: parent}
	return sharding.VirtualNodeOf(ref.Key(), r.v)
}

// gate opens or closes the gate.
func (r *shardedRig) gate(open bool) {
	r.b.Helper()
	gate := &v1alpha1.Gate{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: v1alpha1.GateName}}
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"open":%t}}`, open))
	if err := r.client.Patch(context.Background(), gate, patch); err != nil {
		r.b.Fatal(err)
	}
}

// plainList lists the objects of vns with client-go, and returns the duration.
func (r *shardedRig) plainList(vns sharding.Set) time.Duration {
	r.b.Helper()
	s, _ := r.buckets.Selector(vns)
	selector := metav1.FormatLabelSelector(&metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: s.Label, Operator: metav1.LabelSelectorOpIn, Values: s.Values},
	}})
	config := r.cp.Config()
	config.QPS = -1
	config.APIPath = "/apis"
	config.GroupVersion = &v1alpha1.GroupVersion
	scheme := r.client.Scheme()
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	rc, err := rest.RESTClientFor(config)
	if err != nil {
		r.b.Fatal(err)
	}
	// Connect before the measurement, as a member's connection is also open.
	if err := rc.Get().Resource("gates").Do(context.Background()).Error(); err != nil {
		r.b.Fatal(err)
	}
	want := 0
	for vn := range vns.All() {
		want += r.objects[vn]
	}
	start := time.Now()
	var parents v1alpha1.ParentList
	var children v1alpha1.ChildList
	for resource, list := range map[string]kruntime.Object{"parents": &parents, "children": &children} {
		err := rc.Get().Resource(resource).VersionedParams(&metav1.ListOptions{LabelSelector: selector}, metav1.ParameterCodec).
			Do(context.Background()).Into(list)
		if err != nil {
			r.b.Fatal(err)
		}
	}
	took := time.Since(start)
	if n := len(parents.Items) + len(children.Items); n != want {
		r.b.Fatalf("listed %d objects, want %d", n, want)
	}
	return took
}
