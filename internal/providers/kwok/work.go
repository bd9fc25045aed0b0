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
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

// reconcile performs the next step for a machine. Only one worker at a time processes a machine; the lock protects it from other
// callers and the informer.
func (p *Provider) reconcile(ctx context.Context, ref provider.Ref) error {
	c := p.clusters[ref.Cluster]
	p.mu.Lock()
	m := p.machines[ref]
	if m == nil {
		p.mu.Unlock()
		return nil
	}
	if err := c.checkNoOtherProvider(); err != nil && !m.registered { // the ID may be that of a real machine
		p.mu.Unlock()
		return err
	}
	if m.terminating {
		p.mu.Unlock()
		return p.terminate(ctx, c, m)
	}
	now := p.options.Clock.Now()
	if !m.launched && m.failed == "" && !now.Before(m.launchAt) {
		p.launch(c, m)
	}
	event := m.event()
	state := *m // a copy, to read it without the lock
	m.sent = event.Type
	m.announce = false
	p.mu.Unlock()

	if state.sent != event.Type || (state.announce && event.Type != provider.Named) {
		p.emit(ctx, event)
	}
	switch {
	case event.Type == provider.Named:
		c.queue.AddAfter(ref, state.launchAt.Sub(now))
	case state.lacksTaint:
		return p.taint(ctx, c, m, ref)
	case state.unpublished != "" && now.Before(state.publishAt):
		c.queue.AddAfter(ref, state.publishAt.Sub(now))
	case state.unpublished != "":
		return p.publish(ctx, c, m)
	case state.failed != "" || state.lost || state.registered:
	case now.Before(state.registerAt):
		c.queue.AddAfter(ref, state.registerAt.Sub(now))
	default:
		return p.register(ctx, c, m, state.Request)
	}
	return nil
}

// event returns the event that describes the machine's state.
func (m *machine) event() provider.Event {
	switch {
	case m.failed != "":
		return provider.Event{Type: provider.LaunchFailed, Ref: m.Ref, Message: m.failed}
	case m.launched:
		return provider.Event{Type: provider.Launched, Ref: m.Ref, ProviderID: ProviderID(m.Ref), NodeName: nodeName(m.Ref)}
	}
	return provider.Event{Type: provider.Named, Ref: m.Ref, NodeName: nodeName(m.Ref)}
}

// launch decides whether a machine and its group are launched. The caller holds the lock.
func (p *Provider) launch(c *cluster, m *machine) {
	group := []*machine{m}
	begun := false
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
		member.failed = why
		member.launched = why == ""
		c.queue.Add(member.Ref)
	}
}

// refusal returns why n machines like m cannot be launched; empty if they can. The caller holds the lock.
func (p *Provider) refusal(m *machine, n int32) string {
	if p.chance.happens(p.options.Faults.FailLaunch, cmp.Or(m.Group, m.ID), "fail") {
		return fmt.Sprintf("the simulated cloud refuses to launch %s in %s", m.Offering, m.Domain)
	}
	if _, missing := p.missingTaint(m.Taints); missing { // another provider may have launched it
		return "the machine was planned without the taint " + simulated.TaintKey
	}
	used := int32(0)
	for _, other := range p.machines {
		if other.launched && other.Offering == m.Offering && other.Domain == m.Domain {
			used++
		}
	}
	return p.catalogue.Refusal(&m.Request, used, n)
}

// errTaken: another Node has the name.
var errTaken = errors.New("a node with this name exists that the provider has not created")

// register creates the Node, unless it exists already.
func (p *Provider) register(ctx context.Context, c *cluster, m *machine, request provider.Request) error {
	ctx, cancel := context.WithTimeout(ctx, p.options.CallTimeout)
	defer cancel()
	n := node(request)
	if err := addDevices(n, p.devicesOf(request.Offering)); err != nil {
		return fmt.Errorf("offering %s: %w", request.Offering, err)
	}
	made, err := c.client.CoreV1().Nodes().Create(ctx, n, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		if made, err = c.find(ctx, request.Ref); err == nil && made == nil {
			err = errTaken
		}
	}
	if err != nil {
		return fmt.Errorf("creating node %s in cluster %q: %w", nodeName(request.Ref), c.id, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	m.registered = true
	m.uid = made.UID
	return nil
}

// find reads a machine's Node from the API server; nil if there is none.
func (c *cluster) find(ctx context.Context, ref provider.Ref) (*corev1.Node, error) {
	list, err := c.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{
		FieldSelector: fields.OneTermEqualSelector("metadata.name", nodeName(ref)).String()})
	if err != nil || len(list.Items) == 0 || !isOwn(&list.Items[0]) {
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
	m.launched = true
	m.registered = true
	m.failed = ""
	m.uid = n.UID
	if m.Offering == "" {
		m.Request = request
	}
	_, m.lacksTaint = p.missingTaint(n.Spec.Taints)
	m.unpublished = n.Annotations[annotationDevices]
	m.publishAt = p.options.Clock.Now().Add(driverLatency)
	if m.lacksTaint || m.unpublished != "" {
		c.queue.Add(m.Ref)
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
	faults := p.options.Faults
	question := string(event.Type)
	switch {
	case p.chance.happens(faults.DropEvent, event.ID, "drop"+question):
		p.options.Log.V(1).Info("Dropped an event as configured", "machine", event.ID, "event", event.Type)
		return
	case p.chance.happens(faults.ReorderEvent, event.ID, "reorder"+question):
		go func() {
			select {
			case <-ctx.Done():
			case <-p.options.Clock.After(reorderDelay):
				p.sink(event)
			}
		}()
		return
	case p.chance.happens(faults.DuplicateEvent, event.ID, "double"+question):
		p.sink(event)
	}
	p.sink(event)
}
