package coordinator

import "testing"

func TestTheLeaseKeepsItsName(t *testing.T) {
	if LeaseName != "drover-coordinator" {
		t.Errorf("the Lease is renamed to %s, so an old and a new replica would both lead during an upgrade", LeaseName)
	}
}
