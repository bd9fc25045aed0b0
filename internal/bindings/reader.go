package bindings

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/bindings/ledger"
)

// readTimeout ends a read that hangs, because the next one of its node waits for it.
const readTimeout = 5 * time.Second

// A nodeReader reads nodes and their pods from the API server, with at most one read at a time for each node.
//
// Callers share the next read, and not the running one as with singleflight. The running one may have a pod that was gone before the
// caller's binding was sent.
type nodeReader struct {
	live  corev1client.CoreV1Interface
	clock clock.PassiveClock

	mu sync.Mutex
	// next has a key for each node for which serve runs. The value is the read that has not started yet, or nil if no caller waits for one.
	next map[string]*sharedRead
}

// A sharedRead has its results when done is closed.
type sharedRead struct {
	done    chan struct{}
	node    *corev1.Node
	reading ledger.Reading
	err     error
}

// read returns a node and its pods, as the API server has had them after the call began. The caller must not change them.
func (r *nodeReader) read(ctx context.Context, name string) (*corev1.Node, ledger.Reading, error) {
	shared := r.join(ctx, name)
	select {
	case <-shared.done:
		return shared.node, shared.reading, shared.err
	case <-ctx.Done():
		return nil, ledger.Reading{}, fmt.Errorf("waiting for node %s and its pods: %w", name, ctx.Err())
	}
}

func (r *nodeReader) join(ctx context.Context, name string) *sharedRead {
	r.mu.Lock()
	defer r.mu.Unlock()
	shared, isServed := r.next[name]
	if shared == nil {
		shared = &sharedRead{done: make(chan struct{})}
		r.next[name] = shared
	}
	if !isServed {
		go r.serve(context.WithoutCancel(ctx), name) // other callers may have more time
	}
	return shared
}

// serve reads a node until no caller waits.
func (r *nodeReader) serve(ctx context.Context, name string) {
	for shared := r.takeNext(name); shared != nil; shared = r.takeNext(name) {
		shared.node, shared.reading, shared.err = r.fetch(ctx, name)
		close(shared.done)
	}
}

func (r *nodeReader) takeNext(name string) *sharedRead {
	r.mu.Lock()
	defer r.mu.Unlock()
	shared := r.next[name]
	if shared == nil {
		delete(r.next, name)
	} else {
		r.next[name] = nil
	}
	return shared
}

func (r *nodeReader) fetch(ctx context.Context, name string) (*corev1.Node, ledger.Reading, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	start := r.clock.Now()
	var node *corev1.Node
	var pods *corev1.PodList
	var reads errgroup.Group
	reads.Go(func() (err error) {
		node, err = r.live.Nodes().Get(ctx, name, metav1.GetOptions{})
		return err
	})
	reads.Go(func() (err error) {
		selector := "spec.nodeName=" + name + ",status.phase!=Succeeded,status.phase!=Failed"
		pods, err = r.live.Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: selector})
		return err
	})
	if err := reads.Wait(); err != nil {
		return nil, ledger.Reading{}, fmt.Errorf("reading node %s and its pods: %w", name, err)
	}
	return node, ledger.Reading{Start: start, Pods: pods.Items}, nil
}
