package bench

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand/pending"
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// cpuRig applies each change to two clusters at the same time: one with kube-scheduler, and one with drover-scheduler.
type cpuRig struct {
	kube, drover *cpuCluster
	// background has the sets of pods that stay between rounds.
	background []podSet
}

func startCPURig(b *testing.B) *cpuRig {
	b.Helper()
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		b.Fatal(err)
	}
	kubeScheduler, err := controlplane.Binary("kube-scheduler")
	if err != nil {
		b.Fatal(err)
	}
	r := &cpuRig{
		kube:   startCPUCluster(b, root, corev1.DefaultSchedulerName, kubeScheduler, ""),
		drover: startCPUCluster(b, root, "drover-scheduler", filepath.Join(root, "bin/drover-scheduler"), "manifests/chart/config/scheduler.yaml"),
	}
	r.inBoth(b, 1, func(c *cpuCluster, _ int) error {
		class := &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: highPriorityClass}, Value: 1000}
		_, err := c.client.SchedulingV1().PriorityClasses().Create(b.Context(), class, metav1.CreateOptions{})
		return err
	})
	r.inBoth(b, cpuNodes, func(c *cpuCluster, i int) error { return c.createNode(i) })
	return r
}

func (r *cpuRig) clusters() []*cpuCluster { return []*cpuCluster{r.kube, r.drover} }

// inBoth calls do with each index below n, for both clusters in turn.
func (r *cpuRig) inBoth(b *testing.B, n int, do func(c *cpuCluster, i int) error) {
	b.Helper()
	clusters := r.clusters()
	inParallel(b, n*len(clusters), func(i int) error { return do(clusters[i%len(clusters)], i/len(clusters)) })
}

// awaitBoth waits until the condition holds in both clusters.
func (r *cpuRig) awaitBoth(b *testing.B, what string, holds func(*cpuCluster) bool) {
	b.Helper()
	for _, c := range r.clusters() {
		waitFor(b, what+" in the cluster of "+c.schedulerName, func() (bool, error) { return holds(c), c.checkScheduler() })
	}
}

// setBackground deletes the pods of other backgrounds, and creates the missing pods of this one.
func (r *cpuRig) setBackground(b *testing.B, background []podSet) {
	b.Helper()
	for _, old := range r.background {
		if !slices.ContainsFunc(background, func(set podSet) bool { return set.name == old.name }) {
			r.deletePods(b, old.name)
		}
	}
	r.background = background
	for _, set := range background {
		r.createPods(b, set)
	}
}

// createPods creates the missing pods of the set, and waits until the schedulers are done with them.
func (r *cpuRig) createPods(b *testing.B, set podSet) {
	b.Helper()
	wantRequests := r.drover.countRequests(b) + set.count - len(r.drover.podsOf(set.name))
	r.inBoth(b, set.count, func(c *cpuCluster, i int) error {
		if c.hasPod(set.podName(i)) {
			return nil
		}
		pod := set.pod(i)
		pod.Spec.SchedulerName = c.schedulerName
		return createPod(c.client, pod)
	})
	isWaiting := func(pod *corev1.Pod) bool {
		if set.unschedulable {
			return pending.Unschedulable(pod) == nil
		}
		return pod.Spec.NodeName == ""
	}
	r.awaitBoth(b, "the scheduler is done with the pods "+set.name, func(c *cpuCluster) bool {
		pods := c.podsOf(set.name)
		return len(pods) == set.count && !slices.ContainsFunc(pods, isWaiting)
	})
	if set.unschedulable {
		waitFor(b, "each unschedulable pod has a CapacityRequest", func() (bool, error) {
			return r.drover.countRequests(b) >= wantRequests, nil
		})
	}
}

func (r *cpuRig) deletePods(b *testing.B, setName string) {
	b.Helper()
	for _, c := range r.clusters() {
		pods := c.podsOf(setName)
		inParallel(b, len(pods), func(i int) error { return c.deletePod(b, pods[i].Name) })
	}
	r.awaitBoth(b, "the pods "+setName+" are gone", func(c *cpuCluster) bool { return len(c.podsOf(setName)) == 0 })
}

// churn deletes one of churnPods and adds a node, once a second. Both events can make a scheduler retry its unschedulable pods.
func (r *cpuRig) churn(b *testing.B) {
	b.Helper()
	for i := range churnPods.count {
		r.inBoth(b, 1, func(c *cpuCluster, _ int) error {
			if err := c.deletePod(b, churnPods.podName(i)); err != nil {
				return err
			}
			return c.createNode(cpuNodes + i)
		})
		pause(time.Second)
	}
}

func (r *cpuRig) deleteChurnNodes(b *testing.B) {
	b.Helper()
	r.inBoth(b, churnPods.count, func(c *cpuCluster, i int) error {
		return c.client.CoreV1().Nodes().Delete(b.Context(), nodeName(cpuNodes+i), metav1.DeleteOptions{})
	})
}

func (c *cpuCluster) createNode(i int) error {
	return createNode(c.client, nodeName(i), list("16", "64Gi"), zoneLabels(i))
}

func (c *cpuCluster) deletePod(b *testing.B, name string) error {
	return c.client.CoreV1().Pods(namespace).Delete(b.Context(), name, *metav1.NewDeleteOptions(0))
}

func (c *cpuCluster) hasPod(name string) bool {
	_, exists, _ := c.pods.GetByKey(cache.NewObjectName(namespace, name).String()) // an informer's cache returns no errors
	return exists
}

func (c *cpuCluster) podsOf(setName string) []*corev1.Pod {
	objects, _ := c.pods.ByIndex(labelPodSet, setName) // ByIndex only fails for an unknown index
	pods := make([]*corev1.Pod, len(objects))
	for i, object := range objects {
		pods[i] = object.(*corev1.Pod)
	}
	return pods
}

// countRequests returns the number of CapacityRequests. It includes those of deleted pods, because no garbage collector runs.
func (c *cpuCluster) countRequests(b *testing.B) int {
	b.Helper()
	var requests fleetv1alpha1.CapacityRequestList
	if err := c.fleet.List(b.Context(), &requests, client.Limit(1)); err != nil {
		b.Fatalf("counting CapacityRequests: %v", err)
	}
	return len(requests.Items) + int(ptr.Deref(requests.RemainingItemCount, 0))
}
