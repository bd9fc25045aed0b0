// Package wellknown has facts about Kubernetes' node labels. It knows the labels that repeat a well-known label, which offerings need not
// list: the kubelet's beta labels, and the zone keys of CSI drivers. It also knows which labels a kubelet may give its own Node,
// and which mark spot and reserved nodes.
//
// The package does no I/O. Start reading at Standard.
package wellknown
