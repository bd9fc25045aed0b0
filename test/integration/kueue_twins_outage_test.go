package integration

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// playOutageTwins stops the autoscaler when each side has some nodes, and the stock has more. The jobs that fit on these nodes run on
// both sides. One that needs a further node waits with the check, and runs when the autoscaler is back.
func playOutageTwins(t *testing.T, cluster *sharedCluster, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 2))
	nodes := 2 + r.Int32N(2)
	plan := twinPlan{
		stock: stocks{spotZone: nodes, demandZone: 2}, quota: ampleNodes,
		collects: oneOf(r, false, true), cohort: true, follows: oneOf(r, false, true), startsAdmitted: true,
	}
	w := newTwins(t, cluster, fmt.Sprint("outage-", seed), plan, noQueueOptions)
	w.setStock(plan.stock)
	resident := twinJob{name: "resident", pods: nodes, gpus: gpusPerNode}
	w.submit(resident)
	w.expectRunning("after its creation", resident)

	cluster.fleet.killForNow("autoscaler")
	restart := sync.OnceFunc(func() { cluster.fleet.start("autoscaler") })
	defer restart()
	w.checked.setStaleAfter(time.Second)
	w.checked.kubectl("wait", "admissioncheck/"+w.checked.ns+"-check", "--timeout="+waitTimeout.String(),
		`--for=jsonpath={.status.conditions[?(@.type=="Active")].reason}=AutoscalerUnreachable`)
	w.endJobs(resident.name)
	w.playAllKinds(newJobsOfAllKinds(r, nodes))

	larger := twinJob{name: "larger", pods: nodes + 1, gpus: gpusPerNode}
	w.submit(larger)
	w.checked.awaitWaiting(larger.name)
	restart()
	w.checked.setStaleAfter(fleetv1alpha1.DefaultCheckStaleAfter)
	w.expectRunning("when the autoscaler is back", larger)
	w.endJobs(larger.name)
}

// setStaleAfter spares a test the minutes until the counts of an autoscaler that has stopped are stale.
func (n *tenant) setStaleAfter(age time.Duration) {
	n.t.Helper()
	n.kubectl("patch", "capacitycheckconfig", n.ns, "--type=merge", "-p", fmt.Sprintf(`{"spec":{"staleAfter":%q}}`, age))
}
