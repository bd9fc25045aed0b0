package bindings

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
)

// slowLists is a client whose lists of pods wait for their answers.
type slowLists struct {
	corev1client.CoreV1Interface
	started atomic.Int32
	answers chan []corev1.Pod
}

func slowDown(r *rig) *slowLists {
	s := &slowLists{CoreV1Interface: r.live.CoreV1(), answers: make(chan []corev1.Pod)}
	r.arbiter.reader.live = s
	return s
}

func (s *slowLists) Pods(string) corev1client.PodInterface { return slowPods{lists: s} }

type slowPods struct {
	corev1client.PodInterface
	lists *slowLists
}

func (p slowPods) List(ctx context.Context, _ metav1.ListOptions) (*corev1.PodList, error) {
	p.lists.started.Add(1)
	select {
	case pods := <-p.lists.answers:
		return &corev1.PodList{Items: pods}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s *slowLists) answer(pods ...corev1.Pod) {
	synctest.Wait()
	s.answers <- pods
	synctest.Wait()
}

func TestBindingsShareAReadThatStartsAfterThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		running := podOf("running", "4").Node("a").Obj()
		first := podOf("first", "1").Obj()
		all := objects(nodeOf("4"), running, first)
		var later []*corev1.Pod
		for i := range 100 {
			later = append(later, podOf(fmt.Sprint(i), "1").Obj())
			all = append(all, later[i])
		}
		r := newRig(t, all, all)
		lists := slowDown(r)
		go r.expect(first, false)
		synctest.Wait()

		// The running pod ends now. Neither the cache nor the first read shows that.
		var allowed atomic.Int32
		for _, pod := range later {
			go func() {
				if r.allows(reviewOf(pod, false)) {
					allowed.Add(1)
				}
			}()
		}
		lists.answer(*running)
		lists.answer()
		if allowed.Load() != 4 || lists.started.Load() != 2 {
			t.Fatalf("allowed %d bindings with %d reads, want 4 with 2", allowed.Load(), lists.started.Load())
		}
		if left := r.arbiter.reader.next; len(left) > 0 {
			t.Errorf("the reader keeps %v", left)
		}
	})
}

func TestAReadOutlivesItsFirstCallerButDoesNotHangForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil, objects(nodeOf("4")))
		lists := slowDown(r)
		reader := r.arbiter.reader
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, _, err := reader.read(ended, "a"); !errors.Is(err, context.Canceled) {
			t.Errorf("a caller that has given up: got %v", err)
		}
		lists.answer() // the read still waits for it
		if _, _, err := reader.read(t.Context(), "a"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a read without an answer: got %v", err)
		}
	})
}
