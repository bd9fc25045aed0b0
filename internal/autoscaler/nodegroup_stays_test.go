package autoscaler

import (
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

func TestTheFeedSaysWhyANodeGroupKeepsAMachine(t *testing.T) {
	for _, c := range []struct {
		group    provider.NodeGroup
		pods     int32
		outdated bool
		want     string
	}{
		{provider.NodeGroup{OnlyEmpty: true}, 3, false, "Group: NodePool general removes only empty nodes"},
		{budget("0"), 0, false, "Group: the budgets of NodePool general allow no further removal now"},
		{budget("0"), 8, true, "Outdated: its image has changed"},
	} {
		p, e := filled(t, 2, member(c.group))
		p.leave(8, c.pods)
		if c.outdated {
			e.outdate(p.world, p.existing()...)
		}
		p.run(time.Minute)
		var got []string
		for _, row := range p.feed("east").Staying {
			got = append(got, row.Reason+": "+row.Message)
		}
		if !slices.Contains(got, c.want) {
			t.Errorf("the reasons are %q, want %q", got, c.want)
		}
	}
}
