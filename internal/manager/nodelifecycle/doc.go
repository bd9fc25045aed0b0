// Package nodelifecycle has the manager's controllers that mark and delete Nodes:
//
//   - SetupRetiring runs package retire. It passes the feed and the cache to it, and carries out its writes to retiring nodes and their pods.
//   - SetupKeepReasons writes to each Node why the autoscaler keeps its machine, for kubectl drover why. It changes only the annotation
//     keepreason.Annotation.
//   - SetupDeletion deletes the Nodes of machines that have ended, as a cloud controller does. Kubernetes then deletes their pods, so that
//     StatefulSets can replace them.
//
// The package never cordons a node, evicts a pod, or decides that a machine has ended. Start reading at stepper.Reconcile.
package nodelifecycle
