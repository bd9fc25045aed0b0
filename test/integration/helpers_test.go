package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/polling"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
)

// waitTimeout limits each wait.
const waitTimeout = 2 * time.Minute

// poller pauses longer after a slow check, so that its own requests do not keep the API server busy.
var poller = polling.Poller{Interval: 100 * time.Millisecond, MaxPause: 2 * time.Second, Timeout: waitTimeout}

// cleanupContext is for cleanups, which run after the test's own context has ended.
func cleanupContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), waitTimeout)
}

// eventually polls until check returns true. state describes what was found, for the error message.
func eventually(t *testing.T, what string, check func(context.Context) (done bool, state string)) {
	t.Helper()
	withDump := poller
	withDump.Dump = dump
	withDump.Until(t, what, func(ctx context.Context) error { return polling.Expect(check(ctx)) })
}

// poll calls check until it returns true. If ctx ends first, it returns the last state.
func poll(ctx context.Context, check func(context.Context) (bool, string)) (state string, ok bool) {
	if err := poller.Poll(ctx, func(ctx context.Context) error { return polling.Expect(check(ctx)) }); err != nil {
		return err.Error(), false
	}
	return "", true
}

// list reads objects and returns an error as text.
func list(ctx context.Context, into client.ObjectList, opts ...client.ListOption) string {
	if err := env.client.List(ctx, into, opts...); err != nil {
		return err.Error()
	}
	return ""
}

// dump returns a summary of the cluster and the last lines of each log.
func dump() string {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	var b strings.Builder

	var pods corev1.PodList
	fmt.Fprintf(&b, "pods: %s", list(ctx, &pods))
	for _, line := range tally(pods.Items, func(p corev1.Pod) string {
		state := string(p.Status.Phase)
		switch {
		case p.DeletionTimestamp != nil:
			state = "Terminating"
		case p.Spec.NodeName == "":
			state = "Unbound"
		}
		message := ""
		for _, c := range p.Status.Conditions {
			if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
				message = c.Message
			}
		}
		return fmt.Sprintf("%s %s %s", p.Namespace, state, message)
	}) {
		fmt.Fprintf(&b, "\n  %s", line)
	}
	var nodes corev1.NodeList
	fmt.Fprintf(&b, "\nnodes: %s", list(ctx, &nodes))
	for _, line := range tally(nodes.Items, func(n corev1.Node) string {
		return fmt.Sprintf("%s managed=%t ready=%t unschedulable=%t", n.Labels[corev1.LabelInstanceTypeStable],
			n.Labels[fleetv1alpha1.LabelMachine] != "", nodeReady(&n), n.Spec.Unschedulable)
	}) {
		fmt.Fprintf(&b, "\n  %s", line)
	}
	var requests fleetv1alpha1.CapacityRequestList
	fmt.Fprintf(&b, "\ncapacity requests: %s", list(ctx, &requests))
	for _, line := range tally(requests.Items, func(r fleetv1alpha1.CapacityRequest) string {
		return r.Namespace + " " + string(r.Status.Phase)
	}) {
		fmt.Fprintf(&b, "\n  %s", line)
	}
	var upcoming fleetv1alpha1.UpcomingNodeList
	fmt.Fprintf(&b, "\nupcoming nodes: %s", list(ctx, &upcoming))
	for _, line := range tally(upcoming.Items, func(u fleetv1alpha1.UpcomingNode) string {
		return string(u.Status.Phase) + " " + u.Status.Message
	}) {
		fmt.Fprintf(&b, "\n  %s", line)
	}
	var refusals corev1.EventList
	fmt.Fprintf(&b, "\nrefused drains: %s", list(ctx, &refusals, client.MatchingFields{"reason": "DrainRefused"}))
	for _, line := range tally(refusals.Items, func(e corev1.Event) string { return e.InvolvedObject.Name + ": " + e.Message }) {
		fmt.Fprintf(&b, "\n  %s", line)
	}
	logs, _ := filepath.Glob(filepath.Join(env.dir, "fleets", "current", "logs", "*.log"))
	for _, log := range logs {
		fmt.Fprintf(&b, "\nlast lines of %s:\n%s", filepath.Base(log), tail(log, 30))
	}
	return b.String()
}

// tally counts equal descriptions and returns them in a stable order.
func tally[T any](items []T, describe func(T) string) []string {
	counts := map[string]int{}
	for _, item := range items {
		counts[describe(item)]++
	}
	var lines []string
	for description, n := range counts {
		lines = append(lines, fmt.Sprintf("%d× %s", n, description))
	}
	slices.Sort(lines)
	return lines
}

func tail(path string, n int) string {
	data, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	lines := bytes.Split(bytes.TrimRight(data, "\n"), []byte("\n"))
	lines = slices.DeleteFunc(lines, func(line []byte) bool {
		// The API server of the tests has no front proxy, which clients log repeatedly.
		return bytes.Contains(line, []byte("extension-apiserver-authentication"))
	})
	return string(bytes.Join(lines[max(0, len(lines)-n):], []byte("\n")))
}

func nodeReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// namespace creates a namespace and deletes it after the test. If an earlier test has used the name, it waits until that namespace
// is gone.
func namespace(t *testing.T, name string) string {
	t.Helper()
	eventually(t, "namespace "+name+" is created", func(ctx context.Context) (bool, string) {
		err := env.client.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
		if err != nil && !apierrors.IsAlreadyExists(err) {
			t.Fatal(err)
		}
		return err == nil, fmt.Sprint(err)
	})
	t.Cleanup(func() { removeNamespace(t, name) })
	return name
}

// removeNamespace deletes a namespace, and waits only until the objects that cause demand are gone. kube-controller-manager
// deletes the rest five seconds later, during the next test.
func removeNamespace(t *testing.T, name string) {
	t.Helper()
	ctx, cancel := cleanupContext()
	defer cancel()
	// From now on, the API server rejects new objects in it.
	if err := env.client.Delete(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}); client.IgnoreNotFound(err) != nil {
		t.Errorf("removing namespace %s: %v", name, err)
		return
	}
	in := client.InNamespace(name)
	if state, ok := poll(ctx, func(ctx context.Context) (bool, string) {
		var errs []error
		for _, kind := range []client.Object{&appsv1.Deployment{}, &appsv1.ReplicaSet{}, &appsv1.DaemonSet{}, &batchv1.Job{},
			&autoscalingv1beta1.CapacityBuffer{}, &corev1.Pod{}, &fleetv1alpha1.CapacityRequest{}} {
			// Without a grace period: no kubelet confirms the end of a pod whose node is gone.
			err := env.client.DeleteAllOf(ctx, kind, in, client.GracePeriodSeconds(0), client.PropagationPolicy(metav1.DeletePropagationBackground))
			if !apierrors.IsNotFound(err) && !meta.IsNoMatchError(err) { // a test may have uninstalled the chart
				errs = append(errs, err)
			}
		}
		var pods corev1.PodList
		err := errors.Join(append(errs, env.client.List(ctx, &pods, in))...)
		return err == nil && len(pods.Items) == 0, fmt.Sprintf("%d pods, error: %v", len(pods.Items), err)
	}); !ok {
		t.Errorf("namespace %s is not empty: %s\n%s", name, state, dump())
	}
}
