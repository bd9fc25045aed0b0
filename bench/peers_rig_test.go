package bench

import (
	"context"
	"encoding/csv"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Higher rate limits: with the default of 50 requests per second, the benchmark would measure the limit.
const (
	schedulerQPS, schedulerBurst = 500, 1000
	replicaSetWorkers            = 12 // one for each ReplicaSet, so that all pods are created at the same time
)

// peerRound is a cluster with the programs of one side.
type peerRound struct {
	b       *testing.B
	peers   *peers
	dir     string
	cp      *controlplane.ControlPlane
	client  kubernetes.Interface
	group   *process.Group
	running map[string]*process.Process
	began   time.Time

	settings peerSettings

	watching     context.Context
	stopWatching context.CancelFunc

	mu     sync.Mutex
	record *comparison.Record
}

// round runs the pods with one side in a new cluster, and deletes most of them.
func (p *peers) round(b *testing.B, side string, pods, n int) peerResult {
	b.Helper()
	return p.inNewCluster(b, side, fmt.Sprintf("%d-pods-%d-%s", pods, n+1, side), func(r *peerRound) peerResult {
		return r.run(peerSides[side].scheduler, comparison.Counts(pods), uint64(n))
	})
}

// inNewCluster starts a cluster with the programs of a side, calls run, and stops everything. name is that of the directory for the logs.
func (p *peers) inNewCluster(b *testing.B, side, name string, run func(*peerRound) peerResult) peerResult {
	b.Helper()
	r := p.newRound(b, name)
	defer r.stop()
	r.start(side, 0)
	return run(r)
}

func (p *peers) newRound(b *testing.B, name string) *peerRound {
	b.Helper()
	r := &peerRound{
		b: b, peers: p, dir: roundDir(b, name), running: map[string]*process.Process{},
		record: comparison.NewRecord(p.market), began: time.Now(),
	}
	r.watching, r.stopWatching = context.WithCancel(b.Context())
	return r
}

// start starts the control plane and the programs of a side.
func (r *peerRound) start(side string, nodeReadyAfter time.Duration) {
	r.b.Helper()
	r.startControlPlane(controlplane.Options{
		CRDPaths: peerSides[side].crds(r.b, r.peers.root), ControllerManager: true, KWOK: true, NodeReadyAfter: nodeReadyAfter,
		ControllerManagerArgs: []string{fmt.Sprint("--concurrent-replicaset-syncs=", replicaSetWorkers)},
	})
	peerSides[side].start(r)
}

// roundDir returns the directory for the logs of a round.
func roundDir(b *testing.B, name string) string {
	b.Helper()
	kept := os.Getenv("DROVER_BENCH_PEERS_LOGS")
	if kept == "" {
		return b.TempDir()
	}
	dir := filepath.Join(kept, time.Now().Format("150405-")+name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		b.Fatalf("DROVER_BENCH_PEERS_LOGS: %v", err)
	}
	return dir
}

func (r *peerRound) startControlPlane(o controlplane.Options) {
	r.b.Helper()
	o.Dir = filepath.Join(r.dir, "control-plane")
	var err error
	if r.cp, err = controlplane.Start(r.b.Context(), o); err != nil {
		r.b.Fatal(err)
	}
	if r.client, err = kubernetes.NewForConfig(fast(r.cp.Config())); err != nil {
		r.b.Fatal(err)
	}
	if r.group, err = process.NewGroup(r.dir); err != nil {
		r.b.Fatal(err)
	}
}

// launch starts a program and waits until it is ready.
func (r *peerRound) launch(spec process.Spec, health string) {
	r.b.Helper()
	p, err := r.group.Start(spec)
	if err != nil {
		r.b.Fatal(err)
	}
	r.running[spec.Name] = p
	ctx, cancel := context.WithTimeoutCause(r.b.Context(), waitTimeout, fmt.Errorf("%s have passed", waitTimeout))
	defer cancel()
	if err := p.WaitReady(ctx, health); err != nil {
		r.b.Fatal(err)
	}
}

func (r *peerRound) stop() {
	r.stopWatching()
	if r.group != nil {
		if err := r.group.Stop(10 * time.Second); err != nil {
			r.b.Error(err)
		}
	}
	if r.cp != nil {
		if err := r.cp.Stop(); err != nil {
			r.b.Error(err)
		}
	}
}

func (r *peerRound) run(scheduler string, counts []int, seed uint64) peerResult {
	r.b.Helper()
	r.watch()
	prices := r.newPriceLog()
	defer prices.close()

	total := sum(counts)
	result := peerResult{least: comparison.LowerBound(r.peers.market, comparison.Requests(counts))}
	cpu := r.cpu()
	r.beginPhase()
	start := time.Now()
	sets := r.createReplicaSets(scheduler, counts)
	result.bound, result.seconds = r.awaitBound(total, start, phaseLimit, result.least, prices)
	result.cpu = r.cpu()
	for name := range result.cpu {
		result.cpu[name] -= cpu[name]
	}
	result.settled, result.settledPrice = r.observe(time.Duration(size("DROVER_BENCH_PEERS_SETTLE", 60))*time.Second, result.least, prices)
	if !r.peers.scaleDown {
		return result
	}

	left := comparison.Counts(total * (100 - deletedPercent) / 100)
	result.afterLeast = comparison.LowerBound(r.peers.market, comparison.Requests(left))
	r.markVictims(sets, left, seed)
	r.beginPhase()
	r.scale(sets, left)
	result.after, result.afterPrice = r.observe(scaleDownTime, result.afterLeast, prices)
	return result
}

// awaitBound logs the price until that many pods are bound. It returns the last figures, and the seconds since start, or +Inf after the limit.
func (r *peerRound) awaitBound(pods int, start time.Time, limit time.Duration, least float64, prices *priceLog) (last comparison.Figures, seconds float64) {
	for ; time.Since(start) < limit; pause(100 * time.Millisecond) {
		last = r.figures()
		prices.add(last, least)
		if last.Bound == pods && last.Pending == 0 {
			return last, time.Since(start).Seconds()
		}
		r.alive()
	}
	return last, math.Inf(1)
}

// observe logs the price for some time, and returns the last figures and the mean price.
func (r *peerRound) observe(d time.Duration, least float64, prices *priceLog) (last comparison.Figures, mean float64) {
	n := 0.0
	for start := time.Now(); time.Since(start) < d; pause(time.Second) {
		r.alive()
		last = r.figures()
		prices.add(last, least)
		mean += last.Price
		n++
	}
	return last, mean / n
}

// alive fails the benchmark if a program of the side has exited.
func (r *peerRound) alive() {
	r.b.Helper()
	for name, p := range r.running {
		if !p.Running() {
			r.b.Fatalf("%s has exited:\n%s", name, process.Tail(p.LogFile(), 20))
		}
	}
}

// watch records pods and nodes.
func (r *peerRound) watch() {
	r.b.Helper()
	factory := informers.NewSharedInformerFactoryWithOptions(r.client, 0, informers.WithTransform(withoutManagedFields))
	r.follow(factory.Core().V1().Pods().Informer(),
		func(o any) { r.record.SeePod(o.(*corev1.Pod), time.Since(r.began)) },
		func(o any) { r.record.LosePod(o.(*corev1.Pod), time.Since(r.began)) })
	r.follow(factory.Core().V1().Nodes().Informer(),
		func(o any) { r.record.SeeNode(o.(*corev1.Node)) },
		func(o any) { r.record.LoseNode(o.(*corev1.Node).Name) })
}

// watchPlans records for which pods Drover's nodes were launched.
func (r *peerRound) watchPlans() {
	r.b.Helper()
	api, err := demand.RESTClient(r.cp.Config(), 100, 100)
	if err != nil {
		r.b.Fatal(err)
	}
	source := cache.NewListWatchFromClient(api, "upcomingnodes", fleetv1alpha1.SystemNamespace, fields.Everything())
	r.follow(cache.NewSharedIndexInformer(source, &fleetv1alpha1.UpcomingNode{}, 0, nil), func(o any) {
		node := o.(*fleetv1alpha1.UpcomingNode)
		r.record.SeePlan(node.Name, node.Spec.Plan)
	}, func(any) {})
}

// follow starts a watch that updates the record, and waits for the existing objects.
func (r *peerRound) follow(informer cache.SharedIndexInformer, seen, gone func(any)) {
	r.b.Helper()
	locked := func(do func(any), o any) {
		r.mu.Lock()
		defer r.mu.Unlock()
		do(o)
	}
	handler, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(o any) { locked(seen, o) },
		UpdateFunc: func(_, o any) { locked(seen, o) },
		DeleteFunc: func(o any) {
			if tombstone, is := o.(cache.DeletedFinalStateUnknown); is {
				o = tombstone.Obj
			}
			locked(gone, o)
		},
	})
	if err != nil {
		r.b.Fatal(err)
	}
	go informer.RunWithContext(r.watching)
	ctx, cancel := context.WithTimeout(r.watching, waitTimeout)
	defer cancel()
	if !cache.WaitForCacheSync(ctx.Done(), handler.HasSynced) {
		r.b.Fatal("a watch has not started")
	}
}

// withoutManagedFields removes the managed fields, which are more than half of a pod.
func withoutManagedFields(o any) (any, error) {
	if object, is := o.(metav1.Object); is {
		object.SetManagedFields(nil)
	}
	return o, nil
}

func (r *peerRound) figures() comparison.Figures {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.record.Figures(time.Since(r.began))
}

func (r *peerRound) beginPhase() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.record.BeginPhase()
}

// createReplicaSets creates a ReplicaSet for each shape.
func (r *peerRound) createReplicaSets(scheduler string, counts []int) []*appsv1.ReplicaSet {
	r.b.Helper()
	sets := make([]*appsv1.ReplicaSet, len(counts))
	inParallel(r.b, len(sets), func(i int) error {
		shape := comparison.Shapes[i]
		template := pod("", shape.Requests, "")
		template.Labels = map[string]string{"shape": shape.Name}
		template.Spec.SchedulerName = scheduler
		set, err := r.client.AppsV1().ReplicaSets(namespace).Create(context.Background(), &appsv1.ReplicaSet{
			ObjectMeta: metav1.ObjectMeta{Name: shape.Name},
			Spec: appsv1.ReplicaSetSpec{
				Replicas: ptr.To(int32(counts[i])),
				Selector: &metav1.LabelSelector{MatchLabels: template.Labels},
				Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: template.Labels}, Spec: template.Spec},
			},
		}, metav1.CreateOptions{})
		sets[i] = set
		return err
	})
	return sets
}

// markVictims chooses at random which pods the ReplicaSets delete when they are scaled down. Otherwise they would prefer nodes
// with several of their pods. If a marked pod is evicted, the ReplicaSet deletes another one.
func (r *peerRound) markVictims(sets []*appsv1.ReplicaSet, left []int, seed uint64) {
	r.b.Helper()
	random := rand.New(rand.NewPCG(seed, 1))
	var victims []string
	for i, set := range sets {
		pods, err := r.client.CoreV1().Pods(namespace).List(context.Background(),
			metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(set.Spec.Selector)})
		if err != nil {
			r.b.Fatal(err)
		}
		names := make([]string, len(pods.Items))
		for j := range names {
			names[j] = pods.Items[j].Name
		}
		random.Shuffle(len(names), func(j, k int) { names[j], names[k] = names[k], names[j] })
		victims = append(victims, names[min(left[i], len(names)):]...)
	}
	// No cost that Drover gives to the pods of retiring nodes is lower.
	patch := []byte(`{"metadata":{"annotations":{"` + corev1.PodDeletionCost + `":"-2147483647"}}}`)
	inParallel(r.b, len(victims), func(i int) error {
		_, err := r.client.CoreV1().Pods(namespace).Patch(context.Background(), victims[i], types.MergePatchType, patch,
			metav1.PatchOptions{})
		return client.IgnoreNotFound(err)
	})
}

func (r *peerRound) scale(sets []*appsv1.ReplicaSet, replicas []int) {
	r.b.Helper()
	inParallel(r.b, len(sets), func(i int) error {
		patch := fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, replicas[i])
		_, err := r.client.AppsV1().ReplicaSets(namespace).Patch(context.Background(), sets[i].Name, types.MergePatchType, patch,
			metav1.PatchOptions{})
		return err
	})
}

// cpu returns the CPU time of each program, in seconds.
func (r *peerRound) cpu() map[string]float64 {
	r.b.Helper()
	used := map[string]float64{}
	for name, p := range r.running {
		used[name] = processCPU(r.b, p.PID())
	}
	return used
}

// processCPU returns the CPU time of a process, in seconds.
func processCPU(b *testing.B, pid int) float64 {
	b.Helper()
	used, err := process.CPUTime(pid)
	if err != nil {
		b.Fatal(err)
	}
	return used.Seconds()
}

// priceLog writes the figures of a round, one line for each second with a change.
type priceLog struct {
	b     *testing.B
	file  *os.File
	lines *csv.Writer
	began time.Time
	next  time.Duration
}

func (r *peerRound) newPriceLog() *priceLog {
	r.b.Helper()
	return r.openPriceLog("second", "bound", "pending", "nodes", "price", "lower bound", "launched", "moves")
}

func (r *peerRound) openPriceLog(columns ...string) *priceLog {
	r.b.Helper()
	file, err := os.Create(filepath.Join(r.dir, "price.csv"))
	if err != nil {
		r.b.Fatal(err)
	}
	l := &priceLog{b: r.b, file: file, lines: csv.NewWriter(file), began: time.Now()}
	l.write(columns...)
	return l
}

func (l *priceLog) add(f comparison.Figures, least float64) {
	now := time.Since(l.began)
	if now < l.next {
		return
	}
	l.next = now + time.Second
	l.write(fmt.Sprintf("%.1f", now.Seconds()), fmt.Sprint(f.Bound), fmt.Sprint(f.Pending), fmt.Sprint(f.Nodes),
		fmt.Sprintf("%.2f", f.Price), fmt.Sprintf("%.2f", least), fmt.Sprint(f.Launched), fmt.Sprint(f.Moves))
}

func (l *priceLog) write(fields ...string) {
	_ = l.lines.Write(fields) // Flush returns the error
	l.lines.Flush()
}

func (l *priceLog) close() {
	if err := l.lines.Error(); err != nil {
		l.b.Errorf("writing %s: %v", l.file.Name(), err)
	}
	l.file.Close()
}

func sum(values []int) (total int) {
	for _, v := range values {
		total += v
	}
	return total
}
