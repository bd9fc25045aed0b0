// Package history checks the invariants of sharding.
//
// A history is a list of Records in the order of time: what members did and read, which writes succeeded, who owned
// which Virtual Nodes, and which faults there were. It is from the simulation of package sharding, or from a real
// cluster with injected faults, merged from the members' logs, the API server's audit log and a watch of the slices.
// Write and Load store it as JSON lines. Check reads it once and returns all violations. It shares no code with the
// members and the coordinator, and so none of their errors.
//
//	I1  no two members reconcile an object at the same time, and only the owner's writes succeed
//	I2  a reconcile does not see an older state than the previous owner has read or written
//	I3  no object that exists is reported as not found
//	I4  every object that needs a reconcile gets it within a bound after the last change of the members
//	I5  no object is written because the members change
//	I6  Virtual Nodes that stay at a member are neither listed nor delivered again
//	I7  while nothing moves, each cache has exactly the objects that its member owns
//
// A member may ask for the transfer of an object that it does not own. That write must change nothing but the request.
//
// Start reading at Kind.
package history
