package kwok

import (
	"testing"

	"github.com/drover-sh/drover/autoscaler/provider"
)

func TestDeprecatedLabelMachineHasTheIDOfTheMachine(t *testing.T) {
	n := node(provider.Request{Ref: provider.Ref{Cluster: "east", ID: "m-1"}})
	if got := n.Labels[LabelMachine]; got != "m-1" {
		t.Errorf("label %s is %q, want m-1", LabelMachine, got)
	}
}
