// Package demand writes a CapacityRequest for each pod that failed to schedule. It has two users: the scheduler plugin CapacityRequest, and
// the manager's back-stop, which handles the pods that the plugin does not see.
//
// The methods Enqueue, Handled and Forget of Writer never block, so a scheduling cycle can call them. The goroutines of Writer.Run write the
// requests, at a limited rate.
//
// A pod never gets two requests, even if two processes write them, because the name of the request depends only on the pod (see Name).
// The pod owns its request, so the garbage collector deletes the request together with the pod.
//
// Package podneeds decides whether a new node could help a pod. The type Judge collects the data for that decision.
//
// Start reading at Writer, in writer.go. The file worker.go shows what happens to a queued pod, and write.go has the calls to the API server.
package demand

// AnnotationSameTopology is an annotation for a PodGroup, or for a pod in a group. Its value is the key of a node label, for example
// topology.kubernetes.io/rack. The autoscaler launches nodes that have the same value of this label for all members of the group.
//
// The scheduler ignores the annotation. To make the scheduler keep the members together, give them a required pod affinity to each other
// with the same topology key, or add a topology constraint to the in-tree PodGroup.
const AnnotationSameTopology = "fleet.lucy.sh/same-topology"
