// Package inventory has the provider's valid offerings, and counts how much of each pool is used. All clusters share the counts, and
// usually the offerings. It also answers questions about one offering: the price and the labels of its nodes, their devices, and whether a
// pod fits on a new node. It never changes an offering, and never decides who gets a free machine.
//
// Start reading at Stock, then CostIn and TakesPod.
package inventory
