package bench

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	kruntime "k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	crcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/examples/parentchild/controller"
	"github.com/drover-sh/drover/internal/harness/autoscalers"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/coordinator"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/test/chaos/recording"
)

// If one of these is set, the test binary runs as a program of a benchmark.
const (
	memberEnv      = "DROVER_BENCH_RUN_MEMBER"      // a memberConfig
	coordinatorEnv = "DROVER_BENCH_RUN_COORDINATOR" // a file of kind CoordinatorConfiguration
	kubeconfigEnv  = "DROVER_BENCH_RUN_KUBECONFIG"
)

func TestMain(m *testing.M) {
	autoscalers.Main()
	var err error
	switch {
	case os.Getenv(memberEnv) != "":
		err = runMember(ctrl.SetupSignalHandler(), os.Getenv(memberEnv))
	case os.Getenv(coordinatorEnv) != "":
		err = runCoordinator(ctrl.SetupSignalHandler(), os.Getenv(coordinatorEnv))
	default:
		os.Exit(m.Run())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// runCoordinator runs the coordinator like cmd/coordinator.
func runCoordinator(ctx context.Context, file string) error {
	var config configv1alpha1.CoordinatorConfiguration
	if err := configv1alpha1.Load(file, &config); err != nil {
		return err
	}
	stop, err := profileProcess("coordinator")
	if err != nil {
		return err
	}
	defer stop()
	log := klog.NewKlogr()
	ctrl.SetLogger(log)
	return coordinator.Run(ctx, &config, os.Getenv(kubeconfigEnv), log)
}

// memberConfig is the configuration of a member.
type memberConfig struct {
	Kubeconfig string
	Group      string
	Name       string
	Pod        sharded.Pod
	Socket     string  // of the benchmark
	QPS        float32 // negative for no limit, as in rest.Config
	Workers    int
	Work       time.Duration // of each reconcile, in addition to its requests
	// Beat is the interval in which each Parent is reconciled without a write, and each reconcile is reported to the benchmark.
	// With 0, the member is the unchanged sample controller.
	Beat time.Duration
	// Plain runs the reconciler with controller-runtime alone.
	Plain bool
	// Load runs a busyReconciler instead of the sample's.
	Load busyWork
}

// A message is a report of a member to the benchmark. At is from recording.Now.
type message struct {
	Member  string
	At      time.Duration
	Settled sharding.Set `json:",omitempty"` // Virtual Nodes that the member can read from now on
	Object  string       `json:",omitempty"` // reconciled from Start to At
	Start   time.Duration
	Usage   *usage `json:",omitempty"`
}

// usage is the resource usage of a member.
type usage struct {
	Heap        uint64 // bytes in use after a garbage collection
	Resident    uint64 // bytes of memory that the operating system counts
	WatchBytes  int64  // of the watches of Parents and Children
	WatchEvents int64  // of these, without bookmarks
	Watched     int    // Virtual Nodes that the watches select, of Parents and of Children
	Reconciles  int
	Created     int64 // new Parents and Children that have entered a cache; an object that enters two caches counts twice
}

// A reporter sends messages to the benchmark's socket.
type reporter struct {
	member string
	mu     sync.Mutex
	conn   net.Conn
	out    *json.Encoder

	watchBytes, watchEvents, created atomic.Int64
}

// countCreated is the transform of the caches. It counts the Parents and Children that have not been changed yet.
func (b *reporter) countCreated(obj any) (any, error) {
	switch obj.(type) {
	case *v1alpha1.Parent, *v1alpha1.Child:
		if obj.(client.Object).GetGeneration() == 1 {
			b.created.Add(1)
		}
	}
	return obj, nil
}

func (b *reporter) tell(m message) {
	m.Member = b.member
	b.mu.Lock()
	defer b.mu.Unlock()
	_ = b.out.Encode(m) // fails when the benchmark has ended
}

// answer sends the resource usage for each request.
func (b *reporter) answer() {
	for lines := bufio.NewScanner(b.conn); lines.Scan(); {
		debug.FreeOSMemory()
		debug.FreeOSMemory() // also frees objects with finalizers
		var mem runtime.MemStats
		runtime.ReadMemStats(&mem)
		u := usage{Heap: mem.HeapAlloc, WatchBytes: b.watchBytes.Load(), WatchEvents: b.watchEvents.Load(), Created: b.created.Load()}
		if text, err := os.ReadFile("/proc/self/statm"); err == nil {
			if fields := strings.Fields(string(text)); len(fields) > 1 {
				pages, _ := strconv.ParseUint(fields[1], 10, 64)
				u.Resident = pages * uint64(os.Getpagesize())
			}
		}
		u.Watched = metricSum("drover_sharded_watched_virtual_nodes")
		u.Reconciles = metricSum("controller_runtime_reconcile_total")
		b.tell(message{At: recording.Now(), Usage: &u})
	}
}

// metricSum adds up all series of a gauge or a counter.
func metricSum(name string) (total int) {
	families, err := ctrlmetrics.Registry.Gather()
	if err != nil {
		return -1
	}
	for _, f := range families {
		if f.GetName() == name {
			for _, m := range f.GetMetric() {
				total += int(m.GetGauge().GetValue() + m.GetCounter().GetValue())
			}
		}
	}
	return total
}

// runMember runs the sample controller as a member, and reports to the benchmark.
func runMember(ctx context.Context, text string) error {
	var c memberConfig
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		return fmt.Errorf("%s: %w", memberEnv, err)
	}
	conn, err := net.Dial("unix", c.Socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	b := &reporter{member: c.Name, conn: conn, out: json.NewEncoder(conn)}
	b.tell(message{At: recording.Now()})
	go b.answer()
	stop, err := profileProcess(c.Name)
	if err != nil {
		return err
	}
	defer stop()
	ctrl.SetLogger(logr.Discard())
	klog.SetLogger(logr.Discard())
	config, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig)
	if err != nil {
		return err
	}
	config.QPS = c.QPS
	config.Burst = max(int(c.QPS), 1)
	scheme := kruntime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		return err
	}
	options := ctrl.Options{Scheme: scheme, Metrics: server.Options{BindAddress: "0"}}
	if c.Load != "" {
		return runBusy(ctx, config, options, c)
	}
	config.Wrap(func(inner http.RoundTripper) http.RoundTripper { return &watchCounter{inner: inner, reporter: b} })
	options.Cache = cache.Options{DefaultTransform: b.countCreated}
	mgr, err := c.newManager(config, options, func(r history.Record) {
		if r.Kind == history.Settled {
			b.tell(message{At: recording.Now(), Settled: r.VNs})
		}
	})
	if err != nil {
		return err
	}
	if err := setUpController(mgr, c, b); err != nil {
		return err
	}
	return mgr.Start(ctx)
}

// newManager makes the only difference between a member and a plain replica. record may be nil.
func (c memberConfig) newManager(config *rest.Config, options ctrl.Options, record func(history.Record)) (ctrl.Manager, error) {
	if c.Plain {
		return ctrl.NewManager(config, options)
	}
	group := sharded.New(sharded.Options{WatchGroup: c.Group, Namespace: namespace, Member: c.Name, Pod: c.Pod, Record: record})
	return group.NewManager(config, options)
}

func setUpController(mgr ctrl.Manager, c memberConfig, b *reporter) error {
	sample := &controller.Reconciler{Client: mgr.GetClient(), Work: c.Work}
	if c.Beat == 0 {
		return sample.SetupWithManager(mgr, c.Workers)
	}
	return ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.Parent{}).
		Owns(&v1alpha1.Child{}).
		WithOptions(crcontroller.Options{MaxConcurrentReconciles: c.Workers}).
		Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			start := recording.Now()
			_, err := sample.Reconcile(ctx, req)
			if err == nil {
				b.tell(message{Object: req.String(), Start: start, At: recording.Now()})
			}
			return reconcile.Result{RequeueAfter: c.Beat}, err
		}))
}

// A watchCounter counts the data of the watches of Parents and Children.
type watchCounter struct {
	inner    http.RoundTripper
	reporter *reporter
}

func (w *watchCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := w.inner.RoundTrip(r)
	if err != nil || r.URL.Query().Get("watch") == "" {
		return resp, err
	}
	if kind := path.Base(r.URL.Path); kind == "parents" || kind == "children" {
		resp.Body = &countedBody{ReadCloser: resp.Body, reporter: w.reporter}
	}
	return resp, nil
}

type countedBody struct {
	io.ReadCloser
	reporter *reporter
	line     []byte // the beginning of the current event, up to its type
}

func (c *countedBody) Read(p []byte) (int, error) {
	n, err := c.ReadCloser.Read(p)
	c.reporter.watchBytes.Add(int64(n))
	for rest := p[:n]; len(rest) > 0; {
		end := bytes.IndexByte(rest, '\n')
		part := rest
		if end >= 0 {
			part = rest[:end]
		}
		c.line = append(c.line, part[:min(len(part), 32-min(len(c.line), 32))]...)
		if end < 0 {
			break
		}
		if !bytes.Contains(c.line, []byte("BOOKMARK")) {
			c.reporter.watchEvents.Add(1)
		}
		c.line = c.line[:0]
		rest = rest[end+1:]
	}
	return n, err
}

// profileProcess writes a CPU profile of this process to the directory DROVER_BENCH_PROFILES.
func profileProcess(name string) (stop func(), err error) {
	dir := os.Getenv("DROVER_BENCH_PROFILES")
	if dir == "" {
		return func() {}, nil
	}
	f, err := os.CreateTemp(dir, name+"-*.pprof")
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() { pprof.StopCPUProfile(); f.Close() }, nil
}
