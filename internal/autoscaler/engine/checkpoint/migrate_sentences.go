package checkpoint

import (
	"strings"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// typedVersion is the first version of a Record in which no sentence serves as state.
const typedVersion = 4

// readSentences sets the fields that earlier versions expressed in Message and Replaced. The sentences are the stored ones, whatever
// the engine writes today.
func (r *Machine) readSentences() {
	r.Adopted = r.Message == "it had a Node before the autoscaler knew it, and is not terminated for being late"
	r.Retried = r.State == machine.Requested && r.Message != ""
	var text string
	text, r.Renewed = strings.CutSuffix(r.Replaced, "; its prepaid stock is used up, so its pods wait for the new machine")
	switch why, outdated := strings.CutPrefix(text, "it is outdated: "); {
	case text == "":
	case outdated:
		r.Replacement = machine.ReplacementReason{Kind: machine.ReplacedOutdated, Detail: why}
	case text == "it has no room for the pod of a DaemonSet":
		r.Replacement = machine.ReplacementReason{Kind: machine.ReplacedNoRoom, Detail: text}
	case strings.HasPrefix(text, "it is older than "):
		r.Replacement = machine.ReplacementReason{Kind: machine.ReplacedExpired, Detail: text}
	case strings.HasPrefix(text, "its Node has not been Ready "):
		r.Replacement = machine.ReplacementReason{Kind: machine.ReplacedUnready, Detail: text}
	default:
		r.Replacement = machine.ReplacementReason{Kind: machine.ReplacedTemplate, Detail: text}
	}
}
