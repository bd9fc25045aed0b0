package uninstall

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/capacity/simulated"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

const (
	// maxNames limits each list in a message.
	maxNames = 10
	// labelKWOKMachine is on simulated Nodes in the earlier form, in place of LabelProvisioned.
	labelKWOKMachine = "fleet.lucy.sh/kwok-machine"
)

// dependents has the names of what an uninstall would strand.
type dependents struct {
	nodes []string
	// machines have no Node in this cluster: they are being launched, or are in another cluster.
	machines []string
	// unchecked are the places where machines may run, if the hook cannot read the autoscaler's state.
	unchecked   []string
	pods        []string
	watchGroups []string
	queues      []string
}

// describe returns two sentences for each kind of dependent: which they are, and what to do.
func (d *dependents) describe() (sentences []string) {
	for _, kind := range []struct {
		names  []string
		format string
	}{
		{d.nodes, "Nobody would terminate the machines of these Nodes: %s. Delete their pods, and wait until Drover has removed them. " +
			"If their offering is prepaid or has keepIdleFor, idle machines stay: set its keepIdleFor to 0s."},
		{d.machines, "The autoscaler has these machines without a Node in this cluster: %s. Wait until it has removed them, or forget their cluster. " +
			"Idle ones stay unless their offering lets them go: see keepIdleFor."},
		{d.unchecked, "The autoscaler's state is not in the API server, so check yourself that no machines run in: %s."},
		{d.pods, "These pods of drover-scheduler would stay pending for ever: %s. Run `kubectl label namespace NAME drover.sh/scheduler=false --overwrite`, " +
			"and delete them: see Go back to kube-scheduler in docs/scheduling.md."},
		{d.watchGroups, "These WatchGroups need the coordinator: %s. Turn sharding off in their controllers, and delete them."},
		{d.queues, "These ClusterQueues would admit no workload: %s. Remove the AdmissionCheck from them."},
	} {
		if len(kind.names) > 0 {
			sentences = append(sentences, fmt.Sprintf(kind.format, enumerate(kind.names)))
		}
	}
	return sentences
}

func enumerate(names []string) string {
	names = slices.Sorted(slices.Values(names))
	if len(names) <= maxNames {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), len(names)-maxNames)
}

// refusal returns one line without quotes, as Helm 4 escapes both in the log of a hook.
func refusal(sentences []string, namespace string) error {
	return fmt.Errorf("%w. %s %s", ErrRefused, strings.Join(sentences, " "), nextSteps(namespace))
}

func nextSteps(namespace string) string {
	return fmt.Sprintf("To uninstall anyway, run `kubectl annotate serviceaccount -n %s %s %s=true --overwrite`, and uninstall again. "+
		"To keep Drover, run `helm rollback RELEASE REVISION` with the last revision of `helm history`: until then, Helm refuses to upgrade it",
		namespace, jobName, annotationForce)
}

// isSimulated reports whether the provider kwok has created the Node.
func isSimulated(node *corev1.Node) bool {
	id := cmp.Or(node.Labels[labelKWOKMachine], node.Labels[fleetv1alpha1.LabelProvisioned])
	return id != "" && simulated.IsMachine(node.Spec.ProviderID, id)
}

// strandedNodes returns the Nodes whose machines only Drover would terminate. Karpenter gets back the Nodes of its NodePools.
func strandedNodes(nodes []corev1.Node) (names []string) {
	for i := range nodes {
		node := &nodes[i]
		if node.Labels[fleetv1alpha1.LabelProvisioned] != "" && node.Labels[nodepool.LabelNodePool] == "" && !isSimulated(node) {
			names = append(names, node.Name)
		}
	}
	return names
}

// strandedMachines returns the machines in the autoscaler's state that none of the nodes stands for.
func strandedMachines(machines []store.Machine, provider *configv1alpha1.ProviderConfig, nodes []corev1.Node) (names []string) {
	withNode := sets.New[string]()
	for i := range nodes {
		withNode.Insert(nodes[i].Spec.ProviderID, nodes[i].Labels[fleetv1alpha1.LabelProvisioned])
	}
	withNode.Delete("")
	karpenter := provider.Karpenter
	for _, m := range machines {
		givenBack := karpenter != nil && karpenter.NodePools != nil && karpenter.Cluster == m.Cluster
		if !givenBack && !withNode.HasAny(m.ProviderID, m.ID) && !simulated.IsMachine(m.ProviderID, m.ID) {
			names = append(names, m.Cluster+"/"+m.ID)
		}
	}
	return names
}

// otherPlaces returns where the provider may have machines that the Nodes of this cluster do not show.
func otherPlaces(provider *configv1alpha1.ProviderConfig) (places []string) {
	switch {
	case provider.GRPC != nil:
		places = append(places, "the other clusters of the provider at "+provider.GRPC.Address)
	case provider.ClusterAPI != nil:
		for _, cluster := range provider.ClusterAPI.Clusters {
			places = append(places, "cluster "+cluster.ID)
		}
	case provider.Karpenter != nil:
		for _, cluster := range provider.Karpenter.Clusters {
			places = append(places, "cluster "+cluster.ID)
		}
	}
	return places
}

// usersGroups returns the WatchGroups that the chart has not created in Drover's namespace.
func usersGroups(groups []lbv1alpha1.WatchGroup, namespace string) (names []string) {
	for i := range groups {
		group := &groups[i]
		ofChart := group.Namespace == namespace && (group.Name == managerName || group.Name == autoscalerName)
		if !ofChart {
			names = append(names, group.Namespace+"/"+group.Name)
		}
	}
	return names
}
