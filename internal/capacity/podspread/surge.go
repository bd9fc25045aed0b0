package podspread

// WithSuccessorFirst corrects the rules for a pod that still runs when its successor is scheduled. The scheduler counts that pod, so its scores
// do not lead the successor to the same zone.
func (w SpreadRules) WithSuccessorFirst() SpreadRules {
	w.prefersZones = false
	w.prefersNodes = false
	return w
}
