// Package scaledown simulates how nodes are reclaimed, in virtual time. It uses the autoscaler's engine and the manager's drain
// state machine, with a simulated provider and scheduler.
package scaledown
