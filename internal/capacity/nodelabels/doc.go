// Package nodelabels says which labels a new node gets. It does no I/O, and the same input gives the same labels.
//
// Keys adds the labels that all of the autoscaler's nodes have although their offering does not list them: aliases, and
// fleet.lucy.sh/provisioned. It adds only the labels that the demand uses. For picks the values of labels that are set when a node is
// launched, such as the labels that a NodePool allows with Exists.
//
// Compactor.Compact lets the offerings of all NodePools share the labels of their instance types. A compact offering has only these in
// Labels. What its NodePool adds is in each of its domains, with the labels of the zone. A node has the labels of both, so most code needs
// no special case. Code that tells an offering's labels from its domains' labels has to use this package.
package nodelabels
