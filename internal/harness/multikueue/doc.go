// Package multikueue starts a MultiKueue manager cluster, the workers east and west, and one autoscaler. The control planes, Kueue and
// Drover's programs are real processes, and kwok simulates the nodes. The queues are those of manifests/kueue/multikueue.
//
// The package decides nothing and asserts nothing: stories, tests and benchmarks do. Start reading at Start.
package multikueue
