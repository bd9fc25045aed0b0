package shares

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

type (
	holders = []*QuotaOwner
	jobs    = []*kueue.Workload
)

type divideCase struct {
	supply  int64
	holders holders
	jobs    jobs
	// want has the numbers of each owner, in order.
	want    string
	requeue []string
}

func runDivide(t *testing.T, cases map[string]divideCase) {
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			result := Divide(inputOf(test.supply, test.holders, test.jobs))
			var got, requeue []string
			for _, owner := range test.holders {
				got = append(got, numbers(Lower(owner.Object, result.Quotas[owner])))
			}
			if text := strings.Join(got, " "); text != test.want {
				t.Errorf("the quotas are %s, want %s", text, test.want)
			}
			for _, wl := range result.Requeue {
				requeue = append(requeue, wl.Name)
			}
			if !slices.Equal(requeue, test.requeue) {
				t.Errorf("%v are queued again, want %v", requeue, test.requeue)
			}
		})
	}
}

func TestTheSupplyIsDividedAsWritten(t *testing.T) {
	all := in("all")
	runDivide(t, map[string]divideCase{
		"one queue":          {supply: 6, holders: holders{queue("a", 64)}, want: "6"},
		"ample supply":       {supply: 100, holders: holders{queue("a", 64)}, want: "64"},
		"no supply":          {supply: 0, holders: holders{queue("a", 64, all, lends(8))}, want: "0/0"},
		"no quota":           {supply: 6, holders: holders{queue("a", 0, all), queue("b", 8, all)}, want: "0 6"},
		"proportions":        {supply: 8, holders: holders{queue("a", 30, all), queue("b", 10, all)}, want: "6 2"},
		"a remainder":        {supply: 4, holders: holders{queue("a", 8, all), queue("b", 8, all), queue("c", 8, all)}, want: "2 1 1"},
		"a lending limit":    {supply: 8, holders: holders{queue("a", 8, all, lends(4)), queue("b", 8, all)}, want: "4/2 4"},
		"quota of a Cohort":  {supply: 6, holders: holders{queue("a", 4, all), cohort("all", 8)}, want: "2 4"},
		"separate trees":     {supply: 8, holders: holders{queue("a", 30), queue("b", 10)}, want: "6 2"},
		"a cycle of cohorts": {supply: 6, holders: holders{queue("a", 4, in("x")), cohort("x", 4, in("y")), cohort("y", 4, in("x"))}, want: "2 2 2"},
		"its own parent":     {supply: 4, holders: holders{queue("a", 4, in("x")), cohort("x", 4, in("x"))}, want: "2 2"},
		"nested cohorts": {
			supply: 10, holders: holders{queue("a", 8, in("team")), queue("b", 4, all), cohort("all", 6), cohort("team", 2, all, lends(6))},
			want: "4 2 3 1/3",
		},
		"an idle queue without the opt-in takes nothing": {supply: 6, holders: holders{queue("a", 8), queue("b", 8, fixed)}, want: "6 8"},
		"what a queue without the opt-in uses is not divided": {
			supply: 6, holders: holders{queue("a", 8), queue("b", 8, fixed)}, jobs: jobs{job("j", "b", 4, runs)}, want: "2 8",
		},
		"what it borrows from a follower is": {
			supply: 6, holders: holders{queue("a", 8, all), queue("b", 1, all, fixed)}, jobs: jobs{job("j", "b", 4, runs)}, want: "5 1",
		},
	})
}

func TestAnUnknownSupplyLowersNothing(t *testing.T) {
	input := inputOf(0, holders{queue("a", 64)}, jobs{job("j", "a", 8, lacksMachines)})
	input.Supply = nil
	if result := Divide(input); len(result.Quotas[input.Owners[0]])+len(result.Requeue) > 0 {
		t.Errorf("got %+v, want nothing", result)
	}
}

func TestTheQuotaForAQueuedWorkload(t *testing.T) {
	all := in("all")
	claims := func(wl *kueue.Workload) {
		wl.Spec.PodSets[0].Template.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu"}}
	}
	variant := func(wl *kueue.Workload) {
		wl.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(&kueue.Workload{}, kueue.SchemeGroupVersion.WithKind("Workload"))}
	}
	grows := func(wl *kueue.Workload) { wl.Annotations = map[string]string{messages.AnnotationReplaces: "ns/old"} }
	runDivide(t, map[string]divideCase{
		"it gets the free machines of another tree": {supply: 8, holders: holders{queue("a", 8), queue("b", 8)}, jobs: jobs{job("j", "a", 7)}, want: "7 1"},
		"it gets none that another tree uses": {
			supply: 8, holders: holders{queue("a", 8), queue("b", 8)}, jobs: jobs{job("j", "a", 3), job("r", "b", 6, runs)}, want: "2 5",
		},
		"it gets no more than is written": {supply: 8, holders: holders{queue("a", 6), queue("b", 10)}, jobs: jobs{job("j", "a", 7)}, want: "3 5"},
		"an inactive one gets nothing":    {supply: 8, holders: holders{queue("a", 8), queue("b", 8)}, jobs: jobs{job("j", "a", 7, inactive)}, want: "4 4"},
		"it borrows without a change":     {supply: 8, holders: holders{queue("a", 8, all), queue("b", 8, all)}, jobs: jobs{job("j", "a", 7)}, want: "4 4"},
		"a borrowing limit holds": {
			supply: 8, holders: holders{queue("a", 8, all, borrows(0)), queue("b", 8, all)}, jobs: jobs{job("j", "a", 7)}, want: "4 4",
		},
		"a workload without machines holds the quota": {
			supply: 4, holders: holders{queue("a", 64)}, jobs: jobs{job("large", "a", 8, lacksMachines), job("j", "a", 2)}, want: "4", requeue: []string{"large"},
		},
		"partial admission gets the free machines if its share is too small": {
			supply: 6, holders: holders{queue("a", 8), queue("b", 8)}, jobs: jobs{job("j", "a", 8, atLeast(4))}, want: "6 0",
		},
		"an elastic job needs only its growth": {
			supply: 6, holders: holders{queue("a", 8), queue("b", 8)}, jobs: jobs{job("old", "a", 3, runs), job("new", "a", 5, grows)}, want: "5 1",
		},
		"StrictFIFO holds up a later one": {
			supply: 8, holders: holders{queue("a", 16, strict), queue("b", 16)},
			jobs: jobs{job("r", "a", 2, runs), job("first", "a", 7, aged(time.Minute)), job("second", "a", 5)}, want: "4 4",
		},
		"one that is too large reaches the check in a StrictFIFO queue": {
			supply: 4, holders: holders{queue("a", 64, strict)}, jobs: jobs{job("large", "a", 8)}, want: "12",
		},
		"with backfill it is set aside instead": {
			supply: 4, holders: holders{queue("a", 64, strict, backfills)}, jobs: jobs{job("large", "a", 8)}, want: "4",
		},
		"but not if the backfill is refused": {
			supply: 4, holders: holders{queue("a", 64, strict, backfills, sortsByUsage)}, jobs: jobs{job("large", "a", 8)}, want: "12",
		},
		"Kueue preempts for it only within the nominal quota": {
			supply: 6, holders: holders{queue("a", 4, all, preempts), queue("b", 4, all)},
			jobs: jobs{job("low", "a", 4, runs), job("r", "b", 2, runs), job("high", "a", 4, urgent)}, want: "3 3",
		},
		"a job that runs holds quota for another variant": {
			supply: 4, holders: holders{queue("a", 64)}, jobs: jobs{job("x", "a", 2, variant, runs), job("y", "a", 2, variant, lacksMachines)}, want: "6",
		},
		"one that is too large waits for its approval": {
			supply: 4, holders: holders{queue("a", 64, strict)}, jobs: jobs{job("large", "a", 8, waitsFor(workloads.ReasonOtherCheck))}, want: "12",
		},
		"its pods have claims": {
			supply: 4, holders: holders{queue("a", 64)}, jobs: jobs{job("low", "a", 4, runs), job("high", "a", 3, urgentPods, claims)}, want: "4",
		},
		"its pods can preempt, and Kueue cannot": {
			supply: 4, holders: holders{queue("a", 64)}, jobs: jobs{job("low", "a", 4, runs), job("high", "a", 3, urgentPods)}, want: "7",
		},
		"its pods can preempt, and it is larger than the share of its queue": {
			supply: 6, holders: holders{queue("a", 16, all, preempts), queue("b", 16, all)},
			jobs: jobs{job("low", "a", 3, runs), job("high", "a", 6, urgent, urgentPods)}, want: "3 3",
		},
		"its pods can preempt, and Kueue does not for one that borrows": {
			supply: 4, holders: holders{queue("a", 8, all, reclaims), queue("b", 8, all)},
			jobs: jobs{job("low", "b", 4, runs), job("high", "a", 4, urgentPods)}, want: "2 2",
		},
	})
}

func TestKueuePreemptsOnlyForMachines(t *testing.T) {
	all := in("all")
	low := job("low", "a", 4, runs)
	runDivide(t, map[string]divideCase{
		"an urgent workload":      {supply: 4, holders: holders{queue("a", 64, preempts)}, jobs: jobs{low, job("high", "a", 4, urgent, urgentPods)}, want: "4"},
		"one that is too large":   {supply: 4, holders: holders{queue("a", 8, preempts)}, jobs: jobs{low, job("high", "a", 8, urgent, urgentPods)}, want: "4"},
		"another tree has enough": {supply: 8, holders: holders{queue("a", 64, preempts), queue("b", 64)}, jobs: jobs{low}, want: "8 4"},
		"a lender": {
			supply: 6, holders: holders{queue("a", 4, all, reclaims), queue("b", 4, all, reclaims)},
			jobs: jobs{job("borrower", "b", 6, runs), job("lender", "a", 2)}, want: "3 3",
		},
	})
}

func TestAWorkloadIsQueuedAgainIfItWouldGetNoQuotaNow(t *testing.T) {
	all := in("all")
	low := job("low", "a", 4, runs)
	high := job("high", "a", 4, urgent, lacksMachines)
	again := []string{"high"}
	approved := func(wl *kueue.Workload) {
		wl.Status.AdmissionChecks = []kueue.AdmissionCheckState{{State: kueue.CheckStateReady}}
	}
	restarted := func(ago time.Duration) workloadOption {
		return func(wl *kueue.Workload) {
			runs(wl)
			wl.Status.Conditions[0].LastTransitionTime.Time = now.Add(-ago)
			addCondition(wl, kueue.WorkloadPreempted, metav1.ConditionFalse, "")
		}
	}
	runDivide(t, map[string]divideCase{
		"by preemption":                  {supply: 4, holders: holders{queue("a", 64, preempts)}, jobs: jobs{low, high}, want: "4", requeue: again},
		"not a group that has lost pods": {supply: 4, holders: holders{queue("a", 64, preempts)}, jobs: jobs{low, lostPods(high)}, want: "4"},
		"by partial admission":           {supply: 3, holders: holders{queue("a", 64)}, jobs: jobs{job("high", "a", 4, atLeast(2), lacksMachines)}, want: "3", requeue: again},
		"by reclaiming": {
			supply: 4, holders: holders{queue("a", 4, all), queue("b", 4, all, reclaims)}, jobs: jobs{low, job("high", "b", 2, lacksMachines)},
			want: "2 2", requeue: again,
		},
		"by preempting one that was preempted earlier": {
			supply: 4, holders: holders{queue("a", 64, preempts)}, jobs: jobs{job("low", "a", 4, restarted(time.Minute)), high}, want: "4", requeue: again,
		},
		"not if its victim has got the machines back": {
			supply: 4, holders: holders{queue("a", 64, preempts)}, jobs: jobs{job("low", "a", 4, restarted(0)), high}, want: "4",
		},
		"without a policy":              {supply: 4, holders: holders{queue("a", 64)}, jobs: jobs{low, high}, want: "4", requeue: again},
		"not with an approval":          {supply: 4, holders: holders{queue("a", 64)}, jobs: jobs{low, job("j", "a", 4, lacksMachines, approved)}, want: "4"},
		"not within the supply":         {supply: 8, holders: holders{queue("a", 64)}, jobs: jobs{low, high}, want: "8"},
		"not if the quota rises for it": {supply: 3, holders: holders{queue("a", 64, strict)}, jobs: jobs{high}, want: "7"},
		"not before it is checked":      {supply: 4, holders: holders{queue("a", 64, preempts)}, jobs: jobs{low, job("j", "a", 4, urgent, hasQuota)}, want: "4"},
		"not with the written quota":    {supply: 8, holders: holders{queue("a", 8, preempts)}, jobs: jobs{low, high}, want: "8"},
		"not while it gets its nodes":   {supply: 4, holders: holders{queue("a", 64, preempts)}, jobs: jobs{low, job("j", "a", 4, urgent, waitsFor(workloads.ReasonProvisioning))}, want: "4"},
	})
}

// Quota beyond the stock would make Kueue preempt too many, and would decide before Fair Sharing does.
func TestNoWorkloadGetsQuotaToWait(t *testing.T) {
	all := in("all")
	old := aged(time.Hour)
	limited := func(wl *kueue.Workload) { wl.Spec.MaximumExecutionTimeSeconds = new(int32(60)) }
	runDivide(t, map[string]divideCase{
		"an old gang": {
			supply: 8, holders: holders{queue("a", 8, all, preempts), queue("b", 8, all, preempts)},
			jobs: jobs{job("r", "a", 4, runs), job("low", "b", 4, runs), job("gang", "a", 3, old), job("high", "b", 1, urgent, urgentPods)}, want: "4 4",
		},
		"jobs with time limits": {
			supply: 2, holders: holders{queue("a", 64)}, jobs: jobs{job("r", "a", 2, runs), job("x", "a", 1, old, limited), job("y", "a", 1, old, limited)}, want: "2",
		},
	})
}

func TestAnUnusedShareMovesUntilItsQueueNeedsIt(t *testing.T) {
	serves := func(wl *kueue.Workload) { wl.Spec.PodSets[0].Template.Spec.RestartPolicy = corev1.RestartPolicyAlways }
	stopped := func(wl *kueue.Workload) {
		addCondition(wl, kueue.WorkloadQuotaReserved, metav1.ConditionFalse, kueue.WorkloadInadmissible)
	}
	runDivide(t, map[string]divideCase{
		"before Kueue takes another flavor": {supply: 4, holders: holders{queue("a", 4, fallsBack), queue("b", 4, fallsBack)}, want: "4 4"},
		"and then only to one": {
			supply: 4, holders: holders{queue("a", 4, fallsBack), queue("b", 4, fallsBack)}, jobs: jobs{job("j", "a", 3, hasQuota)}, want: "4 1",
		},
		"both need more than their shares": {
			supply: 4, holders: holders{queue("a", 4), queue("b", 4)}, jobs: jobs{job("x", "a", 3), job("y", "b", 3, aged(time.Hour))}, want: "1 3",
		},
		"not to a service": {supply: 4, holders: holders{queue("a", 4), queue("b", 4)}, jobs: jobs{job("s", "a", 3, serves)}, want: "2 2"},
		"it returns as jobs end": {
			supply: 8, holders: holders{queue("a", 8), queue("b", 8)}, jobs: jobs{job("r", "a", 7, runs), job("x", "a", 1, aged(time.Hour)), job("y", "b", 4)}, want: "4 1",
		},
		"one job at a time where Kueue preempts": {
			supply: 8, holders: holders{queue("a", 8, preempts), queue("b", 8)}, jobs: jobs{job("r", "a", 7, runs), job("x", "a", 1), job("y", "b", 4)}, want: "6 1",
		},
		"and not by a preemption": {
			supply: 8, holders: holders{queue("a", 8, preempts), queue("b", 8)}, jobs: jobs{job("r", "a", 7, runs), job("x", "a", 1, urgent), job("y", "b", 4)}, want: "7 1",
		},
		"a workload without its approval keeps none": {
			supply: 8, holders: holders{queue("a", 8), queue("b", 8)}, jobs: jobs{job("x", "a", 8, waitsFor(workloads.ReasonOtherCheck)), job("y", "b", 6)}, want: "2 6",
		},
		"nor does one of a stopped LocalQueue": {
			supply: 8, holders: holders{queue("a", 8), queue("b", 8)}, jobs: jobs{job("x", "a", 3, stopped), job("y", "b", 7)}, want: "1 7",
		},
	})
}

// There are four machines with 8 GPUs, 64 CPUs and network cards each, and four without the GPUs.
func TestATeamGetsTheCPUsOfItsGPUs(t *testing.T) {
	withCPUs := func(ac *fleetv1alpha1.AvailableCapacity) {
		ac.Spec.Resources[corev1.ResourceCPU] = *count(64)
		ac.Spec.Resources["rdma/card"] = *count(4)
	}
	noGPUs := func(ac *fleetv1alpha1.AvailableCapacity) { delete(ac.Spec.Resources, gpus.Resource) }
	fleet := Fleet{StaleAfter: staleAfter, Cluster: &booking.Cluster{
		Available: []fleetv1alpha1.AvailableCapacity{available("h100", 4, withCPUs), available("cpu", 4, withCPUs, noGPUs)}, Nodes: func() []*corev1.Node { return nil },
	}}
	for _, test := range []struct {
		flavor kueue.ResourceFlavorReference
		// quotas has the GPUs and CPUs of each team.
		quotas [][2]int64
		want   string
	}{
		{"h100", [][2]int64{{16, 256}, {16, 10000}}, "128 128"},
		{"h100", [][2]int64{{16, 100}, {16, 10000}}, "100 156"},
		{"h100", [][2]int64{{48, 1000}, {16, 10000}}, "192 64"},
		{"h100", [][2]int64{{64, 384}, {0, 128}}, "192 64"},
		{"any", [][2]int64{{16, 128}, {16, 128}, {0, 10000}}, "128 128 256"},
		{"any", [][2]int64{{16, 3000}, {16, 1000}}, "384 128"},
	} {
		input := Input{Flavors: map[string]*kueue.ResourceFlavor{"h100": flavorsByKind["h100"], "any": {}}}
		for _, q := range test.quotas {
			owner := queue("team", q[0], in("all"))
			owner.queue().ResourceGroups = append(owner.queue().ResourceGroups, kueue.ResourceGroup{
				Flavors: []kueue.FlavorQuotas{{Name: test.flavor, Resources: []kueue.ResourceQuota{
					{Name: corev1.ResourceCPU, NominalQuota: *count(q[1])}, {Name: "rdma/card", NominalQuota: *count(q[0] * q[1] / 200)},
				}}},
			})
			input.Owners = append(input.Owners, owner)
		}
		measured, _ := Measure(fleet, input.Cells(), input.Flavors, now)
		input.Supply, _ = StableSupply{}.Update(measured, now)
		result := Divide(input)
		var got []string
		for _, owner := range input.Owners {
			got = append(got, GroupsOf(Lower(owner.Object, result.Quotas[owner]))[1].Flavors[0].Resources[0].NominalQuota.String())
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%+v: the CPUs are %v", test, got)
		}
	}
}
