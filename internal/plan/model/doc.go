// Package model is the planner's picture of a cluster. It says what is allowed, and never chooses a node or a place.
//
// A Problem is the prepared input, and does not change: demands with their rules, pools, and machines. A Placement is the plan while it is
// made: hosts with their pods, and what is left of stock and limits. Start reading at these three methods:
//
//   - Placement.Admits says how many pods of a demand a host may get, or which rule refuses them.
//   - Placement.Try undoes any change. For that, other packages change a placement only through its methods and Assign.
//   - Placement.Improve makes a Revision if the result is better and its guards accept it.
package model
