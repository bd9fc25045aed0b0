// Package demand writes a CapacityRequest for each pod that failed to schedule. The scheduler plugin CapacityRequest and the pod back-stop
// both use it.
//
// Enqueue, Handled and Forget never block. The goroutines of Run write the requests, at a limited rate.
//
// A pod never gets two requests, even from two processes: the name of the request depends on the pod only (see Name). The pod owns its
// request, so that the garbage collector deletes it.
//
// Package capacity decides whether a new node could help a pod; Judge collects the data for that. Start reading at Writer.
package demand

// AnnotationSameTopology, on a PodGroup or on a pod in a group, is a node label, for example topology.kubernetes.io/rack. The autoscaler
// launches nodes with the same value for all members. The scheduler ignores the annotation: it needs a required pod affinity between the
// members with the same topology key, or a topology constraint in the in-tree PodGroup.
const AnnotationSameTopology = "fleet.lucy.sh/same-topology"
