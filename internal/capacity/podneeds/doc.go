// Package podneeds works out the capacity that pods need: Profile is what one pod needs of a node, Classify decides whether
// a new node could help a pod that failed to schedule, and Rollup adds up the demand of a cluster. Package plan decides
// which machines to launch and to give back, and package fit checks whether a pod fits a node.
//
// The package does no I/O. It has no client, no clock, no goroutine and no randomness: time and facts are parameters,
// decisions are results, and the same input gives the same output.
//
// Start reading at Profile, then Need.
//
// Section numbers in comments refer to the design document "Fleet-Scale Kubernetes".
package podneeds
