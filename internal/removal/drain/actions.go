package drain

import (
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/model/eviction"
)

// View reads the cluster. Lists may be in any order, and a step changes neither them nor their objects. Each step calls Tainted, Closed, Steered,
// Released and Evictions, which must be cheap. The other methods are called only if there is an instruction, a node that is tainted or
// to be closed, or an evicted pod without a successor.
// The last three are called only in a pass, before evictions, and once in RetryPeriod for closed nodes.
type View interface {
	// Tainted returns the nodes whose ReclaimOf is not empty.
	Tainted() []*corev1.Node
	// Closed returns the nodes for which the function Closed is true.
	Closed() []*corev1.Node
	// Steered returns the nodes for which the function Steered is true.
	Steered() []*corev1.Node
	// Node returns the node with a name; nil if there is none.
	Node(name string) *corev1.Node
	// PodsOn returns the pods that are bound to a node, with their devices as requests.
	PodsOn(node string) []*corev1.Pod
	// Pending does the same for the pods without a node.
	Pending() []*corev1.Pod
	// Released returns the pods for which the function Released is true.
	Released() []*corev1.Pod
	// PodsOf returns the pods whose eviction.WorkloadOf is the workload.
	PodsOf(workload eviction.Workload) []*corev1.Pod
	Evictions() eviction.Cluster
	// Attached returns the names of the PersistentVolumes that are attached to a node.
	Attached(node string) []string
	Nodes() []*corev1.Node
	// WithDevices returns the node with its devices as allocatable resources.
	WithDevices(node *corev1.Node) *corev1.Node
	Fit() fit.Cluster
}

// Output is what a step has decided.
type Output struct {
	// Actions may be carried out in any order, and concurrently. A later step has to get each of them back, with its Err. After Cordon
	// and Uncordon, the View of that step has to show the change.
	Actions []*Action
	// Reports are for the autoscaler. Later steps repeat those that are still true.
	Reports []Report
	// Advice is for the owners of workloads. A workload gets it at most once an hour.
	Advice []SpreadAdvice
	// Pauses are for them, too.
	Pauses []Pause
	// Next is when to step again, even if nothing changes. It is zero if no rule waits for a time.
	Next time.Time
}

// Verb is what an Action does.
type Verb int

// Verbs of an action. An eviction of a pod that is gone counts as a success. No eviction starts after the node has lost the taint of the
// action's instruction.
const (
	// Cordon makes a dry run of the evictions of Pods, and fails if one is forbidden. Otherwise it applies MarkCordoned to the node.
	Cordon Verb = iota
	// Uncordon applies MarkUncordoned to the node.
	Uncordon
	// DryRun makes a dry run of the evictions of Pods, until one fails.
	DryRun
	// EvictAll evicts Pods, until an eviction fails. It first reads Witnesses without a cache, and fails with ErrNotReady if one is not Ready.
	EvictAll
	// EvictEach tries to evict each of Pods.
	EvictEach
	// Confirm reads the node's pods without a cache, and fails with ErrNotEmpty if one is Evictable.
	Confirm
	// Release applies MarkReleased to each of Pods, until that fails. It fails if a pod has changed.
	Release
	// Restore applies MarkRestored to the one pod in Pods. It belongs to no drain: Node has only a name, and Instruction is empty.
	Restore
	// Discard is like Restore, but evicts the pod, as its ReplicaSet is deleted.
	Discard
	// Exclude applies MarkExcluded to the node.
	Exclude
	// Close applies MarkClosed to the node, and Reopen MarkUncordoned. They belong to no drain: Instruction is empty.
	Close
	Reopen
	// Steer applies MarkSteered to the node, and Unsteer MarkUnsteered. Instruction is empty.
	Steer
	Unsteer
)

// ErrNoSurge is the result of Release if the owner of the pod's ReplicaSet does not allow a further pod, or if the release would
// break the pod's PodDisruptionBudget.
var ErrNoSurge = errors.New("the owner of its ReplicaSet, or its PodDisruptionBudget, allows no further pod")

// ErrWebhook is the result of an eviction that an admission webhook has denied, but not forbidden. Some operators then move the pod
// themselves, unless it was a dry run.
var ErrWebhook = errors.New("a webhook has denied the eviction")

// PodError is the error of an action for one of its pods. ErrNoSurge and ErrWebhook have to be wrapped in it.
type PodError struct {
	Pod types.UID
	Err error
}

func (e PodError) Error() string { return e.Err.Error() }

func (e PodError) Unwrap() error { return e.Err }

// ErrNotReady is the result of EvictAll if one of its Witnesses is not Ready any more.
var ErrNotReady = errors.New("the pod that takes over is not Ready")

// ErrNotEmpty is the result of Confirm for a node with pods.
var ErrNotEmpty = errors.New("the node is not empty")

// Action is a request to the API server, or several for the pods of one node.
type Action struct {
	Verb Verb
	// Node is the version that the decision was based on.
	Node        *corev1.Node
	Pods        []*corev1.Pod
	Instruction *Instruction
	// Witnesses are Ready pods that keep the workloads of Pods available.
	Witnesses []*corev1.Pod
	// Last: these evictions leave no running pod on the node. MarkExcluded is applied first, but they do not depend on its success.
	Last bool
	// Refusal is why the node of an Uncordon cannot be drained. Without one, the autoscaler has withdrawn the node.
	// For a Reopen, it is why the node cannot stay closed.
	Refusal string
	// Err is set by the caller. It is, or wraps, the error of the API server.
	Err error

	drain *drain
}

// State is the state of a Report. The values are those of the protocol.
type State string

// States of a report.
const (
	StateDraining State = "Draining"
	StateDrained  State = "Drained"
	StateKept     State = "Kept"
)

// Report is the answer to an instruction for one machine.
type Report struct {
	State       State
	Machine     string
	Instruction *Instruction
	// Node has no name if the machine has no node.
	Node *corev1.Node
	// Refusal is why the node is kept.
	Refusal string
}
