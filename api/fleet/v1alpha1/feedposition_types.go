package v1alpha1

// FeedPosition names a message of the autoscaler's status stream. A message has counts and launches that agree. Their objects are written and watched
// separately, so a reader needs the positions to see whether a count includes a launch.
type FeedPosition struct {
	// Session identifies the process that numbers the messages. Positions of different sessions cannot be compared.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Session string `json:"session"`
	// Sequence is the number of the message.
	// +kubebuilder:validation:Minimum=0
	Sequence int64 `json:"sequence"`
}
