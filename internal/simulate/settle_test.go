package simulate

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// neverSettles is harm: there are launches, reclaims or evictions more than a day after the demand has last changed.
const neverSettles = "UNSETTLED"

// settlingClusters is how many clusters TestAtConstantDemandAClusterSettles tries by default.
var settlingClusters = 24

var settling = property{name: "settling", generate: randomSettling, judge: judgeSettling}

// Each saving pays for itself, so none may undo another.
func TestAtConstantDemandAClusterSettles(t *testing.T) { settling.check(t, settlingClusters) }

// randomSettling takes turns between the clusters of two other tests.
func randomSettling(seed uint64) string {
	if seed%2 == 0 {
		return randomCluster(seed)
	}
	return randomServices(seed)
}

// judgeSettling leaves out clusters with pods that no node takes, as trials for these never end.
func judgeSettling(ctx context.Context, scenario *Scenario) (verdict, error) {
	scenario.Until.Duration = 60 * time.Hour // a saving may take a day to pay
	result, err := Run(ctx, scenario)
	if err != nil {
		return verdict{}, err
	}
	v := verdict{figures: result.Figures}
	if result.ActionsInLastHalf > 0 && result.Pending == 0 {
		v.findings = append(v.findings, finding{neverSettles, fmt.Sprintf("%d actions in the last 30 hours", result.ActionsInLastHalf)})
	}
	return v, nil
}
