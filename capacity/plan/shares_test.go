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
		{"a weight of 3 is three times as much", 40, []claim{{want: 99, cluster: &party{Weight: 3}}, {want: 99}}, []int32{30, 10}},
		{"what is guaranteed comes first", 10, []claim{{want: 8, cluster: &party{Guaranteed: 6}}, {want: 9}, {want: 9}}, []int32{6, 2, 2}},
		{"too little for what is guaranteed", 10, []claim{{want: 20, cluster: &party{Guaranteed: 20}}, {want: 9, cluster: &party{Guaranteed: 8}}, {want: 9}},
			[]int32{7, 3, 0}},
		{"one machine goes to the cluster that is furthest below its guaranteed number", 1,
			[]claim{{want: 9, has: 3, cluster: &party{Guaranteed: 4}}, {want: 9, has: 5, cluster: &party{Guaranteed: 10}}}, []int32{0, 1}},
		{"a cluster that has more does not win by waiting", 1,
			[]claim{{want: 9, has: 50, cluster: &party{ShortSince: long}}, {want: 9}, {want: 9, cluster: &party{ShortSince: short}}}, []int32{0, 0, 1}},
		{"the last machine goes to the cluster that is short for longest", 1,
			[]claim{{want: 1}, {want: 1, cluster: &party{ShortSince: short}}, {want: 1, cluster: &party{ShortSince: long}}}, []int32{0, 0, 1}},
		{"no stock", 0, []claim{{want: 3}, {want: 3}}, []int32{0, 0}},
		{"enough for all", 100, []claim{{want: 3}, {want: 4}}, []int32{3, 4}},
		{"extreme numbers", math.MaxInt32, []claim{{want: math.MaxInt32}, {want: math.MaxInt32}}, []int32{math.MaxInt32/2 + 1, math.MaxInt32 / 2}},
	} {
		t.Run(test.rule, func(t *testing.T) {
			claims := slices.Clone(test.claims)
			for i := range claims {
				if claims[i].cluster == nil {
					claims[i].cluster = &party{}
				}
				claims[i].cluster = &party{ID: fmt.Sprint(i), Weight: claims[i].cluster.Weight, Guaranteed: claims[i].cluster.Guaranteed,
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
				cluster: &party{ID: fmt.Sprint(i), Weight: float64(rapid.IntRange(0, 6).Draw(t, "weight")) / 2,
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
