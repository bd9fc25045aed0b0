package integration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// This file has the kinds of jobs that the twins get.

type twinKind string

const (
	plainJob twinKind = ""
	// jobSetWithHead has a further pod.
	jobSetWithHead twinKind = "JobSet"
	partialJob     twinKind = "Job with a minimum"
	podGroup       twinKind = "pod group"
	// queuedDeployment has a Workload for each pod.
	queuedDeployment twinKind = "Deployment"
)

// newJobsOfAllKinds returns jobs in a random order, for so many nodes. The one with a minimum has too many pods for them. So has the last
// one, which is the only job that cannot run.
func newJobsOfAllKinds(r *rand.Rand, nodes int32) (jobs []twinJob) {
	kinds := []twinKind{plainJob, partialJob, podGroup, queuedDeployment, oneOf(r, plainJob, podGroup)}
	for i, k := range r.Perm(len(kinds)) {
		j := twinJob{name: fmt.Sprint("burst-", i), kind: kinds[k], gpus: oneOf[int32](r, gpusPerNode/2, gpusPerNode, gpusPerNode)}
		most := nodes * gpusPerNode / j.gpus
		j.pods = 1 + r.Int32N(most)
		if j.kind == partialJob {
			j.minimum = j.pods
			j.pods = most + 1
		}
		j.inOtherQueue = oneOf(r, false, true)
		j.ofKubeScheduler = oneOf(r, false, false, true)
		jobs = append(jobs, j)
	}
	return append(jobs, twinJob{name: tooLargeJob, kind: oneOf(r, plainJob, podGroup), pods: nodes + 1, gpus: gpusPerNode})
}

const tooLargeJob = "too-large"

// playAllKinds fails unless each job of newJobsOfAllKinds that can run does so with the check, and the check does not admit the other.
func (w *twins) playAllKinds(jobs []twinJob) {
	w.t.Logf("jobs %+v", jobs)
	fits := func(j twinJob) bool { return j.name != tooLargeJob }
	ran := w.playBurst(nil, jobs, fits)
	for _, j := range jobs {
		if ran.Has(j.name) != fits(j) {
			w.t.Errorf("%+v has run with the check: %t, want %t", j, ran.Has(j.name), fits(j))
		}
	}
	for _, owner := range w.checked.state().admissions {
		if strings.HasPrefix(owner, tooLargeJob) {
			w.t.Errorf("the check has admitted %s", owner)
		}
	}
}

func (j twinJob) createIn(n *tenant, options []jobOption) {
	n.t.Helper()
	switch j.kind {
	case plainJob:
		n.addJob(j.name, j.pods, options...)
	case jobSetWithHead:
		n.addJobWithHead(j.name, j.pods, j.gpus, options...)
	case partialJob:
		n.addJob(j.name, j.pods, append(options, func(job *batchv1.Job) {
			job.Annotations = map[string]string{"kueue.x-k8s.io/job-min-parallelism": fmt.Sprint(j.minimum)}
		})...)
	case podGroup:
		template := j.podTemplate(n, options)
		template.Labels["kueue.x-k8s.io/pod-group-name"] = j.name
		template.Annotations = map[string]string{"kueue.x-k8s.io/pod-group-total-count": fmt.Sprint(j.pods)}
		for i := range j.pods {
			template.Name = fmt.Sprint(j.name, "-", i)
			own := template.DeepCopy()
			n.createThroughWebhook(&corev1.Pod{ObjectMeta: own.ObjectMeta, Spec: own.Spec})
		}
	case queuedDeployment:
		template := j.podTemplate(n, options)
		template.Spec.RestartPolicy = corev1.RestartPolicyAlways
		selector := map[string]string{batchv1.JobNameLabel: j.name}
		n.createThroughWebhook(&appsv1.Deployment{ObjectMeta: template.ObjectMeta, Spec: appsv1.DeploymentSpec{
			Replicas: new(j.pods), Selector: &metav1.LabelSelector{MatchLabels: selector},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: maps.Clone(selector)}, Spec: template.Spec},
		}})
	}
}

// podTemplate returns the metadata and the pod of a Job with these options. It has the label by which tenantState finds the pods of a job.
func (j twinJob) podTemplate(n *tenant, options []jobOption) corev1.PodTemplateSpec {
	job := n.newJob(j.name, j.pods, "0", append([]jobOption{withDroverScheduler}, options...)...)
	job.Labels[batchv1.JobNameLabel] = j.name
	return corev1.PodTemplateSpec{ObjectMeta: job.ObjectMeta, Spec: job.Spec.Template.Spec}
}

// createThroughWebhook tries again until Kueue's cache has the namespace.
func (n *tenant) createThroughWebhook(object client.Object) {
	n.t.Helper()
	eventually(n.t, "Kueue's webhook accepts "+object.GetName(), func(ctx context.Context) (bool, string) {
		err := n.client.Create(ctx, object)
		return err == nil, fmt.Sprint(err)
	})
}

// endIn deletes the job. It does not wait for the garbage collector, which finds a new CRD only after up to 30 seconds.
func (j twinJob) endIn(n *tenant) {
	n.t.Helper()
	if j.kind != podGroup && j.kind != queuedDeployment {
		n.endJob(j.name)
		return
	}
	var errs []error
	for _, kind := range []client.Object{&appsv1.Deployment{}, &appsv1.ReplicaSet{}, &corev1.Pod{}} {
		errs = append(errs, n.client.DeleteAllOf(n.t.Context(), kind, client.InNamespace(n.ns), client.MatchingLabels{batchv1.JobNameLabel: j.name}))
	}
	for _, wl := range j.workloadsIn(n.state()) {
		errs = append(errs, client.IgnoreNotFound(n.client.Delete(n.t.Context(), wl)))
	}
	if err := errors.Join(errs...); err != nil {
		n.t.Fatal(err)
	}
}

// workloadsIn returns the Workloads that the job or one of its pods owns.
func (j twinJob) workloadsIn(s tenantState) (own []*kueue.Workload) {
	for owner, wl := range s.workloads {
		if owner == j.name || strings.HasPrefix(owner, j.name+"-") {
			own = append(own, wl)
		}
	}
	return own
}

// admittedPods returns how many pods the admitted Workloads of the job need at least. It reads what Kueue has made of the job, so a kind
// that Kueue does not recognize never runs.
func (j twinJob) admittedPods(s tenantState) (pods int) {
	for _, wl := range j.workloadsIn(s) {
		if !is(wl, kueue.WorkloadAdmitted) || is(wl, kueue.WorkloadEvicted) {
			continue
		}
		for _, set := range wl.Spec.PodSets {
			pods += int(ptr.Deref(set.MinCount, set.Count))
		}
	}
	return pods
}

// runsIn reports whether the job is admitted, and all its pods run, or its minimum.
func (j twinJob) runsIn(s tenantState) bool {
	admitted := j.admittedPods(s)
	return admitted >= int(cmp.Or(j.minimum, j.pods)) && len(s.running(j.name)) >= admitted
}
