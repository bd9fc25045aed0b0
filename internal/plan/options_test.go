package plan

import (
	"slices"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

func TestAPoolIsNoOptionIfOneCheaperNodeHoldsAllPods(t *testing.T) {
	for name, c := range map[string]struct {
		pods   int32
		change func(small, large *capacity.Offering)
		want   []string
	}{
		"one small node is enough": {pods: 2, change: func(_, _ *capacity.Offering) {}, want: []string{"c2"}},
		"it holds too few":         {pods: 3, change: func(_, _ *capacity.Offering) {}, want: []string{"c2", "c4"}},
		"it has no stock":          {pods: 2, change: func(small, _ *capacity.Offering) { small.Domains[0].Available = 0 }, want: []string{"c4"}},
		"it has a lower weight":    {pods: 2, change: func(_, large *capacity.Offering) { large.Weight = 1 }, want: []string{"c2", "c4"}},
		"it costs as much":         {pods: 2, change: func(small, large *capacity.Offering) { large.Cost = small.Cost }, want: []string{"c2", "c4"}},
	} {
		offerings := []capacity.Offering{
			{Name: "c2", Cost: 2, Allocatable: capacity.Resources{"cpu": 2000}, Domains: []capacity.Domain{{Name: "a", Available: 9}}},
			{Name: "c4", Cost: 3, Allocatable: capacity.Resources{"cpu": 4000}, Domains: []capacity.Domain{{Name: "a", Available: 9}}},
		}
		c.change(&offerings[0], &offerings[1])
		p := plannerFor(offerings, &Cluster{ID: "c", Needs: []podneeds.Need{cpuNeedOf(1, c.pods)}})
		p.listOptions(p.Needs[0], c.pods, model.NodeFilter{}, model.ManyPods)
		var got []string
		for _, o := range p.options {
			got = append(got, o.pool.OfferingName)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the options are %v, want %v", name, got, c.want)
		}
	}
}
