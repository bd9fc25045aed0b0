package plan

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/drover-sh/drover/capacity"
)

func TestShareOut(t *testing.T) {
	long, short := time.Unix(1, 0), time.Unix(2, 0)
	for _, test := range []struct {
		rule   string
		stock  int32
		claims []claim
		want   []int32
	}{
		{"equal clusters get equal shares", 100, slices.Repeat([]claim{{want: 20}}, 10), slices.Repeat([]int32{10}, 10)},
		{"who asks for more gets no more", 100, []claim{{want: 1000}, {want: 60}, {want: 60}}, []int32{34, 33, 33}},
		{"what one does not need is for the others", 100, []claim{{want: 1000}, {want: 5}, {want: 20}}, []int32{75, 5, 20}},
		{"what a cluster has counts", 10, []claim{{want: 10, has: 10}, {want: 10}}, []int32{0, 10}},
		{"a weight of 3 is three times as much", 40, []claim{{want: 99, cluster: &Cluster{Weight: 3}}, {want: 99}}, []int32{30, 10}},
		{"what is guaranteed comes first", 10, []claim{{want: 8, cluster: &Cluster{Guaranteed: 6}}, {want: 9}, {want: 9}}, []int32{6, 2, 2}},
		{"too little for what is guaranteed", 10, []claim{{want: 20, cluster: &Cluster{Guaranteed: 20}}, {want: 9, cluster: &Cluster{Guaranteed: 8}}, {want: 9}},
			[]int32{7, 3, 0}},
		{"one machine goes to the cluster that is furthest below its guaranteed number", 1,
			[]claim{{want: 9, has: 3, cluster: &Cluster{Guaranteed: 4}}, {want: 9, has: 5, cluster: &Cluster{Guaranteed: 10}}}, []int32{0, 1}},
		{"a cluster that has more does not win by waiting", 1,
			[]claim{{want: 9, has: 50, cluster: &Cluster{ShortSince: long}}, {want: 9}, {want: 9, cluster: &Cluster{ShortSince: short}}}, []int32{0, 0, 1}},
		{"the last machine goes to the cluster that is short for longest", 1,
			[]claim{{want: 1}, {want: 1, cluster: &Cluster{ShortSince: short}}, {want: 1, cluster: &Cluster{ShortSince: long}}}, []int32{0, 0, 1}},
		{"no stock", 0, []claim{{want: 3}, {want: 3}}, []int32{0, 0}},
		{"enough for all", 100, []claim{{want: 3}, {want: 4}}, []int32{3, 4}},
		{"extreme numbers", math.MaxInt32, []claim{{want: math.MaxInt32}, {want: math.MaxInt32}}, []int32{math.MaxInt32/2 + 1, math.MaxInt32 / 2}},
	} {
		t.Run(test.rule, func(t *testing.T) {
			claims := slices.Clone(test.claims)
			for i := range claims {
				if claims[i].cluster == nil {
					claims[i].cluster = &Cluster{}
				}
				claims[i].cluster = &Cluster{ID: fmt.Sprint(i), Weight: claims[i].cluster.Weight, Guaranteed: claims[i].cluster.Guaranteed,
					ShortSince: claims[i].cluster.ShortSince}
			}
			if got := shareOut(test.stock, claims); !slices.Equal(got, test.want) {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}

func TestMachinesThatComeOneByOneAreSharedAlike(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var claims []claim
		for i := range rapid.IntRange(1, 5).Draw(t, "clusters") {
			claims = append(claims, claim{has: rapid.Int32Range(0, 12).Draw(t, "has"), want: rapid.Int32Range(0, 12).Draw(t, "want"),
				cluster: &Cluster{ID: fmt.Sprint(i), Weight: float64(rapid.IntRange(0, 6).Draw(t, "weight")) / 2,
					Guaranteed: rapid.Int32Range(0, 10).Draw(t, "guaranteed")}})
		}
		stock := rapid.Int32Range(0, 30).Draw(t, "stock")
		atOnce, got := shareOut(stock, claims), make([]int32, len(claims))
		for range stock {
			for i, n := range shareOut(1, claims) {
				got[i], claims[i].has, claims[i].want = got[i]+n, claims[i].has+n, claims[i].want-n
			}
		}
		if !slices.Equal(got, atOnce) {
			t.Fatalf("one by one they get %v, at once %v", got, atOnce)
		}
	})
}

// fullNodes returns a need of pods that each fill a node.
func fullNodes(priority, count int32) []capacity.Need {
	p := capacity.Profile{Resources: capacity.Resources{"cpu": 4000}, Priority: priority}
	return []capacity.Need{{ID: p.ID(), Profile: p, Count: count, Pending: count}}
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

func gang(needs []capacity.Need) []capacity.Need {
	needs[0].Profile.Group = &capacity.Group{Name: "ns/gang", MinCount: needs[0].Count}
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
		launched, short := int32(0), int32(0)
		for _, p := range Fleet(offerings, clusters) {
			launched += int32(len(p.Launches))
			for _, v := range p.Verdicts {
				short += v.Short
			}
		}
		stock := offerings[0].Domains[0].Available + offerings[1].Domains[0].Available
		if launched > stock || short > 0 && launched < stock {
			t.Fatalf("%d launches of %d, and %d pods are short", launched, stock, short)
		}
	})
}
