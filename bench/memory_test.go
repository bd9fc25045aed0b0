package bench

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/yaml"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	podsOfNode  = 30   // as in the largest supported cluster: 5,000 nodes, 150,000 pods
	pendingPods = 3000 // they need new nodes
)

// BenchmarkMemory runs the manager, the scheduler and the autoscaler in clusters of 1,000 and 10,000 running pods, with 3,000
// pending pods. The results are the largest resident memory of each program, until a minute after nodes are launched for most
// pending pods: in MiB, and in bytes for each further running pod.
//
//	make control-plane binaries && go test -run '^$' -bench Memory -benchtime 1x -timeout 60m ./bench
//
// DROVER_BENCH_MEMORY_PODS changes the numbers of running pods. docs/benchmarks.md has the results.
func BenchmarkMemory(b *testing.B) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		b.Fatal(err)
	}
	ctrllog.SetLogger(logr.Discard())
	p := &peers{root: root, market: []comparison.InstanceType{{
		Name: "general", Allocatable: list("32", "128Gi"), Price: 1, Zones: peerZones,
	}}}
	var smaller map[string]float64
	var fewer int
	for _, text := range choice("DROVER_BENCH_MEMORY_PODS", "1000,10000") {
		pods, err := strconv.Atoi(text)
		if err != nil || pods < 1 {
			b.Fatalf("DROVER_BENCH_MEMORY_PODS: %q is not a number of pods", text)
		}
		b.Run(fmt.Sprint("pods=", pods), func(b *testing.B) {
			var peaks map[string]float64
			for b.Loop() {
				peaks = p.memory(b, pods)
			}
			for name, peak := range peaks {
				b.ReportMetric(peak/(1<<20), name+"-MiB")
				if smaller != nil {
					b.ReportMetric((peak-smaller[name])/float64(pods-fewer), name+"-B/pod")
				}
			}
			b.ReportMetric(0, "ns/op")
			smaller = peaks
			fewer = pods
		})
	}
}

// memory returns the largest resident memory of each program with so many running pods.
func (p *peers) memory(b *testing.B, pods int) map[string]float64 {
	b.Helper()
	r := &peerRound{b: b, peers: p, dir: b.TempDir(), running: map[string]*process.Process{}, record: comparison.NewRecord(p.market)}
	r.watching, r.stopWatching = context.WithCancel(b.Context())
	defer r.stop()
	r.startControlPlane(controlplane.Options{CRDPaths: droverCRDs(b, p.root)}) // without kwok, new nodes are never Ready
	for i := range (pods + podsOfNode - 1) / podsOfNode {
		// Each is full with 30 pods. They are unmanaged, as kwok launches nothing beside the nodes of another provider.
		if err := createNode(r.client, nodeName(i), list("7500m", "64Gi"), map[string]string{}); err != nil {
			b.Fatal(err)
		}
	}
	var typical corev1.Pod
	if err := yaml.Unmarshal([]byte(typicalPod), &typical); err != nil {
		b.Fatal(err)
	}
	inParallel(b, pods+pendingPods, func(i int) error {
		node := ""
		if i < pods {
			node = nodeName(i / podsOfNode)
		}
		return createLike(r.client, &typical, i, node)
	})
	r.startDrover(simulated)
	r.startScheduler("drover-scheduler", "manifests/chart/config/scheduler.yaml")
	fleet := fleetClient(b, r.cp.Config())
	waitFor(b, "nodes are launched for most pending pods", func() (bool, error) {
		r.alive()
		var upcoming fleetv1alpha1.UpcomingNodeList
		err := fleet.List(context.Background(), &upcoming)
		planned := int32(0)
		for _, node := range upcoming.Items {
			for _, count := range node.Spec.Plan {
				planned += count
			}
		}
		return planned > pendingPods*9/10, err
	})
	pause(time.Minute)
	r.alive()
	peaks := map[string]float64{}
	for name, program := range r.running {
		peaks[name] = peakMemory(b, program.PID())
	}
	return peaks
}

// peakMemory returns the largest resident memory that a process has had, in bytes.
func peakMemory(b *testing.B, pid int) float64 {
	b.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		b.Fatal(err)
	}
	_, after, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	if _, err := fmt.Sscanf(after, "%f kB", &kib); err != nil {
		b.Fatalf("VmHWM in /proc/%d/status: %v", pid, err)
	}
	return kib * 1024
}

// typicalPod returns a pod with the typical fields, and so the typical size, of a Deployment's pod.
const typicalPod = `
metadata:
  namespace: default
  annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080", checksum/config: 0b6cd9ae3ae5b5a1f4dfb1fb1ba8a3a0a7b9d9c5}
spec:
  schedulerName: drover-scheduler
  serviceAccountName: default
  containers:
  - name: main
    image: registry.example.com/team/application:v1.42.3
    args: [--config=/etc/application/config.yaml, --log-level=info]
    ports: [{name: http, containerPort: 8080}, {name: metrics, containerPort: 9090}]
    env:
    - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
    - {name: DATABASE_HOST, value: database.default.svc.cluster.local}
    - {name: DATABASE_PASSWORD, valueFrom: {secretKeyRef: {name: database, key: password}}}
    - {name: CACHE_HOST, value: cache.default.svc.cluster.local}
    - {name: ENVIRONMENT, value: production}
    livenessProbe: {httpGet: {path: /healthz, port: http}}
    readinessProbe: {httpGet: {path: /readyz, port: http}}
    volumeMounts:
    - {name: config, mountPath: /etc/application}
    - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
  tolerations:
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  volumes:
  - {name: config, configMap: {name: application}}
  - name: token
    projected:
      sources:
      - serviceAccountToken: {path: token, expirationSeconds: 3607}
      - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
      - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
status:
  phase: Running
  hostIP: 10.0.0.1
  hostIPs: [{ip: 10.0.0.1}]
  podIP: 10.1.0.1
  podIPs: [{ip: 10.1.0.1}]
  qosClass: Burstable
  startTime: "2026-01-01T00:00:00Z"
  conditions:
  - {type: PodReadyToStartContainers, status: "True", lastTransitionTime: "2026-01-01T00:00:00Z"}
  - {type: Initialized, status: "True", lastTransitionTime: "2026-01-01T00:00:00Z"}
  - {type: Ready, status: "True", lastTransitionTime: "2026-01-01T00:00:00Z"}
  - {type: ContainersReady, status: "True", lastTransitionTime: "2026-01-01T00:00:00Z"}
  - {type: PodScheduled, status: "True", lastTransitionTime: "2026-01-01T00:00:00Z"}
  containerStatuses:
  - name: main
    ready: true
    started: true
    image: registry.example.com/team/application:v1.42.3
    imageID: registry.example.com/team/application@sha256:8d1f3a0c5b7e9d2f4a6c8e0b1d3f5a7c9e1b3d5f7a9c1e3b5d7f9a1c3e5b7d9f
    containerID: containerd://5b7e9d2f4a6c8e0b1d3f5a7c9e1b3d5f7a9c1e3b5d7f9a1c3e5b7d9f8d1f3a0c
    state: {running: {startedAt: "2026-01-01T00:00:00Z"}}
`

// createLike creates a pod with one of 100 profiles. If it has a node, it is running.
func createLike(client kubernetes.Interface, typical *corev1.Pod, i int, node string) error {
	p := typical.DeepCopy()
	app := fmt.Sprint("application-", i%100)
	p.Name = fmt.Sprintf("%s-%06d", app, i)
	p.Labels = map[string]string{"app": app, "pod-template-hash": "7c9e1b3d5f"}
	p.Spec.NodeName = node
	p.Spec.Containers[0].Resources.Requests = list("250m", fmt.Sprintf("%dMi", 64+i%100))
	pods := client.CoreV1().Pods(p.Namespace)
	created, err := pods.Create(context.Background(), p, metav1.CreateOptions{})
	if err == nil && node != "" {
		created.Status = p.Status
		_, err = pods.UpdateStatus(context.Background(), created, metav1.UpdateOptions{})
	}
	return err
}
