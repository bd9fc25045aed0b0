// Package drain decides which nodes of a cluster are drained, and how. It does no I/O and reads no clock.
//
// Start reading at Choose.
package drain
