package drain

import (
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/fit"
)

// View gives a step read access to the cluster. Lists may be in any order. A step changes neither the lists nor their objects.
//
// Tainted, Closed, Steered, Released and Evictions must be cheap, because every step calls them. A step calls the other methods only when
// there is an instruction, a node that is tainted or has to be closed, or an evicted pod without a successor.
//
// Nodes, WithDevices and Fit may be expensive. A step calls them only when it chooses nodes to drain, before it evicts pods, and once per
// RetryPeriod to check the closed nodes. Nodes is also called once per RetryPeriod while drains are stopped, and when a machine is terminated
// without a drain.
type View interface {
	// Tainted returns the nodes that have the reclaim taint. See ReclaimOf.
	Tainted() []*corev1.Node
	// Closed returns the nodes that Drover has closed to new pods and is not draining. See the function Closed.
	Closed() []*corev1.Node
	// Steered returns the nodes that have the steering taint, which keeps replacement pods away from them. See the function Steered.
	Steered() []*corev1.Node
	// Node returns the node with the given name, or nil if there is no such node.
	Node(name string) *corev1.Node
	// PodsOn returns the pods that are bound to a node. The requests of each pod include its devices.
	PodsOn(node string) []*corev1.Pod
	// Pending returns the pods that have no node. The requests of each pod include its devices.
	Pending() []*corev1.Pod
	// Released returns the pods that a drain has detached from their ReplicaSets. See the function Released.
	Released() []*corev1.Pod
	// PodsOf returns the pods that belong to the workload, according to eviction.WorkloadOf.
	PodsOf(workload eviction.Workload) []*corev1.Pod
	// Evictions returns the lookups for other objects that affect an eviction, such as Deployments and PodDisruptionBudgets.
	Evictions() eviction.Cluster
	// Attached returns the names of the PersistentVolumes that are attached to a node.
	Attached(node string) []string
	// Nodes returns all nodes of the cluster.
	Nodes() []*corev1.Node
	// WithDevices returns the node with its devices added to its allocatable resources.
	WithDevices(node *corev1.Node) *corev1.Node
	// Fit returns the cluster-wide data for checking whether a pod fits on a node.
	Fit() fit.Cluster
}

// Output is what a step has decided.
type Output struct {
	// Actions are the requests that the caller has to send, in any order or concurrently. When an action has finished, the caller must set
	// its Err and pass it to a later step. For a Cordon or an Uncordon, the View of that step must already show the change.
	Actions []*Action
	// Reports tell the autoscaler the state of the drains. Later steps repeat each report while it is still true.
	Reports []Report
	// Advice lists recommendations for the owners of workloads. A workload gets advice at most once an hour.
	Advice []SpreadAdvice
	// Pauses tell the owners of workloads why a drain has stopped evicting their pods.
	Pauses []Pause
	// Successors tells the autoscaler whether evicted pods have been replaced. It is nil while the feed is unknown.
	Successors *Successors
	// Next is when the caller has to call Step again, even if nothing changes. It is zero if no such call is needed.
	Next time.Time
}

// Verb says what an Action does.
type Verb int

// These are the verbs of an action. Two rules apply to all evictions. First, evicting a pod that is already gone counts as a success.
// Second, the caller must not start an eviction unless the node still has the reclaim taint for the action's instruction.
const (
	// Cordon first evicts Pods in a dry run, and fails if an eviction is forbidden. It then cordons and taints the node with MarkCordoned.
	Cordon Verb = iota
	// Uncordon returns the node to service with MarkUncordoned.
	Uncordon
	// DryRun evicts Pods in a dry run, and stops at the first failure.
	DryRun
	// EvictAll evicts Pods, and stops at the first failure. It first reads the pods in Action.Witnesses directly from the API server, and
	// fails with ErrNotReady if any of them is not Ready.
	EvictAll
	// EvictEach tries to evict every pod in Pods, even if some evictions fail.
	EvictEach
	// Confirm reads the node's pods directly from the API server, and fails with ErrNotEmpty if any pod is Evictable. It then marks the
	// node with MarkDrained, and fails if the node has changed since the step read it.
	Confirm
	// Release detaches each pod in Pods from its ReplicaSet with MarkReleased, and stops at the first failure. It fails if a pod has
	// changed since the step read it.
	Release
	// Restore gives a detached pod back to its ReplicaSet with MarkRestored. Pods contains only that pod. The action belongs to no drain,
	// so Node has only a name and Instruction is empty.
	Restore
	// Discard evicts a detached pod that cannot be restored because its ReplicaSet has been deleted. Pods contains only that pod. Node has
	// only a name, and Instruction is empty.
	Discard
	// Exclude takes the node out of the cloud's load balancers with MarkExcluded.
	Exclude
	// Close closes the node to new pods with MarkClosed. The action belongs to no drain, so Instruction is empty.
	Close
	// Reopen lets a closed node take new pods again with MarkUncordoned. Instruction is empty.
	Reopen
	// Steer adds the steering taint to the node with MarkSteered. Instruction is empty.
	Steer
	// Unsteer removes the steering taint from the node with MarkUnsteered. Instruction is empty.
	Unsteer
)

// ErrNoSurge means that a Release action could not detach a pod from its ReplicaSet. Either the ReplicaSet's owner allows no additional pod,
// or detaching the pod would break its PodDisruptionBudget.
var ErrNoSurge = errors.New("the owner of its ReplicaSet, or its PodDisruptionBudget, allows no further pod")

// ErrWebhook means that an admission webhook has denied an eviction with a status other than Forbidden. Some Kubernetes operators deny the
// eviction and then move the pod themselves. They react only to a real eviction, not to a dry run.
var ErrWebhook = errors.New("a webhook has denied the eviction")

// PodError identifies the pod that made an action fail. The caller must wrap ErrNoSurge, ErrMayPreempt and ErrWebhook in a PodError.
type PodError struct {
	Pod types.UID
	Err error
}

func (e PodError) Error() string { return e.Err.Error() }

func (e PodError) Unwrap() error { return e.Err }

// ErrNotReady is the result of EvictAll if a pod in Witnesses is no longer Ready.
var ErrNotReady = errors.New("the pod that takes over is not Ready")

// ErrNotEmpty is the result of Confirm if the node still has pods.
var ErrNotEmpty = errors.New("the node is not empty")

// Action is one request to the API server, or several requests for the pods of one node.
type Action struct {
	Verb Verb
	// Node is the version of the node that the decision was based on.
	Node        *corev1.Node
	Pods        []*corev1.Pod
	Instruction *Instruction
	// Witnesses are the Ready replicas that keep the workloads available while the pods in Pods are evicted.
	Witnesses []*corev1.Pod
	// Last is true if these evictions leave no running pod on the node. In that case the caller first takes the node out of the load
	// balancers with MarkExcluded. The evictions go ahead even if that fails.
	Last bool
	// Refusal says why the node cannot be drained (for Uncordon), or cannot stay closed (for Reopen). It is empty if the autoscaler no
	// longer wants the drain.
	Refusal string
	// Err is set by the caller after it has run the action. It is nil on success. Otherwise it is, or wraps, the API server's error.
	Err error

	drain *nodeDrain
}

// State is the state of a drain in a Report. The protocol uses the same values.
type State string

// These are the states of a report.
const (
	StateDraining State = "Draining"
	StateDrained  State = "Drained"
	StateKept     State = "Kept"
)

// Report tells the autoscaler the state of one machine of an instruction.
type Report struct {
	State       State
	Machine     string
	Instruction *Instruction
	// Node is the machine's node. It is an empty object if the machine has no node.
	Node *corev1.Node
	// Refusal says why the node cannot be drained. It is set only for StateKept.
	Refusal string
}
