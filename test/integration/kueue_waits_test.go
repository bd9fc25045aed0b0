package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func of(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }

// shortTimeouts releases quota after two seconds, and retries after two, then four.
func shortTimeouts() fleetv1alpha1.CapacityCheckConfigSpec {
	return fleetv1alpha1.CapacityCheckConfigSpec{
		Timeout: of(2 * time.Second), BackoffBase: of(2 * time.Second), BackoffMax: of(4 * time.Second), CheckPeriod: of(time.Second),
	}
}

// TestKueueWaits tests workloads for which there are no nodes, on the real Kueue manager.
func TestKueueWaits(t *testing.T) {
	all := startKueueAlone(t)

	t.Run("a waiting workload releases its quota, and the next one runs", func(t *testing.T) {
		k := all.in(t, "kueue-timeout")
		k.hint("gpu", 1)
		k.queue(shortTimeouts(), "32", "gpu")
		k.job("big", 4, "8") // needs the whole quota and four nodes
		eventually(t, "the big workload has the quota", func(ctx context.Context) (bool, string) {
			wls, err := k.workloads(ctx)
			return err == nil && is(wls["big"], kueue.WorkloadQuotaReserved), summary(wls)
		})
		k.job("small", 1, "8")
		k.untilAdmitted("small")
		// It runs when there are nodes for it.
		k.remove("small")
		k.hint("gpu", 4)
		k.untilAdmitted("big")
	})

	t.Run("retries back off, with few writes, and the workload is queued again", func(t *testing.T) {
		k := all.in(t, "kueue-retry")
		k.hint("gpu", 0)
		config := shortTimeouts()
		config.BackoffMax = of(8 * time.Second) // three increasing pauses, with any jitter
		k.queue(config, "32", "gpu")
		w, err := clientWatch(t, k)
		if err != nil {
			t.Fatal(err)
		}
		k.job("patient", 1, "8")
		states, writes := countUntil(t, w, 3)
		// In each round, quota is reserved and released, and the back-off is begun and ended.
		if writes > 3*20 {
			t.Errorf("%d writes in three rounds, want fewer\n%s", writes, strings.Join(states, "\n"))
		}
		eventually(t, "it is queued again", func(ctx context.Context) (bool, string) {
			wls, err := k.workloads(ctx)
			if err != nil {
				return false, err.Error()
			}
			return is(wls["patient"], kueue.WorkloadQuotaReserved) && !is(wls["patient"], kueue.WorkloadEvicted), summary(wls)
		})
		k.hint("gpu", 1)
		k.untilAdmitted("patient")
	})

	t.Run("a pod that fits on no node releases its quota with the reason", func(t *testing.T) {
		k := all.in(t, "kueue-rejected")
		k.hint("gpu", 5)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "64", "gpu")
		k.job("huge", 1, "16")
		eventually(t, "the workload backs off with a reason", func(ctx context.Context) (bool, string) {
			wls, err := k.workloads(ctx)
			if err != nil || wls["huge"] == nil {
				return false, fmt.Sprint(err)
			}
			events, err := k.events(ctx)
			return err == nil && backsOff(wls["huge"]) &&
				strings.Contains(events, "can never run in flavor gpu: a pod of set main requests 16 nvidia.com/gpu, and the largest offering, gpu, has 8"), summary(wls) + events
		})
	})

	t.Run("the check says that its hints are stale, and a fresh one admits a workload", func(t *testing.T) {
		k := all.in(t, "kueue-stale")
		k.hint("gpu", 5)
		config := shortTimeouts()
		config.StaleAfter = of(6 * time.Second)
		config.Timeout = of(time.Minute)
		k.queue(config, "64", "gpu")
		// Refresh the hint continuously, because a slow machine may read a single one too late.
		var hinted time.Time
		fresh := func() {
			if time.Since(hinted) > config.StaleAfter.Duration/3 {
				k.hint("gpu", 5)
				hinted = time.Now()
			}
		}
		active := func(status metav1.ConditionStatus, reason string) {
			t.Helper()
			eventually(t, fmt.Sprintf("the check is Active=%s (%s)", status, reason), func(ctx context.Context) (bool, string) {
				if reason == "Active" {
					fresh()
				}
				var check kueue.AdmissionCheck
				if err := k.client.Get(ctx, client.ObjectKey{Name: k.ns}, &check); err != nil {
					return false, err.Error()
				}
				for _, c := range check.Status.Conditions {
					if c.Type == kueue.AdmissionCheckActive {
						return c.Status == status && c.Reason == reason, fmt.Sprintf("%+v", c)
					}
				}
				return false, "no condition"
			})
		}
		active(metav1.ConditionTrue, "AutoscalerUnreachable")
		k.job("waits", 1, "8")
		eventually(t, "the workload is admitted while hints are fresh", func(ctx context.Context) (bool, string) {
			fresh()
			wls, err := k.workloads(ctx)
			return err == nil && is(wls["waits"], kueue.WorkloadAdmitted), summary(wls)
		})
		active(metav1.ConditionTrue, "Active")
		if err := k.client.Delete(t.Context(), &fleetv1alpha1.CapacityCheckConfig{ObjectMeta: metav1.ObjectMeta{Name: k.ns}}); err != nil {
			t.Fatal(err)
		}
		active(metav1.ConditionFalse, "BadParametersRef")
	})

	t.Run("a changed configuration applies to waiting workloads", func(t *testing.T) {
		k := all.in(t, "kueue-edit")
		k.hint("gpu", 5)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{MinAvailability: "High"}, "64", "gpu")
		k.availability("gpu", "Low")
		k.untilHintsAreSeen()
		k.job("waits", 1, "8")
		k.untilMessage("waits", "is Low, and the check's minAvailability is High")
		k.configure(func(c *fleetv1alpha1.CapacityCheckConfigSpec) { c.MinAvailability = "Low" })
		k.untilAdmitted("waits")
		k.promises("gpu", 1)
		k.remove("waits")
		k.promises("gpu", 0)
	})

	t.Run("a reservation ends when the workload is preempted or deleted", func(t *testing.T) {
		k := all.in(t, "kueue-preempted")
		k.hint("gpu", 4)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "32", "gpu")
		var cq kueue.ClusterQueue
		if err := k.client.Get(t.Context(), client.ObjectKey{Name: k.ns}, &cq); err != nil {
			t.Fatal(err)
		}
		before := cq.DeepCopy()
		cq.Spec.Preemption = &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}
		if err := k.client.Patch(t.Context(), &cq, client.MergeFrom(before)); err != nil {
			t.Fatal(err)
		}
		urgent := &kueue.WorkloadPriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "urgent"}, Value: 1000}
		k.create(urgent)
		t.Cleanup(func() {
			ctx, cancel := cleanupContext()
			defer cancel()
			if err := client.IgnoreNotFound(k.client.Delete(ctx, urgent)); err != nil {
				t.Error(err)
			}
		})
		k.job("low", 4, "8")
		k.untilAdmitted("low")
		k.promises("gpu", 4)
		k.job("high", 2, "8", func(j *batchv1.Job) { j.Labels["kueue.x-k8s.io/priority-class"] = "urgent" })
		k.untilAdmitted("high")
		k.promises("gpu", 2)
		k.remove("high")
		k.untilAdmitted("low")
		k.promises("gpu", 4)
		k.remove("low")
		k.promises("gpu", 0)
	})

	t.Run("mode Provision requests nodes and admits the workload when they are Ready", func(t *testing.T) {
		k := all.in(t, "kueue-provision")
		k.hint("gpu", 0)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{Mode: fleetv1alpha1.CapacityCheckProvision, CheckPeriod: of(time.Second)}, "64", "gpu")
		k.job("train", 2, "8")
		k.untilMessage("train", "Ready nodes have room for 0 of 2 pods")
		k.untilRequests("Workload", 2)
		for _, name := range []string{"gpu-1", "gpu-2"} {
			k.node(name, "gpu")
			if name == "gpu-1" {
				k.untilMessage("train", "Ready nodes have room for 1 of 2 pods")
			}
		}
		k.untilAdmitted("train")
		k.untilRequests("Pod", 2) // taken over by the pods, so that nothing counts twice
		k.remove("train")
		k.untilRequests("Workload", 0)
	})
}

// TestKueueStaysOnAFlavor tests a Kueue without the gate ConcurrentAdmission: after a retry, it assigns the same flavor again as long as
// this has quota, even if another flavor is free. The check says what to turn on, and backs off.
func TestKueueStaysOnAFlavor(t *testing.T) {
	k := startKueue(t, "kueue-flavors")
	k.hint("reserved", 0)
	k.hint("spot", 10)
	k.queue(shortTimeouts(), "32", "reserved", "spot")
	w, err := clientWatch(t, k)
	if err != nil {
		t.Fatal(err)
	}
	k.job("train", 1, "8")
	k.untilMessage("train", "it could go to flavor spot, but Kueue ignores the move: turn on its feature gate ConcurrentAdmission")
	_, _ = countUntil(t, w, 2)
	var flavor kueue.ResourceFlavorReference
	eventually(t, "quota is reserved for the third time", func(ctx context.Context) (bool, string) {
		wls, err := k.workloads(ctx)
		if err != nil || !is(wls["train"], kueue.WorkloadQuotaReserved) {
			return false, summary(wls)
		}
		flavor = wls["train"].Status.Admission.PodSetAssignments[0].Flavors["nvidia.com/gpu"]
		return true, ""
	})
	if flavor != "reserved" {
		t.Errorf("Kueue moved on to flavor %s by itself after two retries: this test, and the advice in docs/kueue.md, are out of date", flavor)
	}
	// Without quota for the first flavor, Kueue uses the second.
	var cq kueue.ClusterQueue
	if err := k.client.Get(t.Context(), client.ObjectKey{Name: k.ns}, &cq); err != nil {
		t.Fatal(err)
	}
	before := cq.DeepCopy()
	cq.Spec.ResourceGroups[0].Flavors[0].Resources[0].NominalQuota = resource.MustParse("0")
	if err := k.client.Patch(t.Context(), &cq, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	k.untilAdmitted("train")
}

// clientWatch watches the workloads of the namespace.
func clientWatch(t *testing.T, k *kueueCluster) (watch.Interface, error) {
	t.Helper()
	c, err := client.NewWithWatch(env.cp.Config(), client.Options{Scheme: k.client.Scheme()})
	if err != nil {
		return nil, err
	}
	w, err := c.Watch(t.Context(), &kueue.WorkloadList{}, client.InNamespace(k.ns))
	if err == nil {
		t.Cleanup(w.Stop)
	}
	return w, err
}

// countUntil counts the writes to a workload until it has released its quota n times.
func countUntil(t *testing.T, w watch.Interface, rounds int) (states []string, writes int) {
	t.Helper()
	deadline := time.After(waitTimeout)
	backedOff := false
	pauses := []int{}
	for len(pauses) < rounds {
		select {
		case e, open := <-w.ResultChan():
			if !open {
				t.Fatal("the watch ended")
			}
			wl, ok := e.Object.(*kueue.Workload)
			if !ok || len(wl.Status.AdmissionChecks) == 0 {
				continue
			}
			writes++
			s := wl.Status.AdmissionChecks[0]
			states = append(states, fmt.Sprintf("backs off %t, %s: %s", backsOff(wl), s.State, s.Message))
			if !backedOff && backsOff(wl) && !strings.Contains(s.Message, "it moves to flavor") {
				_, after, _ := strings.Cut(s.Message, "queued again in ")
				var seconds int
				if _, err := fmt.Sscanf(after, "%d s", &seconds); err != nil {
					t.Fatalf("the message %q has no time of the next attempt: %v", s.Message, err)
				}
				pauses = append(pauses, seconds)
			}
			backedOff = backsOff(wl)
		case <-deadline:
			t.Fatalf("%d retries of %d\n%s", len(pauses), rounds, strings.Join(states, "\n"))
		}
	}
	if !slices.IsSorted(pauses) || pauses[0] < 2 {
		t.Errorf("pauses of %v seconds, want a back-off from 2 s", pauses)
	}
	return states, writes
}

func (k *kueueCluster) untilAdmitted(name string) {
	k.t.Helper()
	eventually(k.t, name+" is admitted", func(ctx context.Context) (bool, string) {
		wls, err := k.workloads(ctx)
		return err == nil && is(wls[name], kueue.WorkloadAdmitted), summary(wls)
	})
}

func (k *kueueCluster) untilMessage(name, part string) {
	k.t.Helper()
	eventually(k.t, fmt.Sprintf("%s waits with the message %q", name, part), func(ctx context.Context) (bool, string) {
		wls, err := k.workloads(ctx)
		return err == nil && strings.Contains(summary(map[string]*kueue.Workload{name: orEmpty(wls[name])}), part), summary(wls)
	})
}

func orEmpty(wl *kueue.Workload) *kueue.Workload {
	if wl == nil {
		return &kueue.Workload{}
	}
	return wl
}

// promises waits until so many nodes of the offering are reserved, by the manager's metric.
func (k *kueueCluster) promises(offering string, nodes float64) {
	k.t.Helper()
	eventually(k.t, fmt.Sprintf("%v nodes of %s are reserved", nodes, offering), func(context.Context) (bool, string) {
		n, state := k.promised(offering)
		return n == nodes, state
	})
}

// untilHintsAreSeen waits until the check has seen all changes of hints so far. A new hint follows them in the same watch. It works once
// in a namespace.
func (k *kueueCluster) untilHintsAreSeen() {
	k.t.Helper()
	k.hint("seen-"+k.ns, 0)
	k.promises("seen-"+k.ns, 0)
}

func (k *kueueCluster) remove(job string) {
	k.t.Helper()
	j := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: k.ns, Name: job}}
	if err := k.client.Delete(k.t.Context(), j, client.PropagationPolicy(metav1.DeletePropagationBackground)); err != nil {
		k.t.Fatal(err)
	}
}

func (k *kueueCluster) availability(hint string, a fleetv1alpha1.Availability) {
	k.t.Helper()
	k.changeHint(hint, func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.Availability = a })
}

// node creates a node with eight GPUs, which kwok keeps Ready.
func (k *kueueCluster) node(name, instanceType string, change ...func(*corev1.Node)) {
	k.t.Helper()
	n := builders.Node(name).Label(corev1.LabelInstanceTypeStable, instanceType).Allocatable("cpu", "96", "nvidia.com/gpu", "8", "pods", "110").Obj()
	n.UID = ""
	n.Annotations = map[string]string{"kwok.x-k8s.io/node": "fake"}
	for _, c := range change {
		c(n)
	}
	allocatable := n.Status.Allocatable
	k.create(n)
	before := n.DeepCopy()
	before.Status.Allocatable = nil
	before.Status.Capacity = nil
	n.Status.Allocatable = allocatable
	n.Status.Capacity = allocatable
	if err := k.client.Status().Patch(k.t.Context(), n, client.MergeFrom(before)); err != nil {
		k.t.Fatal(err)
	}
}

// events returns the messages of the namespace's Events.
func (k *kueueCluster) events(ctx context.Context) (string, error) {
	var list corev1.EventList
	if err := k.client.List(ctx, &list, client.InNamespace(k.ns)); err != nil {
		return "", err
	}
	var b strings.Builder
	for _, e := range list.Items {
		fmt.Fprintf(&b, "\n  %s %s: %s", e.InvolvedObject.Kind, e.Reason, e.Message)
	}
	return b.String(), nil
}
