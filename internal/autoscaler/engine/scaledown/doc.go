// Package scaledown decides when the engine looks for savings. It has two parts:
//
//   - IdleRetention decides how long idle machines are kept, from how soon their pool has needed such machines again.
//   - SearchThrottle decides when the search for savings of a large cluster takes its next step. Each step gets its own plan, so that no
//     launch waits for it. No step is taken while its result would be the same. The search of a small cluster is never delayed.
//
// The package never reclaims a machine, and stores nothing. Start reading at IdleRetention.Longer.
//
// # Why each pool has its own time for idle machines
//
// With one delay for a cluster, a cheap node that comes and goes keeps an expensive one that nobody needs. The cost is that a machine is kept once
// in vain when a pattern ends.
//
// # Why steps give way only for a time
//
// Steps use about a fifth of the cores. A step gives way to launches for longestDelay, and to an overload for longestOverload. Without these
// bounds, a steady flow of pending pods would prevent all savings.
package scaledown
