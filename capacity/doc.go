// Package capacity has the types in which a provider describes its machines: an Offering is a kind of node, with its Resources and with stock
// in each Domain. A Requirement selects offerings and machines by their labels.
//
// The package does no I/O. Start reading at Offering. Package autoscaler/provider has the interface that uses these types.
package capacity
