package karpenter

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// broadPools is an engine with NodePools that allow all instance types, as spot and on demand, in three zones. Each NodePool has
// limits, a label and a node class of its own. The classes have three sizes of disks.
type broadPools struct {
	tb    testing.TB
	count int
	// handover: Karpenter still launches, so each offering exists twice.
	handover bool
	// offerings, if it is set, replaces those that a pass makes.
	offerings func(*nodepool.Pool, []provider.Offering) []provider.Offering

	now       time.Time
	types     *instanceTypes
	pools     map[string]*poolState
	inventory *inventory
	engine    *engine.Engine
	// launched are the requests of all passes, and results has their records, calls and feeds.
	launched []provider.Request
	results  []any
}

func newBroadPools(tb testing.TB, count int) *broadPools {
	ids := 0
	newID := func() string {
		ids++
		return fmt.Sprintf("%010d", ids)
	}
	return &broadPools{tb: tb, count: count, now: noon,
		types:  defaultTypes(),
		engine: engine.New(scope.PolicyFrom(configv1alpha1.PolicyConfig{}), plan.Fleet, newID)}
}

func (b *broadPools) check(err error) {
	b.tb.Helper()
	if err != nil {
		b.tb.Fatal(err)
	}
}

func (b *broadPools) object(format string, args ...any) *unstructured.Unstructured {
	out := &unstructured.Unstructured{}
	b.check(yaml.Unmarshal(fmt.Appendf(nil, format, args...), &out.Object))
	return out
}

// setPrices rebuilds the offerings as a pass of takeover does. Spot costs a share of the list price.
func (b *broadPools) setPrices(spotShare float64) {
	zones := []string{"us-east-1a", "us-east-1b", "us-east-1c"}
	market, _ := ec2.ListPrices(zones)
	list, _ := ec2.DefaultOfferings(market)
	for i := range list {
		if list[i].Spot {
			list[i].Cost *= spotShare
		}
	}
	market = ec2.OwnPrices(list, zones)

	next := map[string]*poolState{}
	for i := range b.count {
		pool, err := nodepool.Parse(b.object(`{metadata: {name: pool-%d}, spec: {limits: {cpu: "1000", memory: 4000Gi}, template: {
			metadata: {labels: {team: team-%[1]d}}, spec: {nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: class-%[1]d}}}}}`, i))
		b.check(err)
		class := b.object(`{spec: {blockDeviceMappings: [{deviceName: /dev/xvda, ebs: {volumeSize: %dGi}}]}}`, 50<<(i%3))
		types := b.types.onAWS(ec2.Assume(class, zones), market)
		b.types.last[pool.Class] = types
		s := &poolState{poolView: poolView{taken: true}, supply: supply{active: !b.handover}}
		s.setOfferings(pool, types)
		if b.offerings != nil {
			s.offerings = b.offerings(pool, types.offerings)
		}
		next[pool.Name] = s
	}
	b.pools = next
	b.inventory = inventoryOf(next)
	b.engine.SetOfferings(b.now, b.inventory.offerings)
}

// pass plans for a roll-up, and builds the feed.
func (b *broadPools) pass(r rollups.RollUp) {
	r.Cluster = "east"
	b.check(b.engine.Accept(b.now, &r))
	if len(b.results) == 0 {
		b.engine.Survey(b.now, b.now, r.Cluster, nil)
	}
	b.now = b.now.Add(20 * time.Second)
	b.engine.Pass(b.now)
	work, _ := b.engine.Ready(b.now)
	for _, w := range work {
		b.engine.Done(b.now, w, nil)
		for _, call := range w.Calls {
			b.launched = append(b.launched, call.Requests...)
		}
		b.results = append(b.results, w.Record, w.Calls)
	}
	b.results = append(b.results, b.engine.Feed(b.now, r.Cluster))
}

// startNodes reports the Nodes as Ready. They have one more label and less memory than was requested, so their offerings get corrections.
func (b *broadPools) startNodes() {
	for _, r := range b.launched {
		b.engine.Report(b.now, r.Cluster, []rollups.Observation{{ID: r.ID, NodeName: r.ID, State: rollups.ObservedReady,
			Labels: labels.Merge(r.Labels, labels.Set{"agent": "ready"}), Allocatable: r.Allocatable.Sub(capacity.Resources{"memory": 1 << 20})}})
	}
}

// pendingPods has ten workloads that select a NodePool, a team or nothing. Some spread over zones or over teams.
func (b *broadPools) pendingPods(replicas int32) (r rollups.RollUp) {
	for i := range 10 {
		p := podneeds.Profile{Resources: capacity.Resources{"cpu": 500 * int64(1+i), "memory": 1 << (30 + i%3), "ephemeral-storage": 1 << 30}}
		switch i % 5 {
		case 0:
			p.Requirements = []capacity.Requirement{{Key: labelNodePool, Operator: capacity.OperatorIn, Values: []string{fmt.Sprint("pool-", i%b.count)}}}
		case 1:
			p.Requirements = []capacity.Requirement{{Key: "team", Operator: capacity.OperatorIn, Values: []string{fmt.Sprint("team-", i%b.count)}}}
		case 2:
			p.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
		case 3:
			p.Spread = []podneeds.Spread{{TopologyKey: "team", MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
		case 4:
			p.Requirements = []capacity.Requirement{{Key: "topology.ebs.csi.aws.com/zone", Operator: capacity.OperatorIn, Values: []string{"us-east-1a"}}}
		}
		r.Needs = append(r.Needs, podneeds.Need{ID: fmt.Sprint("need-", i), Profile: p, Count: replicas, Pending: min(replicas, 20)})
	}
	r.Daemons = []podneeds.Daemon{{Resources: capacity.Resources{"cpu": 100},
		NodeAffinity: [][]capacity.Requirement{{{Key: "fleet.lucy.sh/provisioned", Operator: capacity.OperatorExists}}}}}
	return r
}

// run launches nodes for 200 more pods in each round, at new prices.
func (b *broadPools) run(rounds int32) {
	for round := range rounds {
		b.setPrices(0.4 + float64(round)/100)
		b.pass(b.pendingPods(20 * (round + 1)))
		b.startNodes()
	}
	if len(b.launched) == 0 && !b.handover {
		b.tb.Fatal("no node is launched")
	}
}

// passWithPendingDaemon plans while the pod of a DaemonSet is pending on a node.
func (b *broadPools) passWithPendingDaemon() {
	r := b.pendingPods(60)
	r.Daemons[0].Pending = &podneeds.PendingDaemon{Resources: capacity.Resources{"cpu": 1000}, Machines: []string{b.launched[0].ID}}
	b.pass(r)
}

func liveMiB() float64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / (1 << 20)
}

// The bounds are a few percent above the measured values. One more copy of the list of offerings exceeds them.
func TestBroadNodePoolsShareTheirInstanceTypes(t *testing.T) {
	const count = 6
	for _, c := range []struct {
		handover bool
		mostMiB  float64
	}{{false, 28}, {true, 44}} {
		ec2.ListPrices(nil) // loads the table
		before := liveMiB()
		pools := newBroadPools(t, count)
		pools.handover = c.handover
		pools.run(2)
		if !c.handover {
			pools.passWithPendingDaemon()
		}
		pools.results = nil
		if used := liveMiB() - before; used > c.mostMiB {
			t.Errorf("handover %t: %d NodePools keep %.1f MiB, want at most %v", c.handover, count, used, c.mostMiB)
		}
		runtime.KeepAlive(pools)
	}
}

// Records have the digests of the corrections, so those that were stored for expanded offerings stay valid.
func TestCompactOfferingsChangeNoLaunchRecordOrFeed(t *testing.T) {
	compact := newBroadPools(t, 2)
	expanded := newBroadPools(t, 2)
	expanded.offerings = (*nodepool.Pool).Offerings
	for _, pools := range []*broadPools{compact, expanded} {
		pools.run(2)
		pools.passWithPendingDaemon()
	}
	want := expanded.transcript()
	if !strings.Contains(want, `"digest"`) {
		t.Error("no correction is stored")
	}
	if diff := cmp.Diff(want, compact.transcript()); diff != "" {
		t.Errorf("-expanded +compact:\n%.4000s", diff)
	}
}

func TestANodeClassKeepsWhatDiffersFromOthers(t *testing.T) {
	pools := newBroadPools(t, 2)
	pools.setPrices(0.5)
	pools.setPrices(0.25)
	find := func(pool, capacityType string) *provider.Offering {
		return pools.inventory.offeringOf(launch{family: pool, instanceType: "m5.large", capacityType: capacityType})
	}
	small := find("pool-0", "spot")
	large := find("pool-1", "on-demand")
	if small.Allocatable["ephemeral-storage"] >= large.Allocatable["ephemeral-storage"] || small.Cost != large.Cost/4 {
		t.Errorf("got %v for %v, and %v for %v", small.Allocatable, small.Cost, large.Allocatable, large.Cost)
	}
}

// The peak is that of the process, so run one case at a time:
//
//	go test -c ./internal/providers/karpenter
//	GOMEMLIMIT=255MiB ./karpenter.test -test.run '^$' -test.bench ThirtyBroadNodePools/taken -test.benchtime 1x
//
// It has 30 NodePools with 1,346 types, as spot and on demand, in three zones. It has no API clients and no dispatcher. The NodePools share
// the labels of an instance type, as a map for each offering would triple the heap. On two Xeon cores:
//
//	case                          live heap  peak resident  peak without GOMEMLIMIT
//	taken: Drover launches        86 MiB     295 MiB        376 MiB
//	handover: Karpenter launches  164 MiB    356 MiB        573 MiB
func BenchmarkThirtyBroadNodePools(b *testing.B) {
	for _, name := range []string{"taken", "daemon", "handover"} {
		b.Run(name, func(b *testing.B) {
			var pools *broadPools
			for b.Loop() {
				pools = newBroadPools(b, 30)
				pools.handover = name == "handover"
				pools.run(3)
				if name == "daemon" {
					pools.passWithPendingDaemon()
				}
			}
			b.ReportMetric(liveMiB(), "live-MiB")
			b.ReportMetric(float64(len(pools.inventory.offerings)), "offerings")
			status, _ := os.ReadFile("/proc/self/status") // only on Linux
			if peak := regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status); peak != nil {
				kiB, _ := strconv.ParseFloat(string(peak[1]), 64)
				b.ReportMetric(kiB/1024, "peak-resident-MiB")
			}
			b.Logf("%d launches; hash of the records, calls and feeds: %.6x", len(pools.launched), sha256.Sum256([]byte(pools.transcript())))
		})
	}
}

func (b *broadPools) transcript() string {
	data, err := json.MarshalIndent(b.results, "", " ")
	b.check(err)
	return string(data)
}
