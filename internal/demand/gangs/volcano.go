package gangs

import (
	"cmp"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// proposedNode returns the node that Volcano would give to a pending pod; empty if it names none.
func proposedNode(pod *corev1.Pod) string {
	_, rest, _ := strings.Cut(conditions.SchedulerMessage(pod), " be assigned to ")
	node, _, _ := strings.Cut(rest, ",")
	return node
}

// failedNeeds returns the shapes for which Volcano has tried all nodes. It often gives up on a gang before it does that. There are none until
// each member has the result, as the proposals may be written after the failure.
func failedNeeds(members []*member) sets.Set[string] {
	failed := sets.New[string]()
	for _, m := range members {
		message := conditions.SchedulerMessage(m.pod)
		namesFailure := strings.Contains(message, " nodes are unavailable") || strings.Contains(message, " predicated failed")
		if !namesFailure && proposedNode(m.pod) == "" {
			return nil
		}
		if strings.HasPrefix(message, "0/") { // the other messages quote the failure of another member
			failed.Insert(m.Need)
		}
	}
	return failed
}

func parseVolcanoGroup(u *unstructured.Unstructured) (podGroup, error) {
	var g podGroup
	var phase string
	err := cmp.Or(decode(u, "spec.minMember", &g.minMember), decode(u, "spec.minTaskMember", &g.parts),
		decode(u, "spec.queue", &g.queue), decode(u, "status.phase", &phase))
	g.queue = cmp.Or(g.queue, "default")
	g.enqueued = phase != "" && phase != "Pending"
	return g, err
}

// queue has the limits that an administrator has set. Volcano's other limits grow with the cluster, so new nodes raise them.
type queue struct {
	parent                string
	closed                bool
	capability, allocated capacity.Resources
}

func parseQueue(u *unstructured.Unstructured) (queue, error) {
	var q queue
	var state string
	err := cmp.Or(decode(u, "spec.parent", &q.parent), decode(u, "status.state", &state),
		decodeResources(u, "spec.capability", &q.capability), decodeResources(u, "status.allocated", &q.allocated))
	q.closed = state == "Closed" || state == "Closing"
	return q, err
}

// decodeResources keeps an amount of zero, except for CPU and memory: there Volcano takes it as no limit.
func decodeResources(u *unstructured.Unstructured, path string, into *capacity.Resources) error {
	var amounts map[corev1.ResourceName]any
	if err := decode(u, path, &amounts); err != nil {
		return err
	}
	*into = capacity.Resources{}
	for name, value := range amounts {
		quantity, err := fleetv1alpha1.ParseQuantity(fmt.Sprint(value))
		if err != nil {
			return fmt.Errorf("%s[%s]: %v: %w", path, name, value, err)
		}
		amount := capacity.ResourcesOf(corev1.ResourceList{name: quantity})[name]
		if amount > 0 || (name != corev1.ResourceCPU && name != corev1.ResourceMemory) {
			(*into)[name] = amount
		}
	}
	return nil
}
