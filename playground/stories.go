package playground

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Stories returns all stories, in the order in which they are played.
func Stories() []Story {
	return []Story{
		{Name: "training", Title: "64 pods of 8 GPUs each must share a rack: 64 nodes start in one rack, and are deleted with the job", Play: training},
		{Name: "packing", Title: "100 pods of 1 CPU and a DaemonSet run on 7 nodes; after a scale-down to 20 pods, 2 nodes are left", Play: packing},
		{Name: "withdrawal", Title: "a training job on 16 GPU nodes is deleted: exactly its nodes are deleted, and no pod of another job moves", Play: withdrawal},
		{Name: "stockout", Title: "16 nodes are needed and 8 are in stock; kubectl drover why shows the reason; the other 8 start when they are in stock", Play: stockout},
		{Name: "scale-from-zero", Title: "a cluster without nodes, and pods of the default scheduler: the manager's back-stop requests capacity", Play: scaleFromZero},
		{Name: "kueue", Title: "3 workloads of 4 nodes each, quota for all, 9 nodes in stock: Kueue admits 2, and the third when there is stock for it", Kueue: true, Play: kueueAdmission},
		{Name: "kueue-fallback", Title: "the first flavor of a queue is sold out, and the job runs on the second", Kueue: true, NotInDemo: true, Play: kueueFallback},
		{Name: "kueue-priority", Title: "a cloud is sold out, and the quota follows the stock: an urgent job gets the machines of a low one, which is preempted once", Kueue: true, NotInDemo: true, Play: kueuePriority},
		{Name: "sharding", Title: "3 replicas of a controller work at once; one is killed, and the others take over its objects", Play: shardedController},
		{Name: "fleet", Title: "3 clusters share 10 GPU nodes; pods with a higher priority get nodes from another cluster; a replica of the autoscaler is killed", Play: fleet},
		{Name: "kueue-fleet", Title: "a MultiKueue manager and 2 workers: each gang starts in the cluster that can carry it, and after a stock-out there in the other one", NotInDemo: true, Play: kueueFleet},
	}
}

// FindStories returns stories by name. "all" selects all of them.
func FindStories(names ...string) ([]Story, error) {
	var found []Story
	for _, name := range names {
		if name == "all" {
			found = append(found, Stories()...)
			continue
		}
		i := slices.IndexFunc(Stories(), func(s Story) bool { return s.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("story %q: must be one of %s, all", name, strings.Join(StoryNames(), ", "))
		}
		found = append(found, Stories()[i])
	}
	return found, nil
}

// StoryNames returns the names of Stories.
func StoryNames() (names []string) {
	for _, s := range Stories() {
		names = append(names, s.Name)
	}
	return names
}

const stories = "playground/stories/"

func training(s *StoryRun) {
	s.Apply(stories + "training.yaml")
	s.Await("64 pods have an acknowledged request or a node", func(w *Snapshot) bool { return w.Requested() == 64 })
	w := s.Await("a roll-up", func(w *Snapshot) bool { return w.RollUp.rows > 0 })
	s.Step("%d CapacityRequests; the cluster's demand reaches the autoscaler as %d row; the last message had %d bytes", len(w.Requests), w.RollUp.rows, w.RollUp.bytes)
	s.Kubectl("get", "capacityrequests")
	w = s.AwaitNodes(64)
	s.Step("64 nodes: %s", w.NodesBy(fleetv1alpha1.LabelRack))
	if racks := w.NodesBy(fleetv1alpha1.LabelRack); s.err == nil && racks != "64 in rack-1a-07" {
		s.err = fmt.Errorf("expected: 64 nodes in rack-1a-07; seen: %s", racks)
	}
	s.AwaitRunning(64)
	s.Step("64 pods running")
	s.Delete(stories + "training.yaml")
}

func packing(s *StoryRun) {
	s.Apply(stories + "packing.yaml")
	s.AwaitRunning(100)
	s.AwaitNodes(7)
	s.Step("100 pods running on 7 nodes")
	s.Kubectl("scale", "deployment", "web", "--replicas=20")
	s.AwaitNodes(2)
	s.AwaitRunning(20)
	s.Step("20 pods running on 2 nodes; 5 nodes were drained and deleted")
	s.Delete(stories + "packing.yaml")
}

func withdrawal(s *StoryRun) {
	s.Apply(stories + "stockout.yaml")
	s.Apply(stories + "withdrawal.yaml")
	s.AwaitRunning(26)
	before := nodeNames(s.AwaitNodes(26))
	s.Step("26 pods running on 26 nodes")
	s.Kubectl("delete", "--wait=false", "-f", stories+"stockout.yaml")
	after := nodeNames(s.AwaitNodes(10))
	s.AwaitRunning(10)
	s.Step("10 pods running on 10 nodes")
	for pod, node := range after {
		if s.err == nil && before[pod] != node {
			s.err = fmt.Errorf("pod %s was on node %q, and is on node %q", pod, before[pod], node)
		}
	}
	s.Delete(stories + "withdrawal.yaml")
}

// nodeNames maps the pods that are not terminating to their nodes.
func nodeNames(w *Snapshot) map[string]string {
	out := map[string]string{}
	for _, pod := range w.Pods {
		if pod.DeletionTimestamp == nil {
			out[pod.Name] = pod.Spec.NodeName
		}
	}
	return out
}

func stockout(s *StoryRun) {
	s.SetRacks(8, 0, 0)
	s.Apply(stories + "stockout.yaml")
	s.AwaitRunning(8)
	s.AwaitNodes(8)
	s.Step("8 pods running, 8 wait")
	s.Drover("why", "job/trainer")
	s.SetRacks(8, 8, 0)
	s.Step("8 more nodes are in stock, in another rack")
	s.AwaitRunning(16)
	s.AwaitNodes(16)
	s.Step("16 pods running")
	s.Delete(stories + "stockout.yaml")
}

func scaleFromZero(s *StoryRun) {
	s.Kubectl("delete", "-f", stories+"node.yaml")
	s.atEnd = append(s.atEnd, func(ctx context.Context) error {
		_, err := s.p.kubectl(ctx, "apply", "-f", stories+"node.yaml")
		return err
	})
	s.Apply(stories + "scale-from-zero.yaml")
	s.AwaitRunning(3)
	s.Step("3 pods running; nodes: %s", s.AwaitNodes(3).NodesBy(corev1.LabelTopologyZone))
	s.Delete(stories + "scale-from-zero.yaml")
}

func kueueAdmission(s *StoryRun) {
	s.SetRacks(0, 9, 0)
	s.Apply(stories + "kueue.yaml")
	s.Await("2 admitted workloads", func(w *Snapshot) bool { return len(w.Workloads) == 3 && w.Admitted() == 2 })
	s.AwaitRunning(8)
	w := s.Await("the third workload waits for 4 nodes, of which 1 is available", func(w *Snapshot) bool {
		return strings.Contains(pendingMessage(w), "for only 1 pod")
	})
	s.Kubectl("get", "workloads.kueue.x-k8s.io")
	s.Step("the third workload waits: %s", pendingMessage(w))
	s.SetRacks(0, 13, 0)
	s.Step("4 more nodes are in stock")
	s.AwaitRunning(12)
	s.Step("all are admitted, 12 pods running")
	s.Delete(stories + "kueue.yaml")
}

// pendingMessage returns the message of a pending admission check.
func pendingMessage(w *Snapshot) string {
	for _, wl := range w.Workloads {
		for _, check := range wl.Status.AdmissionChecks {
			if check.State == "Pending" {
				return check.Message
			}
		}
	}
	return ""
}

func shardedController(s *StoryRun) {
	const parents = 300
	group := s.newGroup("members")
	members := map[string]*process.Process{}
	start := func(name string, args ...string) {
		s.try(func() (err error) {
			members[name], err = s.p.start(group, process.Spec{Name: name, Path: "parentchild", Args: append(args, "--kubeconfig="+s.p.Kubeconfig, "--qps=-1")})
			return err
		})
	}
	s.Apply("examples/parentchild/crd")
	s.Kubectl("wait", "--for=condition=Established", "-f", "examples/parentchild/crd")
	s.Apply(stories + "sharding.yaml")
	start("creation", "creation")
	for _, name := range []string{"member-a", "member-b", "member-c"} {
		start(name, "controller", "--watch-group=parents", "--namespace="+s.namespace, "--member="+name)
	}
	s.awaitMembers(3, parents)
	s.Kubectl("wait", "--for=condition=Unprotected=False", "--timeout="+stepTimeout.String(), "watchgroup/parents")
	s.Step("3 members; each of %d Parents has its Child", parents)
	s.Kubectl("get", "virtualnodeslices")
	s.try(func() error { return members["member-b"].Kill() })
	s.Step("member-b is killed (kill -9)")
	s.awaitMembers(2, parents)
	s.Step("its Lease has expired, and the others own its Virtual Nodes")
	s.Kubectl("get", "virtualnodeslices")
	s.Kubectl("delete", "children", "--all", "--wait=false")
	s.awaitMembers(2, parents)
	s.Step("all Children were deleted, and the two members have created them again")
	s.try(func() error {
		return errors.Join(members["member-a"].Stop(stopGrace), members["member-c"].Stop(stopGrace))
	})
}

// newGroup returns a group of processes that is stopped at the end of the story.
func (s *StoryRun) newGroup(name string) (group *process.Group) {
	s.try(func() (err error) {
		group, err = process.NewGroup(filepath.Join(s.p.Dir, name))
		return err
	})
	if s.err == nil {
		s.atEnd = append(s.atEnd, func(context.Context) error { return group.Stop(stopGrace) })
	}
	return group
}

// awaitMembers waits until n members own all Virtual Nodes in equal shares, and the number of Children is right.
func (s *StoryRun) awaitMembers(n int32, children int) {
	s.Await(fmt.Sprintf("%d members own all Virtual Nodes, and there are %d Children", n, children), func(*Snapshot) bool {
		var group lbv1alpha1.WatchGroup
		var existing metav1.PartialObjectMetadataList
		existing.SetGroupVersionKind(schema.GroupVersionKind{Group: "parentchild.drover.sh", Version: "v1alpha1", Kind: "ChildList"})
		err := errors.Join(s.p.client.Get(s.ctx, client.ObjectKey{Namespace: s.namespace, Name: "parents"}, &group),
			s.p.client.List(s.ctx, &existing, client.InNamespace(s.namespace)))
		existing.Items = slices.DeleteFunc(existing.Items, func(o metav1.PartialObjectMetadata) bool { return o.DeletionTimestamp != nil })
		return err == nil && group.Status.Members == n && group.Status.Owned == group.Spec.VirtualNodes && len(existing.Items) == children &&
			s.eachMemberOwns(group.Spec.VirtualNodes/n)
	})
}

// eachMemberOwns reports whether no member owns fewer Virtual Nodes than share. The first member owns all until the others get theirs.
func (s *StoryRun) eachMemberOwns(share int32) bool {
	var list lbv1alpha1.VirtualNodeSliceList
	err := s.p.client.List(s.ctx, &list, client.InNamespace(s.namespace))
	return err == nil && !slices.ContainsFunc(list.Items, func(slice lbv1alpha1.VirtualNodeSlice) bool { return slice.Spec.Counts.Owned < share })
}
