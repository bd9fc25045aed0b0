package simulate

import (
	"context"
	"testing"
)

var safety = property{name: "safety", generate: randomFaultyCluster, judge: judgeSafety, wastePercent: 2}

// faultyClusters is how many clusters TestDroverDoesNoHarm tries by default.
var faultyClusters = 48

// TestDroverDoesNoHarm checks the rules of docs/safety.md in random clusters with random faults.
func TestDroverDoesNoHarm(t *testing.T) {
	t.Parallel()
	safety.check(t, faultyClusters)
}

func judgeSafety(ctx context.Context, scenario *Scenario) (verdict, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	o := newObserver(ctx)
	result, err := runWith(ctx, scenario, o.watch())
	if err != nil {
		return verdict{}, err
	}
	o.finish()
	return verdict{findings: append(harmIn(result), o.findings...), figures: result.Figures}, nil
}
