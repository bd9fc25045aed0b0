package maputil

import (
	"math"
	"slices"
	"testing"
)

func TestAMapIsNotReadToCompareItWithItself(t *testing.T) {
	unequalToItself := map[string]float64{"a": math.NaN()}
	if !Equal(unequalToItself, unequalToItself) {
		t.Error("the map was read")
	}
	if !Equal(map[int]int{1: 2}, map[int]int{1: 2}) || !Equal(nil, map[int]int{}) || Equal(map[int]int{1: 2}, map[int]int{1: 3}) {
		t.Error("different maps are not compared by their entries")
	}
}

func TestCommonKeys(t *testing.T) {
	few := map[int]bool{1: true, 2: false, 9: true}
	many := map[int]string{1: "", 2: "", 3: "", 4: ""}
	for _, got := range [][]int{slices.Sorted(CommonKeys(few, many)), slices.Sorted(CommonKeys(many, few))} {
		if !slices.Equal(got, []int{1, 2}) {
			t.Errorf("got %v, want 1 and 2", got)
		}
	}
	if !Overlap(few, many) || Overlap(many, map[int]bool{9: true}) {
		t.Error("Overlap differs from CommonKeys")
	}
}
