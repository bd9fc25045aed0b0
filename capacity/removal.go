package capacity

// RemovalCause is why a node is removed.
type RemovalCause string

// Causes of a removal.
const (
	// RemovalSurplus: the demand has fallen, and no pod needs the node.
	RemovalSurplus RemovalCause = "Surplus"
	// RemovalConsolidated: the node's pods move to other nodes, which costs less.
	RemovalConsolidated RemovalCause = "Consolidated"
	// RemovalReplaced: the node is too old, has an outdated template, or is not Ready.
	RemovalReplaced RemovalCause = "Replaced"
	// RemovalRenewed: the node is replaced, and its prepaid stock is the only place for its pods. They wait until it is launched again.
	RemovalRenewed RemovalCause = "Renewed"
	// RemovalPreempted: another cluster gets the machine's stock, for a higher priority or for its guaranteed number.
	RemovalPreempted RemovalCause = "Preempted"
	// RemovalInterrupted: the provider has announced that it will end the machine.
	RemovalInterrupted RemovalCause = "Interrupted"
)
