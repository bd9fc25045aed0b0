package scenarios

import (
	"os"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/simulate"
)

func TestTheTextNamesTheClaimThatKeepsANode(t *testing.T) {
	data, err := os.ReadFile("862-expired-node-has-only-the-room-of-an-idle-local-volume.yaml")
	if err != nil {
		t.Fatal(err)
	}
	scenario, err := simulate.Parse(data)
	if err != nil {
		t.Fatal(err)
	}
	result, err := simulate.Run(t.Context(), scenario)
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	result.Print(&text)
	const want = "Nodes that stay for a local volume:\n  m-4-0000000001  claim default/data-db-0\n\n"
	if !strings.Contains(text.String(), want) {
		t.Errorf("the output lacks %q:\n%s", want, &text)
	}
}
