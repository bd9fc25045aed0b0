package kwok

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/objects"
)

const (
	// workers bounds concurrent calls to one API server.
	workers = 16
	// reorderDelay is the delay of events that are delivered out of order.
	reorderDelay = 300 * time.Millisecond
	// callTimeout bounds one call to an API server.
	callTimeout = 15 * time.Second
	// tombstoneLife is how long a terminated machine is remembered, so that a late request does not create it again.
	tombstoneLife = time.Hour
)

// Options of a Provider.
type Options struct {
	// OfferingsFile is a YAML file of kind OfferingList.
	OfferingsFile string
	// Clusters by id.
	Clusters map[string]kubernetes.Interface
	// LaunchLatency and RegisterLatency are multiplied by a random factor between 1 and 1+LatencyJitter.
	LaunchLatency, RegisterLatency time.Duration
	LatencyJitter                  float64
	Faults                         configv1alpha1.KWOKFaults
	// Seed of all random decisions; 0: random.
	Seed  int64
	Clock clock.WithTicker
	Log   logr.Logger
	// CallTimeout bounds one call to an API server. Default 15 seconds.
	CallTimeout time.Duration
}

// Provider implements provider.Interface.
type Provider struct {
	options   Options
	chance    chance
	clusters  map[string]*cluster
	catalogue *provider.Catalogue
	// sink is set by Run, before it starts the workers.
	sink func(provider.Event)

	mu sync.Mutex
	// machines by ID and cluster. The key has the cluster because users may label nodes with any ID.
	machines   map[provider.Ref]*machine
	tombstones map[provider.Ref]time.Time
}

var _ provider.Interface = &Provider{}

// cluster is an API server in which machines are created.
type cluster struct {
	id      string
	client  kubernetes.Interface
	factory informers.SharedInformerFactory
	// queue has the cluster's machines that need work. Each cluster has its own workers, so that an API server that does not
	// respond does not delay other clusters.
	queue objects.Queue
	// synced returns true once all existing Nodes were handled. This is later than the informer's HasSynced: before that,
	// machines could be considered lost.
	synced func() bool
}

// machine is the state of a machine. It is guarded by Provider.mu.
type machine struct {
	provider.Request
	launchAt, registerAt time.Time
	// launched, then registered: the instance exists, the Node exists.
	launched, registered bool
	// uid of its Node, if known.
	uid types.UID
	// unpublished is the Node's annotationDevices until its ResourceSlices exist. They are due at publishAt.
	unpublished string
	publishAt   time.Time
	// lacksTaint: its Node has to get the taint of simulated nodes.
	lacksTaint bool
	// lost: its Node will never register.
	lost bool
	// failed is why the launch has failed.
	failed string
	// terminating: it has to be terminated.
	terminating bool
	// sent is the type of the last event. announce: it has to be repeated.
	sent     provider.EventType
	announce bool
}

// FromConfig returns a provider of a configuration; kubeconfigs and offerings are read now.
func FromConfig(cfg *configv1alpha1.KWOKProvider, log logr.Logger) (*Provider, error) {
	options := Options{
		OfferingsFile: cfg.OfferingsFile, Clusters: map[string]kubernetes.Interface{}, LatencyJitter: cfg.LatencyJitter,
		LaunchLatency: cfg.LaunchLatency.Duration, RegisterLatency: cfg.RegisterLatency.Duration,
		Faults: cfg.Faults, Seed: cfg.Seed, Clock: clock.RealClock{}, Log: log,
	}
	for i, c := range cfg.Clusters {
		config, err := objects.RESTConfig(c.Kubeconfig)
		if err != nil {
			return nil, fmt.Errorf("provider.kwok.clusters[%d].kubeconfig: %q: %w", i, c.Kubeconfig, err)
		}
		config.ContentType = "application/vnd.kubernetes.protobuf"
		client, err := kubernetes.NewForConfig(config)
		if err != nil {
			return nil, fmt.Errorf("provider.kwok.clusters[%d].kubeconfig: %q: %w", i, c.Kubeconfig, err)
		}
		options.Clusters[c.ID] = client
	}
	return New(options)
}

// New returns a provider. If the offerings file becomes invalid later, this is logged, and the last valid offerings are used.
func New(options Options) (*Provider, error) {
	if options.CallTimeout == 0 {
		options.CallTimeout = callTimeout
	}
	if options.Seed == 0 {
		options.Seed = rand.Int64()
	}
	p := &Provider{options: options, chance: chance{seed: options.Seed}, clusters: map[string]*cluster{}, sink: func(provider.Event) {},
		machines: map[provider.Ref]*machine{}, tombstones: map[provider.Ref]time.Time{}}
	var err error
	if p.catalogue, err = provider.ReadCatalogue(options.OfferingsFile, options.Clock, options.Log); err != nil {
		return nil, err
	}
	for id, client := range options.Clusters {
		c := &cluster{id: id, client: client, queue: objects.NewQueue("kwok-"+id, options.Clock)}
		// The informer has no selector, as none matches the Nodes with either of the provider's two labels.
		c.factory = informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(strip))
		informer := c.factory.Core().V1().Nodes().Informer()
		if err := informer.AddIndexers(cache.Indexers{indexOthers: indexIfOfAnotherProvider}); err != nil {
			return nil, fmt.Errorf("indexing the nodes of cluster %q: %w", id, err)
		}
		registration, err := informer.AddEventHandler(cache.FilteringResourceEventHandler{
			FilterFunc: func(obj any) bool { return ownNode(obj) != nil },
			Handler: cache.ResourceEventHandlerFuncs{
				AddFunc:    func(obj any) { p.nodeSeen(c, ownNode(obj)) },
				DeleteFunc: func(obj any) { p.nodeGone(c, ownNode(obj)) },
			},
		})
		if err != nil {
			return nil, fmt.Errorf("watching the nodes of cluster %q: %w", id, err)
		}
		c.synced = registration.HasSynced
		p.clusters[id] = c
	}
	return p, nil
}

// ownNode returns the Node of an informer's event, or nil if the provider has not created it.
func ownNode(obj any) *corev1.Node {
	if stale, is := obj.(cache.DeletedFinalStateUnknown); is {
		obj = stale.Obj
	}
	if n, is := obj.(*corev1.Node); is && isOwn(n) {
		return n
	}
	return nil
}

// strip removes what requestOf does not need.
func strip(obj any) (any, error) {
	if n, is := obj.(*corev1.Node); is {
		n.ManagedFields = nil
		n.Status = corev1.NodeStatus{Allocatable: n.Status.Allocatable}
	}
	return obj, nil
}

// Run implements provider.Interface.
func (p *Provider) Run(ctx context.Context, sink func(provider.Event)) error {
	p.sink = sink
	var running sync.WaitGroup
	for _, c := range p.clusters {
		c.factory.Start(ctx.Done())
		defer c.factory.Shutdown()
		running.Go(func() { c.queue.Run(ctx, workers, p.options.Log, c.synced, p.reconcile) })
	}
	p.catalogue.Run(ctx, func() { sink(provider.Event{Type: provider.InventoryChanged}) })
	running.Wait()
	return ctx.Err()
}

// Launch implements provider.Interface.
func (p *Provider) Launch(_ context.Context, requests ...provider.Request) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, request := range requests {
		c := p.clusters[request.Cluster]
		if c == nil {
			return unknownCluster(request.Cluster)
		}
		if err := c.checkNoOtherProvider(); err != nil {
			return err
		}
		m := p.machines[request.Ref]
		if m == nil {
			m = p.newMachine(request)
			_, m.terminating = p.tombstones[request.Ref]
		}
		m.Group = request.Group
		m.announce = true
		defer c.queue.Add(request.Ref) // once the whole group is known
	}
	return nil
}

// newMachine adds a machine. The caller holds the lock.
func (p *Provider) newMachine(request provider.Request) *machine {
	o := &p.options
	id := cmp.Or(request.Group, request.ID)
	m := &machine{Request: request, lost: p.chance.happens(o.Faults.LoseMachine, id, "lose")}
	m.launchAt = request.RequestedAt.Add(p.chance.latency(o.LaunchLatency, o.LatencyJitter, id, "launch"))
	m.registerAt = m.launchAt.Add(p.chance.latency(o.RegisterLatency, o.LatencyJitter, id, "register"))
	p.machines[request.Ref] = m
	return m
}

// Terminate implements provider.Interface.
func (p *Provider) Terminate(_ context.Context, ref provider.Ref) error {
	c := p.clusters[ref.Cluster]
	if c == nil {
		return unknownCluster(ref.Cluster)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.machines[ref]
	if m == nil {
		m = p.newMachine(provider.Request{Ref: ref})
	}
	m.terminating = true
	c.queue.Add(ref)
	return nil
}

func unknownCluster(id string) error {
	return fmt.Errorf("cluster %q is not listed in provider.kwok.clusters: %w", id, provider.ErrUnknownCluster)
}

// errNotSynced is returned until the Nodes of a cluster are listed.
var errNotSynced = errors.New("the cluster's nodes are not listed yet")

// List implements provider.Interface.
func (p *Provider) List(_ context.Context, clusterID string) ([]provider.Instance, error) {
	c := p.clusters[clusterID]
	if c == nil {
		return nil, unknownCluster(clusterID)
	}
	if !c.synced() {
		return nil, fmt.Errorf("cluster %q: %w", clusterID, errNotSynced)
	}
	if err := c.checkNoOtherProvider(); err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []provider.Instance
	for _, m := range p.machines {
		if m.Cluster != clusterID || m.failed != "" || (m.terminating && !m.launched) {
			continue
		}
		instance := provider.Instance{Request: m.Request, Launched: m.launched}
		if instance.Launched {
			instance.ProviderID = ProviderID(m.Ref)
			instance.NodeName = nodeName(m.Ref)
		}
		out = append(out, instance)
	}
	slices.SortFunc(out, func(a, b provider.Instance) int { return strings.Compare(a.ID, b.ID) })
	return out, nil
}

// Offerings implements provider.Interface.
func (p *Provider) Offerings(context.Context) ([]provider.Offering, error) {
	return p.catalogue.Offerings(), nil
}
