// Package builders creates Kubernetes objects for tests:
//
//	builders.Pod("web", "a").Requests("cpu", "1").Owner("ReplicaSet", "a").Obj()
//
// A builder starts with the smallest valid object. Obj returns a deep copy, so a builder can create several objects. An invalid quantity panics.
// Start reading at Pod.
package builders
