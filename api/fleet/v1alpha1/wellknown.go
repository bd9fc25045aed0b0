package v1alpha1

const (
	// SystemNamespace is the default namespace of Drover, with AvailableCapacity and UpcomingNodes.
	SystemNamespace = "fleet-system"

	// LabelProvisioned is set by the autoscaler's provider on its Nodes, when they register or are taken over. Admission policies allow
	// Drover's ServiceAccounts to change and delete only Nodes with this label. The provider chooses the value, such as the machine's id.
	LabelProvisioned = "fleet.lucy.sh/provisioned"

	// LabelMachine is set by the manager on Nodes of the autoscaler. Its value is the machine's id, which is also the name of the UpcomingNode.
	// Pods count as demand on Nodes with this label or with LabelProvisioned.
	LabelMachine = "fleet.lucy.sh/machine"

	// LabelOffering is set by users on a MachineDeployment or MachinePool of Cluster API. Its value is the offering whose machines are created
	// from its templates.
	LabelOffering = "fleet.lucy.sh/offering"

	// LabelManaged is set by users on a NodePool of Karpenter. With the value true, the autoscaler takes the NodePool over. With false, it gives
	// the NodePool back, even if its configuration names it.
	LabelManaged = "fleet.lucy.sh/managed"

	// LabelTrustedDaemonSets is set by administrators on a Namespace. With the value true, a node that has no room for a DaemonSet of that
	// namespace is replaced even if it runs pods of other namespaces.
	LabelTrustedDaemonSets = "fleet.lucy.sh/trusted-daemonsets"

	// AnnotationTakenOver is set by the autoscaler on the NodePools that it has taken over, and on their NodeClaims and Nodes. On a Node it means
	// that karpenter.sh/do-not-disrupt is only there to keep Karpenter away, and does not protect the Node from Drover.
	AnnotationTakenOver = "fleet.lucy.sh/taken-over"

	// LabelPodUID is the UID of the pod that owns a CapacityRequest.
	LabelPodUID = "fleet.lucy.sh/pod-uid"

	// LabelManagedBy names the program that writes an AvailableCapacity or UpcomingNode. It deletes only objects with its own name.
	LabelManagedBy = "app.kubernetes.io/managed-by"

	// ManagedByManager is the value of LabelManagedBy for objects of the manager.
	ManagedByManager = "drover-manager"

	// TaintReclaiming is set by the manager on a node that it drains, together with spec.unschedulable.
	TaintReclaiming = "fleet.lucy.sh/reclaiming"

	// TaintClosed is set by the manager on a node that has to be replaced, while the pods that keep it run to completion.
	// A new node may also have it until its devices are published. Its effect is NoSchedule.
	TaintClosed = "fleet.lucy.sh/closed"

	// AnnotationReleased is set by the manager on a pod that it has taken out of its ReplicaSet during a drain, so that a replacement pod starts
	// before the pod is evicted. Its value is the name of the ReplicaSet.
	AnnotationReleased = "fleet.lucy.sh/released"

	// TaintRetiring is set by the manager on a node that should run empty, with the effect PreferNoSchedule.
	TaintRetiring = "fleet.lucy.sh/retiring"

	// TaintSteering is set by the manager while a drain moves a pod, on the nodes that would narrow its spread. Its effect is PreferNoSchedule.
	TaintSteering = "fleet.lucy.sh/steering"

	// AnnotationRetiring is set with TaintRetiring. Its value is a JSON object with the numbers savingPerHour and evictionPrice.
	AnnotationRetiring = "fleet.lucy.sh/retiring"

	// AnnotationDeletionCost repeats the controller.kubernetes.io/pod-deletion-cost that the manager has given a pod on a scale-down candidate. If
	// the two differ, the cost is a user's, and the manager leaves it.
	AnnotationDeletionCost = "fleet.lucy.sh/deletion-cost"

	// AnnotationEvictionWeight is set by users on a pod or a namespace. It is how much the eviction of a pod counts against a consolidation, where
	// an ordinary pod counts 1. With it, the pods of Jobs and gangs may be evicted to save money. The pod's value wins over the namespace's,
	// which allows that only if it is at most 1.
	AnnotationEvictionWeight = "fleet.lucy.sh/eviction-weight"

	// AnnotationAllowDowntime is set by users on a pod. With the value true, a consolidation may evict it although its workload is down until the
	// replacement pod is Ready. If a replacement pod can start first, it still does.
	AnnotationAllowDowntime = "fleet.lucy.sh/allow-downtime"

	// AnnotationDispatchedFlavors is set by the dispatcher on a Workload of Kueue, and MultiKueue copies it to the worker cluster. It has the
	// worker's flavors for which stock is reserved, separated by commas.
	AnnotationDispatchedFlavors = "fleet.lucy.sh/dispatched-flavors"

	// ConditionCapacityChosen is set on a Workload of Kueue by the admission check or the dispatcher. Its message has a line for each flavor
	// and cluster that was considered. A last line that begins with "start: " says when the workload starts, or why that is unknown.
	ConditionCapacityChosen = "fleet.lucy.sh/CapacityChosen"

	// LabelRack is the label of a node's rack.
	LabelRack = "topology.kubernetes.io/rack"
)
