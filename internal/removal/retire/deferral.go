package retire

// ReasonDeferred is why the plugin PlannedNodes rejects a retiring node for a pod that cannot be moved. The rejection ends by itself.
const ReasonDeferred = "node(s) were about to be reclaimed and too large for a pod that cannot be moved"
