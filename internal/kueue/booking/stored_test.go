package booking

import (
	"encoding/json"
	"testing"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// The annotation has the form of release b2a0407a. Do not edit it: users have such requests.
func TestTheSlicesOfARequestKeepTheirForm(t *testing.T) {
	const stored = `{"spec":{"resources":{"requests":{"cpu":"1"}},"group":{"name":"job","minCount":4,"topologyKey":"zone"}},` +
		`"slices":[{"topology":"rack","size":2}],"domains":{"job":"a"}}`
	cr := &fleetv1alpha1.CapacityRequest{}
	cr.Annotations = map[string]string{"fleet.lucy.sh/slices": stored}
	read, ok := slicedOf(cr)
	if !ok {
		t.Fatal("the request has no slices")
	}
	if written, err := json.Marshal(read); err != nil || string(written) != stored {
		t.Errorf("stored:  %s\nwritten: %s %v", stored, written, err)
	}
}
