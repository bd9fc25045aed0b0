package integration

import (
	"fmt"
	"math/rand/v2"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// This file has the twins with a flavor for each zone, a second check, a service, and JobSets. Their two queues have different weights.

// mixedPlan depends only on the seed.
type mixedPlan struct {
	twinPlan
	// weight is that of the queue "other".
	weight int64
	burst  []twinJob
}

func newMixedPlan(seed uint64) mixedPlan {
	r := rand.New(rand.NewPCG(seed, 1))
	p := mixedPlan{weight: 1 + r.Int64N(3), twinPlan: twinPlan{
		stock: stocks{spotZone: 2 + r.Int32N(2), demandZone: 2}, quota: ampleNodes,
		strict: oneOf(r, false, false, true), preempts: true, collects: true, cohort: true,
		follows: seed&2 == 0, // the other twins of the seed do the opposite
	}}
	if !p.follows { // these would use up a quota that equals the stock, or hold up its queue
		p.burst = []twinJob{{name: unapprovedJob, pods: 2, gpus: gpusPerNode}, {name: "gang", pods: p.stock[spotZone], gpus: gpusPerNode}}
	}
	for i := range 6 {
		j := newTwinJob(r, fmt.Sprint("burst-", i), "", stocks{demandZone: p.stock[demandZone]})
		if i%2 == 0 {
			j.kind = jobSetWithHead
		}
		j.ofKubeScheduler = i%3 == 1
		j.inOtherQueue = oneOf(r, false, true)
		p.burst = append(p.burst, j)
	}
	return p
}

func playMixedTwins(t *testing.T, cluster *sharedCluster, seed uint64) {
	p := newMixedPlan(seed)
	t.Logf("weight %d, jobs %+v", p.weight, p.burst)
	w := newTwins(t, cluster, fmt.Sprint("mixed-", seed), p.twinPlan, func(side *tenant) []queueOption {
		return []queueOption{side.newApproval(), side.flavorsByZone()}
	})
	for _, side := range w.sides() {
		side.changeQueue("other", func(cq *kueue.ClusterQueueSpec) {
			cq.FairSharing = &kueue.FairSharing{Weight: resource.NewQuantity(p.weight, resource.DecimalSI)}
		})
	}
	w.setStock(p.stock)
	if p.follows {
		w.playReclaim()
	}
	for _, side := range w.sides() {
		side.addService("service")
		side.awaitRunning("service")
	}
	w.playBurst(nil, p.burst, func(j twinJob) bool {
		return j.name != unapprovedJob && j.pods <= j.maxPods(stocks{demandZone: p.stock[demandZone]})
	})
}

// playReclaim lets one queue take all machines. On both sides, an urgent job of the other one then costs it exactly one job.
func (w *twins) playReclaim() {
	for _, side := range w.sides() {
		var jobs []string
		for i := range w.stock.total() {
			jobs = append(jobs, fmt.Sprint("low-", i))
			side.addJob(jobs[i], 1, inQueue("other"))
		}
		for _, job := range jobs {
			side.awaitRunning(job)
		}
		side.addJob("gang", 2, inQueue("other"))
		side.addJob("urgent", 1, urgentWorkload)
		side.expectPreemptions(side.awaitRunning("urgent"), "low-", 1)
		side.endJobs(append(jobs, "gang", "urgent"))
	}
}

// flavorsByZone has to come after the options that change the queue's only flavor.
func (n *tenant) flavorsByZone() queueOption {
	zones := []string{spotZone, demandZone}
	for _, zone := range zones {
		n.create(&kueue.ResourceFlavor{
			ObjectMeta: metav1.ObjectMeta{Name: n.ns + "-" + zone},
			Spec:       kueue.ResourceFlavorSpec{NodeLabels: map[string]string{tenantLabel: n.ns, corev1.LabelTopologyZone: zone}},
		})
	}
	return func(cq *kueue.ClusterQueueSpec, _ *kueue.ResourceFlavorSpec) {
		group := &cq.ResourceGroups[0]
		quotas := group.Flavors[0].Resources
		group.Flavors = nil
		for _, zone := range zones {
			group.Flavors = append(group.Flavors, kueue.FlavorQuotas{Name: kueue.ResourceFlavorReference(n.ns + "-" + zone), Resources: quotas})
		}
	}
}

// addService creates a pod with one GPU that is restarted for ever, as a Deployment in a queue does.
func (n *tenant) addService(name string) {
	j := n.newJob(name, 1, "1", urgentWorkload)
	pod := &corev1.Pod{ObjectMeta: j.ObjectMeta, Spec: j.Spec.Template.Spec}
	pod.Labels[batchv1.JobNameLabel] = name
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	pod.Spec.SchedulerName = "drover-scheduler"
	n.create(pod)
	n.t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := n.client.Delete(ctx, pod); client.IgnoreNotFound(err) != nil {
			n.t.Error(err)
		}
	})
}

// addJobWithHead creates a JobSet. Workers that use all GPUs of a node leave no room there for its head.
func (n *tenant) addJobWithHead(name string, pods, gpus int32, options ...jobOption) {
	head := n.newJob(name, 1, "0", podsNeed(12, corev1.ResourceCPU))
	workers := n.newJob(name, pods, "0", append([]jobOption{withDroverScheduler}, options...)...)
	workers.Spec.Template.Spec.Containers[0].Resources.Limits[corev1.ResourceCPU] = *resource.NewQuantity(7*int64(gpus), resource.DecimalSI)
	part := func(name string, spec batchv1.JobSpec) any {
		spec.Suspend = nil
		spec.Template.Spec.SchedulerName = workers.Spec.Template.Spec.SchedulerName
		return map[string]any{"name": name, "template": map[string]any{"spec": spec}}
	}
	n.create(&unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "jobset.x-k8s.io/v1alpha2", "kind": "JobSet",
		"metadata": map[string]any{"namespace": n.ns, "name": name, "labels": workers.Labels},
		"spec":     map[string]any{"replicatedJobs": []any{part("head", head.Spec), part("workers", workers.Spec)}},
	}})
}
