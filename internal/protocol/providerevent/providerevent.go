// Package providerevent describes the events in which the manager writes the provider's error, and from which kubectl drover reads it.
// No decision depends on them. Start reading at Current.
package providerevent

import "time"

// The reasons of the events. Their object is Drover's Namespace.
const (
	Failed    = "ProviderFailed"
	Recovered = "ProviderRecovered"
)

// Period is how often the event Failed is repeated while the error lasts.
const Period = 5 * time.Minute

// Current reports whether an event Failed of this age still holds. A manager that is down does not write Recovered.
func Current(age time.Duration) bool { return age <= Period+time.Minute }
