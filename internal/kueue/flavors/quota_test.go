package flavors

import (
	"testing"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

func TestQuotaLacksOnlyIfKueueCannotGiveIt(t *testing.T) {
	const (
		groups = `resourceGroups: [{coveredResources: [cpu], flavors: [{name: x86, resources: [{name: cpu, nominalQuota: 8}]}]},
  {coveredResources: [gpu], flavors: [{name: a100, resources: [{name: gpu, nominalQuota: 32}]}]}]`
		full    = `{flavorsReservation: [{name: a100, resources: [{name: gpu, total: 24}]}]}`
		cpuFull = `{flavorsReservation: [{name: x86, resources: [{name: cpu, total: 8}]}]}`
	)
	for name, tc := range map[string]struct {
		spec, status, admission string
		taken                   int
		want                    string
	}{
		"free":                   {status: `{}`},
		"reserved by others":     {status: full, want: "the queue has no free quota for 16 gpu in flavor a100"},
		"taken in the same pass": {status: `{}`, taken: 1, want: "the queue has no free quota for 8 cpu in flavor x86"},
		"reserved by itself":     {status: cpuFull, admission: `{podSetAssignments: [{name: main, flavors: {cpu: x86, gpu: h100}, resourceUsage: {cpu: 8, gpu: 16}}]}`},
		"may be borrowed":        {status: full, spec: "cohortName: all,"},
		"may be preempted":       {status: full, spec: "preemption: {withinClusterQueue: LowerPriority},"},
	} {
		cq := decode[kueue.ClusterQueue](t, "{spec: {"+tc.spec+groups+"}, status: "+tc.status+"}")
		wl := &kueue.Workload{Spec: decode[kueue.WorkloadSpec](t, "podSets: ["+workers+"]")}
		wl.Status.Admission = decode[*kueue.Admission](t, tc.admission)
		choices, _ := Choices(wl, Queue{Groups: cq.Spec.ResourceGroups, Flavors: testFlavors(t)}, nil)
		quota := QuotaOf(&cq)
		for range tc.taken {
			quota.Take(choices[0])
		}
		if got := quota.Lacks(wl, choices[0]); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestChoicesAreAllowedTogetherOnlyIfKueueCannotMixThem(t *testing.T) {
	wl := &kueue.Workload{Spec: decode[kueue.WorkloadSpec](t, "podSets: ["+workers+"]")}
	q := Queue{Groups: decode[[]kueue.ResourceGroup](t, twoGroup), Flavors: testFlavors(t)}
	all, _ := Choices(wl, q, nil) // x86+h100, x86+a100, arm+h100, arm+a100
	for want, choices := range map[string][]Choice{"a100,h100,x86": all, "a100,x86": all[1:3], "a100,arm,x86": all[1:]} {
		if got := AnyOf(Compatible(choices)...); got != want {
			t.Errorf("from %s on: got %s, want %s", choices[0].Name(), got, want)
		}
	}
	if narrowed, _ := Choices(wl, q, q.Narrow([]string{"arm", "h100", "a100"}, []string{"a100"})); len(narrowed) != 1 || narrowed[0].Name() != "arm+a100" {
		t.Errorf("narrowed to a100, without x86: %v", narrowed)
	}
}
