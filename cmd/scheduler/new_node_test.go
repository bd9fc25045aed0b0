package main

import (
	"context"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

const waitsForNode = "waits for a new node until"

// stockedCluster has nodes of four CPUs, and an offering of the same size in stock. The test acts as the manager.
type stockedCluster struct {
	*sharedCluster
	config string
	urgent podChange
}

// newStockedCluster starts the chart's scheduler. With a wait of an hour, a test fails if a pod preempts only because its time has passed.
func newStockedCluster(t *testing.T, wait string, nodes ...string) *stockedCluster {
	t.Helper()
	c, ns := newClient(t)
	ensureSystemNamespace(t, c)
	for _, name := range nodes {
		addNode(t, c, name, "4")
	}
	offering := &fleetv1alpha1.AvailableCapacity{
		ObjectMeta: metav1.ObjectMeta{Namespace: fleetv1alpha1.SystemNamespace, Name: "stocked"},
		Spec: fleetv1alpha1.AvailableCapacitySpec{
			AvailableCount: 10, Availability: fleetv1alpha1.AvailabilityHigh,
			Resources: fleetv1alpha1.ResourceList{"cpu": resource.MustParse("4"), "pods": resource.MustParse("110")},
		},
	}
	create(t, c, offering)
	s := &stockedCluster{
		sharedCluster: &sharedCluster{T: t, client: c, namespace: ns},
		config:        configFile(t, chartConfig, "preferNewNodeFor: 2m", "preferNewNodeFor: "+wait),
	}
	s.scheduler = startScheduler(t, s.config)
	s.urgent = s.withPriority(1000)
	t.Cleanup(func() {
		s.scheduler.stop(t)
		if err := c.Delete(context.Background(), offering); err != nil {
			t.Error(err)
		}
	})
	return s
}

func runsToCompletion(p *corev1.Pod) { p.Spec.RestartPolicy = corev1.RestartPolicyNever }

// fill runs a pod that uses a whole node.
func (s *stockedCluster) fill(name, node string, changes ...podChange) {
	s.Helper()
	p := s.add(name, "4", append(changes, func(p *corev1.Pod) { p.Spec.NodeName = node })...)
	poll(s.T, name+" runs", func(ctx context.Context) (bool, error) {
		err := s.client.Get(ctx, client.ObjectKeyFromObject(p), p)
		return p.Status.Phase == corev1.PodRunning, err
	})
	// The scheduler gets the events of pods in their order. So it knows that the pod runs when it has tried a later one.
	s.add("after-"+name, "100")
	s.waitForMessage("after-"+name, "Insufficient cpu")
	s.end("after-" + name)
}

// waitingRequest waits until the pod's request has the end of a wait.
func (s *stockedCluster) waitingRequest(name string) (request *fleetv1alpha1.CapacityRequest) {
	s.Helper()
	eventually(s.T, s.scheduler, name+" has a request with preemptAfter", func(ctx context.Context) (bool, error) {
		all, err := requests(ctx, s.client, s.namespace)
		request = all[name]
		return request != nil && request.Spec.PreemptAfter != nil, err
	})
	return request
}

func (s *stockedCluster) refuseLaunch(name string) {
	s.Helper()
	const patch = `{"status":{"conditions":[{"type":%q,"status":"True","reason":"CapacityShort","message":"","lastTransitionTime":%q}]}}`
	data := fmt.Appendf(nil, patch, fleetv1alpha1.ConditionLaunchRefused, time.Now().UTC().Format(time.RFC3339))
	if err := s.client.Status().Patch(s.Context(), s.waitingRequest(name), client.RawPatch(types.MergePatchType, data)); err != nil {
		s.Fatal(err)
	}
}

// launchFor creates an UpcomingNode that never arrives, so that PlannedNodes keeps the pods out of the queue.
func (s *stockedCluster) launchFor(like *corev1.Pod, count int32) {
	s.Helper()
	createUpcomingNode(s.T, s.scheduler, s.client, "for-"+s.namespace, like, count)
}

func TestTheVictimsThatKubernetesChoosesDecideWhetherAPodWaits(t *testing.T) {
	s := newStockedCluster(t, "1h", "a", "b")
	s.fill("job", "a", runsToCompletion, s.withPriority(10))
	s.fill("service", "b", withLabel("app", "service"))
	s.add("first", "4", s.urgent)
	s.waitForVictims("service")
	s.end("first", "service")

	// With a budget that allows no disruption, Kubernetes prefers the Job.
	create(t, s.client, &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.namespace, Name: "service"},
		Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "service"}}},
	})
	s.fill("guarded", "b", withLabel("app", "service"))
	s.add("second", "4", s.urgent)
	s.waitForMessage("second", waitsForNode)
	s.waitingRequest("second")
	s.waitForVictims()
}

func TestAPodPreemptsAtOnceIfWaitingCannotHelp(t *testing.T) {
	s := newStockedCluster(t, "1h", "a")
	for name, change := range map[string]podChange{
		"system": func(p *corev1.Pod) { p.Spec.PriorityClassName = "system-cluster-critical" },
		"pinned": func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "a"} },
		"unlike-offering": func(p *corev1.Pod) {
			p.Spec.Containers[0].Resources.Requests["memory"] = resource.MustParse("1Gi")
		},
	} {
		s.fill("job", "a", runsToCompletion)
		s.add(name, "4", s.urgent, change)
		s.waitForVictims("job")
		s.end(name, "job")
	}
}

func TestNoPodWaitsIfTheTimeIsZero(t *testing.T) {
	s := newStockedCluster(t, "0s", "a")
	s.fill("job", "a", runsToCompletion)
	s.add("urgent", "4", s.urgent)
	s.waitForVictims("job")
}

func TestPodsPreemptWhenTheirTimeHasPassedAlthoughANodeIsPlanned(t *testing.T) {
	s := newStockedCluster(t, "3s", "a", "b")
	s.fill("job-a", "a", runsToCompletion)
	s.fill("job-b", "b", runsToCompletion)
	s.launchFor(s.add("first", "4", s.urgent), 2)
	s.add("second", "4", s.urgent)
	s.waitForVictims("job-a", "job-b")
	s.waitingRequest("first")
	s.waitingRequest("second")
}

func TestAWaitOutlastsARestartAndEndsWithTheRefusal(t *testing.T) {
	s := newStockedCluster(t, "1h", "a")
	s.fill("job", "a", runsToCompletion)
	urgent := s.add("urgent", "4", s.urgent)
	s.waitingRequest("urgent")
	s.scheduler.stop(t)

	// The new leader has to use the stored time, and not its own.
	stored := s.waitingRequest("urgent")
	stored.Spec.PreemptAfter.Time = stored.Spec.PreemptAfter.Add(-time.Minute)
	if err := s.client.Update(t.Context(), stored); err != nil {
		t.Fatal(err)
	}
	s.scheduler = startScheduler(t, s.config)
	s.waitForMessage("urgent", waitsForNode+" "+stored.Spec.PreemptAfter.UTC().Format(time.RFC3339))
	s.launchFor(urgent, 1)
	s.waitForVictims()
	s.refuseLaunch("urgent")
	s.waitForVictims("job")
}

func TestPodsThatWerePendingBeginTheirWaitsWhenTheyCouldPreempt(t *testing.T) {
	s := newStockedCluster(t, "1h", "a")
	s.fill("important", "a", s.withPriority(2000))
	names := []string{"first", "second", "third"}
	for _, name := range names {
		s.add(name, "2", s.urgent)
	}
	s.waitForRequests(names...)
	s.fill("job", "a", runsToCompletion)
	s.end("important")
	for _, name := range names {
		s.waitingRequest(name)
	}
	s.waitForVictims()
}

func TestALateMemberOfAGangBeginsNoWaitOfItsOwn(t *testing.T) {
	s := newStockedCluster(t, "1h", "a", "b")
	s.fill("job-a", "a", runsToCompletion)
	s.fill("job-b", "b", runsToCompletion, s.withPriority(10))
	member := withLabel(eviction.LabelPodGroup, "gang")
	s.add("first", "4", s.urgent, member)
	s.refuseLaunch("first")
	s.waitForVictims("job-a")
	s.add("second", "4", s.urgent, member)
	s.waitForVictims("job-a", "job-b")
}

func TestAPodPreemptsIfAQuotaAllowsItNoRequest(t *testing.T) {
	s := newStockedCluster(t, "1h", "a")
	s.fill("job", "a", runsToCompletion)
	none := corev1.ResourceList{"count/capacityrequests.fleet.lucy.sh": resource.MustParse("0")}
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: s.namespace, Name: "none"}, Spec: corev1.ResourceQuotaSpec{Hard: none}}
	create(t, s.client, quota)
	poll(t, "the quota has a status", func(ctx context.Context) (bool, error) {
		if err := s.client.Get(ctx, client.ObjectKeyFromObject(quota), quota); err != nil {
			return false, err
		}
		quota.Status = corev1.ResourceQuotaStatus{Hard: none, Used: none}
		return true, s.client.Status().Update(ctx, quota)
	})
	s.add("urgent", "4", s.urgent)
	s.waitForVictims("job")
}
