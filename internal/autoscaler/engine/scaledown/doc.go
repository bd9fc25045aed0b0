// Package scaledown decides when the engine looks for savings. It has two parts:
//
//   - IdleRetention decides how long idle machines are kept, from how soon their pool has needed such machines again.
//   - SearchThrottle decides when the search for savings of a large cluster takes its next step. Each step gets its own plan, so that no
//     launch waits for it. No step is taken while its result would be the same. The search of a small cluster is never delayed.
//
// The package never reclaims a machine, and stores nothing. Start reading at IdleRetention.Longer.
package scaledown
