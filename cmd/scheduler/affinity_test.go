package main

import (
	"context"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// noDefaultSpread disables the default topology spread, with which kube-scheduler never batches pods.
const noDefaultSpread = `
  - name: PodTopologySpread
    args: {apiVersion: kubescheduler.config.k8s.io/v1, kind: PodTopologySpreadArgs, defaultingType: List}`

// affinityConfig writes a configuration with the plugin VNAffinity in these profiles, and without it in the profile "stock".
func affinityConfig(t *testing.T, args string, profiles ...string) string {
	t.Helper()
	text := `apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
leaderElection: {leaderElect: false}
clientConnection: {kubeconfig: ` + plane.Kubeconfig() + `, qps: 2000, burst: 4000}
profiles:
- schedulerName: stock
  pluginConfig:` + noDefaultSpread + `
`
	for _, name := range profiles {
		text += `- schedulerName: ` + name + `
  percentageOfNodesToScore: 100
  plugins:
    preFilter: {enabled: [{name: VNAffinity}]}
    filter: {enabled: [{name: VNAffinity}]}
    preScore: {enabled: [{name: VNAffinity}]}
    score: {enabled: [{name: VNAffinity, weight: 20}]}
  pluginConfig:` + noDefaultSpread + `
  - name: VNAffinity
    args: {apiVersion: config.drover.sh/v1alpha1, kind: VNAffinityArgs, ` + args + `}
`
	}
	path := filepath.Join(t.TempDir(), "scheduler.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// inParallel calls do for 0 to n-1.
func inParallel(t *testing.T, n int, do func(i int) error) {
	t.Helper()
	var next atomic.Int64
	var group sync.WaitGroup
	for range 16 {
		group.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if err := do(i); err != nil {
					t.Errorf("object %d: %v", i, err)
					return
				}
			}
		})
	}
	group.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// addNodes creates nodes for the duration of the test, and waits until they accept pods.
func addNodes(t *testing.T, c client.Client, n int, name func(i int) string, labels func(i int) map[string]string) {
	t.Helper()
	inParallel(t, n, func(i int) error {
		return c.Create(t.Context(), newNode(name(i), "16", labels(i)))
	})
	t.Cleanup(func() {
		for i := range n {
			node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name(i)}}
			if err := c.Delete(context.Background(), node); err != nil {
				t.Error(err)
			}
		}
	})
	poll(t, "the nodes accept pods", func(ctx context.Context) (bool, error) {
		var list corev1.NodeList
		if err := c.List(ctx, &list); err != nil {
			return false, err
		}
		ready := map[string]bool{}
		for _, node := range list.Items {
			ready[node.Name] = acceptsPods(&node)
		}
		for i := range n {
			if !ready[name(i)] {
				return false, fmt.Errorf("%s does not", name(i))
			}
		}
		return true, nil
	})
}

// waitForPods waits until n pods of a scheduler are bound, and returns their nodes. The timeout begins again after each progress. Lists of thousands of
// pods slow the scheduler down, so it lists less often if a list takes long.
func waitForPods(t *testing.T, c client.Client, p *process, ns, scheduler string, n int) map[string]string {
	t.Helper()
	for have, last := 0, time.Now(); ; {
		started := time.Now()
		var list corev1.PodList
		err := c.List(t.Context(), &list, client.InNamespace(ns))
		nodes := map[string]string{}
		for _, pod := range list.Items {
			if pod.Spec.SchedulerName == scheduler && pod.Spec.NodeName != "" {
				nodes[pod.Name] = pod.Spec.NodeName
			}
		}
		if len(nodes) == n {
			return nodes
		}
		if len(nodes) != have {
			have = len(nodes)
			last = time.Now()
		}
		if time.Since(last) > timeout {
			t.Fatalf("%d of %d pods of %s have a node (%v)", have, n, scheduler, err)
		}
		select {
		case err := <-p.done:
			p.done <- err
			t.Fatalf("the scheduler ended: %v", err)
		case <-time.After(max(50*time.Millisecond, 4*time.Since(started))):
		}
	}
}

// There are 90 nodes in three zones, of which one is three times as large. Twelve members own different numbers of Virtual Nodes. The largest share in
// a zone has to be close to the optimum.
func TestMembersSpreadByVirtualNodes(t *testing.T) {
	owned := []int{30, 150, 40, 80, 130, 20, 110, 60, 120, 70, 100, 90} // of 1000
	c, ns := newClient(t)
	p := startScheduler(t, affinityConfig(t, "members: {}", "drover-scheduler"))
	defer p.stop(t)
	zone := func(i int) string { return []string{"large", "large", "large", "small-1", "small-2"}[i%5] }
	// The scheduler has the slices in its cache before the nodes accept pods.
	first := 0
	for i, n := range owned {
		slice := &lbv1alpha1.VirtualNodeSlice{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: fmt.Sprintf("g.m-%02d", i)}}
		slice.Spec = lbv1alpha1.VirtualNodeSliceSpec{
			WatchGroup: "g", Member: fmt.Sprintf("m-%02d", i), Epoch: 1,
			Owned: lbv1alpha1.VirtualNodeSet(fmt.Sprintf("%d-%d", first, first+n-1)),
		}
		first += n
		create(t, c, slice)
	}
	addNodes(t, c, 90, func(i int) string { return fmt.Sprintf("zones-%02d", i) }, func(i int) map[string]string {
		return map[string]string{corev1.LabelTopologyZone: zone(i)}
	})
	worst := func(prefix, scheduler string) (share int, loads map[string]int) {
		for i := range owned {
			member := pod(ns, fmt.Sprintf("%s-%02d", prefix, i), "1")
			member.Spec.SchedulerName = scheduler
			member.Labels = map[string]string{"app": prefix, lbv1alpha1.LabelWatchGroup: "g"}
			if scheduler == "stock" {
				delete(member.Labels, lbv1alpha1.LabelWatchGroup) // not a member
				for _, key := range []string{corev1.LabelTopologyZone, corev1.LabelHostname} {
					member.Spec.TopologySpreadConstraints = append(member.Spec.TopologySpreadConstraints,
						corev1.TopologySpreadConstraint{
							MaxSkew: 1, TopologyKey: key, WhenUnsatisfiable: corev1.ScheduleAnyway,
							LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": prefix}},
						})
				}
			}
			create(t, c, member)
		}
		loads = map[string]int{}
		for name, node := range waitForPods(t, c, p, ns, scheduler, len(owned)) {
			var i, n int
			fmt.Sscanf(name, prefix+"-%d", &i)
			fmt.Sscanf(node, "zones-%d", &n)
			loads[zone(n)] += owned[i]
		}
		return slices.Max(slices.Collect(maps.Values(loads))), loads
	}
	spread, loads := worst("m", "drover-scheduler")
	stock, stockLoads := worst("stock", "stock")
	best := optimum(owned, 3)
	t.Logf("share of Virtual Nodes lost with the worst zone, of 1000: VNAffinity %d %v; topologySpreadConstraints %d %v; optimum %d",
		spread, loads, stock, stockLoads, best)
	// The plugin guarantees the optimum plus the largest member: see its own tests. Here it is less than the optimum plus the mean.
	if spread > best+1000/len(owned) {
		t.Errorf("the worst zone has %d of 1000 Virtual Nodes, the optimum is %d", spread, best)
	}
}

// optimum returns the smallest possible load of the fullest of n bins.
func optimum(sizes []int, n int) int {
	bins := make([]int, n)
	best := math.MaxInt
	var try func(i, most int)
	try = func(i, most int) {
		switch {
		case most >= best:
		case i == len(sizes):
			best = most
		default:
			for b := range bins {
				bins[b] += sizes[i]
				try(i+1, max(most, bins[b]))
				bins[b] -= sizes[i]
			}
		}
	}
	try(0, 0)
	return best
}

// 500 hash keys are placed in 12 racks, then by another profile with the same args in 13. The pods exist before the scheduler starts. In
// TestCacheLocality of the plugin, pods are created while it runs.
func TestPodsOfOneKeyShareARack(t *testing.T) {
	const (
		pods    = 1000
		keys    = 500
		perRack = 10
	)
	c, ns := newClient(t)
	rack := func(i int) string { return fmt.Sprintf("rack-%02d", i/perRack) }
	node := func(i int) string { return fmt.Sprintf("%s-%d", rack(i), i%perRack) }
	label := func(i int) map[string]string { return map[string]string{"example.com/rack": rack(i)} }
	place := func(scheduler string, racks int) (map[int]string, float64) {
		inParallel(t, pods, func(i int) error {
			o := pod(ns, fmt.Sprintf("%s-%04d", scheduler, i), "1m")
			o.Spec.SchedulerName = scheduler
			o.Annotations = map[string]string{sharding.AnnotationHashKey: fmt.Sprintf("key-%03d", i%keys)}
			return c.Create(t.Context(), o)
		})
		p := startScheduler(t, affinityConfig(t, "objects: {mode: Domains, topologyKey: example.com/rack}", scheduler))
		defer p.stop(t)
		placed := map[int]string{}
		load := map[string]int{}
		byKey := map[int]map[string]int{}
		for name, node := range waitForPods(t, c, p, ns, scheduler, pods) {
			var i int
			fmt.Sscanf(name, scheduler+"-%d", &i)
			rack := node[:len("rack-00")]
			placed[i] = rack
			load[rack]++
			if byKey[i%keys] == nil {
				byKey[i%keys] = map[string]int{}
			}
			byKey[i%keys][rack]++
		}
		together := 0
		for _, in := range byKey {
			together += slices.Max(slices.Collect(maps.Values(in)))
		}
		shared := float64(together) / float64(pods)
		fullest := float64(slices.Max(slices.Collect(maps.Values(load)))) * float64(racks) / float64(pods)
		t.Logf("%d racks: %.1f%% of %d pods share their key's rack, the fullest rack has %.3f × mean", racks, 100*shared, pods, fullest)
		if fullest > 1.25 {
			t.Errorf("the fullest of %d racks has %.3f times the mean", racks, fullest)
		}
		return placed, shared
	}
	addNodes(t, c, 12*perRack, node, label)
	before, sharedBefore := place("before", 12)
	addNodes(t, c, perRack, func(i int) string { return node(12*perRack + i) }, func(i int) map[string]string { return label(12*perRack + i) })
	after, sharedAfter := place("after", 13)
	moved := 0
	for i, rack := range before {
		if after[i] != rack {
			moved++
		}
	}
	t.Logf("%.1f%% of the placements differ", 100*float64(moved)/float64(pods))
	if sharedBefore < 0.9 || sharedAfter < 0.9 {
		t.Errorf("%.3f and %.3f of the pods share a rack with their key, want 0.9", sharedBefore, sharedAfter)
	}
	if float64(moved) > 0.12*pods {
		t.Errorf("%d of %d placements differ", moved, pods)
	}
}

// Every profile in the configuration of the chart binds a pod.
func TestProfilesOfTheChart(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	var data []byte
	for _, file := range []string{"scheduler.yaml", "vnaffinity.yaml"} { // the second has more profiles for the first
		part, err := os.ReadFile(filepath.Join("..", "..", "manifests", "chart", "config", file))
		if err != nil {
			t.Fatal(err)
		}
		data = append(data, part...)
	}
	path := filepath.Join(t.TempDir(), "scheduler.yaml")
	if err := os.WriteFile(path, []byte(forThisPlane(string(data))), 0o600); err != nil {
		t.Fatal(err)
	}
	c, ns := newClient(t)
	addNode(t, c, "shipped", "8")
	p := startScheduler(t, path)
	defer p.stop(t)
	for _, name := range []string{"drover-scheduler", "drover-members", "drover-objects"} {
		o := pod(ns, name, "1")
		o.Spec.SchedulerName = name
		o.Labels = map[string]string{lbv1alpha1.LabelWatchGroup: "g", sharding.LabelVirtualNode: "7"}
		create(t, c, o)
		waitForPods(t, c, p, ns, name, 1)
	}
}
