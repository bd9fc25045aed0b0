package wire

import (
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

func TestDeprecatedConversionsAreInverses(t *testing.T) {
	taint := corev1.Taint{Key: "spot", Value: "true", Effect: corev1.TaintEffectNoSchedule}
	if got, err := TaintFromProto(TaintToProto(taint)); got != taint || err != nil {
		t.Errorf("%v, %v, want %v", got, err, taint)
	}
	toleration := corev1.Toleration{Key: "spot", Operator: corev1.TolerationOpEqual, Value: "true", Effect: corev1.TaintEffectNoExecute}
	if got, err := TolerationFromProto(TolerationToProto(toleration)); got != toleration || err != nil {
		t.Errorf("%v, %v, want %v", got, err, toleration)
	}
	requirements := []capacity.Requirement{{Key: "zone", Operator: capacity.OperatorIn, Values: []string{"a", "b"}}}
	if got := RequirementsFromProto(RequirementsToProto(requirements)); !reflect.DeepEqual(got, requirements) {
		t.Errorf("%v, want %v", got, requirements)
	}
}

func TestErrorsOfDeprecatedConversionsStartWithTheField(t *testing.T) {
	taint := func(in *pb.Taint) error { _, err := TaintFromProto(in); return err }
	toleration := func(in *pb.Toleration) error { _, err := TolerationFromProto(in); return err }
	for want, err := range map[string]error{
		`key: ""`:           taint(nil),
		`effect: "Never"`:   taint(&pb.Taint{Key: "a", Effect: "Never"}),
		`operator: "Like"`:  toleration(&pb.Toleration{Key: "a", Operator: "Like"}),
		`operator: "Equal"`: toleration(&pb.Toleration{Operator: "Equal"}),
		`effect: "Later"`:   toleration(&pb.Toleration{Key: "a", Effect: "Later"}),
	} {
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("error %v, want one that starts with %s", err, want)
		}
	}
}
