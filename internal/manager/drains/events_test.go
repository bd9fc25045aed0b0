package drains

import (
	"context"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/events"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal/drain"
)

func TestOnlyEvictedPodsGetAnEventAndAreCounted(t *testing.T) {
	for _, c := range []struct {
		rule   string
		verb   drain.Verb
		cause  capacity.RemovalCause
		saving float64
		answer error
		want   []string
	}{
		{"a consolidation names its saving", drain.EvictAll, capacity.RemovalConsolidated, 0.096, nil,
			[]string{"Normal Consolidated The pod is evicted to remove node node (cause Consolidated), which saves 0.096 an hour: 100% why"}},
		{"an interruption has none", drain.EvictEach, capacity.RemovalInterrupted, 0, nil,
			[]string{"Normal Interrupted The pod is evicted to remove node node (cause Interrupted): 100% why"}},
		{"a dry run", drain.DryRun, capacity.RemovalConsolidated, 1, nil, nil},
		{"a refused eviction", drain.EvictAll, capacity.RemovalConsolidated, 1, apierrors.NewTooManyRequests("a budget", 0), nil},
		{"a pod that is gone", drain.EvictAll, capacity.RemovalConsolidated, 1, apierrors.NewNotFound(corev1.Resource("pods"), "p-0"), nil},
	} {
		t.Run(c.rule, func(t *testing.T) {
			actor, action := actorFor(t, c.verb, 1, onEviction(func(context.Context, string, bool) error { return c.answer }))
			recorder := events.NewFakeRecorder(10)
			actor.recorder = recorder
			action.Instruction.Cause = c.cause
			action.Instruction.Saving = c.saving
			action.Instruction.Reason = "100% why"
			_ = actor.carryOut(t.Context(), action) // see TestTheResultsOfEvictions
			close(recorder.Events)
			var got []string
			for event := range recorder.Events {
				got = append(got, event)
			}
			counted := testutil.ToFloat64(actor.metrics.EvictedPods.WithLabelValues(string(c.cause)))
			if !slices.Equal(got, c.want) || int(counted) != len(c.want) {
				t.Errorf("%v pods are counted, with the events %q; want %q", counted, got, c.want)
			}
		})
	}
}
