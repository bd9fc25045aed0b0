package engine

import (
	"reflect"
	"testing"

	"github.com/drover-sh/drover/internal/plan"
)

// A field that is not compared would not be stored when only it changes.
func TestEveryFieldOfAnAssignmentIsCompared(t *testing.T) {
	all := plan.Assignment{Pods: map[string]int32{"web": 1}, Full: []string{"web"}, Leaving: true, TargetUsage: 1}
	if !sameAssignment(all, all) {
		t.Error("an allotment differs from itself")
	}
	for i, field := range reflect.VisibleFields(reflect.TypeOf(all)) {
		without := all
		reflect.ValueOf(&without).Elem().Field(i).SetZero()
		if sameAssignment(all, without) {
			t.Errorf("%s is not compared, or the test does not set it", field.Name)
		}
	}
}
