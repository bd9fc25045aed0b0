package aws

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/machines"
)

// These tests take about 15 minutes, as they use boot times and the chart's defaults. `make test-twins` runs them.

func newSlowBench(t *testing.T) *bench {
	if os.Getenv("DROVER_AWS_TWINS") == "" {
		t.Skip("it takes too long for CI; make test-twins runs it")
	}
	t.Parallel()
	b := newBench(t, unusual, func(e *machines.EC2) { e.BootTime = 40 * time.Second })
	b.timeout = 12 * time.Minute
	b.install()
	return b
}

// twin is one of two equal NodePools. Karpenter keeps the other.
type twin struct {
	*bench
	pool   string
	drover bool
}

// twinCase runs on both NodePools. Both have to give the wanted result.
type twinCase struct {
	name, instanceTypes string
	want                any
	run                 func(twin) (result any)
}

func runTwins(b *bench, cases ...twinCase) {
	var all sync.WaitGroup
	for _, c := range cases {
		for _, side := range []string{"karpenter", "drover"} {
			pool := c.name + "-" + side
			b.apply(strings.Replace(nodePool(pool, "default", in(capacityTypeLabel, "on-demand"), in(corev1.LabelInstanceTypeStable, c.instanceTypes)),
				"consolidateAfter: 1h", `consolidateAfter: 10s, budgets: [{nodes: "100%"}]`, 1))
			all.Go(func() {
				b.run(pool, func(b *bench) {
					if got := c.run(twin{b, pool, side == "drover"}); got != c.want {
						b.t.Errorf("got %v, want %v", got, c.want)
					}
				})
			})
		}
	}
	all.Wait()
}

func (w twin) pod(cpu string) *builders.PodBuilder {
	return app(w.pool, "cpu", cpu).NodeSelector(poolLabel, w.pool)
}

func (w twin) handOver() {
	if w.drover {
		w.takeOver(w.pool)
		w.awaitTakeOvers(w.pool, 1)
	}
}

func (w twin) start(replicas int, pod *builders.PodBuilder) []machines.Launch {
	w.deploy(replicas, pod)
	return w.awaitLaunches(w.pool, replicas)
}

func (w twin) change(spec string) {
	w.kubectl("patch", "nodepool", w.pool, "--type=merge", "-p", "spec: "+spec)
}

func (w twin) drift() { w.change("{template: {metadata: {labels: {release: next}}}}") }

// replacesOrWarns is for a node that only Karpenter replaces after drift.
func (w twin) replacesOrWarns(old machines.Launch) {
	w.drift()
	if w.drover {
		w.awaitEvent(w.pool, "DriftStalled")
	} else {
		w.awaitTermination(old)
	}
}

// width counts the domains in which the pods run.
func (w twin) width(replicas int, key string) int {
	domains := sets.New[string]()
	for _, pod := range w.awaitRunning(w.pool, replicas) {
		domains.Insert(w.node(pod.Spec.NodeName).Labels[key])
	}
	return domains.Len()
}

// nodesUpToTwo counts the launched nodes. With either autoscaler, kube-scheduler may bind all pods to the one that is Ready first.
func (w twin) nodesUpToTwo() int {
	w.t.Logf("the pods run on %d nodes", w.width(3, corev1.LabelHostname))
	return min(len(w.claims(w.pool)), 2)
}

// consolidate adds a node and waits until it is removed again, so that the autoscaler has had the time for its savings.
func (w twin) consolidate(cpu string) {
	name := w.pool + "-brief"
	before := len(w.claims(w.pool))
	w.deploy(1, app(name, "cpu", cpu).NodeSelector(poolLabel, w.pool))
	w.awaitRunning(name, 1)
	w.kubectl("delete", "deployment", name)
	w.eventually("a node is removed", func() error { return unless(len(w.claims(w.pool)) <= before, "all still run") })
}

func TestTwinPools(t *testing.T) {
	const small, both = "m5.large", "m5.large, m5.xlarge"
	runTwins(newSlowBench(t),
		twinCase{"soft-zones", small, true, func(w twin) any {
			w.start(3, w.pod("500m").Spread(corev1.LabelTopologyZone, 1, corev1.ScheduleAnyway))
			before := w.width(3, corev1.LabelTopologyZone)
			w.handOver()
			w.consolidate("1800m")
			return w.width(3, corev1.LabelTopologyZone) >= before
		}},
		twinCase{"hard-hosts", both, 2, func(w twin) any {
			w.handOver()
			w.start(3, w.pod("250m").Spread(corev1.LabelHostname, 1, corev1.DoNotSchedule))
			return w.nodesUpToTwo()
		}},
		twinCase{"apart", both, 2, func(w twin) any {
			w.handOver()
			w.start(3, w.pod("250m").PrefersApart(corev1.LabelHostname, "app", w.pool))
			return w.nodesUpToTwo()
		}},
		twinCase{"protected-node", small, true, func(w twin) any {
			old := w.start(2, w.pod("1500m"))
			w.kubectl("annotate", "node", old[0].Node, "karpenter.sh/do-not-disrupt=true")
			return driftSpares(w, old)
		}},
		twinCase{"protected-pod", small, true, func(w twin) any {
			old := w.start(2, w.pod("1500m"))
			w.kubectl("annotate", "pods", "--field-selector=spec.nodeName="+old[0].Node, "karpenter.sh/do-not-disrupt=true")
			return driftSpares(w, old)
		}},
		twinCase{"at-limit", small, 2, func(w twin) any {
			w.change(`{limits: {cpu: "4"}}`)
			w.handOver()
			w.replacesOrWarns(w.start(2, w.pod("1500m"))[0])
			return w.width(2, corev1.LabelHostname)
		}},
		twinCase{"not-safe-to-evict", small, 1, func(w twin) any {
			w.handOver()
			w.replacesOrWarns(w.start(2, w.pod("500m").Annotation("cluster-autoscaler.kubernetes.io/safe-to-evict", "false"))[0])
			return w.width(2, corev1.LabelHostname)
		}},
		twinCase{"bare-pod", small, true, func(w twin) any {
			w.handOver()
			w.create(w.pod("1").Obj())
			old := w.awaitLaunches(w.pool, 1)[0]
			w.replacesOrWarns(old)
			return (len(w.running(w.pool)) == 1) == w.drover // only Karpenter evicts it
		}},
		twinCase{"repair", small, small, func(w twin) any {
			w.handOver()
			old := w.start(1, w.pod("1"))[0]
			w.kubectl("patch", "node", old.Node, "--subresource=status", "-p",
				fmt.Sprintf(`status: {conditions: [{type: AcceleratedHardwareReady, status: "False", lastTransitionTime: %q}]}`,
					time.Now().Add(-10*time.Minute).Format(time.RFC3339)))
			w.awaitTermination(old)
			return w.awaitLaunches(w.pool, 1)[0].Type
		}},
	)
}

// driftSpares reports whether the first of two nodes outlasts the replacement of the second.
func driftSpares(w twin, old []machines.Launch) bool {
	w.handOver()
	w.drift()
	w.awaitTermination(old[1])
	w.awaitRunning(w.pool, 2)
	w.consolidate("1500m")
	return !w.launchOf(old[0].Node).Terminated
}

// The faults of these cases affect the whole cluster.
func TestTwinPoolsWithFaults(t *testing.T) {
	b := newSlowBench(t)
	small := in(corev1.LabelInstanceTypeStable, "m5.large")
	onDemand := in(capacityTypeLabel, "on-demand")
	pools := []string{"kept", "taken"}
	b.apply(nodePool("kept", "default", small, onDemand), nodePool("taken", "default", small, onDemand))
	b.takeOver("taken")
	b.awaitTakeOvers("taken", 1)
	expect := func(b *bench, pods int) {
		for _, pool := range pools {
			b.awaitRunning(pool, pods)
		}
		if all := slices.DeleteFunc(b.launches(), func(l machines.Launch) bool { return l.Error != "" }); len(all) != 2*pods {
			b.t.Errorf("got %v, want one instance for each pod", all)
		}
	}
	b.run("the scheduler pauses", func(b *bench) {
		for _, pool := range pools {
			b.deploy(1, alone(pool))
		}
		b.eventually("the instances boot", func() error { return unless(len(b.instances()) == 2, "EC2 has %v", b.instances()) })
		b.check(syscall.Kill(b.scheduler.PID(), syscall.SIGSTOP))
		resume := time.AfterFunc(75*time.Second, func() { syscall.Kill(b.scheduler.PID(), syscall.SIGCONT) }) // 35 seconds after the boots
		defer resume.Stop()
		expect(b, 1)
	})
	b.run("a broken node class stops the metrics in a stock-out", func(b *bench) {
		b.changeEC2(func(e *machines.EC2) {
			e.Stock = map[string]int{}
			for _, zone := range []string{zoneA, zoneB, zoneC} {
				e.Stock[machines.Pool{Type: "m5.large", Zone: zone, CapacityType: "on-demand"}.String()] = 0
			}
		})
		b.kubectl("scale", "deployment", "kept", "taken", "--replicas=2")
		leader, err := b.karpenter.Leader(b.t.Context())
		b.check(err)
		b.eventually("the metrics show the stock-out", func() error {
			metrics, err := get(b.karpenter.Metrics[leader])
			b.check(err)
			gauges := regexp.MustCompile(`offering_available\{capacity_type="on-demand",instance_type="m5.large".* 0\n`).FindAllString(metrics, -1)
			return unless(len(gauges) == 3, "they have %v", gauges)
		})
		b.apply(strings.Replace(nodeClass("typo", ""), "discovery: bench", "discovery: none", 1), nodePool("typo", "typo"))
		b.changeEC2(func(e *machines.EC2) { e.Stock = nil })
		expect(b, 2)
	})
}

func TestTwinOutagesWithTheDefaults(t *testing.T) {
	t.Parallel()
	for _, workload := range []string{"deployment/drover-autoscaler", "deployment/drover-manager"} {
		t.Run(workload, func(t *testing.T) { interruptWithout(newSlowBench(t), workload) })
	}
}
