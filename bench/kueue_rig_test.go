package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/polling"
)

// This file has the playground for BenchmarkBacklog, BenchmarkShape and BenchmarkWaits.

const (
	gpu = "nvidia.com/gpu"
	// droverCheck is the name of an AdmissionCheck of Drover, with the default configuration.
	droverCheck = "drover"
)

// A milestone is reached by a workload of a load. Its name is the type of a condition, or one of the constants below.
type milestone struct{ load, name string }

const (
	// awaitsCheck is reached with quota and a check, and explained when that check has a message.
	awaitsCheck = "AwaitsCheck"
	explained   = "Explained"
)

// loadRig is a playground with Kueue that records when workloads reach their milestones.
type loadRig struct {
	*fallbackRig
	// metrics is the address of the manager's metrics.
	metrics string

	mu sync.Mutex
	// reached has the times by the name of the workload.
	reached   map[milestone]map[string]time.Time
	reactions map[milestone]func(context.Context, *kueue.Workload) error
	running   sync.WaitGroup
}

func startLoadRig(b *testing.B) *loadRig {
	ctrllog.SetLogger(logr.Discard())
	r := &loadRig{
		fallbackRig: startFallbackRig(b),
		reached:     map[milestone]map[string]time.Time{}, reactions: map[milestone]func(context.Context, *kueue.Workload) error{},
	}
	var manager configv1alpha1.ManagerConfiguration
	text, err := os.ReadFile(filepath.Join(r.dir, "drover-manager.yaml"))
	if err != nil {
		b.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &manager); err != nil {
		b.Fatal(err)
	}
	r.metrics = manager.MetricsBindAddress
	r.create(b, "{apiVersion: kueue.x-k8s.io/v1beta2, kind: AdmissionCheck, metadata: {name: "+droverCheck+"}, "+
		"spec: {controllerName: fleet.lucy.sh/available-capacity}}")
	r.followWorkloads(b)
	return r
}

func (r *loadRig) followWorkloads(b *testing.B) {
	informers, err := cache.New(r.config, cache.Options{Scheme: r.Scheme()})
	if err != nil {
		b.Fatal(err)
	}
	informer, err := informers.GetInformer(b.Context(), &kueue.Workload{})
	if err != nil {
		b.Fatal(err)
	}
	record := func(_, object any) { r.record(b, object.(*kueue.Workload)) }
	if _, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{UpdateFunc: record}); err != nil {
		b.Fatal(err)
	}
	r.running.Go(func() {
		if err := informers.Start(b.Context()); err != nil {
			b.Error(err)
		}
	})
	b.Cleanup(r.running.Wait)
}

// record notes the new milestones of a workload, and starts the reactions to them.
func (r *loadRig) record(b *testing.B, wl *kueue.Workload) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range milestonesOf(wl) {
		m := milestone{load: wl.Namespace, name: name}
		if r.reached[m] == nil {
			r.reached[m] = map[string]time.Time{}
		}
		if _, known := r.reached[m][wl.Name]; known {
			continue
		}
		r.reached[m][wl.Name] = time.Now()
		if react := r.reactions[m]; react != nil {
			r.running.Go(func() {
				if err := react(b.Context(), wl.DeepCopy()); err != nil && b.Context().Err() == nil {
					b.Errorf("workload %s is %s: %v", wl.Name, name, err)
				}
			})
		}
	}
}

func milestonesOf(wl *kueue.Workload) (names []string) {
	for _, c := range wl.Status.Conditions {
		if c.Status == metav1.ConditionTrue {
			names = append(names, c.Type)
		}
	}
	if checks := wl.Status.AdmissionChecks; len(checks) > 0 && slices.Contains(names, kueue.WorkloadQuotaReserved) {
		names = append(names, awaitsCheck)
		if checks[0].Message != "" {
			names = append(names, explained)
		}
	}
	return names
}

func (r *loadRig) onMilestone(m milestone, react func(context.Context, *kueue.Workload) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reactions[m] = react
}

// count returns how many workloads of a load have reached a milestone.
func (r *loadRig) count(load, name string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.reached[milestone{load: load, name: name}])
}

func (r *loadRig) await(b *testing.B, what string, done func() bool) {
	b.Helper()
	poller := polling.Poller{Interval: 50 * time.Millisecond, Timeout: 10 * time.Minute}
	poller.Until(b, what, func(context.Context) error { return polling.Expect(done(), "it is not so") })
}

// load is a namespace with a cohort of queues, q0 and so on, and machines that only these use.
type load struct {
	name string
	// check is empty for queues without one.
	check string
	// nodes exist from the start, and stock can be launched.
	nodes, stock int
	// Each of the queues has this quota of the resource.
	queues, quota int
	resource      string
}

const (
	loadMachine = `{cpu: "64", memory: 512Gi, pods: "110", nvidia.com/gpu: "8"}`
	loadNode    = `{apiVersion: v1, kind: Node, metadata: {name: %[1]s-%[2]d, labels: {load: %[1]s, kubernetes.io/hostname: %[1]s-%[2]d},
  annotations: {kwok.x-k8s.io/node: fake}}, status: {allocatable: ` + loadMachine + `, capacity: ` + loadMachine + `}}`
	loadQueue = `{apiVersion: kueue.x-k8s.io/v1beta2, kind: ClusterQueue, metadata: {name: %[1]s-%[2]d}, spec: {namespaceSelector: {}, cohortName: %[1]s,
  resourceGroups: [{coveredResources: [%[3]s], flavors: [{name: %[1]s, resources: [{name: %[3]s, nominalQuota: %[4]d}]}]}]%[5]s}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: LocalQueue, metadata: {namespace: %[1]s, name: q%[2]d}, spec: {clusterQueue: %[1]s-%[2]d}}`
)

// addLoad returns when the load's queues are active.
func (r *loadRig) addLoad(b *testing.B, l load) {
	r.create(b, "{apiVersion: v1, kind: Namespace, metadata: {name: "+l.name+"}}")
	r.create(b, fmt.Sprintf("{apiVersion: kueue.x-k8s.io/v1beta2, kind: ResourceFlavor, metadata: {name: %[1]s}, spec: {nodeLabels: {load: %[1]s}}}", l.name))
	for i := range l.nodes {
		r.create(b, fmt.Sprintf(loadNode, l.name, i))
	}
	if l.stock > 0 {
		r.offer(b, fmt.Sprintf("- {name: %[1]s, labels: {load: %[1]s}, cost: 30, allocatable: %s, domains: [{name: a, stock: %d}]}\n", l.name, loadMachine, l.stock))
	}
	var checks string
	if l.check != "" {
		checks = ", admissionChecksStrategy: {admissionChecks: [{name: " + l.check + "}]}"
	}
	for i := range l.queues {
		r.create(b, fmt.Sprintf(loadQueue, l.name, i, l.resource, l.quota, checks))
	}
	r.awaitActiveQueues(b)
}

func (r *loadRig) awaitActiveQueues(b *testing.B) {
	var queues kueue.ClusterQueueList
	r.until(b, "the queues are active", &queues, func() bool {
		return !slices.ContainsFunc(queues.Items, func(q kueue.ClusterQueue) bool {
			return !apimeta.IsStatusConditionTrue(q.Status.Conditions, kueue.ClusterQueueActive)
		})
	})
}

// managerUsage is what the manager has used until a time. writes are all its creations and patches, also those of Events and for pods.
type managerUsage struct {
	at                  time.Time
	writes, passes, cpu float64
}

func (r *loadRig) usage(b *testing.B) managerUsage {
	page := readPage(b, r.metrics+"/metrics")
	sum := func(name, label string) (total float64) {
		for line := range strings.Lines(page) {
			if !strings.HasPrefix(line, name) || !strings.Contains(line, label) {
				continue
			}
			value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndex(line, " "):]), 64)
			if err != nil {
				b.Fatal(err)
			}
			total += value
		}
		return total
	}
	return managerUsage{
		at:     time.Now(),
		writes: sum("rest_client_requests_total", `method="PATCH"`) + sum("rest_client_requests_total", `method="POST"`),
		passes: sum("controller_runtime_reconcile_time_seconds_count", "kueue-capacity-check"),
		cpu:    sum("process_cpu_seconds_total", ""),
	}
}

func (u managerUsage) since(before managerUsage) managerUsage {
	return managerUsage{at: u.at, writes: u.writes - before.writes, passes: u.passes - before.passes, cpu: u.cpu - before.cpu}
}

func medianDuration(values []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}
