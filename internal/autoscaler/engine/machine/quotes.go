package machine

import (
	"strings"

	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

// These phrases introduce an error of the provider, or of the state store, in a machine's messages. The error may have secrets, such as a
// token in the output of a script. The phrases are part of stored records, so they must not change.
const (
	LaunchFailed = "launch failed: "
	NoAnswer     = "the provider does not answer: "
	NotQueued    = "the launch cannot be queued: "
	// GroupFailed is only in stored records. New messages end before the error.
	GroupFailed = "the launch of its group has failed: "
)

// WithoutQuote returns a message about a machine as tenants may read it: without the error that follows one of the phrases above.
func WithoutQuote(message string) string {
	for _, phrase := range []string{LaunchFailed, GroupFailed, NoAnswer, NotQueued} {
		if before, _, found := strings.Cut(message, phrase); found {
			message = before + phrase + providerevent.Withheld
		}
	}
	return message
}
