// Package waiting reads and writes in Kueue's objects what Drover shows about workloads that wait: their order, their expected start, and whether
// Drover has moved them to the front of their queue. The manager and kubectl drover both use it.
//
// The package decides nothing, and has no client. Start reading at StartOf.
package waiting
