// Package scaledown is empty. It remains because releases had its import path.
//
// Deprecated: the tests of scale-down are in autoscaler/simulate.
package scaledown
