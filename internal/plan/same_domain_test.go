package plan_test

import (
	"fmt"
	"testing"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// A gang for which no rack is large enough gets no machines, and changes nothing for other clusters. When a rack has grown, it gets them.
func TestAnImpossibleGangCausesNoChurn(t *testing.T) {
	gang := gangIn("rack", podsOf("train", 64, 16))
	gang.Pending = 64
	gang.Profile.Priority = 100
	f := fleetOf(gang, cpuOffering("gpu", 16, 30, 40, 52))
	for i := range int32(20) {
		f.cluster(fmt.Sprint("other-", i)).Needs = []podneeds.Need{podsOf("web", i%3, 8)}
	}
	launches := func(when string, n int) decision {
		f.stand()
		p := checkedPlan(t, f)
		want(t, "launches "+when, len(p.Launches), n)
		want(t, "removals "+when, len(p.Reclaims)+len(p.Cancel), 0)
		f.apply(p)
		return p
	}
	launches("of the first plan", 13)
	want(t, "machines of the gang", len(f.cluster("main").Machines), 0)
	launches("while the machines start", 0)
	f.settle()
	v := launches("when they are Ready", 0).Verdicts[0]
	want(t, "short", v.Short, 64)
	want(t, "reason", v.Reason, "needs 64 nodes in one rack; the largest has 48 (offering gpu, r-b)")

	f.domain("gpu", "b").Available += 30
	launches("with more stock", 64)
	launches("while the gang's machines start", 0)
	f.settle()
	f.cluster("main").Needs[0].Pending = 0
	want(t, "met", launches("when the gang runs", 0).Verdicts[0].Met, 64)
}
