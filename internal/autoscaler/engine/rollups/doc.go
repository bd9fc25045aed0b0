// Package rollups handles what clusters and dispatchers send. Its functions convert and validate roll-ups, reports about machines, and
// requests for reservations, without any state. Demand follows the roll-ups of one cluster: which manager is served, what the cluster
// needs, whether it is silent, and whether its scheduler has had time to use a machine.
//
// The package never launches or removes a machine. Start reading at RollUpFromProto and RollUpAfter, then Demand.
package rollups
