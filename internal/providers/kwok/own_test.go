package kwok

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/rest"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// A Node that others have created may have the name of a machine.
func TestNodesOfOthersAreNotChanged(t *testing.T) {
	o := options(t, 8)
	nodes := o.Clusters["east"].CoreV1().Nodes()
	foreign, err := nodes.Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "small-taken"}}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nodes.Delete(context.Background(), foreign.Name, metav1.DeleteOptions{}) })
	p, events := run(t, o)
	r := request(p, foreign.Name)
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Launched, r.ID)
	if err := p.Terminate(t.Context(), r.Ref); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Terminated, r.ID)
	if n, err := nodes.Get(t.Context(), foreign.Name, metav1.GetOptions{}); err != nil || n.UID != foreign.UID {
		t.Errorf("the foreign node is %v, %v", n.GetUID(), err)
	}
}

// A Node that others have replaced no longer belongs to the machine.
func TestReplacedNodesAreNotDeleted(t *testing.T) {
	o := options(t, 8)
	nodes := o.Clusters["east"].CoreV1().Nodes()
	p, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	c := p.clusters["east"]
	r := request(p, "small-replaced")
	m := p.newMachine(r)
	if err := p.register(t.Context(), c, m, r); err != nil {
		t.Fatal(err)
	}
	if err := nodes.Delete(t.Context(), r.ID, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	foreign, err := nodes.Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: r.ID}}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nodes.Delete(context.Background(), foreign.Name, metav1.DeleteOptions{}) })
	if err := p.terminate(t.Context(), c, m); !apierrors.IsConflict(err) {
		t.Errorf("the first attempt ended with %v, want a conflict", err)
	}
	if err := p.terminate(t.Context(), c, m); err != nil {
		t.Error(err)
	}
	if n, err := nodes.Get(t.Context(), r.ID, metav1.GetOptions{}); err != nil || n.UID != foreign.UID {
		t.Errorf("the foreign node is %v, %v", n.GetUID(), err)
	}
}

// Labels in one cluster must not affect machines of another one.
func TestLabelsAffectOnlyTheirCluster(t *testing.T) {
	copied := labelledNode("small-copied", "small-copied", "kwok://east/small-copied")
	west := fake.NewClientset(copied)
	// A watch of the API in memory does not report earlier changes.
	watched := make(chan struct{})
	var once sync.Once
	west.PrependWatchReactor("nodes", func(action clienttesting.Action) (bool, watch.Interface, error) {
		w, err := west.Tracker().Watch(action.GetResource(), action.GetNamespace(), action.(clienttesting.WatchActionImpl).ListOptions)
		once.Do(func() { close(watched) })
		return true, w, err
	})
	o := Options{OfferingsFile: options(t, 8).OfferingsFile, Seed: 1, Clock: options(t, 8).Clock, Log: options(t, 8).Log,
		Clusters: map[string]kubernetes.Interface{"east": client(t), "west": west}}
	p, events := run(t, o)
	r := request(p, copied.Name)
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	nodeOf(t, o.Clusters["east"], r.ID)
	select {
	case <-watched:
	case <-time.After(patience):
		t.Fatal("the provider does not watch the nodes of west")
	}
	if err := west.CoreV1().Nodes().Delete(t.Context(), copied.Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if e := events.Next(provider.Terminated, r.ID); e.Cluster != "west" {
		t.Fatalf("east's machine was ended: %+v", e)
	}
	if list, err := p.List(t.Context(), "east"); err != nil || len(list) != 1 || list[0].Cluster != "east" {
		t.Errorf("east has %v, %v", list, err)
	}
	if err := p.Terminate(t.Context(), r.Ref); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Terminated, r.ID)
}

// After a restart, machines are known only once all Nodes were handled. Listing them earlier would make them count as lost.
func TestListFailsUntilAllNodesAreHandled(t *testing.T) {
	o := options(t, 8)
	o.Clusters = map[string]kubernetes.Interface{"east": fake.NewClientset(labelledNode("small-known", "small-known", "kwok://east/small-known"))}
	p, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	c := p.clusters["east"]
	p.mu.Lock() // the handler waits for it
	c.factory.Start(t.Context().Done())
	t.Cleanup(c.factory.Shutdown)
	c.factory.WaitForCacheSync(t.Context().Done())
	if c.synced() {
		t.Error("synced before the handler has seen the node")
	}
	p.mu.Unlock()
	cache.WaitForCacheSync(t.Context().Done(), c.synced)
	if list, err := p.List(t.Context(), "east"); err != nil || len(list) != 1 {
		t.Errorf("listed %v, %v, want the known machine", list, err)
	}
}

// An API server that does not respond does not delay other clusters.
func TestEachClusterHasItsOwnWorkers(t *testing.T) {
	released := make(chan struct{})
	made := make(chan struct{})
	east := fake.NewClientset()
	west := fake.NewClientset()
	east.PrependReactor("create", "nodes", func(clienttesting.Action) (bool, runtime.Object, error) {
		<-released
		return false, nil, nil
	})
	west.PrependReactor("create", "nodes", func(clienttesting.Action) (bool, runtime.Object, error) {
		close(made)
		return false, nil, nil
	})
	o := Options{Clusters: map[string]kubernetes.Interface{"east": east, "west": west}, Seed: 1, Clock: clock.RealClock{},
		Log:           logr.Discard(),
		OfferingsFile: write(t, filepath.Join(t.TempDir(), "offerings.yaml"), fmt.Sprintf(smallStock, 100))}
	p, _ := run(t, o)
	t.Cleanup(func() { close(released) })
	cache.WaitForCacheSync(t.Context().Done(), p.clusters["east"].synced, p.clusters["west"].synced)
	for i := range 2 * workers {
		if err := p.Launch(t.Context(), request(p, fmt.Sprintf("small-east-%d", i))); err != nil {
			t.Fatal(err)
		}
	}
	r := request(p, "small-west")
	r.Cluster = "west"
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	select {
	case <-made:
	case <-time.After(patience):
		t.Error("west gets no node while east's API server does not answer")
	}
}

// An API server that accepts calls and never responds blocks no worker forever.
func TestCallsHaveATimeout(t *testing.T) {
	gone := make(chan struct{})
	deaf := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-r.Context().Done():
		case <-gone:
		}
	}))
	t.Cleanup(deaf.Close)
	t.Cleanup(func() { close(gone) })
	c, err := kubernetes.NewForConfig(&rest.Config{Host: deaf.URL})
	if err != nil {
		t.Fatal(err)
	}
	o := options(t, 8)
	o.Clusters = map[string]kubernetes.Interface{"east": c}
	o.CallTimeout = 10 * time.Millisecond
	p, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	r := request(p, "small-deaf")
	m := p.newMachine(r)
	if err := p.register(t.Context(), p.clusters["east"], m, r); err == nil {
		t.Error("registered without an answer")
	}
	if err := p.terminate(t.Context(), p.clusters["east"], m); err == nil {
		t.Error("terminated without an answer")
	}
}

// If an admission policy rejects a Node, this is logged, and its creation is retried.
func TestARejectedNodeIsRetried(t *testing.T) {
	c := fake.NewClientset()
	refusal := apierrors.NewForbidden(corev1.Resource("nodes"), "small-refused", errors.New("denied by a policy"))
	refusals := 2
	accepted := make(chan struct{})
	c.PrependReactor("create", "nodes", func(clienttesting.Action) (bool, runtime.Object, error) {
		if refusals == 0 {
			close(accepted)
			return false, nil, nil
		}
		refusals--
		return true, nil, refusal
	})
	o := options(t, 8)
	o.Clusters = map[string]kubernetes.Interface{"east": c}
	logged := make(chan string, 100)
	o.Log = funcr.New(func(_, args string) { logged <- args }, funcr.Options{})
	p, events := run(t, o)
	r := request(p, "small-refused")
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Launched, r.ID)
	for range 2 {
		select {
		case line := <-logged:
			if !strings.Contains(line, "small-refused") || !strings.Contains(line, "denied by a policy") {
				t.Errorf("logged %s, want the node and the policy's message", line)
			}
		case <-time.After(patience):
			t.Fatal("the refusal is not logged")
		}
	}
	select {
	case <-accepted:
	case <-time.After(patience):
		t.Fatal("the node is not tried again")
	}
}
