// Package simulation has only tests. They run the admission check, the ProvisioningRequest class and the quota controller in virtual time,
// on watches that are late. Simple models stand for the API server, Kueue, the scheduler and the autoscaler.
//
// hack/compare compiles these files into each commit that it compares, so they use few names of other packages. Start reading at play.
package simulation
