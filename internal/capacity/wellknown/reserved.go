package wellknown

// IsReserved reports whether the labels of a node or an offering have Karpenter's mark for a capacity reservation.
func IsReserved(labels map[string]string) bool {
	return labels[labelCapacityType] == "reserved"
}
