package autoscaler

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"gocloud.dev/blob/memblob"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// fixtures has the state that each release has written. Its README says how.
const fixtures = "../../test/stored/testdata"

// onEveryState runs a test for the states of the releases that match a pattern. Each state is read from a directory and from a bucket,
// wherever it was written.
func onEveryState(t *testing.T, releases string, test func(t *testing.T, w *world)) {
	dirs, err := filepath.Glob(filepath.Join(fixtures, releases, "state", "*"))
	if err != nil || len(dirs) < 2 {
		t.Fatalf("states %v: %v", dirs, err)
	}
	for _, dir := range dirs {
		for name, open := range map[string]func(*testing.T, string) *store.Store{"directory": directoryWith, "bucket": bucketWith} {
			t.Run(strings.TrimPrefix(dir, fixtures+"/")+" in a "+name, func(t *testing.T) { test(t, resume(t, open(t, dir), small(100))) })
		}
	}
}

// directoryWith returns a store in a copy of a directory.
func directoryWith(t *testing.T, dir string) *store.Store {
	t.Helper()
	copied := t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	state, err := store.Open(t.Context(), "file://"+copied)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = state.Close() })
	return state
}

// bucketWith returns a store in a bucket with the files of a directory.
func bucketWith(t *testing.T, dir string) *store.Store {
	t.Helper()
	bucket := memblob.OpenBucket(nil)
	files := os.DirFS(dir)
	t.Cleanup(func() { _ = bucket.Close() })
	if err := fs.WalkDir(files, ".", func(key string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(files, key)
		if err != nil {
			return err
		}
		return bucket.WriteAll(t.Context(), key, data, nil)
	}); err != nil {
		t.Fatal(err)
	}
	return store.New(bucket)
}

// resume starts an autoscaler with a store, and gives the cloud and the clusters the machines and pods that the store describes.
func resume(t *testing.T, store *store.Store, sold provider.Offering) *world {
	t.Helper()
	w := newWorld(t, testPolicy(), sold)
	w.store = store
	w.ids = 1000
	w.clock.Step(10 * time.Minute)
	w.start()
	saved, err := store.Load(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range saved.RollUps {
		o := w.operator(r.Cluster)
		o.needs = r.Needs
		o.sequence = r.Sequence
	}
	for _, id := range w.engine().Clusters() {
		if err := w.engine().Refuses(id); err != nil {
			t.Fatal(err)
		}
		o := w.operator(id)
		record := w.engine().Record(id)
		for _, m := range record.Machines {
			if m.State != machine.Active && m.State != machine.Reclaiming && m.State != machine.Terminating {
				continue
			}
			shape := record.Shapes[m.Shape]
			request := provider.Request{Ref: provider.Ref{ID: m.ID, Cluster: id}, Offering: shape.Offering, Domain: shape.Domain,
				Labels: shape.Labels, Allocatable: shape.Allocatable, Taints: shape.Taints, RequestedAt: m.RequestedAt}
			if err := w.cloud.Provider().Launch(t.Context(), request); err != nil {
				t.Fatal(err)
			}
			o.nodes[m.ID] = m.State != machine.Terminating
			if m.State == machine.Reclaiming {
				o.drain[m.ID] = m.Reclaim
			}
		}
	}
	w.cloud.Tick()
	return w
}

func (w *world) assignments(cluster string) map[string]plan.Assignment {
	out := map[string]plan.Assignment{}
	for _, m := range w.engine().Record(cluster).Machines {
		out[m.ID] = m.Assignment
	}
	return out
}

func (w *world) machineIDs(cluster string) []string {
	return slices.Sorted(maps.Keys(w.assignments(cluster)))
}

func TestMachinesOfEveryReleaseKeepTheirPlans(t *testing.T) {
	onEveryState(t, "*", func(t *testing.T, w *world) {
		want := map[string]plan.Assignment{}
		for _, id := range w.machineIDs("steady") {
			want[id] = plan.Assignment{Pods: map[string]int32{cpuNeed(12, 0).ID: 1, cpuNeed(2, 0).ID: 2}}
		}
		check := func(when string) {
			t.Helper()
			w.want("steady", states{machine.Active: 18})
			if diff := cmp.Diff(want, w.assignments("steady")); diff != "" {
				t.Errorf("plans %s (-want +got):\n%s", when, diff)
			}
		}
		check("as they are loaded")
		w.advance(2 * time.Minute)
		check("two minutes later")
		if drains := len(w.operator("steady").drainedAt); drains > 0 {
			t.Errorf("%d machines were drained", drains)
		}
		if err := w.store.SaveRecord(t.Context(), w.engine().Record("steady")); err != nil {
			t.Fatal(err)
		}
		w.start()
		check("after a save and a restart")
	})
}

func TestWorkInProgressOfEveryReleaseIsFinished(t *testing.T) {
	onEveryState(t, "*", func(t *testing.T, w *world) {
		w.want("draining", states{machine.Active: 3, machine.Reclaiming: 1})
		w.want("failed", states{machine.Failed: 1})
		w.want("launching 1%", states{machine.Requested: 3})
		w.want("refused", states{machine.Requested: 1})
		before := map[string][]string{}
		for _, cluster := range []string{"draining", "launching 1%", "refused"} {
			before[cluster] = w.machineIDs(cluster)
		}
		before["draining"] = slices.DeleteFunc(before["draining"], func(id string) bool { return w.operator("draining").drain[id] != "" })
		w.advance(2 * time.Minute)
		for cluster, ids := range before {
			w.want(cluster, states{machine.Active: len(ids)})
			if got := w.machineIDs(cluster); !slices.Equal(got, ids) {
				t.Errorf("cluster %s has %v, want %v", cluster, got, ids)
			}
		}
		if got := w.states("failed")[machine.Active]; got != 1 {
			t.Errorf("%d machines replace the failed one", got)
		}
	})
}

func TestReservationsAndCorrectionsOfAReleaseAreKept(t *testing.T) {
	for _, release := range []string{"bd2cd162", "cc418e07", "b2a0407a", "fea20e46", "e632f1fe"} {
		onEveryState(t, release, func(t *testing.T, w *world) {
			w.want("corrected", states{machine.Active: 3})
			record := w.engine().Record("corrected")
			if got := record.Corrections["small"]; got.Allocatable[corev1.ResourceCPU] != 15_000 {
				t.Errorf("the correction is %+v, want one to 15 cores", got)
			}
			if want := []string{"example.com/disk=ssd"}; !slices.Equal(record.NodeLabels, want) {
				t.Errorf("the Nodes have the labels %v, want %v", record.NodeLabels, want)
			}
			w.decide()
			w.wantReserved("reserved", "job a=2")
		})
	}
}

// A profile has more fields than in release b39c076, so the upgraded manager reports the same pods with other IDs.
func TestMachinesStayIfTheUpgradedManagerChangesTheIDsOfNeeds(t *testing.T) {
	apart := func(key string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Labels = map[string]string{"app": p.Spec.Containers[0].Resources.Requests.Cpu().String()}
			p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
				PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{Weight: 1, PodAffinityTerm: corev1.PodAffinityTerm{
					TopologyKey: key, LabelSelector: &metav1.LabelSelector{MatchLabels: p.Labels},
				}}},
			}}
		}
	}
	for name, change := range map[string]func(*corev1.Pod){
		"host port": func(p *corev1.Pod) {
			if c := &p.Spec.Containers[0]; c.Resources.Requests.Cpu().Value() > 8 { // these have a node each
				c.Ports = []corev1.ContainerPort{{HostPort: 80}}
			}
		},
		"preferred node affinity": func(p *corev1.Pod) {
			p.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
				PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{{Weight: 1, Preference: corev1.NodeSelectorTerm{
					MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelTopologyZone, Operator: "In", Values: []string{"b"}}},
				}}},
			}}
		},
		"preferred anti-affinity": apart(corev1.LabelTopologyZone),
		"spread that honors taints": func(p *corev1.Pod) {
			p.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1,
				WhenUnsatisfiable: corev1.DoNotSchedule, NodeTaintsPolicy: new(corev1.NodeInclusionPolicyHonor)}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			onEveryState(t, "b39c076", func(t *testing.T, w *world) {
				before := map[string][]string{}
				changed := 0
				for _, cluster := range []string{"steady", "launching 1%", "refused"} {
					before[cluster] = w.machineIDs(cluster)
					needs := slices.Clone(w.operator(cluster).needs)
					for i := range needs {
						n := &needs[i]
						pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{
							Requests: corev1.ResourceList{"cpu": *resource.NewMilliQuantity(n.Profile.Resources["cpu"], resource.DecimalSI)},
						}}}}}
						change(pod)
						if p := podneeds.ProfileOfPod(pod); p.ID() != n.ID {
							n.ID = p.ID()
							n.Profile = p
							changed++
						}
					}
					w.demand(cluster, needs...)
				}
				if changed == 0 {
					t.Fatal("no need has another ID")
				}
				w.onTurn = func() {
					for cluster, ids := range before {
						if got, in := w.machineIDs(cluster), w.states(cluster); !slices.Equal(got, ids) || in[machine.Reclaiming] > 0 {
							t.Fatalf("cluster %s has %v %v, want %v\n%s", cluster, got, in, ids, strings.Join(w.notes, "\n"))
						}
					}
				}
				w.advance(2 * time.Minute)
				for cluster, ids := range before {
					w.want(cluster, states{machine.Active: len(ids)})
					planned := map[string]int32{}
					want := map[string]int32{}
					for _, a := range w.assignments(cluster) {
						for need, pods := range a.Pods {
							planned[need] += pods
						}
					}
					for _, n := range w.operator(cluster).needs {
						want[n.ID] = n.Count
					}
					if !maps.Equal(planned, want) {
						t.Errorf("cluster %s has plans for %v, want %v", cluster, planned, want)
					}
				}
			})
		})
	}
}

// Pods that came one after another fill their nodes. A new plan for all of them would take more nodes.
func TestATightPlanSurvivesNewIDsOfItsNeeds(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	o := w.operator("east")
	o.silent = true // the simulated scheduler would bind the pods anew
	run := func(d time.Duration, needs ...podneeds.Need) {
		o.needs = needs
		w.send("east")
		w.advance(d)
	}
	for n := range int32(6) {
		run(5*time.Second, cpuNeed(6, n+1), cpuNeed(5, 2*(n+1)))
	}
	w.want("east", states{machine.Active: 6})
	before := w.machineIDs("east")
	upgraded := func(cores int64, count, port int32) podneeds.Need {
		n := cpuNeed(cores, count)
		n.Profile.AntiAffinity = podneeds.AntiAffinityOf(&corev1.Pod{Spec: corev1.PodSpec{
			Containers: []corev1.Container{{Ports: []corev1.ContainerPort{{HostPort: port}}}},
		}})
		n.ID = n.Profile.ID()
		return n
	}
	preferring := cpuNeed(5, 10)
	preferring.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.ScheduleAnyway}}
	preferring.ID = preferring.Profile.ID()
	// The pods of five cores had one need, and now have two.
	run(20*time.Second, upgraded(6, 6, 80), upgraded(5, 2, 81), preferring)
	if got := w.machineIDs("east"); !slices.Equal(got, before) {
		t.Errorf("the machines are %v, want %v", got, before)
	}
	w.want("east", states{machine.Active: 6})
}

// Release b39c076 kept what it had learned about pending pods in the assignments.
func TestMarksOfFlatAssignmentsAreConverted(t *testing.T) {
	onEveryState(t, "b39c076", func(t *testing.T, w *world) {
		tight := cpuNeed(4, 0).ID
		stuck := cpuNeed(12, 0).ID
		ids := w.machineIDs("tight")
		if diff := cmp.Diff(map[string]plan.Assignment{
			ids[0]: {Pods: map[string]int32{tight: 3}, Full: []string{tight}},
			ids[1]: {Pods: map[string]int32{tight: 1}},
		}, w.assignments("tight")); diff != "" {
			t.Errorf("plans (-want +got):\n%s", diff)
		}
		for _, when := range []string{"as they are loaded", "after a restart"} {
			for cluster, want := range map[string]plan.SchedulingBackoff{"tight": {Need: tight}, "stuck": {Need: stuck, Closed: true}} {
				var got []plan.SchedulingBackoff
				for _, b := range w.engine().Record(cluster).SchedulingBackoffs {
					got = append(got, plan.SchedulingBackoff{Need: b.Need, Offering: b.Offering, Domain: b.Domain, Pods: b.Pods,
						Closed: b.Until.After(w.clock.Now()), HostPort: b.PortUntil.After(w.clock.Now())})
				}
				if !slices.Equal(got, []plan.SchedulingBackoff{want}) {
					t.Errorf("%s, cluster %s has the setbacks %+v, want %+v", when, cluster, got, want)
				}
			}
			w.decide()
			w.start()
		}
	})
}
