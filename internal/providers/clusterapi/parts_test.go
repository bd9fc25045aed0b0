package clusterapi

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/autoscaler/provider/providertest"
	"github.com/drover-sh/drover/internal/harness/polling"
)

func until(t *testing.T, what string, condition func() bool) {
	t.Helper()
	poller := polling.Poller{Interval: 20 * time.Millisecond, Timeout: time.Minute}
	poller.UntilTrue(t, what, condition)
}

// pauseNewMachines makes Cluster API ignore the Machines that the test launches.
func pauseNewMachines(t *testing.T) {
	t.Helper()
	deployments := env.Client.Resource(groupVersion.WithResource("machinedeployments")).Namespace(env.Namespace)
	annotate := func(value string) {
		patch := `{"spec":{"template":{"metadata":{"annotations":{"cluster.x-k8s.io/paused":` + value + `}}}}}`
		if _, err := deployments.Patch(context.WithoutCancel(t.Context()), "east-1-small", types.MergePatchType, []byte(patch), metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	annotate(`"true"`)
	t.Cleanup(func() { annotate("null") })
}

// deleteAtOnce deletes a Machine as if it had no finalizer.
func deleteAtOnce(t *testing.T, id string) {
	t.Helper()
	machines := env.Client.Resource(machineResource).Namespace(env.Namespace)
	if err := machines.Delete(t.Context(), id, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := machines.Patch(t.Context(), id, types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
}

// wantParts fails unless exactly these machines have parts.
func wantParts(t *testing.T, want ...string) {
	t.Helper()
	for _, resource := range env.Parts {
		list, err := env.Client.Resource(resource).List(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, part := range list.Items {
			got = append(got, part.GetName())
		}
		if !slices.Equal(got, want) {
			t.Fatalf("the %s are %v, want %v", resource.Resource, got, want)
		}
	}
}

func TestAMachineThatIsDeletedBeforeItsFinalizerLeavesNoParts(t *testing.T) {
	s := env.Subject(t, providertest.Faults{})
	env.Empty(t)
	pauseNewMachines(t)
	p := providertest.Start(t, s.New(t))
	if err := p.Launch(t.Context(), env.Request("kept"), env.Request("unwatched"), env.Request("watched")); err != nil {
		t.Fatal(err)
	}
	until(t, "the Machines exist", func() bool {
		list, err := env.Client.Resource(machineResource).List(t.Context(), metav1.ListOptions{})
		return err == nil && len(list.Items) == 3
	})
	p.Stop()
	deleteAtOnce(t, "unwatched")

	clock := clocktesting.NewFakeClock(time.Now().Add(-time.Hour))
	restarted, err := newProvider(configOf(env.Kubeconfig, env.OfferingsFile), clock, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	p = providertest.Start(t, restarted)
	until(t, "the Machines are listed", func() bool { _, err := p.List(t.Context(), s.Cluster); return err == nil })
	deleteAtOnce(t, "watched")
	p.Next(provider.LaunchFailed, "watched")
	wantParts(t, "kept", "unwatched")

	until(t, "the first sweep has ended", clock.HasWaiters)
	wantParts(t, "kept", "unwatched") // another replica might be about to create the Machine
	clock.Step(2 * time.Hour)
	until(t, "the second sweep has ended", clock.HasWaiters)
	wantParts(t, "kept")

	if err := p.Terminate(t.Context(), env.Request("kept").Ref); err != nil {
		t.Fatal(err)
	}
	deleteAtOnce(t, "kept")
	p.Next(provider.Terminated, "kept")
	wantParts(t)
}

func TestASweepTakesOnlyPartsThatNobodyUses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*unstructured.Unstructured)
		want   bool
	}{
		"as it was created":      {func(*unstructured.Unstructured) {}, true},
		"a copy of a user":       {func(u *unstructured.Unstructured) { u.SetName("copy") }, false},
		"with an owner":          {func(u *unstructured.Unstructured) { u.SetOwnerReferences([]metav1.OwnerReference{{Kind: "Machine"}}) }, false},
		"restored from a backup": {func(u *unstructured.Unstructured) { u.Object["spec"] = map[string]any{"providerID": "aws:///i-1"} }, false},
	} {
		part := &unstructured.Unstructured{}
		part.SetName("m")
		part.SetLabels(map[string]string{"fleet.lucy.sh/provisioned": "m"})
		c.change(part)
		if got := unused(part); got != c.want {
			t.Errorf("%s: unused is %v, want %v", name, got, c.want)
		}
	}
}
