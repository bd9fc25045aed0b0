package integration

import (
	"context"
	"fmt"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// This file has cases of TestKueueIsNeverWorseOff: jobs that name no scheduler, wait for long, are copied, or are stopped.

func jobOfKubeSchedulerGetsItsNodes(n *tenant, check queueOption) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 2}))
	n.addQueue("queue", check)
	n.addJob("train", 2, withoutScheduler)
	s := n.awaitRunning("train")

	n.loseNode(s.nodeOf("train"))
	n.awaitAdmissions("train")
}

// Each ProvisioningRequest fails after a second, and Kueue would give up after the fourth.
func waitingJobOutlastsTheRetriesOfTheClass(n *tenant) {
	n.offerRacks(stocks{"a/r1": 1})
	n.kubectl("patch", "provisioningrequestconfig", n.ns, "--type=merge",
		`--patch={"spec":{"parameters":{"ValidUntilSeconds":"1"},"retryStrategy":{"backoffBaseSeconds":1,"backoffMaxSeconds":2}}}`)
	n.addJob("gang", 2, requiresRack, withoutScheduler)
	for retry := range int32(3) { // one at a time, as all of them can take longer than one wait on a busy machine
		n.await(fmt.Sprint("Kueue retries gang ", retry+1, " times"), func(s tenantState) bool { return evictionsOf(orEmpty(s.workloads["gang"])) > retry })
	}
	n.await("Drover has let gang back off, and has named the limit", func(s tenantState) bool {
		wl := orEmpty(s.workloads["gang"])
		return wl.Annotations["fleet.lucy.sh/retries"] != "" &&
			strings.Contains(wl.Status.AdmissionChecks[0].Message, "3 of 3 retries (retryStrategy.backoffLimitCount)")
	})

	n.kubectl("patch", "provisioningrequestconfig", n.ns, "--type=merge", `--patch={"spec":{"parameters":{"ValidUntilSeconds":"900"}}}`)
	larger := gpuOffering("gpu", 30, stocks{"a/r1": 2})
	larger.Atomic = true
	n.offer(larger)
	n.awaitRunning("gang")
}

func tooLargeJobRunsWhenAnOfferingFits(n *tenant, check queueOption) {
	small := gpuOffering("small", 30, stocks{"a": 1})
	n.offer(small)
	n.addQueue("queue", check, quotaOfNodes(2))
	n.addJob("huge", 1, podsNeed(2*gpusPerNode, "nvidia.com/gpu"))
	n.awaitBackoff("huge")
	n.addJob("next", 1) // it needs the quota of huge
	n.awaitRunning("next")
	n.endJob("next")

	large := gpuOffering("large", 60, stocks{"a": 1})
	large.Allocatable["nvidia.com/gpu"] = fmt.Sprint(2 * gpusPerNode)
	n.offer(small, large)
	n.awaitRunning("huge")
}

// Kueue writes the check's promise into the template of the Job, and so it is in a copy.
func copiesOfAJobDoNotShareAPromise(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 3}))
	n.addQueue("queue", n.newDefaultCheck())
	n.addJob("first", 2)
	n.awaitRunning("first")
	var first batchv1.Job
	if err := n.client.Get(n.t.Context(), client.ObjectKey{Namespace: n.ns, Name: "first"}, &first); err != nil {
		n.t.Fatal(err)
	}
	if annotations := fmt.Sprint(first.Spec.Template.Annotations); !strings.Contains(annotations, "fleet.lucy.sh/promise-") {
		n.t.Fatalf("the template has no promise: %s", annotations)
	}
	delete(first.Spec.Template.Annotations, kueue.WorkloadAnnotation) // with it, Kueue refuses to start a copy
	copied := func(j *batchv1.Job) { j.Spec.Template.Annotations = first.Spec.Template.Annotations }
	n.addJob("second", 2, copied)
	n.awaitWaiting("second")
	n.addJob("third", 2, copied)
	n.awaitWaiting("third")

	n.endJob("first")
	n.awaitAdmissions("first", "second")
	n.endJob("second")
	n.awaitAdmissions("first", "second", "third")
}

func jobThatIsStoppedInItsBackoffStaysStopped(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 0}))
	config := shortTimeouts()
	config.BackoffBase = of(fleetv1alpha1.DefaultCheckTimeout)
	config.BackoffMax = config.BackoffBase
	n.addQueue("queue", n.newCheck(config))
	n.addJob("stopped", 1)
	stopped := n.awaitBackoff("stopped").workloads["stopped"]
	n.addJob("witness", 1)
	n.awaitBackoff("witness")
	eventually(n.t, "Kueue counts both jobs as pending", func(ctx context.Context) (bool, string) {
		var queues kueue.LocalQueueList
		if err := n.client.List(ctx, &queues, client.InNamespace(stopped.Namespace)); err != nil {
			return false, err.Error()
		}
		pending := queues.Items[0].Status.PendingWorkloads
		return pending == 2, fmt.Sprint(pending, " are pending")
	})
	stop := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"active":false}}`))
	if err := n.client.Patch(n.t.Context(), stopped, stop); err != nil {
		n.t.Fatal(err)
	}

	// The stopped job is older, so it would be queued first.
	n.offer(gpuOffering("gpu", 30, stocks{"a": 2}))
	s := n.awaitAdmissions("witness")
	if wl := s.workloads["stopped"]; ptr.Deref(wl.Spec.Active, true) || is(wl, kueue.WorkloadQuotaReserved) {
		n.t.Errorf("the stopped job is active again:%s", s)
	}

	if err := n.client.Patch(n.t.Context(), stopped, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"active":true}}`))); err != nil {
		n.t.Fatal(err)
	}
	n.awaitAdmissions("witness", "stopped")
}
