// Package model is the planner's picture of a cluster. It says what is allowed, and never chooses a node for a pod.
//
// A Problem is the prepared input, and does not change: needs with their rules, pools, and machines. A Placement is the plan while it is made: nodes
// with their pods, and what is left of stock and limits. Start reading at these three methods:
//
//   - Placement.Admits says how many pods of a need a node may get, or which rule refuses them.
//   - Placement.Try undoes any change. For that, other packages change a placement only through its methods and Assign.
//   - Placement.TryProposal applies a Proposal if the result is better and its guards accept it.
//
// The planner's packages use these terms:
//
//   - A need is a set of pods with equal requirements. A unit is the needs of a group, or a single need.
//   - A pool is an offering in one zone or rack.
//   - A node is a machine, which exists or is starting, or a new node, which this plan launches. A draft is a node that is not part of the plan.
//   - A place is the room that the plan has assigned to one pod on a node. It is open while no pod runs there.
//   - A rule is a scheduling constraint.
//   - A target is a node to which a consolidation moves pods.
package model
