package integration

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// The manager is killed while machines boot, and nobody reports their Nodes until the registration deadline has passed. Then the manager
// returns, or the autoscaler starts with overdue machines in its state.
func TestAnOutageTerminatesNoReadyNode(t *testing.T) {
	const (
		size     = 3
		deadline = 5 * time.Second
	)
	for _, last := range []string{"manager", "autoscaler"} {
		t.Run(last, func(t *testing.T) {
			f := startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
				c.Provider.KWOK.RegisterLatency = of(3 * time.Second)
				c.Policy.RegistrationDeadline = of(deadline)
				c.Policy.SilentAfter = of(3 * deadline) // a new offering gets twice the deadline
				c.Policy.SettleTime = of(waitTimeout)
			}})
			ns := namespace(t, "outage-"+last)
			job(t, ns, "train", size, requests("cpu", "12"))
			eventually(t, "the machines boot", func(ctx context.Context) (bool, string) {
				var upcoming fleetv1alpha1.UpcomingNodeList
				failure := list(ctx, &upcoming)
				launched := slices.DeleteFunc(upcoming.Items, func(u fleetv1alpha1.UpcomingNode) bool {
					return u.Status.ProviderID == "" || u.Status.Phase == fleetv1alpha1.UpcomingNodeFailed
				})
				found, _ := nodes(ctx) // a slow test may miss the boot
				return max(len(launched), len(found)) >= size, fmt.Sprintf("%d launched, %d nodes %s", len(launched), len(found), failure)
			})
			f.takeDown("manager")
			pods := waitRunning(t, ns, "train", size)
			f.waitAutoscalerMetric(fmt.Sprintf("drover_autoscaler_cluster_silent{cluster=%q}", ownCluster), 1)
			expectUndisturbed(t, pods)

			if last == "autoscaler" {
				f.takeDown("autoscaler")
				f.start("manager")
			}
			f.start(last)
			f.waitAutoscalerMetric(fmt.Sprintf(`drover_autoscaler_machines{cluster=%q,state="Active"}`, ownCluster), size)
			expectUndisturbed(t, pods)
		})
	}
}

// A cheaper offering replaces all nodes. There is no PodDisruptionBudget, and no budget for nodes. The nodes are full: one with free room
// could be planned to get an evicted pod, and would then stay for at least an hour.
func TestASavingIsAsCarefulAsARollout(t *testing.T) {
	f := startDearFleet(t)
	ns := namespace(t, "saving")
	web := slowDeployment(t, ns, "web", 8, requests("cpu", "1"))
	hosts := hostsOf(waitRunning(t, ns, "web", 8))
	template := web.Spec.Template.DeepCopy()
	template.Labels = map[string]string{"app": "quorum"}
	create(t, &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "quorum"}, Spec: appsv1.StatefulSetSpec{
		Replicas: ptr.To[int32](4), PodManagementPolicy: appsv1.ParallelPodManagement,
		Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: *template,
	}})
	maps.Copy(hosts, hostsOf(waitRunning(t, ns, "quorum", 4)))
	ready := func(app string) *census {
		return startCensus(t, &corev1.Pod{}, func(p *corev1.Pod) bool { return p.Namespace == ns && p.Labels["app"] == app && eviction.IsReady(p) })
	}
	readyWeb := ready("web")
	readyQuorum := ready("quorum")
	// A node gets the label when its last pod is evicted. A watch of pods could show that later than the next node's taint.
	draining := startCensus(t, &corev1.Node{}, func(n *corev1.Node) bool {
		return hosts[n.Name] > 0 && drain.ReclaimOf(n) != "" && !metav1.HasLabel(n.ObjectMeta, corev1.LabelNodeExcludeBalancers)
	})
	readyWeb.rangeUntil(t, 8)
	readyQuorum.rangeUntil(t, 4)

	f.setOfferings(t, dearOffering+cheapOffering)
	for left := len(hosts) - 1; left >= 0; left-- {
		waitDearNodes(t, left)
	}
	if least, _ := readyWeb.rangeUntil(t, 8); least < 6 {
		t.Errorf("the Deployment had %d of 8 Ready pods, but its maxUnavailable is 25%%", least)
	}
	if least, _ := readyQuorum.rangeUntil(t, 4); least < 3 {
		t.Errorf("the StatefulSet had %d of 4 Ready pods, want at least 3", least)
	}
	if _, most := draining.rangeUntil(t, 0); most != 1 {
		t.Errorf("%d of %d nodes with pods were drained at a time, want 10%%, rounded up", most, len(hosts))
	}
}

func TestTheFirstManagerIsServedAfterASecondWithItsID(t *testing.T) {
	f := startFleet(t, fleetOptions{})
	ns := namespace(t, "second-manager")
	replicas(t, ns, "before", 1, requests("cpu", "12"))
	pods := waitRunning(t, ns, "before", 1)

	f.configureManager("manager-second", func(c *configv1alpha1.ManagerConfiguration) { c.LeaderElection.LeaderElect = ptr.To(false) })
	f.start("manager-second")
	f.waitAutoscalerMetric(`drover_autoscaler_rollups_total{result="refused"}`, 2) // one of each manager
	f.takeDown("manager-second")

	replicas(t, ns, "after", 2, requests("cpu", "12"))
	waitRunning(t, ns, "after", 2)
	expectUndisturbed(t, pods)
}

// takeDown is kill without the restart.
func (f *fleet) takeDown(name string) {
	f.t.Helper()
	if err := f.running[name].Kill(); err != nil {
		f.t.Fatal(err)
	}
	eventually(f.t, "the Lease of "+name+" is removed", func(ctx context.Context) (bool, string) {
		err := removeLease(ctx, "drover-"+name)
		return err == nil, fmt.Sprint(err)
	})
}

func (f *fleet) waitAutoscalerMetric(sample string, least float64) {
	f.t.Helper()
	eventually(f.t, fmt.Sprintf("%s is at least %v", sample, least), func(ctx context.Context) (bool, string) {
		value, _, err := f.metric(ctx, "autoscaler", "", sample)
		return value >= least, fmt.Sprint(value, err)
	})
}

// expectUndisturbed fails the test unless the pods and their nodes still exist. A pod outlives its deleted Node for a while.
func expectUndisturbed(t *testing.T, pods []corev1.Pod) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	for _, p := range pods {
		var now corev1.Pod
		if err := env.client.Get(ctx, client.ObjectKeyFromObject(&p), &now); err != nil || now.UID != p.UID || now.DeletionTimestamp != nil {
			t.Fatalf("pod %s was deleted (%v)\n%s", p.Name, err, dump())
		}
		if err := env.client.Get(ctx, client.ObjectKey{Name: p.Spec.NodeName}, &corev1.Node{}); err != nil {
			t.Fatalf("reading the node of pod %s: %v\n%s", p.Name, err, dump())
		}
	}
}

// census counts the objects of one kind that meet a condition. It uses a watch, so it sees each state.
type census struct {
	mu          sync.Mutex
	members     sets.Set[types.UID]
	least, most int
}

func startCensus[T client.Object](t *testing.T, kind T, counts func(T) bool) *census {
	t.Helper()
	c := &census{members: sets.New[types.UID]()}
	see := func(object any, exists bool) {
		if missed, ok := object.(toolscache.DeletedFinalStateUnknown); ok {
			object = missed.Obj
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if o := object.(T); exists && counts(o) {
			c.members.Insert(o.GetUID())
		} else {
			c.members.Delete(o.GetUID())
		}
		c.least = min(c.least, c.members.Len())
		c.most = max(c.most, c.members.Len())
	}
	follow(t, cache.Options{Scheme: env.client.Scheme()}, toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) { see(o, true) }, UpdateFunc: func(_, o any) { see(o, true) }, DeleteFunc: func(o any) { see(o, false) },
	}, kind)
	return c
}

// rangeUntil waits until the count is n, and returns its extremes since the last call.
func (c *census) rangeUntil(t *testing.T, n int) (least, most int) {
	t.Helper()
	eventually(t, fmt.Sprintf("the watch counts %d objects", n), func(context.Context) (bool, string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.members.Len() != n {
			return false, fmt.Sprint(c.members.Len())
		}
		least = c.least
		most = c.most
		c.least = n
		c.most = n
		return true, ""
	})
	return least, most
}
