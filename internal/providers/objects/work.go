package objects

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

// reconcile performs the next step for a machine. The informer triggers it for every change of the object.
func (p *Provider) reconcile(ctx context.Context, ref provider.Ref) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	p.mu.Lock()
	now := p.Clock.Now()
	maps.DeleteFunc(p.ended, func(_ provider.Ref, e end) bool { return now.Sub(e.at) > tombstoneLife })
	last, ended := p.ended[ref]
	current := p.machines[ref]
	if current == nil {
		p.mu.Unlock()
		return nil
	}
	m := *current // a copy, to read it without the lock
	p.mu.Unlock()

	var status Status
	if m.object != nil {
		status = p.Status(m.object)
	}
	switch {
	case m.deleted && m.object.GetDeletionTimestamp() != nil:
		return p.end(ctx, &m, status)
	case m.object == nil && ended && !m.terminating:
		p.remove(ref, last.event)
		return nil
	case m.deleted, m.object == nil && (m.terminating || m.failed != ""):
		return p.missing(ctx, &m, status)
	case m.object == nil:
		return p.create(ctx, &m)
	case m.object.GetDeletionTimestamp() != nil:
		if m.interrupted() && status.Launched {
			p.send(&m, provider.Event{Type: provider.Interrupted, Ref: ref, Draining: true})
		} else if m.interrupted() {
			why, err := p.Deleted(ctx, ref, m.object)
			if err != nil {
				return err
			}
			if why != "" && !p.repeats(&m, why) {
				p.fail(&m, why)
			}
		}
	case m.terminating && p.releasing(m.object):
		p.release(ref)
	case m.terminating || m.failed != "":
		err := deleteObject(ctx, p.objects(ref), m.object)
		if apierrors.IsNotFound(err) {
			p.seen(m.object, true) // the informer may be behind
		} else if err != nil {
			return fmt.Errorf("deleting %s %s: %w", p.Resource.Resource, ref.ID, err)
		}
	case status.Failed != "":
		p.fail(&m, status.Failed)
	case status.Launched: // even if others of its group are not: its Node may get pods from now on
		p.launched(&m)
	}
	if m.failed != "" { // the object is being deleted, so it is never launched, even after a restart
		p.send(&m, p.failure(&m, m.failed))
	}
	return nil
}

// failure returns the event for a launch that has failed.
func (p *Provider) failure(m *machine, message string) provider.Event {
	event := provider.Event{Type: provider.LaunchFailed, Ref: m.Ref, Message: message}
	if r, is := p.Kind.(quotaReader); is {
		event.Quota = r.Quota(m.Request, message)
	}
	return event
}

// launched reports a machine that exists. What an event cannot tell, the autoscaler gets from List.
func (p *Provider) launched(m *machine) {
	instance := p.instance(m)
	event := provider.Event{Type: provider.Launched, Ref: m.Ref, ProviderID: instance.ProviderID, NodeName: instance.NodeName}
	if instance.Offering != m.Offering {
		event.Offering = instance.Offering
	}
	if instance.Domain != m.Domain {
		event.Domain = instance.Domain
	}
	p.send(m, event)
	if m.found || m.outdated != instance.Outdated {
		p.mu.Lock()
		p.machines[m.Ref].found = false
		p.machines[m.Ref].outdated = instance.Outdated
		p.mu.Unlock()
		p.sink(provider.Event{Type: provider.InventoryChanged, Ref: provider.Ref{Cluster: m.Cluster}})
	}
}

// missing handles a machine whose object the informer does not have. The informer may be behind, or the object may have lost its label.
func (p *Provider) missing(ctx context.Context, m *machine, status Status) error {
	object, err := p.read(ctx, m.Ref)
	if err != nil {
		return err
	}
	if object == nil {
		return p.end(ctx, m, status)
	}
	if _, ours := requestOf(object); !ours && m.failed != "" {
		p.remove(m.Ref, p.failure(m, m.failed))
	} else if !ours {
		p.release(m.Ref)
	}
	return nil
}

func (p *Provider) releasing(object *unstructured.Unstructured) bool {
	r, is := p.Kind.(releaser)
	return is && r.Releasing(object)
}

// release forgets a machine. It does not count as ended, as it may be taken over again.
func (p *Provider) release(ref provider.Ref) {
	p.mu.Lock()
	delete(p.machines, ref)
	p.mu.Unlock()
	p.sink(provider.Event{Type: provider.Released, Ref: ref})
}

func (p *Provider) objects(ref provider.Ref) dynamic.ResourceInterface {
	return p.Client.Resource(p.Resource).Namespace(p.Namespaces[ref.Cluster])
}

// deleteObject deletes an object, which may be stale. If the object has no finalizer, the deletion requires its resource version. Without
// this precondition, the API server could ignore a finalizer that is added concurrently, and the instance would leak.
func deleteObject(ctx context.Context, client dynamic.ResourceInterface, object *unstructured.Unstructured) error {
	name := object.GetName()
	uid := object.GetUID()
	for {
		preconditions := &metav1.Preconditions{UID: &uid}
		if len(object.GetFinalizers()) == 0 {
			preconditions.ResourceVersion = ptr.To(object.GetResourceVersion())
		}
		err := client.Delete(ctx, name, metav1.DeleteOptions{Preconditions: preconditions})
		if !apierrors.IsConflict(err) || preconditions.ResourceVersion == nil || object.GetUID() != uid {
			return err
		}
		if object, err = client.Get(ctx, name, metav1.GetOptions{}); err != nil {
			return err
		}
	}
}

// read reads a machine's object from the API server; nil if there is none.
func (p *Provider) read(ctx context.Context, ref provider.Ref) (*unstructured.Unstructured, error) {
	object, err := p.objects(ref).Get(ctx, ref.ID, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s %s: %w", p.Resource.Resource, ref.ID, err)
	}
	p.seen(object, false)
	return object, nil
}

// create creates the object. If the API server rejects it, the launch has failed; other errors are retried.
func (p *Provider) create(ctx context.Context, m *machine) error {
	offerings, err := p.Offerings(ctx)
	if err != nil {
		return err
	}
	if why := provider.Refusal(offerings, &m.Request, 0, 0); why != "" {
		p.fail(m, why)
		return nil
	}
	stored := m.Request
	stored.Alternatives = nil // they matter only now, and may be many
	annotation, err := json.Marshal(stored)
	if err != nil {
		return err
	}
	err = p.Create(ctx, m.Request, metav1.ObjectMeta{Name: m.ID, Namespace: p.Namespaces[m.Cluster],
		Labels: map[string]string{fleetv1alpha1.LabelProvisioned: m.ID}, Annotations: map[string]string{AnnotationRequest: string(annotation)}})
	switch {
	case apierrors.IsAlreadyExists(err):
		object, err := p.read(ctx, m.Ref)
		if err != nil || object == nil {
			return err
		}
		if found, ours := requestOf(object); !ours || found.Ref != m.Ref {
			p.fail(m, fmt.Sprintf("%s %s exists already and does not belong to the machine", p.Resource.Resource, m.ID))
		}
	case apierrors.IsInvalid(err), apierrors.IsForbidden(err), apierrors.IsBadRequest(err), apierrors.IsNotFound(err):
		p.fail(m, err.Error())
	default:
		return err
	}
	return nil
}

// group returns the machines of m's group that are not terminating. The caller holds the lock.
func (p *Provider) group(m *machine) []*machine {
	var out []*machine
	for _, other := range p.machines {
		if other.Ref == m.Ref || (m.Group != "" && other.Group == m.Group && other.Cluster == m.Cluster && !other.terminating) {
			out = append(out, other)
		}
	}
	return out
}

// fail records a failed launch for a machine and its group.
func (p *Provider) fail(m *machine, why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, other := range p.group(m) {
		other.failed = why
		p.queue.Add(other.Ref)
	}
}

// end handles a machine without an object.
func (p *Provider) end(ctx context.Context, m *machine, status Status) error {
	why, err := p.Deleted(ctx, m.Ref, m.object)
	if err != nil {
		return err
	}
	event := provider.Event{Type: provider.Terminated, Ref: m.Ref}
	if !m.terminating && !status.Launched {
		event = p.failure(m, cmp.Or(m.failed, why, "it was deleted before it was launched"))
		if p.repeats(m, event.Message) {
			p.repeat(m)
			return nil
		}
		if m.failed == "" {
			p.fail(m, event.Message)
		}
	}
	p.remove(m.Ref, event)
	return nil
}

func (p *Provider) repeats(m *machine, failure string) bool {
	r, is := p.Kind.(repeater)
	return is && m.failed == "" && r.Repeats(m.Request, failure)
}

// repeat forgets the deleted object of a machine, so that another one is created.
func (p *Provider) repeat(m *machine) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if current := p.machines[m.Ref]; current.deleted {
		current.object = nil
		current.deleted = false
	}
	p.queue.AddAfter(m.Ref, repeatPause)
}

func (p *Provider) remove(ref provider.Ref, event provider.Event) {
	p.mu.Lock()
	delete(p.machines, ref)
	p.ended[ref] = end{at: p.Clock.Now(), event: event}
	p.mu.Unlock()
	p.sink(event)
}

// send sends an event, once for each call of Launch.
func (p *Provider) send(m *machine, event provider.Event) {
	p.mu.Lock()
	current := p.machines[m.Ref]
	again := current != nil && (current.announce || current.sent != event.Type)
	if again {
		current.announce = false
		current.sent = event.Type
	}
	p.mu.Unlock()
	if again {
		p.sink(event)
	}
}

// requestOf returns the request of an object, and false if the provider has not created it.
func requestOf(object *unstructured.Unstructured) (request provider.Request, ours bool) {
	err := json.Unmarshal([]byte(object.GetAnnotations()[AnnotationRequest]), &request)
	_, labelled := object.GetLabels()[fleetv1alpha1.LabelProvisioned]
	return request, err == nil && labelled && request.ID == object.GetName()
}
