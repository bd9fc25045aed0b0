// Package assess finds what one workload can get in one choice of flavors: room on Ready nodes, certain stock, nodes that only a launch can
// show, or nothing. An assessment changes nothing, so it can be made for any flavors. Result.Assume then takes its capacity in the ledger.
//
// The package does no I/O, and knows no order, no phases and no timeouts: package pass has these. Start reading at Of.
package assess
