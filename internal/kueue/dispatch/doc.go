// Package dispatch chooses the worker cluster and the flavors for each job of a MultiKueue manager, and the stock to reserve for it. It has
// no I/O and no clock: internal/kueue/dispatcher reads the inputs and carries out the result.
//
// Start reading at Dispatcher.Decide. option.go compares the clusters, and collect.go keeps machines for the jobs that package
// collect lets collect.
package dispatch
