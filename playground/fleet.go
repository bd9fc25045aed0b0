package playground

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/link"
	"github.com/drover-sh/drover/internal/harness/objectstore/server"
	"github.com/drover-sh/drover/internal/harness/process"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

func fleet(s *StoryRun) {
	s.try(func() error { return s.p.autoscaler.process.Stop(stopGrace) }) // replicas replace it
	s.atEnd = append(s.atEnd, func(ctx context.Context) error { return s.p.run(ctx, s.p.group, s.p.autoscaler) })
	home := s.p
	east := s.join("east")
	west := s.join("west")
	s.Apply(stories + "fleet.yaml")
	replicas := map[string]*program{}
	s.try(func() error { return s.startReplicas(replicas, home, east, west) })
	s.SetRacks(10, 0, 0)
	s.Step("3 clusters share a stock of 10 GPU nodes, and 3 replicas of the autoscaler share the clusters")

	s.In(home)
	s.Apply(stories + "fleet-training.yaml")
	s.In(east, west)
	s.Apply(stories + "fleet-serving.yaml")
	s.In(home, east, west)
	s.AwaitRunning(8)
	s.AwaitNodes(8)
	s.Step("8 pods running on 8 nodes")

	s.In(home)
	s.Kubectl("scale", "deployment", "training", "--replicas=8")
	s.AwaitRunning(6)
	s.AwaitNodes(6)
	s.Step("playground got the last 2 nodes, and 2 of its pods are pending")
	s.Drover("why", "deployment/training")

	s.In(west)
	s.Kubectl("scale", "deployment", "serving", "--replicas=4")
	s.AwaitRunning(4)
	s.AwaitNodes(4)
	s.In(home)
	s.AwaitRunning(4)
	s.AwaitNodes(4)
	s.Step("west got 2 nodes from playground, whose pods have a lower priority")

	s.Kubectl("scale", "deployment", "training", "--replicas=4")
	s.Await("no pod is pending", func(w *Snapshot) bool { return len(w.Pods) == 4 && w.Running() == 4 })
	launched := s.nodes
	owner := s.owner(home)
	s.try(func() error { return replicas[owner].process.Kill() })
	s.Step("%s, which served playground, is killed (kill -9)", owner)
	s.Kubectl("scale", "deployment", "training", "--replicas=6")
	s.In(east)
	s.Kubectl("scale", "deployment", "serving", "--replicas=0")
	s.AwaitNodes(0)
	s.In(home, west)
	s.AwaitRunning(10)
	s.AwaitNodes(10)
	if s.err == nil && s.nodes != launched+2 {
		s.err = fmt.Errorf("expected: 2 nodes launched after %s was killed; seen: %d", owner, s.nodes-launched)
	}
	s.Step("%s has taken over and launched 2 nodes for playground; no node was lost", s.owner(home))

	s.In(home)
	s.Kubectl("delete", "--wait=false", "-f", stories+"fleet-training.yaml")
	s.In(east, west)
	s.Kubectl("delete", "--wait=false", "-f", stories+"fleet-serving.yaml")
	s.In(home, east, west)
	s.AwaitNothing()
}

// join starts another cluster, which uses the autoscaler of the playground. It is stopped at the end of the story.
func (s *StoryRun) join(cluster string) *Playground {
	p := newPlayground(Options{Dir: filepath.Join(s.p.Dir, cluster), Console: s.p.Console}, cluster, s.p.root)
	p.service = s.p.service
	s.try(func() error {
		s.atEnd = append(s.atEnd, func(context.Context) error { return p.Stop() })
		return p.startCluster(s.ctx)
	})
	s.try(func() error {
		return p.client.Create(s.ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.namespace}})
	})
	return p
}

// startReplicas starts replicas of the autoscaler, which divide the clusters among them. They are stopped at the end of the story.
func (s *StoryRun) startReplicas(replicas map[string]*program, clusters ...*Playground) error {
	own := s.p.autoscaler
	group := s.newGroup("replicas")
	if s.err != nil {
		return s.err
	}
	state, err := server.Start(s.ctx, group, filepath.Join(s.p.Dir, "replicas", "state"))
	if err != nil {
		return err
	}
	var addresses []string
	for _, name := range []string{"autoscaler-a", "autoscaler-b", "autoscaler-c"} {
		address, addressErr := freeAddress()
		health, err := freeAddress()
		if err := errors.Join(addressErr, err); err != nil {
			return err
		}
		config := own.config.(*configv1alpha1.AutoscalerConfiguration).DeepCopy()
		config.ListenAddress = address
		config.HealthProbeBindAddress = health
		config.MetricsBindAddress = "0"
		config.State = state
		config.Policy.Preemption = true
		config.Provider.KWOK.Clusters = nil
		config.Sharding = configv1alpha1.AutoscalerSharding{Enabled: true, WatchGroup: "autoscalers", Namespace: s.namespace,
			Kubeconfig: s.p.Kubeconfig, Member: name, Address: address, LeaveTimeout: seconds(1)}
		for _, c := range clusters {
			config.Provider.KWOK.Clusters = append(config.Provider.KWOK.Clusters, configv1alpha1.KWOKCluster{ID: c.cluster, Kubeconfig: c.Kubeconfig})
		}
		replicas[name] = &program{Spec: process.Spec{Name: name, Path: own.Path, Env: server.Environment}, config: config, ready: "http://" + health + "/readyz"}
		addresses = append(addresses, address)
	}
	// Like a Service: managers connect to the replicas at the address of the single autoscaler.
	service, err := link.Listen(own.config.(*configv1alpha1.AutoscalerConfiguration).ListenAddress, addresses...)
	if err != nil {
		return err
	}
	s.atEnd = append(s.atEnd, func(context.Context) error {
		service.Close()
		return nil
	})
	return s.p.run(s.ctx, group, slices.Collect(maps.Values(replicas))...)
}

// owner returns the name of the replica that owns a cluster.
func (s *StoryRun) owner(cluster *Playground) (name string) {
	s.Await("a replica owns "+cluster.cluster, func(*Snapshot) bool {
		var list lbv1alpha1.VirtualNodeSliceList
		s.err = s.p.client.List(s.ctx, &list, client.InNamespace(s.namespace))
		if s.err != nil {
			return false
		}
		for i := range list.Items {
			slice, err := wire.Slice(&list.Items[i])
			if err == nil && slice.Owned.Has(sharding.VirtualNodeOf(cluster.cluster, lbv1alpha1.DefaultVirtualNodes)) {
				name = slice.Member
			}
		}
		return name != ""
	})
	return name
}
