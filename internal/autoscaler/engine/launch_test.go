package engine

import (
	"reflect"
	"testing"

	"github.com/drover-sh/drover/internal/plan"
)

// A field that is not compared would not be stored when only it changes.
func TestEveryFieldOfAnAllotmentIsCompared(t *testing.T) {
	all := plan.Allotment{Pods: map[string]int32{"web": 1}, Full: []string{"web"}, Leaving: true, Keeps: 1}
	if !sameAllotment(all, all) {
		t.Error("an allotment differs from itself")
	}
	for i, field := range reflect.VisibleFields(reflect.TypeOf(all)) {
		without := all
		reflect.ValueOf(&without).Elem().Field(i).SetZero()
		if sameAllotment(all, without) {
			t.Errorf("%s is not compared, or the test does not set it", field.Name)
		}
	}
}
