package adoption

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	rayClusters    = 200
	workersOfEach  = 4
	otherPods      = 500
	benchNamespace = "default"
)

// BenchmarkKubeRay compares one of three members of KubeRay with a single replica of the unchanged program. Each side has a new
// control plane. It gets 500 pods that are not KubeRay's, and then 200 RayClusters with five pods each. The results are means over
// the side's replicas:
//
//   - cpu-s: the CPU time from the first RayCluster until all are ready;
//   - heap-MB: the heap at the end, after a garbage collection. empty-MB is the same before the first pod;
//   - cpu/single and heap/single: the ratios of the two sides. Both heaps are taken above the empty-MB of the single replica.
//
// Both programs serve pprof, to report their heap. DROVER_BENCH_PROFILES names a directory for profiles of the heap and the CPU time.
func BenchmarkKubeRay(b *testing.B) {
	u := kubeRay
	u.podWatchDelay = 0
	const option = "LeaderElectionID: "
	u.fixes = append(slices.Clone(u.fixes), edit{"main.go", option, `PprofBindAddress: os.Getenv("PPROF_ADDRESS"), ` + option})
	programs := u.build(b)
	var single footprint
	b.Run("single", func(b *testing.B) {
		c := start(b, u, programs.source)
		side := c.startMeasured(programs.unsharded, "old")
		single = side.measure(b)
	})
	b.Run("members=3", func(b *testing.B) {
		c := start(b, u, programs.source)
		c.coordinate()
		// The tests have a short Lease, whose renewals would cost more than the default ones.
		c.kubectl("patch", "watchgroup", u.name, "-n", c.namespace(), "--type=merge", `--patch={"spec": {"lease": null}}`)
		side := c.startMeasured(programs.sharded, "a", "b", "c")
		c.shared(3)
		member := side.measure(b)
		if single.heap > 0 { // -bench may have left that side out
			b.ReportMetric(member.cpu/single.cpu, "cpu/single")
			b.ReportMetric((member.heap-single.emptyHeap)/(single.heap-single.emptyHeap), "heap/single")
		}
	})
}

// A footprint is what the mean replica needs, in seconds and in megabytes.
type footprint struct{ cpu, emptyHeap, heap float64 }

// A side is a cluster with the replicas that are measured.
type side struct {
	*cluster
	pprof map[string]string // the URL, by replica
}

func (c *cluster) startMeasured(program string, names ...string) side {
	c.t.Helper()
	s := side{cluster: c, pprof: map[string]string{}}
	for _, name := range names {
		listen := address(c.port())
		s.pprof[name] = "http://" + listen + "/debug/pprof/"
		c.startReplica(name, program, "PPROF_ADDRESS="+listen)
	}
	return s
}

func (s side) measure(b *testing.B) (f footprint) {
	b.Helper()
	s.awaitWorkers()
	f.emptyHeap = s.mean(s.heapOf)
	s.createOtherPods()
	cpuBefore := s.mean(s.cpuOf)
	var profiling sync.WaitGroup
	defer profiling.Wait()
	profiling.Go(func() { s.saveProfiles("cpu", "profile?seconds=60") })
	s.createRayClusters()
	s.awaitRayClusters()
	f.cpu = s.mean(s.cpuOf) - cpuBefore
	profiling.Wait()
	f.heap = s.mean(s.heapOf)
	s.saveProfiles("heap", "heap")
	b.ReportMetric(f.cpu, "cpu-s")
	b.ReportMetric(f.emptyHeap, "empty-MB")
	b.ReportMetric(f.heap, "heap-MB")
	b.ReportMetric(0, "ns/op")
	return f
}

func (s side) mean(of func(replica string) float64) float64 {
	sum := 0.0
	for replica := range s.pprof {
		sum += of(replica)
	}
	return sum / float64(len(s.pprof))
}

// awaitWorkers waits until all replicas run their controllers. They are ready before that.
func (s side) awaitWorkers() {
	s.t.Helper()
	for replica := range s.pprof {
		s.eventually(replica+" has started its workers", func(context.Context) error {
			log, err := os.ReadFile(s.group.LogFile(replica))
			if err != nil {
				return err
			}
			return polling.Expect(strings.Contains(string(log), "Starting workers"), "no such line in its log")
		})
	}
}

// createOtherPods waits until the pods run, so that their events do not count as the work for the RayClusters.
func (s side) createOtherPods() {
	s.t.Helper()
	for i := range otherPods {
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: benchNamespace, Name: fmt.Sprintf("other-%d", i), Labels: map[string]string{"app": "other"}},
			Spec:       corev1.PodSpec{NodeName: "node", Containers: []corev1.Container{{Name: "other", Image: "other"}}},
		}
		if err := s.client.Create(s.t.Context(), pod); err != nil {
			s.t.Fatal(err)
		}
	}
	s.eventually("the other pods run", func(ctx context.Context) error {
		var pending corev1.PodList
		if err := s.client.List(ctx, &pending, client.MatchingFields{"status.phase": string(corev1.PodPending)}); err != nil {
			return err
		}
		return polling.Expect(len(pending.Items) == 0, fmt.Sprintf("%d are pending", len(pending.Items)))
	})
}

func (s side) createRayClusters() {
	s.t.Helper()
	text, err := os.ReadFile("testdata/kuberay/bench.yaml")
	if err != nil {
		s.t.Fatal(err)
	}
	for i := range rayClusters {
		var ray unstructured.Unstructured
		if err := yaml.Unmarshal(text, &ray); err != nil {
			s.t.Fatal(err)
		}
		ray.SetNamespace(benchNamespace)
		ray.SetName(fmt.Sprintf("ray-%d", i))
		if err := s.client.Create(s.t.Context(), &ray); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s side) awaitRayClusters() {
	s.t.Helper()
	poller := polling.Poller{Interval: 2 * time.Second, Timeout: 3 * patience}
	poller.Until(s.t, "all RayClusters are ready", func(ctx context.Context) error {
		var list unstructured.UnstructuredList
		list.SetAPIVersion("ray.io/v1")
		list.SetKind("RayClusterList")
		if err := s.client.List(ctx, &list); err != nil {
			return err
		}
		ready := 0
		for _, ray := range list.Items {
			state, _, _ := unstructured.NestedString(ray.Object, "status", "state")
			workers, _, _ := unstructured.NestedInt64(ray.Object, "status", "readyWorkerReplicas")
			if state == "ready" && workers == workersOfEach {
				ready++
			}
		}
		return polling.Expect(ready == rayClusters, fmt.Sprintf("%d are ready", ready))
	})
}

func (s side) cpuOf(replica string) float64 {
	s.t.Helper()
	used, err := process.CPUTime(s.running[replica].PID())
	if err != nil {
		s.t.Fatal(err)
	}
	return used.Seconds()
}

// heapOf returns the megabytes that are in use after a garbage collection.
func (s side) heapOf(replica string) float64 {
	s.t.Helper()
	var text []byte
	for range 2 { // only the second collection empties the pools of buffers
		var err error
		if text, err = s.profile(replica, "heap?gc=1&debug=1"); err != nil {
			s.t.Fatal(err)
		}
	}
	_, rest, _ := strings.Cut(string(text), "\n# HeapAlloc = ")
	number, _, _ := strings.Cut(rest, "\n")
	size, err := strconv.ParseFloat(number, 64)
	if err != nil {
		s.t.Fatalf("reading HeapAlloc of %s: %v", replica, err)
	}
	return size / 1e6
}

func (s side) profile(replica, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, s.pprof[replica]+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

// saveProfiles writes a profile of each replica to the directory DROVER_BENCH_PROFILES, if that is set.
func (s side) saveProfiles(kind, path string) {
	dir := os.Getenv("DROVER_BENCH_PROFILES")
	if dir == "" {
		return
	}
	var all sync.WaitGroup
	for replica := range s.pprof {
		all.Go(func() {
			data, err := s.profile(replica, path)
			if err == nil {
				err = os.WriteFile(filepath.Join(dir, replica+"-"+kind+".pprof"), data, 0o644)
			}
			if err != nil {
				s.t.Error(err)
			}
		})
	}
	all.Wait()
}
