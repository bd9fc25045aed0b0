package kwok

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// work processes one machine of the cluster's queue. It returns false at a shutdown.
func (p *Provider) work(ctx context.Context, c *cluster) bool {
	ref, shutdown := c.queue.Get()
	if shutdown {
		return false
	}
	defer c.queue.Done(ref)
	again, err := p.reconcile(ctx, ref)
	switch {
	case err != nil && ctx.Err() == nil:
		p.options.Log.Error(err, "Reconciling a machine, will retry", "machine", ref.ID, "cluster", ref.Cluster)
		c.queue.AddRateLimited(ref)
	case again > 0:
		c.queue.Forget(ref)
		c.queue.AddAfter(ref, again)
	default:
		c.queue.Forget(ref)
	}
	return true
}

// reconcile performs the next step for a machine, and returns when to call it again. Only one worker at a time processes a
// machine; the lock protects it from other callers and the informer.
func (p *Provider) reconcile(ctx context.Context, ref provider.Ref) (again time.Duration, err error) {
	p.mu.Lock()
	m := p.machines[ref]
	if m == nil {
		p.mu.Unlock()
		return 0, nil
	}
	c := p.clusters[m.Cluster]
	if !c.synced() {
		p.mu.Unlock()
		return 100 * time.Millisecond, nil
	}
	if m.terminating {
		p.mu.Unlock()
		return 0, p.terminate(ctx, c, m)
	}
	now := p.options.Clock.Now()
	if wait := m.launchAt.Sub(now); !m.launched && wait > 0 {
		named := m.named
		m.named = true
		p.mu.Unlock()
		if !named {
			p.emit(ctx, provider.Event{Type: provider.Named, Ref: ref, NodeName: nodeName(ref)})
		}
		return wait, nil
	}
	if !m.launched && m.failed == "" {
		p.launch(c, m)
	}
	event := provider.Event{Type: provider.Launched, Ref: m.Ref, ProviderID: ProviderID(m.Ref), NodeName: nodeName(m.Ref)}
	if m.failed != "" {
		event = provider.Event{Type: provider.LaunchFailed, Ref: m.Ref, Message: m.failed}
	}
	announce := m.announce
	m.announce = false
	wait := m.registerAt.Sub(now)
	done := m.failed != "" || m.lost || m.registered
	request := m.Request
	p.mu.Unlock()

	if announce {
		p.emit(ctx, event)
	}
	switch {
	case done:
		return 0, nil
	case wait > 0:
		return wait, nil
	}
	return 0, p.register(ctx, c, m, request)
}

// launch decides whether a machine and its group are launched. The caller holds the lock.
func (p *Provider) launch(c *cluster, m *machine) {
	group, begun := []*machine{m}, m.registered
	for _, other := range p.machines {
		if m.Group != "" && other != m && other.Group == m.Group && other.Cluster == m.Cluster && !other.terminating {
			begun = begun || other.launched
			if !other.launched {
				group = append(group, other)
			}
		}
	}
	why := ""
	if !begun {
		why = p.refusal(m, int32(len(group)))
	}
	for _, member := range group {
		member.failed, member.launched, member.announce = why, why == "", true
		c.queue.Add(member.Ref)
	}
}

// refusal returns why n machines like m cannot be launched; empty if they can. The caller holds the lock.
func (p *Provider) refusal(m *machine, n int32) string {
	if p.chance.happens(p.options.Faults.FailLaunch, cmp.Or(m.Group, m.ID), "fail") {
		return fmt.Sprintf("the simulated cloud refuses to launch %s in %s", m.Offering, m.Domain)
	}
	used := int32(0)
	for _, other := range p.machines {
		if other.launched && other.Offering == m.Offering && other.Domain == m.Domain {
			used++
		}
	}
	return provider.Refusal(p.catalogue.Offerings(), &m.Request, used, n)
}

// errTaken: another Node has the name.
var errTaken = errors.New("a node with this name exists that the provider has not created")

// register creates the Node, unless it exists already.
func (p *Provider) register(ctx context.Context, c *cluster, m *machine, request provider.Request) error {
	ctx, cancel := context.WithTimeout(ctx, p.options.CallTimeout)
	defer cancel()
	made, err := c.client.CoreV1().Nodes().Create(ctx, node(request), metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		if made, err = c.find(ctx, request.Ref); err == nil && made == nil {
			err = errTaken
		}
	}
	if err != nil {
		return fmt.Errorf("creating node %s in cluster %q: %w", nodeName(request.Ref), c.id, err)
	}
	p.mu.Lock()
	m.registered, m.uid = true, made.UID
	again := m.terminating
	p.mu.Unlock()
	if again {
		c.queue.Add(m.Ref)
	}
	return nil
}

// find reads a machine's Node from the API server; nil if there is none.
func (c *cluster) find(ctx context.Context, ref provider.Ref) (*corev1.Node, error) {
	list, err := c.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{
		FieldSelector: fields.OneTermEqualSelector("metadata.name", nodeName(ref)).String()})
	if err != nil || len(list.Items) == 0 || idOf(&list.Items[0]) != ref.ID {
		return nil, err
	}
	return &list.Items[0], nil
}

// terminate deletes the Node, if there is one, and removes the machine.
func (p *Provider) terminate(ctx context.Context, c *cluster, m *machine) error {
	if err := p.deleteNode(ctx, c, m); err != nil {
		return fmt.Errorf("deleting node %s in cluster %q: %w", nodeName(m.Ref), c.id, err)
	}
	p.mu.Lock()
	delete(p.machines, m.Ref)
	now := p.options.Clock.Now()
	p.tombstones[m.Ref] = now
	maps.DeleteFunc(p.tombstones, func(_ provider.Ref, at time.Time) bool { return now.Sub(at) > tombstoneLife })
	p.mu.Unlock()
	p.emit(ctx, provider.Event{Type: provider.Terminated, Ref: m.Ref})
	return nil
}

// deleteNode deletes the machine's Node, but no other Node of that name.
func (p *Provider) deleteNode(ctx context.Context, c *cluster, m *machine) error {
	ctx, cancel := context.WithTimeout(ctx, p.options.CallTimeout)
	defer cancel()
	p.mu.Lock()
	uid := m.uid
	p.mu.Unlock()
	if uid == "" {
		n, err := c.find(ctx, m.Ref)
		if err != nil || n == nil {
			return err
		}
		uid = n.UID
	}
	err := c.client.CoreV1().Nodes().Delete(ctx, nodeName(m.Ref), metav1.DeleteOptions{
		Preconditions: &metav1.Preconditions{UID: &uid}})
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case apierrors.IsConflict(err):
		// Another Node has the name now. Read it again in the next attempt.
		p.mu.Lock()
		m.uid = ""
		p.mu.Unlock()
	}
	return err
}

// nodeSeen adds a machine whose Node exists after a restart.
func (p *Provider) nodeSeen(c *cluster, n *corev1.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	request := requestOf(c.id, n)
	m := p.machines[request.Ref]
	if m == nil {
		if _, ended := p.tombstones[request.Ref]; ended {
			return // the informer is behind the deletion
		}
		m = p.newMachine(request)
	}
	m.launched, m.registered, m.failed, m.uid = true, true, "", n.UID
	if m.Offering == "" {
		m.Request = request
	}
}

// nodeGone terminates a machine whose Node was deleted by others.
func (p *Provider) nodeGone(c *cluster, n *corev1.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ref := provider.Ref{ID: idOf(n), Cluster: c.id}
	if m := p.machines[ref]; m != nil && m.registered && m.uid == n.UID {
		m.terminating = true
		c.queue.Add(ref)
	}
}

// emit delivers an event, subject to the configured faults.
func (p *Provider) emit(ctx context.Context, event provider.Event) {
	faults, question := p.options.Faults, string(event.Type)
	switch {
	case p.chance.happens(faults.DropEvent, event.ID, "drop"+question):
		p.options.Log.V(1).Info("Dropped an event as configured", "machine", event.ID, "event", event.Type)
		return
	case p.chance.happens(faults.ReorderEvent, event.ID, "reorder"+question):
		go func() {
			select {
			case <-ctx.Done():
			case <-p.options.Clock.After(reorderDelay):
				p.deliver(event)
			}
		}()
		return
	case p.chance.happens(faults.DuplicateEvent, event.ID, "double"+question):
		p.deliver(event)
	}
	p.deliver(event)
}

func (p *Provider) deliver(event provider.Event) {
	p.mu.Lock()
	sink := p.sink
	p.mu.Unlock()
	if sink != nil {
		sink(event)
	}
}
