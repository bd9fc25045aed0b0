// Package convert converts between the protocol's messages and the types of the packages drain and retire, which must not depend on gRPC.
// NodeStates also builds the messages that tell the autoscaler what it has to know of a Node before it terminates a machine.
//
// The manager and the simulator both use the package. It does no I/O, and decides nothing. Start reading at NodeStates.States.
package convert
