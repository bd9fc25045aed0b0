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
		claims []ShareRequest
		want   []int32
	}{
		{"equal clusters get equal shares", 100, slices.Repeat([]ShareRequest{{Wanted: 20}}, 10), slices.Repeat([]int32{10}, 10)},
		{"who asks for more gets no more", 100, []ShareRequest{{Wanted: 1000}, {Wanted: 60}, {Wanted: 60}}, []int32{34, 33, 33}},
		{"what one does not need is for the others", 100, []ShareRequest{{Wanted: 1000}, {Wanted: 5}, {Wanted: 20}}, []int32{75, 5, 20}},
		{"what a cluster has counts", 10, []ShareRequest{{Wanted: 10, Has: 10}, {Wanted: 10}}, []int32{0, 10}},
		{"a weight of 3 is three times as much", 40, []ShareRequest{{Wanted: 99, Cluster: &Participant{Weight: 3}}, {Wanted: 99}}, []int32{30, 10}},
		{"what is guaranteed comes first", 10, []ShareRequest{{Wanted: 8, Cluster: &Participant{Guaranteed: 6}}, {Wanted: 9}, {Wanted: 9}}, []int32{6, 2, 2}},
		{"too little for what is guaranteed", 10, []ShareRequest{{Wanted: 20, Cluster: &Participant{Guaranteed: 20}}, {Wanted: 9, Cluster: &Participant{Guaranteed: 8}}, {Wanted: 9}},
			[]int32{7, 3, 0}},
		{"one machine goes to the cluster that is furthest below its guaranteed number", 1,
			[]ShareRequest{{Wanted: 9, Has: 3, Cluster: &Participant{Guaranteed: 4}}, {Wanted: 9, Has: 5, Cluster: &Participant{Guaranteed: 10}}}, []int32{0, 1}},
		{"a cluster that has more does not win by waiting", 1,
			[]ShareRequest{{Wanted: 9, Has: 50, Cluster: &Participant{ShortSince: long}}, {Wanted: 9}, {Wanted: 9, Cluster: &Participant{ShortSince: short}}}, []int32{0, 0, 1}},
		{"the last machine goes to the cluster that is short for longest", 1,
			[]ShareRequest{{Wanted: 1}, {Wanted: 1, Cluster: &Participant{ShortSince: short}}, {Wanted: 1, Cluster: &Participant{ShortSince: long}}}, []int32{0, 0, 1}},
		{"no stock", 0, []ShareRequest{{Wanted: 3}, {Wanted: 3}}, []int32{0, 0}},
		{"enough for all", 100, []ShareRequest{{Wanted: 3}, {Wanted: 4}}, []int32{3, 4}},
		{"extreme numbers", math.MaxInt32, []ShareRequest{{Wanted: math.MaxInt32}, {Wanted: math.MaxInt32}}, []int32{math.MaxInt32/2 + 1, math.MaxInt32 / 2}},
	} {
		t.Run(test.rule, func(t *testing.T) {
			claims := slices.Clone(test.claims)
			for i := range claims {
				if claims[i].Cluster == nil {
					claims[i].Cluster = &Participant{}
				}
				claims[i].Cluster = &Participant{ID: fmt.Sprint(i), Weight: claims[i].Cluster.Weight, Guaranteed: claims[i].Cluster.Guaranteed,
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
		var claims []ShareRequest
		for i := range rapid.IntRange(1, 5).Draw(t, "clusters") {
			claims = append(claims, ShareRequest{Has: rapid.Int32Range(0, 12).Draw(t, "has"), Wanted: rapid.Int32Range(0, 12).Draw(t, "want"),
				Cluster: &Participant{ID: fmt.Sprint(i), Weight: float64(rapid.IntRange(0, 6).Draw(t, "weight")) / 2,
					Guaranteed: rapid.Int32Range(0, 10).Draw(t, "guaranteed")}})
		}
		stock := rapid.Int32Range(0, 30).Draw(t, "stock")
		atOnce := Divide(stock, claims)
		got := make([]int32, len(claims))
		for range stock {
			for i, n := range Divide(1, claims) {
				got[i] += n
				claims[i].Has += n
				claims[i].Wanted -= n
			}
		}
		if !slices.Equal(got, atOnce) {
			t.Fatalf("one by one they get %v, at once %v", got, atOnce)
		}
	})
}
