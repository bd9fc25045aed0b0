package karpenterfallback

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clientfake "k8s.io/client-go/kubernetes/fake"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/gangs"
	"github.com/drover-sh/drover/internal/demand/pending"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

// cluster has a NodePool that is taken over, and no writer of CapacityRequests.
type cluster struct {
	*follower
	t      *testing.T
	client client.Client
	clock  *clocktesting.FakeClock
	rollup *podneeds.Rollup
	state  *fleetclient.State
	counts map[string]int32
	taken  bool
	// autoscaler is its view of the Lease.
	autoscaler *nodepoollease.Lease
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, clock: clocktesting.NewFakeClock(time.Unix(1e9, 0)), rollup: podneeds.NewRollup(), taken: true}
	scheme := runtime.NewScheme()
	c.must(clientscheme.AddToScheme(scheme))
	c.must(fleetv1alpha1.AddToScheme(scheme))
	c.client = fake.NewClientBuilder().WithScheme(scheme).WithIndex(&corev1.Pod{}, operator.IndexPodNode, func(o client.Object) []string {
		return []string{operator.NodeOf(o.(*corev1.Pod))}
	}).Build()
	config := &configv1alpha1.ManagerConfiguration{Backstop: configv1alpha1.BackstopConfig{Delay: &metav1.Duration{}}}
	leases := clientfake.NewClientset().CoordinationV1().Leases("system")
	feed := func() *fleetclient.State { return c.state }
	c.autoscaler = nodepoollease.NewLease(leases, c.clock.Now())
	all, err := operator.NewMetrics(prometheus.NewRegistry())
	c.must(err)
	env := operator.Env{Clock: c.clock, Config: config, Metrics: all}
	c.follower = &follower{env: env, feed: feed, asked: func() map[string]int32 { return c.counts },
		lease:     nodepoollease.NewLease(leases, c.clock.Now()),
		synthetic: newSyntheticRequests(env, c.client, feed, func(f func(*podneeds.Rollup)) { f(c.rollup) })}
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) run(d time.Duration) {
	c.t.Helper()
	for range d / checkPeriod {
		c.clock.Step(checkPeriod)
		c.must(c.autoscaler.Renew(c.t.Context(), c.clock.Now(), time.Minute))
		c.must(c.check(c.t.Context(), c.taken))
		c.must(c.autoscaler.Read(c.t.Context(), c.clock.Now()))
	}
}

func web(namespace, name string) *builders.PodBuilder {
	return builders.Pod(namespace, name).Scheduler(corev1.DefaultSchedulerName).Requests("cpu", "2")
}

func (c *cluster) add(b *builders.PodBuilder) *corev1.Pod {
	pod := b.Unschedulable("0/1 nodes are available: 1 Insufficient cpu.").Obj()
	pod.Status.Conditions[0].LastTransitionTime = metav1.NewTime(c.clock.Now())
	c.must(c.client.Create(c.t.Context(), pod))
	c.must(c.rollup.UpsertPod(pod))
	return pod
}

// expect checks the pending pods of the roll-up, and a part of the reason for a fallback.
func (c *cluster) expect(when string, pending int32, reason string) {
	c.t.Helper()
	got := c.autoscaler.Unserved()
	if c.rollup.Pending() != pending || !strings.Contains(got, reason) || (got == "") != (reason == "") {
		c.t.Errorf("%s: got %d pending pods and the reason %q, want %d and %q", when, c.rollup.Pending(), got, pending, reason)
	}
}

func TestAPodCountsOnceWithOrWithoutItsRequest(t *testing.T) {
	c := newCluster(t)
	pod := c.add(web("shop", "web"))
	c.run(patience - checkPeriod)
	c.expect("while the request may still come", 0, "")
	c.run(checkPeriod)
	c.expect("without a request", 1, "")

	request := demand.RequestFor(pod, podneeds.ProfileOfPod(pod))
	key := client.ObjectKeyFromObject(request)
	c.must(c.client.Create(t.Context(), request))
	c.must(c.rollup.UpsertRequest(request))
	c.expect("with both", 1, "")
	if !c.rollup.Counted(key) {
		t.Error("the request would not be acknowledged")
	}
	c.run(checkPeriod)
	c.must(c.client.Delete(t.Context(), request))
	c.rollup.DeleteRequest(key)
	c.expect("when the request is deleted", 0, "")
	c.run(checkPeriod)
	c.expect("after the next check", 1, "")

	c.taken = false
	c.run(checkPeriod)
	c.expect("without NodePools", 0, "")
}

func TestStandInsOfAGangCountOnlyTogether(t *testing.T) {
	c := newCluster(t)
	tracker := gangs.NewTracker()
	addMember := func(name string) {
		tracker.SetPod(c.add(web("shop", name).Scheduler("kai-scheduler").Annotation(pending.AnnotationKAI, "pair")))
		for _, key := range tracker.Apply(c.rollup).Unseen {
			tracker.Answer(key, &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"minMember": 2}}}, nil)
		}
		c.run(3 * patience)
		tracker.Apply(c.rollup)
	}
	addMember("first")
	c.expect("with one of two members", 0, "")
	addMember("second")
	c.expect("with both", 2, "")
}

func TestAQuotaLimitsOnlyItsNamespace(t *testing.T) {
	c := newCluster(t)
	for name, hard := range map[string]string{"tight": "3", "wide": "9"} {
		quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: "limited", Name: name},
			Spec:   corev1.ResourceQuotaSpec{Hard: builders.Resources(string(requestCount), hard)},
			Status: corev1.ResourceQuotaStatus{Used: builders.Resources(string(requestCount), "1")}}
		c.must(c.client.Create(t.Context(), quota))
		c.rollup.UpsertQuota(quota)
	}
	first := c.add(web("limited", "a"))
	c.add(web("limited", "b"))
	c.add(web("limited", "c"))
	c.add(web("shop", "d"))
	c.run(2 * judgedFor)
	c.expect("with room for two", 3, "")
	if got := testutil.ToFloat64(c.synthetic.metric.WithLabelValues(string(overQuota))); got != 1 {
		t.Errorf("%v pods are reported, want 1", got)
	}

	first.Spec.NodeName = "node"
	c.must(c.client.Update(t.Context(), first))
	c.must(c.rollup.UpsertPod(first))
	c.run(checkPeriod)
	c.expect("when one is bound", 2, "")
	c.must(c.client.Delete(t.Context(), first))
	c.run(checkPeriod)
	c.expect("when it is deleted", 3, "")
}

func TestTheFeedSaysWhetherANodeHelps(t *testing.T) {
	c := newCluster(t)
	small := fleetv1alpha1.AvailableCapacitySpec{Resources: fleetv1alpha1.ResourceList(builders.Resources("cpu", "1", "pods", "9"))}
	c.state = &fleetclient.State{Offerings: map[string]*fleetv1alpha1.AvailableCapacitySpec{"small": &small}}
	c.add(web("shop", "web"))
	c.run(judgedFor)
	c.expect("with a pod that is too large", 0, "")
	large := fleetv1alpha1.AvailableCapacitySpec{Resources: fleetv1alpha1.ResourceList(builders.Resources("cpu", "4", "pods", "9"))}
	c.state = &fleetclient.State{Offerings: map[string]*fleetv1alpha1.AvailableCapacitySpec{"small": &large}}
	c.run(judgedFor)
	c.expect("when the offering has changed", 1, "")
}

func TestPodsThatTheBackstopExcludes(t *testing.T) {
	onlyDrover := configv1alpha1.BackstopConfig{SchedulerNames: []string{"drover-scheduler"}}
	for name, test := range map[string]struct {
		config configv1alpha1.BackstopConfig
		pod    *builders.PodBuilder
		reason string
	}{
		"all pods":                {configv1alpha1.BackstopConfig{Enabled: new(false)}, web("a", "p"), "backstop.enabled"},
		"kube-scheduler":          {onlyDrover, web("a", "p"), "backstop.schedulerNames"},
		"no node helps":           {onlyDrover, web("a", "p").Claim("missing"), ""},
		"the scheduler of a team": {onlyDrover, web("a", "p").Scheduler("own"), ""},
		"one namespace":           {configv1alpha1.BackstopConfig{Namespaces: []string{"b"}}, web("a", "p"), ""},
	} {
		c := newCluster(t)
		test.config.Delay = &metav1.Duration{}
		c.env.Config.Backstop = test.config
		c.add(test.pod)
		c.run(time.Minute)
		c.expect(name, 0, test.reason)
	}
}

func TestPodsWithoutAVerdictAreUnserved(t *testing.T) {
	const missing = "nor an answer"
	for name, test := range map[string]struct {
		verdict *fleetpb.Verdict
		reason  string
	}{
		"a launch":                 {&fleetpb.Verdict{NeedId: "web", Met: 1, InFlight: 2}, ""},
		"a stock-out":              {&fleetpb.Verdict{NeedId: "web", Met: 1, Short: 2}, ""},
		"no feed":                  {nil, missing},
		"only another need":        {&fleetpb.Verdict{NeedId: "shop", Met: 3}, missing},
		"only the pod that runs":   {&fleetpb.Verdict{NeedId: "web", Met: 1}, missing},
		"a failure of the planner": {&fleetpb.Verdict{NeedId: "web", Short: 3, Stalled: true}, missing},
	} {
		c := newCluster(t)
		c.counts = map[string]int32{"web": 3}
		if test.verdict != nil {
			c.state, _ = fleetclient.NewState(&fleetpb.FeedState{Verdicts: []*fleetpb.Verdict{test.verdict}}, nil, c.clock.Now())
		}
		c.run(patience)
		c.expect(name+", at first", 0, "")
		c.run(checkPeriod)
		c.expect(name, 0, test.reason)
		c.counts = nil
		c.run(checkPeriod)
		c.expect(name+", when the pods have nodes", 0, "")
	}
}

func TestVerdictsMayLagBehindAGrowingNeed(t *testing.T) {
	c := newCluster(t)
	for pods := range int32(20) {
		c.counts = map[string]int32{"web": pods + 2}
		c.state = &fleetclient.State{Answered: map[string]int32{"web": pods}}
		c.run(checkPeriod)
		c.expect("while it grows", 0, "")
	}
	c.run(patience)
	c.expect("when the verdicts have stopped", 0, "nor an answer")
	c.taken = false
	c.run(checkPeriod)
	c.expect("without NodePools", 0, "")
}
