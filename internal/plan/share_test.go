package plan

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// fullNodes returns a need of pods that each fill a node.
func fullNodes(priority, count int32) []podneeds.Need {
	p := podneeds.Profile{Resources: capacity.Resources{"cpu": 4000}, Priority: priority}
	return []podneeds.Need{{ID: p.ID(), Profile: p, Count: count, Pending: count}}
}

func fullNode(name string, cost float64, stock int32) capacity.Offering {
	return capacity.Offering{Name: name, Cost: cost, Allocatable: capacity.Resources{"cpu": 4000}, Domains: []capacity.Domain{{Name: "a", Available: stock}}}
}

func TestFleetSharesScarceStock(t *testing.T) {
	type launches = map[string]int
	for _, test := range []struct {
		rule      string
		offerings []capacity.Offering
		clusters  []*Cluster
		want      []launches
	}{
		{"equal clusters", []capacity.Offering{fullNode("cheap", 1, 10)},
			[]*Cluster{{ID: "a", Needs: fullNodes(0, 8)}, {ID: "b", Needs: fullNodes(0, 8)}}, []launches{{"cheap": 5}, {"cheap": 5}}},
		{"a higher priority comes first", []capacity.Offering{fullNode("cheap", 1, 10)},
			[]*Cluster{{ID: "a", Needs: fullNodes(0, 8)}, {ID: "b", Needs: fullNodes(1000, 8)}}, []launches{{"cheap": 2}, {"cheap": 8}}},
		{"another offering is used", []capacity.Offering{fullNode("cheap", 1, 10), fullNode("dear", 2, 100)},
			[]*Cluster{{ID: "a", Needs: fullNodes(0, 8)}, {ID: "b", Needs: fullNodes(0, 8)}},
			[]launches{{"cheap": 5, "dear": 3}, {"cheap": 5, "dear": 3}}},
		{"another offering is used up", []capacity.Offering{fullNode("cheap", 1, 10), fullNode("dear", 2, 4)},
			[]*Cluster{{ID: "a", Needs: fullNodes(0, 8)}, {ID: "b", Needs: fullNodes(0, 8)}},
			[]launches{{"cheap": 5, "dear": 2}, {"cheap": 5, "dear": 2}}},
		{"a gang that its share cannot complete gets none of it", []capacity.Offering{fullNode("cheap", 1, 10)},
			[]*Cluster{{ID: "a", Needs: gang(fullNodes(0, 8))}, {ID: "b", Needs: fullNodes(0, 9)}}, []launches{{}, {"cheap": 9}}},
		{"enough for all", []capacity.Offering{fullNode("cheap", 1, 100)},
			[]*Cluster{{ID: "a", Needs: fullNodes(0, 8)}, {ID: "b", Needs: fullNodes(0, 3)}}, []launches{{"cheap": 8}, {"cheap": 3}}},
	} {
		t.Run(test.rule, func(t *testing.T) {
			for i, p := range Fleet(test.offerings, test.clusters) {
				got := launches{}
				for _, l := range p.Launches {
					got[l.Offering]++
				}
				if fmt.Sprint(got) != fmt.Sprint(test.want[i]) {
					t.Errorf("cluster %s launches %v, want %v", test.clusters[i].ID, got, test.want[i])
				}
			}
		})
	}
}

func gang(needs []podneeds.Need) []podneeds.Need {
	needs[0].Profile.Group = &podneeds.Group{Name: "ns/gang", MinCount: needs[0].Count}
	return needs
}

// The plans together use at most the stock, and leave no machine unused that a cluster is short of.
func TestFleetUsesAllOfTheStock(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		offerings := []capacity.Offering{fullNode("cheap", 1, rapid.Int32Range(0, 30).Draw(t, "cheap")), fullNode("dear", 2, rapid.Int32Range(0, 30).Draw(t, "dear"))}
		var clusters []*Cluster
		for i := range rapid.IntRange(1, 8).Draw(t, "clusters") {
			clusters = append(clusters, &Cluster{ID: fmt.Sprint(i),
				Needs:  append(fullNodes(0, rapid.Int32Range(0, 20).Draw(t, "low")), fullNodes(5, rapid.Int32Range(0, 5).Draw(t, "high"))...),
				Weight: float64(rapid.IntRange(0, 3).Draw(t, "weight")), Guaranteed: rapid.Int32Range(0, 4).Draw(t, "guaranteed")})
		}
		launched := int32(0)
		short := int32(0)
		for _, p := range Fleet(offerings, clusters) {
			launched += int32(len(p.Launches))
			for _, v := range p.Verdicts {
				short += v.Short
			}
		}
		stock := offerings[0].Domains[0].Available + offerings[1].Domains[0].Available
		if launched > stock || (short > 0 && launched < stock) {
			t.Fatalf("%d launches of %d, and %d pods are short", launched, stock, short)
		}
	})
}
