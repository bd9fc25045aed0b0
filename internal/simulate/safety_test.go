package simulate

import (
	"context"
	"slices"
	"testing"
)

var safety = property{name: "safety", generate: randomFaultyCluster, judge: judgeSafety, wastePercent: 1, vainPercent: 5}

// faultyClusters is how many clusters TestDroverDoesNoHarm tries by default.
var faultyClusters = 48

// TestDroverDoesNoHarm checks the rules of docs/safety.md in random clusters with random faults. A third of the clusters have
// local volumes without a pod. It is harm if a bound claim loses its machine, except by an interruption.
func TestDroverDoesNoHarm(t *testing.T) {
	t.Parallel()
	safety.check(t, faultyClusters)
}

func judgeSafety(ctx context.Context, scenario *Scenario) (verdict, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	o := newObserver(ctx)
	l := newLaunchLog()
	result, err := runWith(ctx, scenario, together(o.watch(), l.watch(), cordonStaticNodes()))
	if err != nil {
		return verdict{}, err
	}
	o.finish()
	return verdict{findings: slices.Concat(harmIn(result), o.findings, l.inVain(result)), figures: result.Figures}, nil
}
