package dispatch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

const (
	gpu       = "nvidia.com/gpu"
	labelKind = "kind"
)

// fleet stands for Kueue and the autoscaler: it carries out decisions, as the shell does.
type fleet struct {
	t          testing.TB
	now        time.Time
	dispatcher *Dispatcher
	workloads  []*kueue.Workload
	views      map[string]View
}

// newFleet returns the workers east and west. Their queue has the flavors h100 and a100.
func newFleet(t testing.TB) *fleet {
	f := &fleet{t: t, now: time.Unix(1_000_000, 0), views: map[string]View{}}
	f.restart()
	for _, name := range []string{"east", "west"} {
		group := &fleetpb.ResourceGroup{Resources: []string{gpu}}
		for _, kind := range []string{"h100", "a100"} {
			group.Flavors = append(group.Flavors, &fleetpb.Flavor{Name: kind, NodeLabels: map[string]string{labelKind: kind}})
		}
		f.views[name] = View{ClusterView: &fleetpb.ClusterView{Room: &fleetpb.RoomReport{Complete: true,
			Queues: []*fleetpb.WorkerQueue{{LocalQueues: []string{"ns/training"}, Groups: []*fleetpb.ResourceGroup{group}}}}}}
	}
	return f
}

func (f *fleet) restart() {
	f.dispatcher = &Dispatcher{CollectAfter: 5 * time.Minute, StartTimeout: 15 * time.Minute}
}

func shape(kind, rack string) *fleetpb.NodeShape {
	return &fleetpb.NodeShape{Labels: map[string]string{labelKind: kind, fleetv1alpha1.LabelRack: rack}, Resources: map[string]string{gpu: "8"},
		Taints: []*fleetpb.Taint{{Key: gpu, Effect: "NoSchedule"}}}
}

// offer gives the clusters a pool of 16 machines, of which some are free. The kind of node is the offering's name up to a dash.
func (f *fleet) offer(offering, rack string, free int32, start time.Duration, cost float64, clusters ...string) {
	kind, _, _ := strings.Cut(offering, "-")
	for _, name := range clusters {
		v := f.views[name]
		v.Pools = append(v.Pools, &fleetpb.Pool{Offering: offering, Domain: rack, Shape: shape(kind, rack), Free: free, Available: free, Total: 16,
			Cost: cost, ProvisioningTime: durationpb.New(start)})
	}
}

// free adds machines to the stock of a pool.
func (f *fleet) free(offering, rack string, n int32) {
	for _, v := range f.views {
		for _, p := range v.Pools {
			if p.Offering == offering && p.Domain == rack {
				p.Free += n
				p.Available += n
			}
		}
	}
}

// empty sets the empty Ready nodes of a cluster.
func (f *fleet) empty(cluster, kind, rack string, n int32) {
	f.views[cluster].Room.Nodes = []*fleetpb.FreeRoom{{Shape: shape(kind, rack), Count: n}}
}

// says sets what a worker reports of a workload.
func (f *fleet) says(cluster, name, state, message string) {
	f.views[cluster].Room.Workloads = []*fleetpb.WorkerWorkload{{Name: "ns/" + name, State: state, Message: message}}
}

// submit adds a workload with quota, whose pods need a node each.
func (f *fleet) submit(name string, pods int32) *kueue.Workload {
	f.now = f.now.Add(time.Second)
	wl := &kueue.Workload{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name), CreationTimestamp: metav1.NewTime(f.now),
		Annotations: map[string]string{}}}
	wl.Spec.QueueName = "training"
	wl.Spec.PodSets = []kueue.PodSet{{Name: "main", Count: pods, Template: corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{
		Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{gpu: resource.MustParse("8")}}}}}}}}
	wl.Status.Conditions = []metav1.Condition{{Type: kueue.WorkloadQuotaReserved, Status: metav1.ConditionTrue}}
	wl.Status.AdmissionChecks = []kueue.AdmissionCheckState{{Name: "multikueue", State: kueue.CheckStatePending}}
	f.workloads = append(f.workloads, wl)
	return wl
}

func (f *fleet) submitInRack(name string, pods int32) *kueue.Workload {
	wl := f.submit(name, pods)
	wl.Spec.PodSets[0].TopologyRequest = &kueue.PodSetTopologyRequest{Required: new(fleetv1alpha1.LabelRack)}
	return wl
}

func (f *fleet) decide() ([]Release, []Decision) {
	return f.dispatcher.Decide(f.now, Jobs(f.workloads, map[string][]string{"multikueue": {"east", "west"}}, f.now), f.views)
}

func (f *fleet) release(cluster, id string) {
	v := f.views[cluster]
	v.Reservations = slices.DeleteFunc(v.Reservations, func(r *fleetpb.Reservation) bool {
		for _, m := range r.Machines {
			if r.Id == id {
				f.free(m.Offering, m.Domain, m.Count)
				f.charge(cluster, m, -1)
			}
		}
		return r.Id == id
	})
}

// pass carries out one pass, and returns the lines of each workload that it has decided about.
func (f *fleet) pass() map[string]string { return f.carryOut(f.decide()) }

func (f *fleet) carryOut(releases []Release, decisions []Decision) map[string]string {
	for _, r := range releases {
		f.release(r.Cluster, r.ID)
	}
	lines := map[string]string{}
	for _, d := range decisions {
		if d.Reserve != nil {
			f.release(d.Cluster, d.Job.ID)
			f.views[d.Cluster].Reservations = append(f.views[d.Cluster].Reservations, d.Reserve)
			for _, m := range d.Reserve.Machines {
				f.free(m.Offering, m.Domain, -m.Count)
				f.charge(d.Cluster, m, 1)
			}
		}
		for _, wl := range d.Job.Workloads {
			lines[wl.Name] = strings.Join(d.Lines, "\n")
			wl.Status.Conditions = append(wl.Status.Conditions[:1],
				metav1.Condition{Type: fleetv1alpha1.ConditionCapacityChosen, Reason: d.Reason, LastTransitionTime: metav1.NewTime(f.now)})
			wl.Status.NominatedClusterNames = nil
			if d.Reason == ReasonDispatched {
				wl.Status.NominatedClusterNames = []string{d.Cluster}
				wl.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors] = d.Flavors
				wl.Annotations[podsets.AnnotationDispatchedNodes] = d.Nodes.String()
			}
		}
	}
	return lines
}

// expect makes a pass, and compares where each workload is and what is reserved for it.
func (f *fleet) expect(want ...string) map[string]string {
	f.t.Helper()
	lines := f.pass()
	var got []string
	for _, wl := range f.workloads {
		text := wl.Name + ": " + wl.Status.Conditions[len(wl.Status.Conditions)-1].Reason
		if names := wl.Status.NominatedClusterNames; names != nil {
			text = fmt.Sprintf("%s: %s %s", wl.Name, names[0], wl.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors])
		}
		for _, cluster := range []string{"east", "west"} {
			for _, r := range f.views[cluster].Reservations {
				for _, m := range r.Machines {
					if r.Id == wl.Name {
						text += fmt.Sprintf(", %d %s/%s for %s", m.Count, m.Offering, m.Domain, cluster)
					}
				}
			}
		}
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		f.t.Fatalf("got\n\t%s\nwant\n\t%s\nlines: %v", strings.Join(got, "\n\t"), strings.Join(want, "\n\t"), lines)
	}
	return lines
}

func mentions(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in\n%s", part, text)
		}
	}
}

// charge counts reserved machines against the limits of a cluster, as the autoscaler does.
func (f *fleet) charge(cluster string, reserved *fleetpb.PoolMachines, sign int32) {
	pools := f.views[cluster].Pools
	i := slices.IndexFunc(pools, func(p *fleetpb.Pool) bool { return p.Offering == reserved.Offering && p.Domain == reserved.Domain })
	for _, p := range pools {
		for _, l := range p.Limits {
			if len(pools[i].Limits) > 0 {
				l.Left -= float64(sign * reserved.Count)
			}
			p.Available = min(p.Free, int32(l.Left))
		}
	}
}
