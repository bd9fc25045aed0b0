package bench

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

// cpuCluster is an API server with one scheduler. It has no kubelets and no controllers.
type cpuCluster struct {
	schedulerName string
	scheduler     *process.Process
	schedulerURL  string

	client kubernetes.Interface
	fleet  client.Client
	// pods has all pods, with the index labelPodSet.
	pods cache.Indexer
}

// startCPUCluster starts a cluster, and its scheduler with a configuration file of the repository. Without a file, the scheduler has its defaults.
func startCPUCluster(b *testing.B, root, schedulerName, program, configFile string) *cpuCluster {
	b.Helper()
	r := &peerRound{b: b, peers: &peers{root: root}, dir: b.TempDir(), running: map[string]*process.Process{}}
	r.watching, r.stopWatching = context.WithCancel(b.Context())
	b.Cleanup(r.stop)
	r.startControlPlane(controlplane.Options{CRDPaths: droverCRDs(b, root)})
	c := &cpuCluster{schedulerName: schedulerName, client: r.client, fleet: fleetClient(b, r.cp.Config())}

	spec, url := r.schedulerProcess(schedulerName, r.singleSchedulerConfig(configFile))
	spec.Path = program
	spec.Args = append(spec.Args, "--authorization-always-allow-paths=/readyz,/metrics,/debug/pprof/*")
	// With asynchronous preemption, Kubernetes 1.36 sometimes keeps a pod out of the queue for five minutes if a victim has no grace period.
	spec.Args = append(spec.Args, "--feature-gates=SchedulerAsyncPreemption=false")
	spec.Env = []string{"GOGC=", "GOMEMLIMIT="} // the Makefile sets both, and the chart does not
	r.launch(spec, url+"/readyz")
	c.scheduler = r.running[schedulerName]
	c.schedulerURL = url

	informer := informers.NewSharedInformerFactoryWithOptions(r.client, 0, informers.WithTransform(withoutManagedFields)).Core().V1().Pods().Informer()
	bySet := func(object any) ([]string, error) { return []string{object.(*corev1.Pod).Labels[labelPodSet]}, nil }
	if err := informer.AddIndexers(cache.Indexers{labelPodSet: bySet}); err != nil {
		b.Fatal(err)
	}
	r.follow(informer, func(any) {}, func(any) {})
	c.pods = informer.GetIndexer()
	return c
}

// checkScheduler returns an error if the scheduler has exited.
func (c *cpuCluster) checkScheduler() error {
	if c.scheduler.Running() {
		return nil
	}
	return fmt.Errorf("%s has exited:\n%s", c.schedulerName, process.Tail(c.scheduler.LogFile(), 20))
}

// readCPU returns the CPU time of each scheduler, in seconds.
func (r *cpuRig) readCPU(b *testing.B) map[*cpuCluster]float64 {
	b.Helper()
	seconds := map[*cpuCluster]float64{}
	for _, c := range r.clusters() {
		seconds[c] = processCPU(b, c.scheduler.PID())
	}
	return seconds
}

// readCounters returns what the scheduler has used since its start, except for the CPU time.
func (c *cpuCluster) readCounters(b *testing.B) schedulerUsage {
	b.Helper()
	page := c.readMetrics(b)
	return schedulerUsage{
		allocatedBytes: sumSeries(b, page, `go_memstats_alloc_bytes_total`),
		attempts:       sumSeries(b, page, `scheduler_schedule_attempts_total\{.*\}`),
		writes:         sumSeries(b, page, `rest_client_requests_total\{.*method="(?:POST|PUT|PATCH|DELETE)".*\}`),
	}
}

// awaitIdle waits until the scheduler has no pod to try, and has tried none for settleTime. For example, it retries its unschedulable pods
// after the pods of the previous round were deleted.
func (c *cpuCluster) awaitIdle(b *testing.B) {
	b.Helper()
	poller := polling.Poller{Timeout: 10 * time.Minute}
	poller.UntilTrue(b, c.schedulerName+" is idle", func() bool {
		attempts := c.readCounters(b).attempts
		pause(settleTime)
		queued := sumSeries(b, c.readMetrics(b), `scheduler_pending_pods\{queue="(?:active|backoff)"\}`)
		return queued == 0 && c.readCounters(b).attempts == attempts
	})
}

// readMetrics returns the scheduler's page of metrics. Serving it takes CPU time, so do not call it during a measurement.
func (c *cpuCluster) readMetrics(b *testing.B) []byte {
	b.Helper()
	page, err := c.get("/metrics")
	if err != nil {
		b.Fatal(err)
	}
	return page
}

// sumSeries adds up the series on a page of metrics that match the regular expression.
func sumSeries(b *testing.B, page []byte, series string) (total float64) {
	b.Helper()
	for _, match := range regexp.MustCompile(`(?m)^`+series+` (\S+)$`).FindAllSubmatch(page, -1) {
		value, err := strconv.ParseFloat(string(match[1]), 64)
		if err != nil {
			b.Fatalf("metric %s: %v", match[0], err)
		}
		total += value
	}
	return total
}

func (c *cpuCluster) collectGarbage(b *testing.B) {
	b.Helper()
	if _, err := c.get("/debug/pprof/heap?gc=1"); err != nil {
		b.Fatal(err)
	}
}

// profileTime is the length of a CPU profile. A scheduler cannot be told to end a profile early.
const profileTime = 20 * time.Second

// startProfiles writes a CPU profile of each scheduler to the directory DROVER_BENCH_PROFILES, if that is set.
func (r *cpuRig) startProfiles(b *testing.B, shapeName string) (await func()) {
	dir := os.Getenv("DROVER_BENCH_PROFILES")
	if dir == "" {
		return func() {}
	}
	var profiles errgroup.Group
	for _, c := range r.clusters() {
		profiles.Go(func() error {
			profile, err := c.get(fmt.Sprint("/debug/pprof/profile?seconds=", profileTime.Seconds()))
			if err != nil {
				return err
			}
			return os.WriteFile(fmt.Sprintf("%s/%s-%s-%s.pprof", dir, shapeName, c.schedulerName, time.Now().Format("150405")), profile, 0o644)
		})
	}
	return func() {
		if err := profiles.Wait(); err != nil {
			b.Fatal(err)
		}
	}
}

// get reads a page of the scheduler.
func (c *cpuCluster) get(path string) ([]byte, error) {
	transport := &http.Transport{
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // our child process, on the loopback interface
		DisableKeepAlives: true,
	}
	response, err := (&http.Client{Timeout: waitTimeout, Transport: transport}).Get(c.schedulerURL + path)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("reading %s of %s: status %s", path, c.schedulerName, response.Status)
	}
	return io.ReadAll(response.Body)
}
