package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// labelUse separates the nodes of the deleted pods from those of the probes, which are new pods that need a node each.
const (
	labelUse   = "example.com/use"
	useDeleted = "deleted"
	useProbes  = "probes"
)

// BenchmarkDeletion deletes 10,000 pods with requests at once, on a real control plane with Drover's programs. The pods wait for an
// offering that is sold out. It gets stock as soon as they are gone, so each of its launches would be for a request that is left over.
//
//	make control-plane binaries && go test -run '^$' -bench Deletion -benchtime 1x -timeout 60m ./bench
//
// DROVER_BENCH_DELETION_PODS changes the number of pods, and DROVER_BENCH_DELETION_QPS the rate limit of kube-controller-manager.
//
// In one run on two busy cores, the pods were gone after 133 s, and their demand within 0.1 s of that. Their requests were gone after 201 s, and
// those that outlived their pods caused no launch. Before, during and after the deletion, Drover launched a node for a new pod in about 1 s.
// kube-controller-manager had --kube-api-qps=500. With its default of 20, it deleted 1,000 requests in 70 s, so 10,000 would keep its garbage
// collector busy for 12 minutes.
func BenchmarkDeletion(b *testing.B) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		b.Fatal(err)
	}
	ctrllog.SetLogger(logr.Discard())
	p := &peers{root: root}
	for b.Loop() {
		r := &deletionRound{peerRound: p.newRound(b, "deletion"), pods: size("DROVER_BENCH_DELETION_PODS", 10_000),
			requests: sets.New[string](), launched: map[string]sets.Set[string]{useDeleted: {}, useProbes: {}}}
		r.measure()
	}
	b.ReportMetric(0, "ns/op")
}

type deletionRound struct {
	*peerRound
	pods, probes int

	// Watches update these under the round's lock.
	requests        sets.Set[string] // without those of probes
	lastRequestGone time.Time
	leftAtStock     int                         // requests when the cluster first saw the stock
	launched        map[string]sets.Set[string] // by labelUse
}

func (r *deletionRound) measure() {
	b := r.b
	defer r.stop()
	r.startPrograms()
	r.watchFleet()
	r.storePods()
	waitFor(b, "the pods are in the demand", func() (bool, error) { return r.count(r.requests) == r.pods && r.rows() == 1, nil })
	b.ReportMetric(median([]float64{r.probe(), r.probe(), r.probe()}), "launch-before-s")

	began := time.Now()
	cpu := r.cpu()
	deleted := make(chan time.Time, 1)
	go func() { deleted <- r.deletePods() }()
	waitFor(b, "the garbage collector works", func() (bool, error) { return r.count(r.requests) < r.pods, nil })
	b.ReportMetric(r.probe(), "launch-during-s")
	b.ReportMetric((<-deleted).Sub(began).Seconds(), "pods-gone-s")
	r.offer(1000)
	waitFor(b, "the roll-up has only the probes", func() (bool, error) { return r.rows() == r.probes, nil })
	b.ReportMetric(time.Since(began).Seconds(), "demand-gone-s")
	b.ReportMetric(r.probe(), "launch-after-s")
	for left := r.count(r.requests); left > 0; left = r.count(r.requests) {
		waitFor(b, "the garbage collector goes on", func() (bool, error) { return r.count(r.requests) < left, nil })
	}
	r.alive()
	b.ReportMetric(r.cpu()[managerProgram]-cpu[managerProgram], "manager-cpu-s")
	r.reportCalls(began)
	r.mu.Lock()
	defer r.mu.Unlock()
	b.ReportMetric(r.lastRequestGone.Sub(began).Seconds(), "requests-gone-s")
	b.ReportMetric(float64(r.leftAtStock), "requests-at-stock")
	b.ReportMetric(float64(r.launched[useDeleted].Len()), "needless-launches")
}

func (r *deletionRound) auditLog() string { return filepath.Join(r.dir, "audit.log") }

func (r *deletionRound) startPrograms() {
	policy := r.write("audit.yaml", auditv1.Policy{
		TypeMeta:   metav1.TypeMeta{APIVersion: auditv1.SchemeGroupVersion.String(), Kind: "Policy"},
		OmitStages: []auditv1.Stage{auditv1.StageResponseStarted, auditv1.StageResponseComplete},
		Rules:      []auditv1.PolicyRule{{Level: auditv1.LevelMetadata}},
	})
	qps := size("DROVER_BENCH_DELETION_QPS", 500)
	r.startControlPlane(controlplane.Options{
		CRDPaths: droverCRDs(r.b, r.peers.root), ControllerManager: true, KWOK: true,
		APIServerArgs:         map[string][]string{"audit-policy-file": {policy}, "audit-log-path": {r.auditLog()}, "audit-log-maxsize": {"10000"}},
		ControllerManagerArgs: []string{fmt.Sprint("--kube-api-qps=", qps), fmt.Sprint("--kube-api-burst=", qps*3/2)},
	})
	// Without any node, the scheduler calls no plugins.
	if err := createNode(r.client, "static", list("1", "1Gi"), map[string]string{}); err != nil {
		r.b.Fatal(err)
	}
	r.settings.managerMetrics = fmt.Sprint("127.0.0.1:", r.port())
	r.startDrover(func(p *configv1alpha1.ProviderConfig) {
		simulated(p)
		p.KWOK.OfferingsFile = r.offer(0)
	})
	r.startScheduler("drover-scheduler", "manifests/chart/config/scheduler.yaml")
}

// offer writes the offerings, with this stock for the deleted pods.
func (r *deletionRound) offer(stock int32) (path string) {
	offering := func(use string, stock int32) configv1alpha1.Offering {
		return configv1alpha1.Offering{Name: use, Cost: 1, Labels: map[string]string{labelUse: use},
			Allocatable: map[string]string{"cpu": "32", "memory": "128Gi"}, Domains: []configv1alpha1.OfferingDomain{{Name: "zone-a", Stock: stock}}}
	}
	return r.write("offerings.yaml", &configv1alpha1.OfferingList{
		TypeMeta:  metav1.TypeMeta{APIVersion: configv1alpha1.GroupVersion.String(), Kind: "OfferingList"},
		Offerings: []configv1alpha1.Offering{offering(useDeleted, stock), offering(useProbes, 100)},
	})
}

func (r *deletionRound) watchFleet() {
	api, err := demand.RESTClient(r.cp.Config(), 100, 100)
	if err != nil {
		r.b.Fatal(err)
	}
	informer := func(resource string, kind runtime.Object) cache.SharedIndexInformer {
		return cache.NewSharedIndexInformer(cache.NewListWatchFromClient(api, resource, metav1.NamespaceAll, fields.Everything()), kind, 0, nil)
	}
	r.follow(informer("capacityrequests", &fleetv1alpha1.CapacityRequest{}), func(o any) {
		request := o.(*fleetv1alpha1.CapacityRequest)
		if strings.HasPrefix(request.OwnerReferences[0].Name, useDeleted) {
			r.requests.Insert(request.Name)
		}
	}, func(o any) {
		r.requests.Delete(o.(*fleetv1alpha1.CapacityRequest).Name)
		r.lastRequestGone = time.Now()
	})
	r.follow(informer("upcomingnodes", &fleetv1alpha1.UpcomingNode{}), func(o any) {
		node := o.(*fleetv1alpha1.UpcomingNode)
		r.launched[node.Spec.Labels[labelUse]].Insert(node.Name)
	}, func(any) {})
	r.follow(informer("availablecapacities", &fleetv1alpha1.AvailableCapacity{}), func(o any) {
		if spec := o.(*fleetv1alpha1.AvailableCapacity).Spec; spec.NodeTemplate.Labels[labelUse] == useDeleted && spec.AvailableCount > 0 {
			r.leftAtStock = max(r.leftAtStock, r.requests.Len())
		}
	}, func(any) {})
}

func (r *deletionRound) count(names sets.Set[string]) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return names.Len()
}

func (r *deletionRound) rows() int {
	return int(managerMetric(r.b, r.settings.managerMetrics, "drover_rollup_rows"))
}

// storePods writes the pods and their requests to etcd, and keeps the scheduler off them. That saves seven API calls for each pod.
func (r *deletionRound) storePods() {
	etcd, err := clientv3.NewFromURL(r.cp.EtcdURL())
	if err != nil {
		r.b.Fatal(err)
	}
	defer etcd.Close()
	store := func(resource string, object metav1.Object) error {
		data, err := json.Marshal(object)
		if err == nil {
			_, err = etcd.Put(r.watching, fmt.Sprintf("/registry/%s/%s/%s", resource, namespace, object.GetName()), string(data))
		}
		return err
	}
	inParallel(r.b, r.pods, func(i int) error {
		p := podFor(useDeleted, i, "250m")
		p.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}
		p.UID = generatedUID('p', i)
		p.CreationTimestamp = metav1.Now()
		p.Spec.SchedulerName = "another-scheduler"
		request := acknowledgedRequest(p, i)
		return errors.Join(store("pods", p), store(fleetv1alpha1.GroupName+"/capacityrequests", request))
	})
}

func podFor(use string, i int, cpu string) *corev1.Pod {
	p := pod(fmt.Sprint(use, "-", i), list(cpu, "1Gi"), "")
	p.Spec.SchedulerName = "drover-scheduler"
	p.Spec.NodeSelector = map[string]string{labelUse: use}
	return p
}

// probe creates a pod with a new profile, and returns the seconds until there is an UpcomingNode for it.
func (r *deletionRound) probe() float64 {
	began := time.Now()
	before := r.count(r.launched[useProbes])
	r.probes++
	if err := createPod(r.client, podFor(useProbes, r.probes, fmt.Sprint(20+r.probes))); err != nil {
		r.b.Fatal(err)
	}
	waitFor(r.b, "a new pod has its launch", func() (bool, error) { return r.count(r.launched[useProbes]) > before, nil })
	return time.Since(began).Seconds()
}

func (r *deletionRound) deletePods() (done time.Time) {
	workqueue.ParallelizeUntil(r.watching, workers, r.pods, func(i int) {
		err := r.client.CoreV1().Pods(namespace).Delete(r.watching, fmt.Sprint(useDeleted, "-", i), metav1.DeleteOptions{})
		if err != nil && r.watching.Err() == nil {
			r.b.Error(err)
		}
	})
	return time.Now()
}

// reportCalls counts the calls of Drover's programs and of the garbage collector in the audit log.
func (r *deletionRound) reportCalls(since time.Time) {
	file, err := os.Open(r.auditLog())
	if err != nil {
		r.b.Fatal(err)
	}
	defer file.Close()
	var drover, collector float64
	for lines := json.NewDecoder(file); ; {
		var call auditv1.Event
		switch err := lines.Decode(&call); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF): // the API server is still writing
			r.b.ReportMetric(drover, "drover-calls")
			r.b.ReportMetric(collector, "collector-calls")
			return
		case err != nil:
			r.b.Fatal(err)
		case call.RequestReceivedTimestamp.Time.Before(since):
		case strings.HasPrefix(call.UserAgent, "drover"):
			drover++
		case strings.HasSuffix(call.User.Username, ":generic-garbage-collector"):
			collector++
		}
	}
}
