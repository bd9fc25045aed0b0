package simulation

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/traces"
)

// TestServeTraces is a simulator of hack/compare.
func TestServeTraces(t *testing.T) {
	traces.ServeLoads(t, func(kind string, seed uint64) []string { return traceOf(t, randomLoad(kind, seed)) })
}

func traceOf(t *testing.T, l *load) []string {
	var twice int
	s := play(t, l, func(s *site) { twice = max(twice, s.promisedTwice()) })
	var done int
	var waited time.Duration
	for _, j := range s.jobs {
		waited += cmp.Or(j.started, s.begin.Add(l.until)).Sub(s.begin) - j.arrival
		if j.done {
			done++
		}
	}
	return append(s.trace.lines, fmt.Sprintf("total: %d jobs done, %.0f s waited, %d launches, at most %d more GPUs promised than exist",
		done, waited.Seconds(), s.fleet.launches, twice))
}

// trace has a line for each write and each Event of the controllers. The lines of one second are sorted, as their order has no effect.
type trace struct{ lines, current []string }

func (r *trace) add(format string, args ...any) {
	r.current = append(r.current, strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", " | "))
}

func (r *trace) flush(age time.Duration) {
	slices.Sort(r.current)
	for _, line := range r.current {
		r.lines = append(r.lines, age.String()+" "+line)
	}
	r.current = nil
}

func (r *trace) Eventf(regarding, _ runtime.Object, kind, reason, action, note string, args ...any) {
	r.add("%s Event %s %s %s: %s", regarding.(client.Object).GetName(), kind, reason, action, fmt.Sprintf(note, args...))
}

func (r *trace) wrote(before, after client.Object) {
	if after == nil {
		r.add("%s %s deleted", before.GetName(), kindOf(before))
		return
	}
	known := partsOf(before)
	changed := slices.DeleteFunc(partsOf(after), func(part string) bool { return slices.Contains(known, part) })
	r.add("%s %s %s", after.GetName(), kindOf(after), strings.Join(changed, " "))
}

// partsOf returns the fields of an object that have decisions, as JSON.
func partsOf(o client.Object) (parts []string) {
	var fields []any
	switch o := o.(type) {
	case *kueue.Workload:
		chosen := apimeta.FindStatusCondition(o.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
		fields = []any{chosen, o.Status.AdmissionChecks, o.Spec.Active, o.Annotations, o.Status.Admission}
	case *fleetv1alpha1.CapacityRequest:
		fields = []any{o.OwnerReferences[0].Name, o.Spec}
	case *autoscalingv1.ProvisioningRequest:
		fields = []any{o.Status}
	case *kueue.ClusterQueue:
		fields = []any{o.Spec.ResourceGroups}
	case *kueue.AdmissionCheck:
		fields = []any{o.Status}
	}
	for _, field := range fields {
		text, err := json.Marshal(field)
		utilruntime.Must(err)
		parts = append(parts, string(text))
	}
	return parts
}

// promisedTwice returns how many more GPUs the admitted workloads of a flavor need than its machines have.
func (s *site) promisedTwice() (excess int) {
	for _, o := range s.offerings {
		needed := 0
		for _, wl := range all[*kueue.Workload](s.server, "") {
			if is(wl, kueue.WorkloadAdmitted) && flavorOf(wl) == o.name {
				needed += int(s.jobOf(wl).size())
			}
		}
		for _, machines := range o.racks {
			needed -= machines * gpusPerNode
		}
		excess += max(needed, 0)
	}
	return excess
}

func TestALoadHasTheSameTraceInEachRun(t *testing.T) {
	for kind, decides := range map[string]string{"check": "CapacityChosen", "class": "ProvisioningRequest", "quota": "QuotaChanged"} {
		first := strings.Join(traceOf(t, randomLoad(kind, 1)), "\n")
		if first != strings.Join(traceOf(t, randomLoad(kind, 1)), "\n") {
			t.Errorf("two runs of the kind %s differ", kind)
		}
		if !strings.Contains(first, decides) || strings.Contains(first, "total: 0 jobs") {
			t.Errorf("the trace of the kind %s lacks %s, or no job has run:\n%s", kind, decides, first)
		}
	}
}
