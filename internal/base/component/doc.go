// Package component has the common parts of Drover's programs: the command line, the client's configuration, the options of the
// controller-runtime manager, and Go's memory limit. It never overrides GOMEMLIMIT.
package component
