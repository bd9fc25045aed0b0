package playground

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/multikueue"
)

// multiKueueRun carries out steps in a MultiKueue manager and its two workers. They have their own autoscaler.
type multiKueueRun struct {
	*StoryRun
	fleet               *multikueue.Fleet
	offerings           []configv1alpha1.Offering
	manager, east, west *Playground
}

func kueueFleet(s *StoryRun) {
	if m := startMultiKueue(s); s.err == nil {
		m.dispatch()
	}
}

func (m *multiKueueRun) dispatch() {
	m.Step("a MultiKueue manager and 2 workers: east has up to 4 H100 nodes of a cloud, west has 6, and they share 2 H200 nodes")
	m.submit("large", 6)
	m.In(m.manager)
	m.Kubectl("apply", "-f", multikueue.Manifests+"job.yaml")
	m.awaitGang("large", 6, m.west)
	m.awaitGang("train", 4, m.east)
	m.submit("small", 2)
	m.awaitGang("small", 2, m.east, m.west)
	m.In(m.east, m.west)
	m.AwaitNodes(12)
	m.expectLaunched(12)

	m.offerings[0].Domains[0].HiddenStock = ptr.To[int32](0)
	m.try(func() error { return m.fleet.SetOfferings(m.offerings) })
	m.deleteJobs()
	m.Step("the cloud of east is sold out, which only a launch can show")
	m.submit("again", 4)
	chosen := m.awaitChoice("again", "cluster west, flavor gpu-h100: chosen", "cluster east, flavor gpu-h100: the last attempt failed")
	m.Step("the launch in east has failed, and the dispatcher has chosen again:\n%13s%s", "", strings.ReplaceAll(chosen.Message, "\n", fmt.Sprintf("\n%13s", "")))
	m.awaitGang("again", 4, m.west)
	m.In(m.east, m.west)
	m.AwaitNodes(4)
	m.expectLaunched(16)
	m.deleteJobs()
}

// startMultiKueue starts the clusters. They are stopped at the end of the story.
func startMultiKueue(s *StoryRun) *multiKueueRun {
	m := &multiKueueRun{StoryRun: s}
	var list configv1alpha1.OfferingList
	s.try(func() error { return configv1alpha1.Load(filepath.Join(s.p.root, stories, "kueue-fleet.yaml"), &list) })
	s.p.Console.Status("starting 3 clusters with Kueue ...")
	s.try(func() (err error) {
		m.fleet, err = multikueue.Start(s.ctx, multikueue.Options{
			Dir: filepath.Join(s.p.Dir, "multikueue"), Namespace: s.namespace, Offerings: list.Offerings, Provisioning: 2 * time.Second,
			Policy:     configv1alpha1.PolicyConfig{ConsolidationDelay: seconds(2), CollapseHold: seconds(2), FailedRetention: seconds(5)},
			Dispatcher: configv1alpha1.DispatcherConfig{Enabled: true},
		})
		return err
	})
	if s.err != nil {
		return m
	}
	s.atEnd = append(s.atEnd, func(context.Context) error { return m.fleet.Stop() })
	forSteps := func(c *multikueue.Cluster) *Playground {
		p := newPlayground(Options{Kueue: true, Console: s.p.Console}, c.ID, s.p.root)
		p.Kubeconfig = c.ControlPlane.Kubeconfig()
		p.client = c.Client
		p.metrics = c.Metrics
		return p
	}
	m.offerings = list.Offerings
	m.manager = forSteps(m.fleet.Manager)
	m.east = forSteps(m.fleet.East)
	m.west = forSteps(m.fleet.West)
	return m
}

// submit creates a gang on the manager cluster.
func (m *multiKueueRun) submit(name string, pods int32) {
	m.try(func() error {
		job, err := m.fleet.Job(name, pods)
		if err != nil {
			return err
		}
		return m.manager.client.Create(m.ctx, job)
	})
}

// deleteJobs deletes the Jobs on the manager cluster, and waits until the workers are empty.
func (m *multiKueueRun) deleteJobs() {
	m.try(func() error {
		return m.manager.client.DeleteAllOf(m.ctx, &batchv1.Job{}, client.InNamespace(m.namespace), client.PropagationPolicy(metav1.DeletePropagationBackground))
	})
	m.In(m.east, m.west)
	m.AwaitNothing()
}

// awaitGang waits until all pods of a gang run in these workers.
func (m *multiKueueRun) awaitGang(name string, pods int, workers ...*Playground) {
	m.In(workers...)
	gang := &Snapshot{}
	var cluster string
	w := m.Await(fmt.Sprintf("%d running pods of gang %s", pods, name), func(w *Snapshot) bool {
		gang.Pods = slices.DeleteFunc(slices.Clone(w.Pods), func(p corev1.Pod) bool { return p.Labels[multikueue.LabelJob] != name })
		cluster = ptr.Deref(m.workload(name).Status.ClusterName, "")
		return gang.Running() == pods && cluster != ""
	})
	gang.Nodes = slices.DeleteFunc(w.Nodes, func(n corev1.Node) bool {
		return !slices.ContainsFunc(gang.Pods, func(p corev1.Pod) bool { return p.Spec.NodeName == n.Name })
	})
	m.Step("gang %s runs in %s; nodes: %s", name, cluster, gang.NodesBy(fleetv1alpha1.LabelRack))
}

// awaitChoice waits until the dispatcher's condition on the Workload of a gang contains all these texts.
func (m *multiKueueRun) awaitChoice(name string, texts ...string) (c metav1.Condition) {
	m.In() // the playground's own cluster, as the others may be away
	m.Await(fmt.Sprintf("the condition of gang %s contains %q", name, texts), func(*Snapshot) bool {
		c = ptr.Deref(apimeta.FindStatusCondition(m.workload(name).Status.Conditions, fleetv1alpha1.ConditionCapacityChosen), metav1.Condition{})
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(c.Message, text) })
	})
	if m.err != nil && c.Message != "" {
		m.err = fmt.Errorf("%w\nthe condition: %s", m.err, c.Message)
	}
	return c
}

// workload returns the Workload of a gang on the manager cluster; an empty one if there is none.
func (m *multiKueueRun) workload(name string) *kueue.Workload {
	var list kueue.WorkloadList
	m.try(func() error { return m.manager.client.List(m.ctx, &list, client.InNamespace(m.namespace)) })
	for i := range list.Items {
		if owner := metav1.GetControllerOf(&list.Items[i]); owner != nil && owner.Name == name {
			return &list.Items[i]
		}
	}
	return &kueue.Workload{}
}

// expectLaunched fails the story unless it has seen exactly n nodes.
func (m *multiKueueRun) expectLaunched(n int) {
	if m.err == nil && m.nodes != n {
		m.err = fmt.Errorf("expected: %d nodes launched; seen: %d", n, m.nodes)
	}
}
