package commandprovider

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/app/commandprovider/ledger"
)

// TestWriteFixturesOfMachines writes machines.json with a machine in each phase, and a value in every field.
func TestWriteFixturesOfMachines(t *testing.T) {
	requestedAt := time.Date(2026, 4, 14, 10, 30, 0, 0, time.UTC)
	var machines []*ledger.Machine
	for i, phase := range ledger.Phases {
		host := fmt.Sprint("host-", i+1)
		request := provider.Request{
			Ref:      provider.Ref{ID: fmt.Sprint("m-", i+1), Cluster: "east"},
			Offering: "small", Domain: "a", Labels: map[string]string{"pool": "a"}, Allocatable: capacity.Resources{"cpu": 1000},
			Taints:      []corev1.Taint{{Key: "gpu", Value: "present", Effect: corev1.TaintEffectNoSchedule}},
			RequestedAt: requestedAt, Group: "g", Template: "v1", Alternatives: []string{"large"},
		}
		machines = append(machines, &ledger.Machine{Request: request, Phase: phase, Since: requestedAt.Add(time.Minute),
			NodeName: host, ProviderID: "command://" + host, Failure: "no power"})
	}
	s, err := openState(t.Context(), os.Getenv("FIXTURES"), logr.Discard())
	must(t, err)
	must(t, s.save(machines))
}
