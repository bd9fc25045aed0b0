// Package providerevent describes the events in which the manager writes the autoscaler's problems, and from which kubectl drover reads them:
// errors of the provider, and files that it ignores. No decision depends on them.
//
// The text of a problem may have secrets. So each event is written twice: with the text in Drover's namespace, and without it in the namespace
// default. The second event tells readers which namespace is Drover's, as tenants can write such events in their own. Start reading at Problem.
package providerevent

import "time"

// Problem has the reasons of the events about one kind of problem. Their object is Drover's Namespace.
type Problem struct {
	// Present is the reason while the problem lasts, and Ended the reason afterwards.
	Present, Ended string
}

var (
	// ProviderFails is the problem of a provider that fails, or is missing.
	ProviderFails = Problem{Present: "ProviderFailed", Ended: "ProviderRecovered"}
	// FileIgnored is the problem of a file that has become invalid.
	FileIgnored = Problem{Present: "FileIgnored", Ended: "FilesValid"}
)

// Withheld replaces the provider's own text in messages that tenants can read.
const Withheld = "only administrators see the error, with kubectl drover status or in the autoscaler's log"

// NextSteps follows the statement that there is no provider, in the provider's error and in verdicts.
const NextSteps = ". For real nodes, set up a provider: see docs/providers.md. For simulated nodes, set the chart's value kwok.enabled=true"

// GroupFailed is why a machine is outdated if another member of its group could not be launched.
const GroupFailed = "the launch of its group has failed"

// Period is how often an event is repeated while the problem lasts.
const Period = 5 * time.Minute

// Current reports whether an event about a problem still holds at this age. A manager that is down does not write that it has ended.
func Current(age time.Duration) bool { return age <= Period+time.Minute }
