package bench

import (
	"context"
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
)

// BenchmarkUnlimited runs the sample's reconciler without a rate limit: with plain controller-runtime, and as one, three and nine members.
// Each side has a new control plane and 18 workers in all. Members also have the coordinator and its webhook, but no admission policies.
// A side first creates a Child for each of 2,000 Parents, and then patches each Child. The results of "create" and "patch" are:
//
//   - /s: Children per second;
//   - ms-members, ms-coordinator, ms-kube-apiserver, ms-etcd: CPU time for each Child. That of the members is their sum;
//   - cores: how many these processes used together. If other programs take cores, compare only the CPU times.
//
// heap-MB and resident-MB are the mean of the members at the end, after a garbage collection. The second includes the large test binary.
//
// create-cpu/plain and patch-cpu/plain divide the CPU time of the mean member by that of the plain replica. cached/all divides its cached
// objects by all objects, which the plain replica caches. Members list only their own objects.
func BenchmarkUnlimited(b *testing.B) {
	var plain replicaCPU
	b.Run("plain", func(b *testing.B) { plain = runUnlimited(b, 1, memberConfig{Plain: true}) })
	for _, members := range []int{1, 3, 9} {
		b.Run(fmt.Sprintf("members=%d", members), func(b *testing.B) {
			member := runUnlimited(b, members, memberConfig{})
			if plain.create > 0 { // -bench may have left that side out
				b.ReportMetric(member.create/plain.create, "create-cpu/plain")
				b.ReportMetric(member.patch/plain.patch, "patch-cpu/plain")
			}
		})
	}
}

// replicaCPU has the CPU time of the mean replica of a side, in seconds.
type replicaCPU struct{ create, patch float64 }

func runUnlimited(b *testing.B, members int, config memberConfig) (cpu replicaCPU) {
	const allWorkers = 18
	r := startSharded(b, rigOptions{virtualNodes: 1000, webhook: !config.Plain, noCoordinator: config.Plain})
	r.gate(false)
	config.QPS = -1
	config.Workers = allWorkers / members
	for i := range members {
		config.Name = fmt.Sprintf("member-%d-of-%d", i, members)
		r.join(config)
	}
	if !config.Plain {
		r.quiet(members)
		r.narrowed()
	}
	r.populate(size("DROVER_BENCH_OBJECTS", 2000), false) // after the handoffs, so that no object leaves a cache
	r.awaitReconciles(r.parents)
	cpu.create = r.measureWrites("create", "v") / float64(members)

	before := r.totalUsage().Reconciles
	r.gate(false)
	r.awaitReconciles(before + r.parents)
	r.setParents("w")
	r.awaitReconciles(before + 2*r.parents)
	cpu.patch = r.measureWrites("patch", "w") / float64(members)

	total := r.totalUsage()
	if !config.Plain {
		b.ReportMetric(float64(total.Created)/float64(members)/float64(2*r.parents), "cached/all")
	}
	b.ReportMetric(float64(total.Heap)/1e6/float64(members), "heap-MB")
	b.ReportMetric(float64(total.Resident)/1e6/float64(members), "resident-MB")
	b.ReportMetric(0, "ns/op")
	r.stopMembers() // a member that is killed writes no profile
	return cpu
}

// totalUsage adds up the memory, the reconciles and the new objects of all members.
func (r *shardedRig) totalUsage() (total usage) {
	for name := range r.members {
		u := r.usageOf(name)
		total.Heap += u.Heap
		total.Resident += u.Resident
		total.Reconciles += u.Reconciles
		total.Created += u.Created
	}
	return total
}

func (r *shardedRig) awaitReconciles(want int) {
	r.b.Helper()
	for start := time.Now(); r.totalUsage().Reconciles < want; pause(time.Second) {
		if time.Since(start) > waitTimeout {
			r.b.Fatalf("timed out; expected: %d reconciles", want)
		}
	}
}

func (r *shardedRig) setParents(value string) {
	r.b.Helper()
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"value":%q}}`, value))
	inParallel(r.b, r.parents, func(i int) error {
		parent := &v1alpha1.Parent{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: parentName(i)}}
		return r.client.Patch(r.b.Context(), parent, patch)
	})
}

// measureWrites opens the gate, and reports what it takes until all Children have the value. It returns the CPU time of all members.
func (r *shardedRig) measureWrites(verb, value string) (membersCPU float64) {
	r.b.Helper()
	ctx, cancel := context.WithTimeout(r.b.Context(), waitTimeout)
	defer cancel()
	var children v1alpha1.ChildList
	if err := r.client.List(ctx, &children, client.Limit(1)); err != nil {
		r.b.Fatal(err)
	}
	changes, err := r.client.Watch(ctx, &children, &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: children.ResourceVersion}})
	if err != nil {
		r.b.Fatal(err)
	}
	defer changes.Stop()
	before := r.cpuByProgram()
	start := time.Now()
	r.gate(true)
	for done := sets.New[string](); done.Len() < r.parents; {
		event := <-changes.ResultChan()
		child, ok := event.Object.(*v1alpha1.Child)
		if !ok {
			r.b.Fatalf("%s: the watch ended after %d of %d Children: %v", verb, done.Len(), r.parents, event.Object)
		}
		if child.Spec.Value == value {
			done.Insert(child.Name)
		}
	}
	seconds := time.Since(start).Seconds()
	total := 0.0
	after := r.cpuByProgram()
	for program := range after {
		used := after[program] - before[program]
		total += used
		r.b.ReportMetric(1000*used/float64(r.parents), verb+"-ms-"+program)
	}
	r.b.ReportMetric(float64(r.parents)/seconds, verb+"/s")
	r.b.ReportMetric(total/seconds, verb+"-cores")
	return after["members"] - before["members"]
}

// cpuByProgram returns CPU times in seconds.
func (r *shardedRig) cpuByProgram() map[string]float64 {
	r.b.Helper()
	used := map[string]float64{}
	for _, name := range []string{"kube-apiserver", "etcd"} {
		pid, err := r.cp.PID(name)
		if err != nil {
			r.b.Fatal(err)
		}
		used[name] = processCPU(r.b, pid)
	}
	if r.coordinator != nil {
		used["coordinator"] = processCPU(r.b, r.coordinator.PID())
	}
	for _, m := range r.members {
		used["members"] += processCPU(r.b, m.process.PID())
	}
	return used
}
