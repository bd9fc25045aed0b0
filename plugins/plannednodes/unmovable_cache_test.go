package plannednodes

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	schedulercache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/utils/clock"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/polling"
)

// attractsJobs reports whether Score gives the node the points for running an unmovable pod.
func attractsJobs(t *testing.T, p *PlannedNodes, nodeInfo fwk.NodeInfo) bool {
	t.Helper()
	pod := builders.Pod("other", "new").Owner("Job", "new").Requests("cpu", "1").Obj()
	state := framework.NewCycleState()
	if status := p.PreScore(t.Context(), state, pod, []fwk.NodeInfo{nodeInfo}); !status.IsSuccess() {
		t.Fatal(status)
	}
	score, status := p.Score(t.Context(), state, pod, nodeInfo)
	if !status.IsSuccess() {
		t.Fatal(status)
	}
	return score >= colocationScore
}

func nodeInfoWith(name string, pods ...*builders.PodBuilder) *framework.NodeInfo {
	nodeInfo := framework.NewNodeInfo()
	nodeInfo.SetNode(builders.Node(name).Allocatable("cpu", "16").Obj())
	for _, pod := range pods {
		nodeInfo.AddPod(pod.Node(name).Obj())
	}
	return nodeInfo
}

func TestScoreFollowsThePodsOfANode(t *testing.T) {
	p := newWorld().plugin
	for _, step := range []struct {
		name string
		pod  *builders.PodBuilder
		want bool
	}{
		{"a service", servicePod("a", "1"), false},
		{"it gets a protection", servicePod("a", "1").Annotation(eviction.AnnotationDoNotDisrupt, "true"), true},
		{"it loses the protection", servicePod("a", "1"), false},
		{"a job replaces it", jobPod("b", "1"), true},
		{"the job gets a weight", jobPod("b", "1").Annotation(fleetv1alpha1.AnnotationEvictionWeight, "1"), false},
		{"it loses the weight", jobPod("b", "1"), true},
		{"it terminates", jobPod("b", "1").Terminating(time.Unix(1, 0)), false},
	} {
		// Each step also replaces the node with a new one that has the same name and the same number of pods.
		nodeInfo := nodeInfoWith("n", servicePod("steady", "1"), step.pod)
		for _, attempt := range []string{"first", "second"} {
			if got := attractsJobs(t, p, nodeInfo); got != step.want {
				t.Errorf("%s, %s attempt: the node attracts jobs: %v, want %v", step.name, attempt, got, step.want)
			}
		}
	}
}

func TestScoreFollowsTheTentativeMembersOfAPodGroup(t *testing.T) {
	p := newWorld().plugin
	snapshot := schedulercache.NewSnapshot(
		[]*corev1.Pod{servicePod("steady", "1").Node("n").Obj()},
		[]*corev1.Node{builders.Node("n").Allocatable("cpu", "16").Obj()},
	)
	nodeInfo, err := snapshot.Get("n")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		member *builders.PodBuilder
		want   bool
	}{
		{jobPod("unmovable", "1"), true},
		{jobPod("movable", "1").Annotation(fleetv1alpha1.AnnotationEvictionWeight, "1"), false},
		{jobPod("unmovable-again", "1"), true},
	} {
		member := c.member.SchedulingGroup("group").Node("n").Obj()
		if attractsJobs(t, p, nodeInfo) {
			t.Errorf("before %s is assumed, the node attracts jobs", member.Name)
		}
		if err := snapshot.AssumePod(&framework.PodInfo{Pod: member}); err != nil {
			t.Fatal(err)
		}
		if got := attractsJobs(t, p, nodeInfo); got != c.want {
			t.Errorf("with %s, the node attracts jobs: %v, want %v", member.Name, got, c.want)
		}
		if err := snapshot.ForgetPod(klog.Background(), member); err != nil {
			t.Fatal(err)
		}
	}
}

// informerHandle is a handle that only has informers.
type informerHandle struct {
	fwk.Handle
	factory informers.SharedInformerFactory
}

func (h informerHandle) SharedInformerFactory() informers.SharedInformerFactory { return h.factory }
func (h informerHandle) SharedDRAManager() fwk.SharedDRAManager                 { return nil }

func TestScoreFollowsTheEvictionWeightOfANamespace(t *testing.T) {
	client := fake.NewClientset()
	events := watch.NewFake()
	client.PrependWatchReactor("namespaces", clienttesting.DefaultWatchReactor(events, nil))
	factory := informers.NewSharedInformerFactory(client, 0)
	p, err := NewPlugin(t.Context(), informerHandle{factory: factory}, reservation, clock.RealClock{})
	if err != nil {
		t.Fatal(err)
	}
	factory.Start(t.Context().Done())
	t.Cleanup(factory.Shutdown)

	nodeInfo := nodeInfoWith("n", jobPod("job", "1"))
	if !attractsJobs(t, p, nodeInfo) {
		t.Fatal("while the namespace is unknown, the node does not attract jobs")
	}
	poller := polling.Poller{Interval: time.Millisecond, Timeout: time.Minute}
	for _, step := range []struct {
		event  watch.EventType
		weight string
		want   bool
	}{
		{watch.Added, "1", false},
		{watch.Modified, "5", true},
		{watch.Modified, "0.5", false},
		{watch.Modified, "", true},
		{watch.Modified, "1", false},
		{watch.Deleted, "1", true},
	} {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "ns"}}
		if step.weight != "" {
			namespace.Annotations = map[string]string{fleetv1alpha1.AnnotationEvictionWeight: step.weight}
		}
		events.Action(step.event, namespace)
		what := fmt.Sprintf("after the event %s with the weight %q, the node attracts jobs: %v", step.event, step.weight, step.want)
		poller.UntilTrue(t, what, func() bool { return attractsJobs(t, p, nodeInfo) == step.want })
	}
}

func TestScoreReadsThePodsOfAnUnchangedNodeOnce(t *testing.T) {
	p := newWorld().plugin
	reads := 0
	p.cluster.Namespace = func(name string) *corev1.Namespace {
		if name == "ns" {
			reads++
		}
		return nil
	}
	nodeInfo := nodeInfoWith("n", jobPod("job", "1"))
	attractsJobs(t, p, nodeInfo)
	labelled := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "ns", Labels: map[string]string{"team": "a"}}}
	p.unmovable.setNamespace(nil, labelled)
	if !attractsJobs(t, p, nodeInfo) || reads != 1 {
		t.Errorf("Score has read the job %d times, want the same result from one read", reads)
	}
}

func TestTheCacheForgetsDeletedNodes(t *testing.T) {
	var cache unmovableCache
	nodeInfo := nodeInfoWith("n")
	for i := range maxCachedResults + 1 {
		nodeInfo.SetNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("node-", i)}})
		cache.hasUnmovablePod(nodeInfo, eviction.Cluster{})
	}
	if len(cache.results) > maxCachedResults {
		t.Errorf("the cache has %d results, want at most %d", len(cache.results), maxCachedResults)
	}
}
