// Package bindings keeps drover-scheduler and other schedulers from binding pods into the same room. All bindings pass one ledger: those of
// other schedulers through a validating webhook, and the scheduler's own on their way to the API server. A refused pod stays pending, and
// its scheduler tries again.
//
// It never refuses a binding only because of a cache. If it does not answer, the API server stores the binding.
//
// Start reading at Install, and then at arbiter.admit.
package bindings
