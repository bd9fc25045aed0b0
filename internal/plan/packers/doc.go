// Package packers searches for cheaper nodes for pods that have places already. A packer compares prices, and proposes drafts of
// nodes. The model's TryProposal checks them, and changes the plan. Each packer is the best for some pods:
//
//   - Repack solves a linear program, for pods without rules by host name. ForMachines uses it for running machines.
//   - UseOneOffering chooses equal nodes, for a scheduler that ignores plans.
//   - Regroup searches for a set of nodes that pods with rules can share, with the package nodeset.
package packers
