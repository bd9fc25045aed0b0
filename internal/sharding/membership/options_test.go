package membership_test

import (
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/sharding/membership"
)

func TestTheErrorForAMissingNamespaceNamesTheVariable(t *testing.T) {
	err := membership.Options{WatchGroup: "webs", Member: "a"}.Validate()
	if err == nil || !strings.Contains(err.Error(), "POD_NAMESPACE") {
		t.Errorf("got %v, want an error that names POD_NAMESPACE", err)
	}
}
