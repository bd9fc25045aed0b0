package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/yaml"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/playground"
)

// fallbackLimit is the longest time from a known stock-out until the admission in another flavor.
const fallbackLimit = 10 * time.Second

// fallbackCase is a queue of two flavors, of which the first cannot carry a job of four nodes.
type fallbackCase struct {
	name, mode string
	// stock is that of the first flavor's offering.
	stock string
}

var fallbackCases = []fallbackCase{
	{"sold-out", "Hint", "domains: [{name: a, stock: 0}]"},
	{"too-few", "Hint", "domains: [{name: a, stock: 3}]"},
	{"unknown-stock", "Hint", "stockUnknown: true, domains: [{name: a, hiddenStock: 0}]"},
	{"too-few-provision", "Provision", "domains: [{name: a, stock: 3}]"},
}

// BenchmarkFallback measures, with the real Kueue, how long after a stock-out is known a job has quota in the second flavor and is admitted
// there, and how many nodes were launched that ran no pod. The stock-out is known when the job exists and AvailableCapacity shows it. In mode
// Provision the admission also waits for the nodes, which take 5 s. It needs `make binaries`.
func BenchmarkFallback(b *testing.B) {
	r := startFallbackRig(b)
	for _, c := range fallbackCases {
		b.Run(c.name, func(b *testing.B) {
			var moved, admitted time.Duration
			vain := 0
			for b.Loop() {
				m, a, v := r.run(b, c)
				moved = max(moved, m)
				admitted = max(admitted, a)
				vain += v
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(moved.Seconds(), "s-until-moved")
			b.ReportMetric(admitted.Seconds(), "s-until-admitted")
			b.ReportMetric(float64(vain), "nodes-in-vain")
			took := admitted
			if c.mode == "Provision" {
				took = moved // the rest is the time that the provider needs
			}
			if took > fallbackLimit || vain > 0 {
				b.Errorf("the fallback took %s, and %d nodes were launched in vain; want at most %s and none", took, vain, fallbackLimit)
			}
		})
	}
}

type fallbackRig struct {
	client.WithWatch
	config    *rest.Config
	dir       string
	offerings string
	rounds    int
}

func startFallbackRig(b *testing.B) *fallbackRig {
	r := &fallbackRig{dir: b.TempDir(), offerings: "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n"}
	p, err := playground.Start(b.Context(), playground.Options{Dir: r.dir, Kueue: true, Console: playground.NewConsole(os.Stderr)})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := p.Stop(); err != nil {
			b.Error(err)
		}
	})
	config, err := clientcmd.BuildConfigFromFlags("", p.Kubeconfig)
	if err != nil {
		b.Fatal(err)
	}
	config.QPS = -1
	r.config = config
	scheme := kueuemanager.Scheme()
	if err := fleetv1alpha1.AddToScheme(scheme); err != nil {
		b.Fatal(err)
	}
	if r.WithWatch, err = client.NewWithWatch(config, client.Options{Scheme: scheme}); err != nil {
		b.Fatal(err)
	}
	return r
}

const fallbackQueue = `
{apiVersion: fleet.lucy.sh/v1alpha1, kind: CapacityCheckConfig, metadata: {name: NAME}, spec: {mode: MODE}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: AdmissionCheck, metadata: {name: NAME}, spec: {controllerName: fleet.lucy.sh/available-capacity,
  parameters: {apiGroup: fleet.lucy.sh, kind: CapacityCheckConfig, name: NAME}}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: ResourceFlavor, metadata: {name: NAME-first}, spec: {nodeLabels: {node.kubernetes.io/instance-type: NAME-first}}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: ResourceFlavor, metadata: {name: NAME-second}, spec: {nodeLabels: {node.kubernetes.io/instance-type: NAME-second}}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: LocalQueue, metadata: {namespace: default, name: NAME}, spec: {clusterQueue: NAME}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: ClusterQueue, metadata: {name: NAME}, spec: {namespaceSelector: {},
  admissionChecksStrategy: {admissionChecks: [{name: NAME}]}, resourceGroups: [{coveredResources: [nvidia.com/gpu], flavors: [
    {name: NAME-first, resources: [{name: nvidia.com/gpu, nominalQuota: 32}]}, {name: NAME-second, resources: [{name: nvidia.com/gpu, nominalQuota: 32}]}]}]}}`

const fallbackJob = `
{apiVersion: batch/v1, kind: Job, metadata: {namespace: default, name: NAME, labels: {kueue.x-k8s.io/queue-name: NAME}},
 spec: {suspend: true, parallelism: 4, completions: 4, template: {spec: {schedulerName: drover-scheduler, restartPolicy: Never,
   containers: [{name: main, image: any, resources: {limits: {nvidia.com/gpu: 8}}}]}}}}`

func (r *fallbackRig) create(b *testing.B, documents string) {
	for document := range strings.SplitSeq(documents, "\n---\n") {
		var object unstructured.Unstructured
		if err := yaml.Unmarshal([]byte(document), &object); err != nil {
			b.Fatal(err)
		}
		if err := r.Create(b.Context(), &object); err != nil {
			b.Fatal(err)
		}
	}
}

// until polls a list until done accepts it, and returns that time.
func (r *fallbackRig) until(b *testing.B, what string, list client.ObjectList, done func() bool) time.Time {
	b.Helper()
	poller := polling.Poller{Interval: 50 * time.Millisecond, Timeout: 2 * time.Minute}
	poller.Until(b, what, func(ctx context.Context) error {
		if err := r.List(ctx, list); err != nil {
			return polling.Abort(err)
		}
		return polling.Expect(done(), "it is not so")
	})
	return time.Now()
}

// offer adds lines to the offerings file.
func (r *fallbackRig) offer(b *testing.B, lines string) {
	r.offerings += lines
	file := filepath.Join(r.dir, "offerings.yaml")
	if err := os.WriteFile(file+".new", []byte(r.offerings), 0o600); err != nil {
		b.Fatal(err)
	}
	if err := os.Rename(file+".new", file); err != nil {
		b.Fatal(err)
	}
}

// prepare adds the offerings and the queue of a round. Those of earlier rounds stay, and have other names.
func (r *fallbackRig) prepare(b *testing.B, name string, c fallbackCase) {
	var lines string
	for suffix, stock := range map[string]string{"first": c.stock, "second": "domains: [{name: a, stock: 4}]"} {
		lines += fmt.Sprintf("- {name: %s-%s, cost: 30, allocatable: {cpu: \"96\", memory: 1000Gi, nvidia.com/gpu: \"8\"}, %s}\n", name, suffix, stock)
	}
	r.offer(b, lines)
	r.create(b, strings.NewReplacer("NAME", name, "MODE", c.mode).Replace(fallbackQueue))
	var hints fleetv1alpha1.AvailableCapacityList
	r.until(b, "both offerings are published", &hints, func() bool {
		return len(slices.DeleteFunc(hints.Items, func(h fleetv1alpha1.AvailableCapacity) bool {
			return !strings.HasPrefix(h.Name, name+"-") || h.Status.ObservedTime == nil
		})) == 2
	})
	var queues kueue.ClusterQueueList
	r.until(b, "the queue is active", &queues, func() bool {
		return slices.ContainsFunc(queues.Items, func(q kueue.ClusterQueue) bool {
			return q.Name == name && apimeta.IsStatusConditionTrue(q.Status.Conditions, kueue.ClusterQueueActive)
		})
	})
}

// run submits a job, and returns the figures when its pods run.
func (r *fallbackRig) run(b *testing.B, c fallbackCase) (moved, admitted time.Duration, vain int) {
	r.rounds++
	name := fmt.Sprintf("round%d", r.rounds)
	r.prepare(b, name, c)
	nodes, err := r.Watch(b.Context(), &corev1.NodeList{})
	if err != nil {
		b.Fatal(err)
	}
	launched := make(chan map[string]bool, 1)
	go func() {
		names := map[string]bool{}
		for e := range nodes.ResultChan() {
			if n, ok := e.Object.(*corev1.Node); ok && strings.HasPrefix(n.Labels[corev1.LabelInstanceTypeStable], name+"-") {
				names[n.Name] = true
			}
		}
		launched <- names
	}()

	r.create(b, strings.ReplaceAll(fallbackJob, "NAME", name))
	var hints fleetv1alpha1.AvailableCapacityList
	known := r.until(b, "the stock-out is known", &hints, func() bool {
		return slices.ContainsFunc(hints.Items, func(h fleetv1alpha1.AvailableCapacity) bool {
			return h.Name == name+"-first" && h.Spec.AvailableCount < 4
		})
	})
	var workloads kueue.WorkloadList
	inSecond := func(condition string) func() bool {
		return func() bool {
			return slices.ContainsFunc(workloads.Items, func(wl kueue.Workload) bool {
				return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) &&
					string(wl.Status.Admission.PodSetAssignments[0].Flavors["nvidia.com/gpu"]) == name+"-second"
			})
		}
	}
	moved = r.until(b, "the job has quota in the second flavor", &workloads, inSecond(kueue.WorkloadQuotaReserved)).Sub(known)
	admitted = r.until(b, "the job is admitted", &workloads, inSecond(kueue.WorkloadAdmitted)).Sub(known)

	var pods corev1.PodList
	r.until(b, "its pods run", &pods, func() bool {
		pods.Items = slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool {
			return p.Labels[batchv1.JobNameLabel] != name || p.Status.Phase != corev1.PodRunning
		})
		return len(pods.Items) == 4
	})
	var upcoming fleetv1alpha1.UpcomingNodeList
	r.until(b, "no node is on its way", &upcoming, func() bool {
		return !slices.ContainsFunc(upcoming.Items, func(u fleetv1alpha1.UpcomingNode) bool {
			return u.Status.Phase != fleetv1alpha1.UpcomingNodeFailed && u.Status.Phase != fleetv1alpha1.UpcomingNodeReady
		})
	})
	nodes.Stop()
	unused := <-launched
	for _, pod := range pods.Items {
		delete(unused, pod.Spec.NodeName)
	}
	return moved, admitted, len(unused)
}
