package integration

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
)

// offeringsOf returns an offerings file with an offering for each case.
func offeringsOf(cases []kindCase) string {
	text := "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n"
	for _, c := range cases {
		text += fmt.Sprintf("- name: %s\n  allocatable: {cpu: \"96\", memory: 1000Gi, nvidia.com/gpu: \"8\"}\n  cost: 30\n", c.name)
		if c.file == "" {
			// The added pods of an elastic job have only the toleration that the check gave the first ones.
			text += "  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]\n"
		}
		text += "  domains:\n"
		for rack := range strings.SplitSeq(c.racks, ", ") {
			name, stock, _ := strings.Cut(rack, ": ")
			text += fmt.Sprintf("  - {name: %s, stock: %s}\n", name, stock)
		}
	}
	return text
}

// classQueue is a queue with Topology Aware Scheduling and the ProvisioningRequest class. NAME is replaced.
const classQueue = `
{apiVersion: kueue.x-k8s.io/v1beta2, kind: Topology, metadata: {name: NAME}, spec: {levels: [
  {nodeLabel: topology.kubernetes.io/zone}, {nodeLabel: topology.kubernetes.io/rack}, {nodeLabel: kubernetes.io/hostname}]}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: ResourceFlavor, metadata: {name: NAME},
 spec: {nodeLabels: {node.kubernetes.io/instance-type: NAME}, topologyName: NAME}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: ProvisioningRequestConfig, metadata: {name: NAME}, spec: {provisioningClassName: capacity.fleet.lucy.sh}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: AdmissionCheck, metadata: {name: NAME}, spec: {controllerName: kueue.x-k8s.io/provisioning-request,
 parameters: {apiGroup: kueue.x-k8s.io, kind: ProvisioningRequestConfig, name: NAME}}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: ClusterQueue, metadata: {name: NAME}, spec: {namespaceSelector: {},
 resourceGroups: [{coveredResources: [nvidia.com/gpu], flavors: [{name: NAME, resources: [{name: nvidia.com/gpu, nominalQuota: "512"}]}]}],
 admissionChecksStrategy: {admissionChecks: [{name: NAME}]}}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: LocalQueue, metadata: {name: queue}, spec: {clusterQueue: NAME}}
`

// submit creates the queue and the job of a case.
func (k *kueueCluster) submit(c kindCase) {
	k.t.Helper()
	queue := "---" + strings.ReplaceAll(classQueue, "NAME", c.name)
	if c.file == "" {
		// Kueue does not place the pods of elastic jobs, and the class adds no tolerations.
		queue = strings.Replace(queue, "topologyName: "+c.name, "tolerations: [{key: nvidia.com/gpu, operator: Exists}]", 1)
	}
	if c.by != byClass {
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{Mode: fleetv1alpha1.CapacityCheckMode(c.by)}, "512", c.name)
	} else if out, err := kubectlWithInput(k.t.Context(), queue, "-n", k.ns, "create", "--validate=false", "-f", "-"); err != nil {
		k.t.Fatalf("%v\n%s", err, out)
	}
	if c.file != "" {
		k.applyWhenAccepted(filepath.Join("testdata", "kinds", c.file))
		return
	}
	k.job("elastic", c.pods, "8", func(j *batchv1.Job) {
		j.Annotations = map[string]string{"kueue.x-k8s.io/elastic-job": "true"}
		j.Spec.Completions = new(int32(100))
		j.Spec.Template.Spec.SchedulerName = "drover-scheduler"
	})
}

// applyWhenAccepted applies a file until all its objects exist. Kueue's webhook refuses a TrainJob until its cache has the TrainingRuntime.
func (k *kueueCluster) applyWhenAccepted(file string) {
	k.t.Helper()
	eventually(k.t, file+" is accepted", func(ctx context.Context) (bool, string) {
		out, err := kubectl(ctx, "-n", k.ns, "apply", "--validate=false", "-f", file)
		return err == nil, fmt.Sprintf("%v\n%s", err, out)
	})
}

func (k *kueueCluster) kubectl(args ...string) {
	k.t.Helper()
	if out, err := kubectl(k.t.Context(), append([]string{"-n", k.ns}, args...)...); err != nil {
		k.t.Fatalf("%v\n%s", err, out)
	}
}

// removeJobs deletes the jobs of all cases, as clean waits until no namespace has workloads.
func (k *kueueCluster) removeJobs() {
	ctx, cancel := cleanupContext()
	defer cancel()
	for _, kinds := range []string{"leaderworkersets,jobsets,rayclusters,trainjobs,jobs,statefulsets", "workloads.kueue.x-k8s.io,topologies"} {
		if out, err := kubectl(ctx, "delete", kinds, "--all", "--all-namespaces", "--wait=false"); err != nil {
			k.t.Errorf("%v\n%s", err, out)
		}
	}
}

// kindState is the objects of a case.
type kindState struct {
	pods      []corev1.Pod
	workloads []kueue.Workload
	requests  []fleetv1alpha1.CapacityRequest
	racks     map[string]string // by node
}

// current returns the only workload that is not finished; else nil.
func (s kindState) current() (wl *kueue.Workload) {
	for i := range s.workloads {
		if is(&s.workloads[i], kueue.WorkloadFinished) {
			continue
		}
		if wl != nil {
			return nil
		}
		wl = &s.workloads[i]
	}
	return wl
}

func (s kindState) running() (pods []corev1.Pod) {
	for _, pod := range s.pods {
		if pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil {
			pods = append(pods, pod)
		}
	}
	return pods
}

func (s kindState) nodesByRack() map[string]int {
	counts := map[string]int{}
	for _, rack := range s.racks {
		counts[rack]++
	}
	return counts
}

func (s kindState) String() string {
	wls := map[string]*kueue.Workload{}
	for i := range s.workloads {
		wls[s.workloads[i].Name] = &s.workloads[i]
	}
	pods := tally(s.pods, func(p corev1.Pod) string {
		return fmt.Sprint(p.Labels[batchv1.JobNameLabel], " ", p.Status.Phase, " ", s.racks[p.Spec.NodeName], p.Spec.SchedulingGates)
	})
	requests := tally(s.requests, func(cr fleetv1alpha1.CapacityRequest) string {
		return fmt.Sprint(cr.OwnerReferences[0].Kind, " ", cr.Spec.Group)
	})
	return fmt.Sprintf("nodes %v, pods %v, requests %v%s", s.nodesByRack(), pods, requests, summary(wls))
}

// startJobControllers runs those of JobSet and LeaderWorkerSet until the test ends. Kueue has to start after them.
func startJobControllers(t *testing.T) *kueuemanager.Jobs {
	t.Helper()
	if err := stopKueue(); err != nil {
		t.Fatal(err)
	}
	jobs, err := kueuemanager.StartJobs(t.Context(), env.cp, filepath.Join(env.dir, "jobs-"+t.Name()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := jobs.Stop(ctx); err != nil {
			t.Error(err)
		}
	})

	return jobs
}
