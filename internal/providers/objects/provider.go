// Package objects is the common part of providers whose machines are objects of an API server that other controllers launch
// nodes for: NodeClaims of Karpenter, and Machines of Cluster API.
//
// The name of the object is the machine's ID, and its annotations have the request, so that all machines are found after a
// restart. Start reading at Provider.reconcile.
package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

const (
	// workers bounds concurrent calls to the API server.
	workers = 32
	// callTimeout bounds the calls for one machine.
	callTimeout = 15 * time.Second
	// tombstoneLife is how long an ended machine is remembered, so that a late request does not create it again.
	tombstoneLife = time.Hour
	// repeatPause is the pause before a refused launch is repeated.
	repeatPause = 10 * time.Second
)

// Kind is the part that depends on the kind of the objects.
type Kind interface {
	// Create creates the object of a machine, and before that all objects that it refers to. Some of them may exist already
	// from an interrupted call. meta has the name, labels and annotations that the object must have.
	Create(ctx context.Context, request provider.Request, meta metav1.ObjectMeta) error
	// Status returns the status of the machine.
	Status(object *unstructured.Unstructured) Status
	// Deleted is called when the object does not exist any more, and while it is being deleted before the machine was launched. It deletes
	// the other objects that Create has created, and returns why the object was deleted, if known. object is nil if there was none.
	Deleted(ctx context.Context, ref provider.Ref, object *unstructured.Unstructured) (why string, err error)
	// Offerings as in provider.Interface.
	Offerings(ctx context.Context) ([]provider.Offering, error)
	// Run keeps the offerings up to date until ctx ends, and calls changed after each change.
	Run(ctx context.Context, changed func())
}

// describer is a Kind whose machines may differ from their requests.
type describer interface {
	// Describe sets the offering that was launched, and Outdated. It does not modify the maps of the instance.
	Describe(object *unstructured.Unstructured, instance *provider.Instance)
}

// quotaReader is a Kind that recognizes the quotas of its cloud.
type quotaReader interface {
	// Quota returns the quota that has caused the failure of a launch; nil if it has another cause.
	Quota(request provider.Request, failure string) *provider.Quota
}

// releaser is a Kind that hands machines to another controller, by removing their label and their request.
type releaser interface {
	// Releasing reports whether that is about to happen to an object. It must not be deleted then.
	Releasing(object *unstructured.Unstructured) bool
}

// repeater is a Kind whose controller may refuse a launch that would succeed soon.
type repeater interface {
	// Repeats reports whether an object that was deleted before its launch is to be created again. It may be asked twice for one failure.
	Repeats(request provider.Request, failure string) bool
}

// Status is the status of a machine.
type Status struct {
	Launched bool
	// Failed is why the machine cannot be launched.
	Failed string
	// ProviderID and NodeName as in provider.Event.
	ProviderID, NodeName string
}

// Options of a Provider.
type Options struct {
	Kind
	Client   dynamic.Interface
	Resource schema.GroupVersionResource
	// Namespaces of the objects by cluster ID. They are empty for cluster-scoped objects.
	Namespaces map[string]string
	Clock      clock.WithTicker
	Log        logr.Logger
}

// Provider implements provider.Interface.
type Provider struct {
	Options
	informer cache.SharedIndexInformer
	queue    Queue
	// synced returns true once all existing objects were handled.
	synced func() bool
	// sink is set by Run, before it starts the workers.
	sink func(provider.Event)

	mu       sync.Mutex
	machines map[provider.Ref]*machine
	ended    map[provider.Ref]end
}

var _ provider.Interface = &Provider{}

// machine is guarded by Provider.mu.
type machine struct {
	provider.Request
	// object is the last known version; nil if there is none yet. deleted: it does not exist any more.
	object  *unstructured.Unstructured
	deleted bool
	// failed is why the launch has failed. The object will be deleted.
	failed string
	// terminating: the machine has to be terminated.
	terminating bool
	// sent is the type of the last event. announce: it has to be repeated.
	sent     provider.EventType
	announce bool
	// found: the object was seen without a call of Launch, and the autoscaler was not asked to list the machines since.
	found bool
	// outdated is the last known value of Instance.Outdated.
	outdated string
}

// end is how a machine ended.
type end struct {
	at    time.Time
	event provider.Event
}

// New returns a provider.
func New(options Options) (*Provider, error) {
	p := &Provider{Options: options, machines: map[provider.Ref]*machine{}, ended: map[provider.Ref]end{}}
	p.queue = NewQueue(options.Resource.Resource, options.Clock)
	p.informer = dynamicinformer.NewFilteredDynamicInformer(options.Client, options.Resource, "", 0, cache.Indexers{},
		func(o *metav1.ListOptions) { o.LabelSelector = fleetv1alpha1.LabelProvisioned }).Informer()
	registration, err := p.informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(obj any) { p.seen(obj, false) },
		UpdateFunc: func(_, obj any) { p.seen(obj, false) },
		DeleteFunc: func(obj any) {
			if last, is := obj.(cache.DeletedFinalStateUnknown); is {
				obj = last.Obj
			}
			p.seen(obj, true)
		},
	})
	if err != nil {
		return nil, fmt.Errorf("watching %s: %w", options.Resource.Resource, err)
	}
	p.synced = registration.HasSynced
	return p, nil
}

// Run implements provider.Interface.
func (p *Provider) Run(ctx context.Context, sink func(provider.Event)) error {
	p.sink = sink
	var running sync.WaitGroup
	running.Go(func() { p.informer.RunWithContext(ctx) })
	running.Go(func() { p.Kind.Run(ctx, func() { sink(provider.Event{Type: provider.InventoryChanged}) }) })
	p.queue.Run(ctx, workers, p.Log, p.synced, p.reconcile)
	running.Wait()
	return ctx.Err()
}

// Launch implements provider.Interface.
func (p *Provider) Launch(_ context.Context, requests ...provider.Request) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range requests {
		if err := p.serves(r.Cluster); err != nil {
			return err
		}
		m := p.machines[r.Ref]
		if m == nil {
			m = &machine{}
			p.machines[r.Ref] = m
		}
		m.Request = r
		m.announce = true
		defer p.queue.Add(r.Ref) // once the whole group is known
	}
	return nil
}

// Terminate implements provider.Interface.
func (p *Provider) Terminate(_ context.Context, ref provider.Ref) error {
	if err := p.serves(ref.Cluster); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.machines[ref]
	if m == nil {
		m = &machine{Request: provider.Request{Ref: ref}}
		p.machines[ref] = m
	}
	m.terminating = true
	p.queue.Add(ref)
	return nil
}

func (p *Provider) serves(cluster string) error {
	if _, known := p.Namespaces[cluster]; !known {
		return fmt.Errorf("cluster %q: %w", cluster, provider.ErrUnknownCluster)
	}
	return nil
}

var errNotSynced = errors.New("the machines are not listed yet")

// List implements provider.Interface.
func (p *Provider) List(_ context.Context, cluster string) (out []provider.Instance, err error) {
	if err := p.serves(cluster); err != nil {
		return nil, err
	}
	if !p.synced() {
		return nil, errNotSynced
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for ref, m := range p.machines {
		if ref.Cluster != cluster || m.failed != "" || (m.object == nil && m.terminating) {
			continue
		}
		out = append(out, p.instance(m))
	}
	slices.SortFunc(out, func(a, b provider.Instance) int { return strings.Compare(a.ID, b.ID) })
	return out, nil
}

func (p *Provider) instance(m *machine) provider.Instance {
	instance := provider.Instance{Request: m.Request}
	if m.object != nil {
		status := p.Status(m.object)
		instance.Launched = status.Launched
		instance.ProviderID = status.ProviderID
		instance.NodeName = status.NodeName
		instance.Interrupted = m.interrupted()
		instance.Draining = m.interrupted()
		if d, is := p.Kind.(describer); is && status.Launched {
			d.Describe(m.object, &instance)
		}
	}
	return instance
}

// interrupted reports whether others have deleted the object.
func (m *machine) interrupted() bool {
	return m.object != nil && m.object.GetDeletionTimestamp() != nil && !m.terminating && m.failed == ""
}

// seen processes an object from the informer or the API server.
func (p *Provider) seen(obj any, deleted bool) {
	object, is := obj.(*unstructured.Unstructured)
	if !is {
		return
	}
	request, ours := requestOf(object)
	if !ours || p.Namespaces[request.Cluster] != object.GetNamespace() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.machines[request.Ref]
	switch {
	case m == nil && deleted:
		return
	case m == nil:
		// It was found after a restart, taken over, or created by a call that seemed to fail.
		_, ended := p.ended[request.Ref]
		m = &machine{Request: request, terminating: ended, found: true}
		p.machines[request.Ref] = m
	case deleted && m.object != nil && m.object.GetUID() != object.GetUID():
		return
	}
	m.object = object
	m.deleted = deleted
	p.queue.Add(request.Ref)
}
