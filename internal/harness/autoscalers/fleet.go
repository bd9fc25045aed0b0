// Package autoscalers starts replicas of the autoscaler for tests and benchmarks, with a control plane and a simulated cloud. Each replica is a
// process of the test binary: see Main. Start reading at Start for shards, and at StartWithStandby for a leader with standbys.
package autoscalers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/certificates"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/objectstore"
	"github.com/drover-sh/drover/internal/harness/process"
	"github.com/drover-sh/drover/internal/protocol/mtls"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/coordinator"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

const (
	namespace    = "fleet-system"
	groupName    = "drover-autoscaler"
	virtualNodes = 100
	// LeaseDuration of the group's members.
	LeaseDuration = 6 * time.Second
	// waitTimeout is much longer than any condition needs.
	waitTimeout = 2 * time.Minute
)

// Fleet has the replicas and what they depend on.
type Fleet struct {
	Cloud *Cloud
	// State is the URL of the state that the replicas share.
	State    string
	Replicas []*Replica

	t        testing.TB
	clusters int
	dir      string
	cp       *controlplane.ControlPlane
	client   client.Client
	group    *process.Group
}

// startCommon starts the control plane and the cloud.
func startCommon(t testing.TB, clusters int) *Fleet {
	t.Helper()
	f := &Fleet{t: t, clusters: clusters}
	var err error
	if f.dir, err = os.MkdirTemp("", "drover-replicas-"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("logs are kept in %s", f.dir)
			return
		}
		_ = os.RemoveAll(f.dir)
	})
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		t.Fatal(err)
	}
	f.cp, err = controlplane.Start(t.Context(), controlplane.Options{Dir: f.path("control-plane"),
		CRDPaths: []string{filepath.Join(root, "manifests", "chart", "crd")}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.cp.Stop(); err != nil {
			t.Error(err)
		}
	})
	if f.client, err = client.New(f.cp.Config(), client.Options{Scheme: coordinator.Scheme()}); err != nil {
		t.Fatal(err)
	}
	if f.group, err = process.NewGroup(f.path("programs")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.group.Stop(10 * time.Second) })
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	if f.Cloud, err = startCloud(ctx); err != nil {
		t.Fatal(err)
	}
	f.writeCertificates()
	f.must(f.client.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}))
	return f
}

func (f *Fleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// Start starts the coordinator, a WatchGroup and object storage, until the test ends. StartReplica starts the shards. clusters is the number
// of clusters that they serve.
func Start(t testing.TB, clusters int) *Fleet {
	t.Helper()
	state := objectstore.Bucket(t)
	f := startCommon(t, clusters)
	f.State = state
	d := func(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }
	f.must(f.client.Create(t.Context(), &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: groupName},
		Spec: lbv1alpha1.WatchGroupSpec{VirtualNodes: virtualNodes, NewcomerGrace: d(time.Second),
			Lease: lbv1alpha1.LeaseParameters{LeaseDuration: d(LeaseDuration), RenewDeadline: d(LeaseDuration / 2),
				RetryPeriod: d(500 * time.Millisecond), RequestTimeout: d(2 * time.Second)}}}))
	f.write("coordinator.yaml", `apiVersion: config.drover.sh/v1alpha1
kind: CoordinatorConfiguration
metricsBindAddress: "0"
healthProbeBindAddress: "0"
webhook: {enabled: false}
backfill: {enabled: false}
`)
	if _, err := f.group.Start(f.command("coordinator", "coordinator", f.path("coordinator.yaml"), f.cp.Kubeconfig())); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *Fleet) writeCertificates() {
	f.t.Helper()
	now := time.Now()
	authority, err := certificates.NewAuthority(now)
	if err != nil {
		f.t.Fatal(err)
	}
	f.write("ca.crt", string(authority.CertPEM))
	requests := map[string]certificates.Request{"autoscaler": certificates.ForAutoscaler(namespace)}
	for i := range f.clusters {
		id := ClusterID(i)
		if requests[id], err = certificates.ForManager(id); err != nil {
			f.t.Fatal(err)
		}
	}
	for name, request := range requests {
		secret, err := authority.Issue(request, namespace, now, time.Hour)
		if err != nil {
			f.t.Fatal(err)
		}
		f.write(name+".crt", string(secret.Data[corev1.TLSCertKey]))
		f.write(name+".key", string(secret.Data[corev1.TLSPrivateKeyKey]))
	}
}

// Balanced returns an error unless all replicas own about the same number of Virtual Nodes.
func (f *Fleet) Balanced(ctx context.Context) error {
	var g lbv1alpha1.WatchGroup
	if err := f.client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: groupName}, &g); err != nil {
		return err
	}
	if s := g.Status; int(s.Members) != len(f.Replicas) || s.Owned != virtualNodes || s.Moving != 0 || s.Unowned != 0 {
		return fmt.Errorf("members %d, owned %d, moving %d, unowned %d", s.Members, s.Owned, s.Moving, s.Unowned)
	}
	owned, err := f.owned(ctx)
	for name, n := range owned {
		if n < virtualNodes/len(f.Replicas)-1 || n > virtualNodes/len(f.Replicas)+2 {
			return fmt.Errorf("%s has %d of %d Virtual Nodes", name, n, virtualNodes)
		}
	}
	return err
}

// owned returns the number of Virtual Nodes of each member.
func (f *Fleet) owned(ctx context.Context) (map[string]int, error) {
	sets, err := f.sets(ctx)
	owned := map[string]int{}
	for name, set := range sets {
		owned[name] = set.Len()
	}
	return owned, err
}

func (f *Fleet) sets(ctx context.Context) (map[string]sharding.Set, error) {
	var list lbv1alpha1.VirtualNodeSliceList
	if err := f.client.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, err
	}
	sets := map[string]sharding.Set{}
	for i := range list.Items {
		s, err := wire.Slice(&list.Items[i])
		if err != nil {
			return nil, err
		}
		sets[s.Member] = s.Owned
	}
	return sets, nil
}

// Clusters returns the number of clusters of each replica, in the order of f.Replicas.
func (f *Fleet) Clusters() []int {
	f.t.Helper()
	sets, err := f.sets(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	counts := make([]int, len(f.Replicas))
	for i, r := range f.Replicas {
		for c := range f.clusters {
			if sets[r.Name].Has(sharding.VirtualNodeOf(ClusterID(c), virtualNodes)) {
				counts[i]++
			}
		}
	}
	return counts
}

// ClusterID returns the id of cluster i, which begins at 0.
func ClusterID(i int) string { return fmt.Sprintf("cluster-%d", i) }

// waitForTakeover waits until other replicas own the Virtual Nodes of r.
func (f *Fleet) waitForTakeover(r *Replica) {
	f.t.Helper()
	f.Eventually("others take over from "+r.Name, func(ctx context.Context) error {
		owned, err := f.owned(ctx)
		if err == nil && owned[r.Name] > 0 {
			err = fmt.Errorf("it has %d Virtual Nodes", owned[r.Name])
		}
		return err
	})
}

// Dial connects to a replica with the certificate of a cluster.
func (f *Fleet) Dial(cluster string, r *Replica) *grpc.ClientConn {
	f.t.Helper()
	creds, err := mtls.ClientCredentials(configv1alpha1.ClientTLS{CAFile: f.path("ca.crt"), CertFile: f.path(cluster + ".crt"),
		KeyFile: f.path(cluster + ".key"), ServerName: "drover-autoscaler." + namespace + ".svc"})
	if err != nil {
		f.t.Fatal(err)
	}
	conn, err := grpc.NewClient(r.Address, grpc.WithTransportCredentials(creds), grpc.WithConnectParams(grpc.ConnectParams{
		Backoff: backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, MaxDelay: time.Second}, MinConnectTimeout: time.Second}))
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// Stop stops all replicas.
func (f *Fleet) Stop() {
	f.t.Helper()
	if err := f.group.StopProcesses(waitTimeout); err != nil {
		f.t.Error(err)
	}
}
