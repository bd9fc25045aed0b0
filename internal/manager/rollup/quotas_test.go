package rollup

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// stopsLaunches reports whether a quota allows no launch because of the problem, also with an autoscaler that does not know that field.
func stopsLaunches(quota *fleetpb.CapacityQuota, problem string) bool {
	return strings.Contains(quota.Problem, problem) && quota.Limits["nodes"] == "0"
}

// awaitStop waits for a roll-up that allows no launch at all.
func (s *fakeAutoscaler) awaitStop(t *testing.T, problem string) {
	t.Helper()
	eventually(t, func() error {
		quotas := s.lastRollup().GetQuotas()
		return is(len(quotas) == 1 && stopsLaunches(quotas[0], problem) && len(quotas[0].Requirements) == 0, "the quotas are %v", quotas)
	})
}

// awaitQuotas waits for a roll-up with exactly these quotas.
func (s *fakeAutoscaler) awaitQuotas(t *testing.T, want ...string) {
	t.Helper()
	eventually(t, func() error {
		var names []string
		for _, quota := range s.lastRollup().GetQuotas() {
			names = append(names, quota.Name)
		}
		return is(s.rollupCount() > 0 && slices.Equal(names, want), "the quotas are %v, want %v", names, want)
	})
}

func TestLaunchesStopWhileQuotasCannotBeReadAndTheDemandStays(t *testing.T) {
	c := api(t)
	installAutoscalingCRDs(t)
	create(t, c, builders.CapacityRequest("default", "cr").Requests("cpu", "1").Obj(),
		fromYAML(t, `{apiVersion: autoscaling.x-k8s.io/v1beta1, kind: CapacityQuota, metadata: {name: all}, spec: {limits: {resources: {cpu: "9"}}}}`))
	var lists atomic.Int32
	var broken atomic.Bool
	connected, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	autoscaler, conn := newFakeAutoscaler(t)
	startManagerAs(t, conn, testConfig(), func(config *rest.Config, _ *ctrl.Options) {
		config.Wrap(func(next http.RoundTripper) http.RoundTripper {
			return roundTripper(func(r *http.Request) (*http.Response, error) {
				switch {
				case !strings.HasSuffix(r.URL.Path, "capacityquotas"):
				case broken.Load():
					return nil, errors.New("no answer")
				case !r.URL.Query().Has("watch"):
					lists.Add(1)
				case connected.Err() == nil:
					r = r.WithContext(connected)
				}
				return next.RoundTrip(r)
			})
		})
	})
	autoscaler.awaitQuotas(t, "all")

	before := lists.Load()
	create(t, c, builders.Node("causes-a-pass").Obj(),
		fromYAML(t, `{apiVersion: autoscaling.x-k8s.io/v1beta1, kind: CapacityQuota, metadata: {name: new}, spec: {limits: {resources: {cpu: "9"}}}}`))
	autoscaler.awaitQuotas(t, "all", "new")
	if got := lists.Load() - before; got > 0 {
		t.Errorf("a new node and a new quota have caused %d lists", got)
	}

	broken.Store(true)
	disconnect()
	autoscaler.awaitStop(t, "cannot list")
	if got := total(autoscaler.lastRollup()); got != 1 {
		t.Errorf("the roll-up has %d pods, want the request", got)
	}

	broken.Store(false)
	autoscaler.awaitQuotas(t, "all", "new")
}

func TestLaunchesStopWhenTheConversionOfWatchedQuotasBreaks(t *testing.T) {
	c := api(t)
	installAutoscalingCRDs(t)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.awaitQuotas(t)

	mend := createUnconvertible(t, c, "capacityquotas", fromYAML(t, `{kind: CapacityQuota, metadata: {name: all}, spec: {limits: {resources: {cpu: "9"}}}}`))
	autoscaler.awaitStop(t, "cannot list")

	mend()
	autoscaler.awaitQuotas(t, "all")
}
