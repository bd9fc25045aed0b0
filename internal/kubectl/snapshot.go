package kubectl

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	loadbalancev1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/gangs"
)

// droverKinds are the kinds that the commands why and status read.
func droverKinds() []client.ObjectList {
	return append(coreKinds(), &corev1.ResourceQuotaList{}, &corev1.EventList{}, &fleetv1alpha1.CapacityRequestList{},
		&fleetv1alpha1.UpcomingNodeList{}, &fleetv1alpha1.AvailableCapacityList{}, &loadbalancev1alpha1.WatchGroupList{})
}

// moveKinds are the further kinds that decide whether a pod may move.
func moveKinds() []client.ObjectList {
	return []client.ObjectList{&corev1.NamespaceList{}, &appsv1.DeploymentList{}, &appsv1.StatefulSetList{}}
}

func statusKinds() []client.ObjectList { return append(droverKinds(), moveKinds()...) }

// doesWithout reports whether the status is the same without the objects of a kind.
func (s *Status) doesWithout(kind string) bool {
	if kind == nameOf(reflect.TypeFor[*allocation.TaintRule]()) {
		return true
	}
	return len(s.Excess) == 0 && slices.ContainsFunc(moveKinds(), func(list client.ObjectList) bool { return nameOf(kindOf(list)) == kind })
}

// clusterSnapshot has the roll-up of a cluster, as Drover's manager sends it, and the autoscaler's response.
type clusterSnapshot struct {
	*objects
	now     time.Time
	judge   *demand.Judge
	devices *clusterDevices
	// The fields from rollup to slowed are empty before countDemand.
	rollup *podneeds.Rollup
	needs  []podneeds.Need
	// standalone is the result of isStandalone.
	standalone bool
	// gangResult has the pods that their PodGroups keep out of the roll-up.
	gangResult gangs.Result
	// workloads, and the reason why the autoscaler has too few nodes, by need.
	workloads map[string][]string
	short     map[string]string
	// slowed has the needs whose launches pause.
	slowed   []string
	upcoming []*fleetv1alpha1.UpcomingNode
	// creators is empty unless the command why has read it for its namespace.
	creators creators
}

func newClusterSnapshot(o *objects, clock clock.PassiveClock) *clusterSnapshot {
	s := newUncountedSnapshot(o, clock)
	s.countDemand()
	return s
}

// newUncountedSnapshot is for an answer that may need no roll-up.
func newUncountedSnapshot(o *objects, clock clock.PassiveClock) *clusterSnapshot {
	s := &clusterSnapshot{objects: o, now: clock.Now(), judge: o.newJudge(clock), devices: devicesOf(o), upcoming: all[*fleetv1alpha1.UpcomingNode](o)}
	slices.SortStableFunc(s.upcoming, func(a, b *fleetv1alpha1.UpcomingNode) int {
		return cmp.Compare(readyTime(a).Unix(), readyTime(b).Unix())
	})
	return s
}

// countDemand makes the roll-up, unless it exists.
func (s *clusterSnapshot) countDemand() {
	if s.rollup != nil {
		return
	}
	o := s.objects
	s.standalone = o.isStandalone()
	s.workloads = map[string][]string{}
	s.short = map[string]string{}
	s.rollup = o.newRollup()
	each(o, s.rollup.UpsertNode)
	for _, pod := range all[*corev1.Pod](o) {
		_ = s.rollup.UpsertPod(s.judge.Devices.WithDevices(pod))
	}
	s.rollup.CountPreemptorsAt(s.now)
	s.gangResult = o.gangs.Apply(s.rollup)
	s.needs = s.rollup.Snapshot().Needs
	for _, pod := range all[*corev1.Pod](o) {
		podDemand := s.rollup.DemandOf(client.ObjectKeyFromObject(pod))
		if podDemand.Counted || podDemand.CountedWithOthers {
			s.addWorkload(s.needOf(pod), workloadOf(pod))
		}
	}
	for _, request := range all[*fleetv1alpha1.CapacityRequest](o) {
		name := request.Name
		if owner := metav1.GetControllerOfNoCopy(request); owner != nil {
			name = owner.Name // a workload of Kueue
		} else if len(request.OwnerReferences) > 0 {
			continue // counted with its pod
		}
		s.addWorkload(s.needOfRequest(request), request.Namespace+"/"+name)
	}
	s.readVerdicts()
}

// workloadsOf returns the workloads of a need in all namespaces.
func (s *clusterSnapshot) workloadsOf(need string) []string {
	s.wantAllDemand()
	s.countDemand()
	return s.workloads[need]
}

// readyTime returns when the node is expected to be Ready. Without an estimate it is far in the future.
func readyTime(un *fleetv1alpha1.UpcomingNode) time.Time {
	if t := un.Status.EstimatedReadyTime; t != nil {
		return t.Time
	}
	return time.Unix(1<<40, 0)
}

func (s *clusterSnapshot) needOfRequest(request *fleetv1alpha1.CapacityRequest) string {
	return s.rollup.NeedOfRequest(client.ObjectKeyFromObject(request))
}

func (s *clusterSnapshot) needOf(pod *corev1.Pod) string {
	return s.rollup.CurrentNeedOf(client.ObjectKeyFromObject(pod))
}

func (s *clusterSnapshot) profileOf(pod *corev1.Pod) podneeds.Profile {
	_, profile := s.rollup.NeedOf(client.ObjectKeyFromObject(pod))
	return profile
}

// hasNode reports whether the scheduler has chosen a node for the pod.
func (o *objects) hasNode(pod *corev1.Pod) bool {
	_, chosen := o.forEvictions().Provisioning(pod)
	return pod.Spec.NodeName != "" || chosen != ""
}

func (s *clusterSnapshot) addWorkload(need, workload string) {
	if at, known := slices.BinarySearch(s.workloads[need], workload); !known {
		s.workloads[need] = slices.Insert(s.workloads[need], at, workload)
	}
}

// readVerdicts finds the needs for which the autoscaler has too few nodes. For each, the manager writes an event CapacityShort for one of its requests,
// and CapacityFound when there is capacity again.
func (s *clusterSnapshot) readVerdicts() {
	last := map[string]*corev1.Event{}
	for _, event := range all[*corev1.Event](s.objects) {
		if !isVerdict(event) {
			continue
		}
		need := s.rollup.NeedOfRequest(types.NamespacedName{Namespace: event.InvolvedObject.Namespace, Name: event.InvolvedObject.Name})
		if before := last[need]; before == nil || timeOf(before).Before(timeOf(event)) {
			last[need] = event
		}
	}
	delete(last, "")
	for need, event := range last {
		if event.Reason == "CapacityShort" {
			s.short[need], _, _ = strings.Cut(event.Message, "; the scheduler says: ")
		}
		if event.Action == "SlowDown" {
			s.slowed = append(s.slowed, need)
		}
	}
}

func isVerdict(event *corev1.Event) bool {
	return event.InvolvedObject.Kind == "CapacityRequest" && (event.Reason == "CapacityShort" || event.Reason == "CapacityFound")
}

// shortfallOf returns why the autoscaler has too few nodes for a need, or "". The request with the event may be in any namespace.
func (s *clusterSnapshot) shortfallOf(need string) string {
	isShort := s.short[need] != ""
	for _, event := range all[*corev1.Event](s.objects) {
		// An event CapacityFound can only end a shortfall, so it does not matter without one.
		if isVerdict(event) && (isShort || event.Reason == "CapacityShort") {
			want[*fleetv1alpha1.CapacityRequest](s.objects, named(event.InvolvedObject.Namespace, event.InvolvedObject.Name))
		}
	}
	return s.short[need]
}

func timeOf(event *corev1.Event) time.Time {
	at := event.EventTime.Time
	if event.Series != nil {
		at = event.Series.LastObservedTime.Time
	}
	if event.LastTimestamp.After(at) {
		at = event.LastTimestamp.Time
	}
	return at
}

// machines returns the UpcomingNodes for pods of the need, sorted by their expected time.
func (s *clusterSnapshot) machines(need string) (machines []*fleetv1alpha1.UpcomingNode, pods int32) {
	for _, un := range s.upcoming {
		if n := un.Spec.Plan[need]; n > 0 && un.Status.Phase != fleetv1alpha1.UpcomingNodeFailed {
			machines = append(machines, un)
			pods += n
		}
	}
	return machines, pods
}

func instanceTypeOf(labels map[string]string) string {
	return cmp.Or(labels[corev1.LabelInstanceTypeStable], "unknown")
}

// resourcesText formats resources for the text output.
func resourcesText(r capacity.Resources) string {
	list := r.Strings()
	parts := make([]string, 0, len(list))
	for _, name := range slices.Sorted(maps.Keys(list)) {
		parts = append(parts, list[name]+" "+name)
	}
	return cmp.Or(strings.Join(parts, ", "), "nothing")
}
