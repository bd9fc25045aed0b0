package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

func limitedTo(d time.Duration) jobOption {
	return func(j *batchv1.Job) { j.Labels["kueue.x-k8s.io/max-exec-time-seconds"] = fmt.Sprint(int(d.Seconds())) }
}

// A gang of four collects. Two nodes are free, and the others have a job with a limit of an hour.
func TestKueueBackfill(t *testing.T) {
	play := func(soldOut bool) func(*tenant) {
		return func(n *tenant) {
			offering := gpuOffering("gpu", 30, stocks{"a": 4})
			if soldOut {
				offering.StockUnknown = true
				offering.Domains[0].Stock = 0
				offering.Domains[0].HiddenStock = new(int32(4))
			}
			n.offer(offering)
			n.addQueue("queue", n.newCheck(fleetv1alpha1.CapacityCheckConfigSpec{CollectAfter: of(time.Second)}))
			n.addJob("endless", 2)
			n.awaitAdmissions("endless")
			n.addJob("limited", 2, limitedTo(time.Hour))
			n.awaitAdmissions("endless", "limited")
			says := func(job, text string) {
				n.await(fmt.Sprintf("%s says %q", job, text), func(s tenantState) bool {
					wl := s.workloads[job]
					return wl != nil && len(wl.Status.AdmissionChecks) > 0 && strings.Contains(wl.Status.AdmissionChecks[0].Message, text)
				})
			}
			n.addJob("gang", 4)
			says("gang", "nodes are held for it as they become free; its start is unknown, as a job before it has no time limit")
			n.endJob("endless")
			says("gang", "it starts by ")

			n.addJob("long", 1, limitedTo(2*time.Hour))
			n.awaitWaiting("long")
			n.addJob("short", 1, limitedTo(10*time.Minute))
			n.awaitAdmissions("endless", "limited", "short")
			n.endJob("short")
			n.endJob("limited")
			n.awaitAdmissions("endless", "limited", "short", "gang")
		}
	}
	startSharedCluster(t).runTenants(map[string]func(*tenant){"backfill-known": play(false), "backfill-cloud": play(true)})
}
