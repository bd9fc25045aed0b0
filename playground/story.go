package playground

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kubectl"
)

// Story shows one capability.
type Story struct {
	// Name is the name on the command line. The story's namespace is "story-" and this name.
	Name string
	// Title describes the story in one line.
	Title string
	// Kueue: the story needs the Kueue manager.
	Kueue bool
	// NotInDemo leaves the story out of the demo, to keep that short. The command run plays it.
	NotInDemo bool
	// Play plays the story. After a step has failed, the following steps do nothing.
	Play func(s *StoryRun)
}

// StoryRun carries out the steps of a story.
type StoryRun struct {
	ctx       context.Context
	p         *Playground
	clusters  []*Playground // of the next steps; none: p
	namespace string
	begin     time.Time
	err       error

	seen                  map[types.UID]bool
	pods, requests, nodes int // total numbers, without pods of DaemonSets
	largest               rollUp

	applied []string                      // files whose objects are deleted at the end
	atEnd   []func(context.Context) error // called before that, the last one first
}

// play plays the story and deletes its objects.
func (story Story) play(ctx context.Context, p *Playground) error {
	s := &StoryRun{ctx: ctx, p: p, namespace: "story-" + story.Name, begin: time.Now(), seen: map[types.UID]bool{}}
	p.Console.Line("\n%s  %s", story.Name, story.Title)
	s.try(func() error {
		// The namespace may still exist if the story has just been played.
		if _, err := p.kubectl(ctx, "wait", "--for=delete", "namespace", s.namespace, "--timeout="+stepTimeout.String()); err != nil {
			return err
		}
		return p.client.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.namespace}})
	})
	story.Play(s)
	s.In()
	s.cleanUp()
	if s.err == nil {
		p.Console.Line("  ok in %.1fs: %d pods, %d requests, at most %d roll-up rows (%d bytes), %d nodes launched", time.Since(s.begin).Seconds(),
			s.pods, s.requests, s.largest.rows, s.largest.bytes, s.nodes)
	}
	return s.err
}

// try calls do, unless a step has failed.
func (s *StoryRun) try(do func() error) {
	if s.err == nil {
		s.err = do()
	}
}

// In selects the clusters of the next steps. In() selects the playground's own.
func (s *StoryRun) In(clusters ...*Playground) { s.clusters = clusters }

// each calls do for the clusters of the next steps until a call fails. prompt names the cluster if the story has several.
func (s *StoryRun) each(do func(p *Playground, prompt string) error) {
	if len(s.clusters) == 0 {
		s.try(func() error { return do(s.p, "") })
	}
	for _, p := range s.clusters {
		s.try(func() error { return do(p, p.cluster) })
	}
}

// Step shows that a step has succeeded.
func (s *StoryRun) Step(format string, args ...any) {
	if s.err == nil {
		s.p.Console.Line("    %+6.1fs  %s", time.Since(s.begin).Seconds(), fmt.Sprintf(format, args...))
	}
}

// read returns a snapshot, or nil on error, and counts new objects.
func (s *StoryRun) read() *Snapshot {
	w := &Snapshot{}
	s.each(func(p *Playground, _ string) error { return p.read(s.ctx, s.namespace, w) })
	if s.err != nil {
		return nil
	}
	count := func(uid types.UID, n *int) {
		if !s.seen[uid] {
			s.seen[uid] = true
			*n++
		}
	}
	for i := range w.Pods {
		count(w.Pods[i].UID, &s.pods)
	}
	for i := range w.Requests {
		count(w.Requests[i].UID, &s.requests)
	}
	for i := range w.Nodes {
		count(w.Nodes[i].UID, &s.nodes)
	}
	s.largest = rollUp{rows: max(s.largest.rows, w.RollUp.rows), bytes: max(s.largest.bytes, w.RollUp.bytes)}
	return w
}

// Await waits until the condition holds, and returns the snapshot for which it does.
func (s *StoryRun) Await(expected string, condition func(w *Snapshot) bool) *Snapshot {
	for begin := time.Now(); s.err == nil; {
		w := s.read()
		if w == nil {
			break
		}
		if condition(w) {
			return w
		}
		s.p.Console.Status("    %+6.1fs  waiting for: %s (now: %s)", time.Since(s.begin).Seconds(), expected, w)
		if time.Since(begin) > stepTimeout {
			s.err = fmt.Errorf("expected within %s: %s; seen: %s", stepTimeout, expected, w)
			break
		}
		select {
		case <-time.After(500 * time.Millisecond):
		case <-s.ctx.Done():
			s.err = context.Cause(s.ctx)
		}
	}
	return &Snapshot{}
}

// AwaitNodes waits until there are exactly n launched nodes, all Ready, and no upcoming ones.
func (s *StoryRun) AwaitNodes(n int) *Snapshot {
	return s.Await(fmt.Sprintf("%d nodes", n), func(w *Snapshot) bool { return len(w.Nodes) == n && w.Ready() == n && w.launches() == 0 })
}

// AwaitRunning waits until exactly n pods run.
func (s *StoryRun) AwaitRunning(n int) *Snapshot {
	return s.Await(fmt.Sprintf("%d running pods", n), func(w *Snapshot) bool { return w.Running() == n })
}

// SetRacks changes the stock of GPU nodes in the racks, and waits until AvailableCapacity shows it.
func (s *StoryRun) SetRacks(stock ...int32) {
	s.try(func() error { return s.p.provider.setRacks(stock...) })
	var sum, free int32
	for _, n := range stock {
		sum += n
	}
	s.Await("the new stock", func(w *Snapshot) bool {
		free = sum - int32(len(w.Nodes))
		return slices.ContainsFunc(w.Available, func(a fleetv1alpha1.AvailableCapacity) bool {
			return a.Name == "gpu-h100" && a.Spec.AvailableCount == free
		})
	})
}

// Kubectl runs kubectl in the repository, in the story's namespace, and shows the command and the first rows of its output.
func (s *StoryRun) Kubectl(args ...string) {
	args = append(args, "-n", s.namespace)
	s.each(func(p *Playground, prompt string) error {
		out, err := p.kubectl(s.ctx, args...)
		if err == nil {
			p.Console.Output(prompt, "kubectl "+strings.Join(args, " "), out, tableRows)
		}
		return err
	})
}

// Drover runs the plugin `kubectl drover`.
func (s *StoryRun) Drover(args ...string) {
	args = append(args, "-n", s.namespace)
	s.each(func(p *Playground, prompt string) error {
		var out bytes.Buffer
		command := kubectl.Command()
		command.SetArgs(append(slices.Clip(args), "--kubeconfig="+p.Kubeconfig))
		command.SetOut(&out)
		err := command.ExecuteContext(s.ctx)
		if err == nil {
			p.Console.Output(prompt, "kubectl drover "+strings.Join(args, " "), out.String(), 100)
		}
		return err
	})
}

// Apply applies a file or folder of the repository. Its objects are deleted at the end of the story.
func (s *StoryRun) Apply(path string) {
	s.applied = append(s.applied, path)
	s.Kubectl("apply", "-f", path)
}

// Delete deletes the objects of a file, and waits until the story's pods and requests and all launched nodes are gone.
func (s *StoryRun) Delete(path string) {
	s.Kubectl("delete", "--wait=false", "-f", path)
	s.AwaitNothing()
}

// AwaitNothing waits until the story's pods and requests and all launched nodes are gone.
func (s *StoryRun) AwaitNothing() {
	s.Await("no pod, no request, no node", func(w *Snapshot) bool { return len(w.Pods)+len(w.Requests)+len(w.Nodes)+w.launches() == 0 })
	s.Step("no pod, no request, no node")
}

// cleanUp stops the story's processes. After a success it also deletes its objects, as the next story needs an empty cluster.
func (s *StoryRun) cleanUp() {
	ctx, cancel := context.WithTimeoutCause(context.WithoutCancel(s.ctx), stepTimeout, fmt.Errorf("cleaning up: %s have passed", stepTimeout))
	defer cancel()
	for _, end := range slices.Backward(s.atEnd) {
		s.err = errors.Join(s.err, end(ctx))
	}
	for _, path := range slices.Backward(s.applied) {
		s.try(func() error {
			_, err := s.p.kubectl(s.ctx, "delete", "--ignore-not-found", "--timeout="+stepTimeout.String(), "-f", path, "-n", s.namespace)
			return err
		})
	}
	s.Await("the story's nodes are gone", func(w *Snapshot) bool { return len(w.Nodes)+w.launches()+len(w.Requests) == 0 })
	s.try(func() error {
		// Force deletion: no kubelet confirms the end of a pod whose node is gone, and the namespace would stay.
		return s.p.client.DeleteAllOf(s.ctx, &corev1.Pod{}, client.InNamespace(s.namespace), client.GracePeriodSeconds(0))
	})
	s.try(func() error {
		return s.p.client.Delete(s.ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.namespace}})
	})
	s.try(func() error { return s.p.provider.setRacks() })
}
