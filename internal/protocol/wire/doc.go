// Package wire converts the types of package podneeds to the protobuf messages of the roll-up protocol and back. Received
// messages are checked, and an error names the field and its value.
//
// Start reading at NeedToProto.
package wire
