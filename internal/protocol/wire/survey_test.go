package wire_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

func TestASurveyTellsAWeightOfZeroFromNone(t *testing.T) {
	want := podneeds.Survey{Pods: map[string]map[string]int32{"free": {"web": 2}, "ordinary": {"web": 2}, "job": {"job": 2, "": 2}},
		Unprotected: map[string]int32{"job": 1}, EvictionWeights: map[string]float64{"free": 0, "job": 2.5}}
	got, err := wire.SurveyFromProto(wire.SurveyToProto(want))
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

func TestAnInvalidSurveyIsRefused(t *testing.T) {
	for want, machine := range map[string]*pb.MachinePods{
		"standing[1].eviction_weight: -1":     {EvictionWeight: proto.Float64(-1)},
		"standing[1].eviction_weight: NaN":    {EvictionWeight: proto.Float64(math.NaN())},
		"standing[1].eviction_weight: +Inf":   {EvictionWeight: proto.Float64(math.Inf(1))},
		"standing[1].eviction_weight: 1e+300": {EvictionWeight: proto.Float64(1e300)},
		"standing[1].oldest_job: -1":          {OldestJob: -1},
		"standing[1].transient: 1":            {Transient: 1, Unprotected: 1, Pods: map[string]int32{"": 1}},
		"standing[1].unprotected: -1":         {Unprotected: -1},
		"standing[1].unprotected: 2":          {Unprotected: 2, Pods: map[string]int32{"": 1}},
	} {
		if _, err := wire.SurveyFromProto([]*pb.MachinePods{{Machine: "valid"}, machine}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got the error %v, want %s", err, want)
		}
	}
}
