// Package nodelabels says which labels a node gets although its offering does not list them. It does no I/O, and the same input gives the
// same labels.
//
// Keys adds the labels that all of the autoscaler's nodes have: aliases, and fleet.lucy.sh/provisioned. It adds only those that the demand
// uses. For picks the values of labels that are set when a node is launched, such as those that a NodePool allows with Exists.
package nodelabels
