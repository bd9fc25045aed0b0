package simulate

import (
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/clusterstate"
)

// This file starts the simulated manager. Like the real one, it then knows only the cluster's objects.

// newManager replaces all parts of the manager by new ones. It keeps the UpcomingNodes, which are objects.
func (c *cluster) newManager() {
	c.feed = nil
	c.rollup = podneeds.NewRollup()
	c.drains.restart()
	c.marks = newMarks(c)
	c.nominations = newNominations(c)
	c.manager = &manager{c: c, changed: map[string]*node{}, upcoming: c.manager.upcoming, receivedAt: c.now(),
		session: fmt.Sprint("manager-", c.now().Sub(epoch))}
}

// startManager ends an outage of the manager.
func (c *cluster) startManager() {
	c.newManager()
	c.fillRollup()
	for name, n := range c.nodes {
		n.reportedAt = time.Time{}
		c.marks.marker.Touch(name)
	}
	c.manager.reconnect()
}

// informerFor returns the informer from which the roll-up gets a kind. It is nil if the simulator does not store the kind.
func (c *cluster) informerFor(kind clusterstate.Kind) *informer {
	switch kind.New().(type) {
	case *corev1.Pod, *appsv1.DaemonSet, *policyv1.PodDisruptionBudget:
		return nil // their controllers pass them on, after they have added the devices or the status
	}
	return c.objects.kinds[kind.Type]
}

// feedRollup makes the roll-up follow the cluster's objects, as the manager's informers do.
func (c *cluster) feedRollup() {
	for _, kind := range clusterstate.Kinds {
		informer := c.informerFor(kind)
		if informer == nil {
			continue
		}
		upsert := func(object any) { must(kind.Upsert(c.rollup, object.(client.Object))) }
		informer.handlers = append(informer.handlers, cache.ResourceEventHandlerFuncs{
			AddFunc:    upsert,
			UpdateFunc: func(_, object any) { upsert(object) },
			DeleteFunc: func(object any) { kind.Delete(c.rollup, client.ObjectKeyFromObject(object.(client.Object))) },
		})
	}
}

// fillRollup gives a new roll-up all objects that exist. Invalid pods and requests were reported when they were created.
func (c *cluster) fillRollup() {
	for _, kind := range clusterstate.Kinds {
		if informer := c.informerFor(kind); informer != nil {
			for _, object := range informer.indexer.List() {
				must(kind.Upsert(c.rollup, object.(client.Object)))
			}
		}
	}
	for _, s := range c.daemons.sets {
		c.daemons.publish(s)
	}
	for _, b := range c.budgets.byName {
		b.publish(c.rollup)
	}
	for _, w := range c.workloads.byName {
		if j, ok := w.controller.(*job); ok {
			j.publishFinishedPod()
		}
	}
	must(c.countHeadroom())
	for _, object := range list[*corev1.Pod](c.objects) {
		p := c.pod(client.ObjectKeyFromObject(object))
		_ = c.rollup.UpsertPod(c.judge.Devices.WithDevices(p.Pod))
		if p.requested {
			_ = c.rollup.UpsertRequest(p.request)
		}
	}
}

// countHeadroom adds the cluster's headroom to the roll-up.
func (c *cluster) countHeadroom() error {
	for i := range c.Headroom {
		h := &c.Headroom[i]
		pod := demand.PodOf(h.namespace(), &h.Template, demand.Devices{})
		need, err := c.rollup.UpsertHeadroom(types.NamespacedName{Namespace: h.namespace(), Name: h.Name}, pod, int32(h.Replicas))
		if err != nil {
			return fmt.Errorf("headroom %s: %w", h.Name, err)
		}
		c.needs.add(need, "headroom "+h.Name)
	}
	return nil
}
