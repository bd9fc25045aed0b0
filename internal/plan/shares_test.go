package plan

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestShareOut(t *testing.T) {
	long := time.Unix(1, 0)
	short := time.Unix(2, 0)
	for _, test := range []struct {
		rule   string
		stock  int32
		claims []Claim
		want   []int32
	}{
		{"equal clusters get equal shares", 100, slices.Repeat([]Claim{{Want: 20}}, 10), slices.Repeat([]int32{10}, 10)},
		{"who asks for more gets no more", 100, []Claim{{Want: 1000}, {Want: 60}, {Want: 60}}, []int32{34, 33, 33}},
		{"what one does not need is for the others", 100, []Claim{{Want: 1000}, {Want: 5}, {Want: 20}}, []int32{75, 5, 20}},
		{"what a cluster has counts", 10, []Claim{{Want: 10, Has: 10}, {Want: 10}}, []int32{0, 10}},
		{"a weight of 3 is three times as much", 40, []Claim{{Want: 99, Cluster: &Party{Weight: 3}}, {Want: 99}}, []int32{30, 10}},
		{"what is guaranteed comes first", 10, []Claim{{Want: 8, Cluster: &Party{Guaranteed: 6}}, {Want: 9}, {Want: 9}}, []int32{6, 2, 2}},
		{"too little for what is guaranteed", 10, []Claim{{Want: 20, Cluster: &Party{Guaranteed: 20}}, {Want: 9, Cluster: &Party{Guaranteed: 8}}, {Want: 9}},
			[]int32{7, 3, 0}},
		{"one machine goes to the cluster that is furthest below its guaranteed number", 1,
			[]Claim{{Want: 9, Has: 3, Cluster: &Party{Guaranteed: 4}}, {Want: 9, Has: 5, Cluster: &Party{Guaranteed: 10}}}, []int32{0, 1}},
		{"a cluster that has more does not win by waiting", 1,
			[]Claim{{Want: 9, Has: 50, Cluster: &Party{ShortSince: long}}, {Want: 9}, {Want: 9, Cluster: &Party{ShortSince: short}}}, []int32{0, 0, 1}},
		{"the last machine goes to the cluster that is short for longest", 1,
			[]Claim{{Want: 1}, {Want: 1, Cluster: &Party{ShortSince: short}}, {Want: 1, Cluster: &Party{ShortSince: long}}}, []int32{0, 0, 1}},
		{"no stock", 0, []Claim{{Want: 3}, {Want: 3}}, []int32{0, 0}},
		{"enough for all", 100, []Claim{{Want: 3}, {Want: 4}}, []int32{3, 4}},
		{"extreme numbers", math.MaxInt32, []Claim{{Want: math.MaxInt32}, {Want: math.MaxInt32}}, []int32{math.MaxInt32/2 + 1, math.MaxInt32 / 2}},
	} {
		t.Run(test.rule, func(t *testing.T) {
			claims := slices.Clone(test.claims)
			for i := range claims {
				if claims[i].Cluster == nil {
					claims[i].Cluster = &Party{}
				}
				claims[i].Cluster = &Party{ID: fmt.Sprint(i), Weight: claims[i].Cluster.Weight, Guaranteed: claims[i].Cluster.Guaranteed,
					ShortSince: claims[i].Cluster.ShortSince}
			}
			if got := Divide(test.stock, claims); !slices.Equal(got, test.want) {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}

func TestMachinesThatComeOneByOneAreSharedAlike(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var claims []Claim
		for i := range rapid.IntRange(1, 5).Draw(t, "clusters") {
			claims = append(claims, Claim{Has: rapid.Int32Range(0, 12).Draw(t, "has"), Want: rapid.Int32Range(0, 12).Draw(t, "want"),
				Cluster: &Party{ID: fmt.Sprint(i), Weight: float64(rapid.IntRange(0, 6).Draw(t, "weight")) / 2,
					Guaranteed: rapid.Int32Range(0, 10).Draw(t, "guaranteed")}})
		}
		stock := rapid.Int32Range(0, 30).Draw(t, "stock")
		atOnce := Divide(stock, claims)
		got := make([]int32, len(claims))
		for range stock {
			for i, n := range Divide(1, claims) {
				got[i] += n
				claims[i].Has += n
				claims[i].Want -= n
			}
		}
		if !slices.Equal(got, atOnce) {
			t.Fatalf("one by one they get %v, at once %v", got, atOnce)
		}
	})
}
