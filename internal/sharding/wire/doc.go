// Package wire converts between the types of package sharding and the objects of api/loadbalance. It checks its
// input; errors have the object, the field and the value. It does no I/O.
//
// Start reading at Slice.
package wire
