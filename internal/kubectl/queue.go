package kubectl

import (
	"cmp"
	"slices"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/backlog"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/waiting"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// Queue has the workloads of Kueue that have not finished.
type Queue struct {
	// Workloads are sorted by ClusterQueue, then by state, then as Kueue sorts them.
	Workloads []QueuedWorkload `json:"workloads"`

	// namespace is empty for all namespaces.
	namespace string
	// clusterQueues has the ClusterQueue of each LocalQueue, as far as that is known.
	clusterQueues map[client.ObjectKey]string
	now           time.Time
}

// QueuedWorkload is a Workload of Kueue.
type QueuedWorkload struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Job is what the workload was made for, such as job/train. The command why takes it as its argument.
	Job string `json:"job"`
	// Queue is the LocalQueue. ClusterQueue is absent if it is unknown.
	Queue        string `json:"queue"`
	ClusterQueue string `json:"clusterQueue,omitempty"`
	Priority     int32  `json:"priority"`
	Pods         int64  `json:"pods"`
	// Requests are those of all pods together.
	Requests map[string]string `json:"requests"`
	// State is Running, AtCheck, Queued, BackOff or Stopped.
	State backlog.State `json:"state"`
	// Since is when the workload was admitted, or when its wait began.
	Since time.Time `json:"since"`
	// Reason is one word for why the workload waits, and Message has the details. A running workload has them only if it is a backfill.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// ExpectedStart is absent if it is unknown. With FirmStart, only a higher priority or a failure can delay it. StartMessage explains both.
	ExpectedStart *time.Time `json:"expectedStart,omitempty"`
	FirmStart     bool       `json:"firmStart,omitempty"`
	StartMessage  string     `json:"startMessage,omitempty"`
	// QueuedAgainAt is the end of a back-off. It is absent if the workload waits for a change of the cluster.
	QueuedAgainAt *time.Time `json:"queuedAgainAt,omitempty"`
	// ExpectedEnd is when the time limit and the grace period of a running workload end.
	ExpectedEnd *time.Time `json:"expectedEnd,omitempty"`

	requests capacity.Resources
	// sortKey has the fields of the Workload by which Kueue sorts.
	sortKey *kueue.Workload
}

func newQueue(namespace string, clusterQueues map[client.ObjectKey]string, now time.Time) *Queue {
	return &Queue{Workloads: []QueuedWorkload{}, namespace: namespace, clusterQueues: clusterQueues, now: now}
}

// add keeps no pod template of the workload, as these take most of the memory.
func (q *Queue) add(workload *kueue.Workload) {
	state := backlog.StateOf(workload, q.now)
	if state == backlog.Finished || backlog.IsVariant(workload) {
		return
	}
	row := QueuedWorkload{
		Namespace: workload.Namespace, Name: workload.Name, Job: jobOf(workload), Queue: string(workload.Spec.QueueName),
		Priority: waiting.Priority(workload), State: state, Since: backlog.WaitsSince(workload).UTC(),
		sortKey: &kueue.Workload{
			ObjectMeta: metav1.ObjectMeta{UID: workload.UID, CreationTimestamp: workload.CreationTimestamp},
			Spec:       kueue.WorkloadSpec{Priority: workload.Spec.Priority},
			Status:     kueue.WorkloadStatus{Conditions: workload.Status.Conditions},
		},
	}
	if admission := workload.Status.Admission; admission != nil {
		q.clusterQueues[row.localQueue()] = string(admission.ClusterQueue) // for users who may not read LocalQueues
	}
	row.setSize(workload)
	row.setTimes(workload, q.now)
	row.Reason, row.Message = reasonOf(workload, state)
	q.Workloads = append(q.Workloads, row)
}

func (w *QueuedWorkload) localQueue() client.ObjectKey {
	return client.ObjectKey{Namespace: w.Namespace, Name: w.Queue}
}

// stateOrder has the states from the nearest to the nodes to the farthest.
var stateOrder = []backlog.State{backlog.Running, backlog.AtCheck, backlog.Queued, backlog.BackOff, backlog.Stopped}

// sort is called after the last add.
func (q *Queue) sort() {
	for i := range q.Workloads {
		q.Workloads[i].ClusterQueue = q.clusterQueues[q.Workloads[i].localQueue()]
	}
	slices.SortFunc(q.Workloads, func(a, b QueuedWorkload) int {
		if byQueue := cmp.Compare(cmp.Or(a.ClusterQueue, a.Queue), cmp.Or(b.ClusterQueue, b.Queue)); byQueue != 0 {
			return byQueue
		}
		byState := cmp.Compare(slices.Index(stateOrder, a.State), slices.Index(stateOrder, b.State))
		return cmp.Or(byState, waiting.Compare(a.sortKey, b.sortKey), cmp.Compare(a.Name, b.Name))
	})
}

// jobOf returns the one object that a workload was made for. A group of pods has several, so the Workload stands for them.
func jobOf(workload *kueue.Workload) string {
	if owners := ownersOfWorkload(workload); len(owners) == 1 {
		return strings.ToLower(owners[0].kind.Kind) + "/" + owners[0].name
	}
	return "workload/" + workload.Name
}

// setSize counts the pods that have quota, which are fewer than those of the spec after a partial admission.
func (w *QueuedWorkload) setSize(workload *kueue.Workload) {
	assigned := map[kueue.PodSetReference]*int32{}
	for _, set := range ptr.Deref(workload.Status.Admission, kueue.Admission{}).PodSetAssignments {
		assigned[set.Name] = set.Count
	}
	w.requests = capacity.Resources{}
	for i := range workload.Spec.PodSets {
		set := &workload.Spec.PodSets[i]
		pods := int64(ptr.Deref(assigned[set.Name], set.Count))
		w.Pods += pods
		requests := podneeds.RequestsOf(&set.Template.Spec).List()
		for name, amount := range requests {
			amount.Mul(pods) // a Quantity does not overflow
			requests[name] = amount
		}
		w.requests = w.requests.Add(capacity.ResourcesOf(requests))
	}
	w.Requests = w.requests.Strings()
}

func (w *QueuedWorkload) setTimes(workload *kueue.Workload, now time.Time) {
	switch w.State {
	case backlog.Running:
		if end := workloads.End(workload, now); end.Before(timeline.Never) {
			w.ExpectedEnd = new(end.UTC())
		}
	case backlog.BackOff:
		if !workloads.IsInadmissible(workload) {
			w.QueuedAgainAt = new(workloads.QueuedAgainAt(workload).UTC())
		}
	case backlog.AtCheck, backlog.Queued:
		start, _ := waiting.StartOf(workload)
		w.StartMessage = start.Text
		w.FirmStart = start.Firm
		if !start.At.IsZero() {
			w.ExpectedStart = new(start.At.UTC())
		}
	}
}

// reasonOf returns why a workload is in its state.
func reasonOf(workload *kueue.Workload, state backlog.State) (reason, message string) {
	switch state {
	case backlog.Running:
		if waiting.IsBackfill(workload) {
			return "Backfill", "started as a backfill"
		}
		return "", ""
	case backlog.Stopped:
		return kueue.WorkloadDeactivated, cmp.Or(deactivationMessage(workload), "its spec.active is false")
	case backlog.Queued:
		return reasonInQueue(workload)
	}
	return reasonAtCheck(workload)
}

func reasonInQueue(workload *kueue.Workload) (reason, message string) {
	if waiting.IsMoved(workload) {
		return "Backfill", "moved to the front as a backfill"
	}
	if start, _ := waiting.StartOf(workload); waiting.IsSetAside(workload) {
		return start.Reason, start.Text
	}
	if quota := apimeta.FindStatusCondition(workload.Status.Conditions, kueue.WorkloadQuotaReserved); quota != nil {
		return quota.Reason, quota.Message
	}
	// Kueue writes no condition for the workloads behind the head of a StrictFIFO queue, nor for those that equal one which got no quota.
	return "NotTried", "waits for its turn"
}

// reasonAtCheck returns the message of the first check that is not Ready. In a back-off, it is from the last attempt.
func reasonAtCheck(workload *kueue.Workload) (reason, message string) {
	reason = "AdmissionCheck"
	if chosen := apimeta.FindStatusCondition(workload.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen); chosen != nil && chosen.Status == metav1.ConditionFalse {
		reason = chosen.Reason
	}
	for _, check := range workload.Status.AdmissionChecks {
		if check.State == kueue.CheckStateReady {
			continue
		}
		message, _ = messages.CutNextCheck(check.Message)
		message, _ = messages.CutPause(message)
		return reason, cmp.Or(message, "waits for the check "+string(check.Name))
	}
	return reason, "waits for Kueue to admit it"
}
