package admission

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/flavors"
)

// occupied adds nodes of a flavor, each with a pod that needs all of it and will end.
func (r *flavorRig) occupied(flavor string, nodes int) (pods []*corev1.Pod) {
	for i := range nodes {
		node := h100(fmt.Sprint(flavor, i))
		node.Labels["type"] = flavor
		pod := builders.Pod("jobs", node.Name).Requests("nvidia.com/gpu", "8").Node(node.Name).Obj()
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
		r.create(node, pod)
		pods = append(pods, pod)
	}
	return pods
}

func (r *flavorRig) end(pods ...*corev1.Pod) {
	r.t.Helper()
	for _, pod := range pods {
		if err := r.client.Delete(r.t.Context(), pod); err != nil {
			r.t.Fatal(err)
		}
	}
}

var strategies = map[string]func(*kueue.ClusterQueue){"BestEffortFIFO": func(*kueue.ClusterQueue) {}, "StrictFIFO": strict}

// submitOld creates a gang of five pods, and lets the time pass after which it collects.
func (r *flavorRig) submitOld(name string, change ...func(*kueue.Workload)) {
	r.t.Helper()
	r.submit(name, 5, change...)
	r.wait(collectAfter)
}

var onlyInB = annotated(flavors.AnnotationAllowed, "b")

func urgently(wl *kueue.Workload) { wl.Spec.Priority = ptr.To[int32](100) }

func TestAGangMovesToTheFlavorInWhichItCanCollect(t *testing.T) {
	for name, change := range strategies {
		t.Run(name, func(t *testing.T) {
			r := newFlavorRig(t, hintMode, 0, 0, 0)
			r.changeQueue(change)
			r.occupied("a", 2)
			pods := r.occupied("b", 6)
			r.occupied("c", 6)
			r.submit("gang", 5)
			r.wait(collectAfter - time.Second)
			r.settle("gang")
			r.is("gang", "waits in a", 0)

			r.wait(time.Second)
			r.pass()
			r.considered("gang", "flavor a: needs 5", "flavor b: the workload moves there, so that nodes are held for it", "flavor c: needs 5")
			r.settle("gang")
			r.is("gang", "waits in b", 1)
			r.expect("gang", kueue.CheckStatePending, "nodes are held for it")

			r.end(pods[0])
			r.submit("small", 1)
			r.settle("gang", "small")
			r.is("small", "waits in a", 0)

			r.wait(time.Minute)
			r.end(pods[1:5]...)
			r.settle("gang", "small")
			r.is("gang", "admitted in b", 1)
		})
	}
}

func TestAGangDoesNotMoveToCollectWithoutGain(t *testing.T) {
	for name, c := range map[string]struct {
		inA, inB int
		quotaOfB string
	}{
		"it can collect where it is":    {5, 6, "800"},
		"the other flavor is too small": {2, 4, "800"},
		"the other flavor has no quota": {2, 6, "8"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFlavorRig(t, hintMode, 0, 0, 0)
			r.changeQueue(func(cq *kueue.ClusterQueue) {
				cq.Spec.ResourceGroups[0].Flavors[1].Resources[0].NominalQuota = resource.MustParse(c.quotaOfB)
			})
			r.occupied("a", c.inA)
			r.occupied("b", c.inB)
			r.submitOld("gang")
			r.settle("gang")
			r.is("gang", "waits in a", 0)
		})
	}
}

func TestAGangThatHasMovedToCollectStillBacksOffAfterItsCollectionPeriod(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.occupied("b", 6)
	r.submitOld("gang")
	r.settle("gang")
	r.is("gang", "waits in b", 1)
	r.wait(firstPeriod + collectAfter)
	r.settle("gang")
	r.is("gang", "backs off", 2)
}

func TestAGangThatCannotMoveToCollectNamesTheGate(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.gate = false
	pods := r.occupied("b", 6)
	r.submitOld("gang")
	r.settle("gang")
	r.settle("gang")
	r.is("gang", "waits in a", 1)
	r.expect("gang", kueue.CheckStatePending, gateText)

	r.end(pods[0])
	r.noQuota = []string{"a"}
	r.submit("small", 1)
	r.settle("small")
	r.is("small", "admitted in b", 0)
}

// Flavor a is a cloud that is sold out, and is offered again from time to time.
func TestAGangKeepsItsNodesWhileItTriesALaunchInAnotherFlavor(t *testing.T) {
	for name, change := range strategies {
		t.Run(name, func(t *testing.T) {
			r := newFlavorRig(t, hintMode, 0, 0, 0)
			r.changeQueue(change)
			r.stock("a", 0, fleetv1alpha1.StockUnknown)
			pods := r.occupied("b", 6)
			r.submitOld("gang")
			r.settle("gang")
			r.end(pods[:4]...)
			r.wait(fleetv1alpha1.DefaultCheckBackoffMax)
			r.submit("small", 1, onlyInB)
			r.submit("of-the-class", 1, onlyInB, ofClass)
			steps := func() {
				t.Helper()
				for range 5 {
					r.pass()
					r.reset() // as after a restart
					r.pass()
					r.expect("small", kueue.CheckStatePending, "these nodes are held for a gang that has waited longer")
					if got := r.ask("of-the-class")["of-the-class"]; !got.Behind {
						t.Fatalf("the answer for the class is %+v, want that it waits", got)
					}
					r.kueue("gang")
				}
			}
			r.stock("a", 1000, fleetv1alpha1.StockUnknown)
			steps()
			r.launchesIn("a")

			r.submit("urgent", 1, onlyInB, urgently)
			r.pass()
			r.expect("urgent", kueue.CheckStateReady, "Ready nodes have room")
			if err := r.client.Delete(t.Context(), r.workload("urgent")); err != nil {
				t.Fatal(err)
			}

			r.stock("a", 0, fleetv1alpha1.StockUnknown)
			steps()
			r.is("gang", "waits in b", 3)
			r.end(pods[4])
			r.settle("gang")
			r.is("gang", "admitted in b", 3)
		})
	}
}

// The launches in flavor a never deliver, and the pods in flavor b never end.
func TestLaunchesThatTimeOutNeitherPreventNorProlongACollectionPeriod(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.stock("a", 1000, fleetv1alpha1.StockUnknown)
	r.end(r.occupied("b", 6)[0])
	r.submit("gang", 5)
	r.settle("gang")
	r.wait(fleetv1alpha1.DefaultCheckLaunchTimeout)
	r.settle("gang")
	r.is("gang", "waits in b", 1)

	for i := 0; ; i++ {
		r.wait(fleetv1alpha1.DefaultCheckLaunchTimeout)
		r.settle("gang")
		small := fmt.Sprint("small", i)
		r.submit(small, 1, onlyInB)
		r.pass()
		got := r.workload(small).Status.AdmissionChecks[0]
		over := r.clock.Since(now) >= firstPeriod+collectAfter
		if (got.State == kueue.CheckStateReady) != over {
			t.Fatalf("after %s, a small job in flavor b is %s: %s", r.clock.Since(now), got.State, got.Message)
		}
		if over {
			return
		}
		if err := r.client.Delete(t.Context(), r.workload(small)); err != nil {
			t.Fatal(err)
		}
	}
}

func useAllQuotaOfB(cq *kueue.ClusterQueue) {
	all := resource.MustParse("48")
	cq.Spec.ResourceGroups[0].Flavors[1].Resources[0].NominalQuota = all
	cq.Status.FlavorsReservation = []kueue.FlavorUsage{{Name: "b", Resources: []kueue.ResourceUsage{{Name: "nvidia.com/gpu", Total: all}}}}
}

func TestOnlyInAStrictQueueAGangMovesToCollectWhereRunningJobsHaveTheQuota(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.noQuota = []string{"b"}
	r.changeQueue(useAllQuotaOfB)
	r.occupied("b", 6)
	r.submitOld("gang")
	r.settle("gang")
	r.is("gang", "waits in a", 0)
	r.considered("gang", "flavor a: needs", "flavor b: needs…nodes could be held for it there, but the queue has no free quota", "flavor c: needs")

	r.changeQueue(strict)
	for range 5 {
		r.settle("gang")
		r.is("gang", "queued", 1)
		r.wait(time.Hour)
	}
	r.wait(time.Hour)
	r.settle("gang")
	r.is("gang", "waits in a", 1) // its collection period is over, and it no longer blocks the queue

	r.wait(fleetv1alpha1.DefaultCheckTimeout)
	r.settle("gang")
	r.occupied("c", 6)
	r.wait(fleetv1alpha1.DefaultCheckBackoffMax)
	r.settle("gang")
	r.is("gang", "waits in c", 3)
}

func TestTwoGangsCollectInDifferentFlavors(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.occupied("b", 5)
	r.occupied("c", 5)
	r.submit("first", 5)
	r.submitOld("second")
	r.settle("first", "second")
	r.is("first", "waits in b", 1)
	r.is("second", "waits in c", 1)
}

func TestAGangSpendsItsNextCollectionPeriodInAnotherFlavor(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.occupied("a", 5)
	r.occupied("c", 5)
	r.submitOld("gang")
	r.settle("gang")
	r.is("gang", "waits in a", 0)
	r.wait(firstPeriod)
	r.settle("gang")
	r.is("gang", "backs off", 1)
	r.wait(fleetv1alpha1.DefaultCheckBackoffMax)
	r.settle("gang")
	r.is("gang", "waits in c", 2)
}

func TestAGangThatMovesToCollectDoesNotDelayAHigherPriority(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	pods := r.occupied("b", 6)
	r.submit("urgent", 2, onlyInB, urgently)
	r.submitOld("gang")
	r.noQuota = []string{"b"}
	r.settle("gang")
	r.is("gang", "queued", 1)
	r.end(pods[:2]...)
	r.pass()
	r.expect("urgent", kueue.CheckStateReady, "Ready nodes have room")
}

func TestAGangOfTheClassMovesToCollect(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.occupied("b", 6)
	r.submitOld("gang", ofClass)
	r.ask("gang")
	r.considered("gang", "flavor a: needs", "flavor b: the workload moves there, so that nodes are held for it", "flavor c: needs")
	r.is("gang", "backs off", 1)
}

func TestAVariantThatCollectsKeepsTheLeadForItsCollectionPeriod(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.occupied("a", 3)
	r.occupied("b", 4)
	for _, flavor := range threeFlavors {
		r.submitVariant(flavor)
	}
	collects := func(want ...string) {
		t.Helper()
		r.pass()
		var got []string
		for _, flavor := range threeFlavors {
			if strings.Contains(r.workload(flavor).Status.AdmissionChecks[0].Message, "nodes are held for it") {
				got = append(got, flavor)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("after %s, the variants %v collect, want %v", r.clock.Since(now), got, want)
		}
	}
	r.wait(collectAfter)
	collects("b")
	r.stock("a", 1, "") // now a is large enough, too
	collects("b")
	r.wait(firstPeriod)
	collects()
	r.wait(time.Hour)
	collects("a")
	r.wait(firstPeriod + time.Hour) // the second period is twice as long
	collects("a")
}

// The gang goes from one launch to the next, and never has a back-off.
func TestAGangKeepsNoNodesDuringALaunchAfterItsCollectionPeriod(t *testing.T) {
	spec := hintMode
	spec.LaunchTimeout = &metav1.Duration{Duration: time.Hour}
	r := newFlavorRig(t, spec, 0, 0, 0)
	r.end(r.occupied("b", 6)[0])
	r.submitOld("gang")
	r.settle("gang")
	r.stock("a", 1000, fleetv1alpha1.StockUnknown)
	r.stock("c", 1000, fleetv1alpha1.StockUnknown)
	r.settle("gang")
	for range firstPeriod / time.Hour {
		r.wait(time.Hour)
		r.settle("gang")
	}
	r.expect("gang", kueue.CheckStatePending, "its nodes are launched first")
	r.submit("small", 1, onlyInB)
	r.pass()
	r.expect("small", kueue.CheckStateReady, "Ready nodes have room")
}

// The gang has moved from b to a for a launch, and cannot return, as other workloads have taken the quota of b.
func TestACollectionPeriodCountsAgainstTheFlavorInWhichTheGangHasSpentIt(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.occupied("b", 5)
	r.submitOld("gang")
	r.settle("gang")
	r.is("gang", "waits in b", 1)
	r.stock("a", 1000, fleetv1alpha1.StockUnknown)
	r.settle("gang")
	r.is("gang", "waits in a", 2)

	r.changeQueue(useAllQuotaOfB)
	r.occupied("a", 5)
	r.stock("a", 0, fleetv1alpha1.StockUnknown)
	r.settle("gang")
	r.is("gang", "waits in a", 2)
	r.wait(firstPeriod)
	r.settle("gang")
	r.is("gang", "backs off", 3)

	r.changeQueue(func(cq *kueue.ClusterQueue) { cq.Status.FlavorsReservation = nil })
	r.wait(fleetv1alpha1.DefaultCheckBackoffMax)
	r.settle("gang")
	r.is("gang", "waits in b", 4)
}
