package grpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	pb "github.com/drover-sh/drover/api/rpc/provider/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/base/certexpiry"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

const (
	// offeringsPeriod is how often offerings are read if there is no event.
	offeringsPeriod  = time.Minute
	offeringsTimeout = 10 * time.Second
	// openTimeout is how long a call waits for a stream of events.
	openTimeout = 3 * time.Second
	// maxLaunch bounds a Launch message. Servers accept 4 MiB by default.
	maxLaunch = 1 << 20
	// maxAnswer bounds the response to List: some hundred bytes for each machine of a very large cluster.
	maxAnswer = 64 << 20
)

// reconnect and reopen are the pauses after a lost connection, and after a stream that has ended.
var (
	reconnect = backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 5 * time.Second}
	reopen    = wait.Backoff{Duration: 100 * time.Millisecond, Factor: 2, Jitter: 0.2, Steps: 10, Cap: 5 * time.Second}
)

// Provider implements provider.Interface with calls to a server.
type Provider struct {
	client   pb.ProviderClient
	clusters pb.ClustersClient
	log      logr.Logger

	mu        sync.Mutex
	answer    *pb.OfferingsResponse // the last one; nil if there was none yet
	offerings []provider.Offering
	open      chan struct{} // closed while there is a stream of events
	// serverExpiry is that of the server's certificate when the last stream of events was opened.
	serverExpiry time.Time
	// loggedReasons has the reasons for outdated machines in the last list of each cluster.
	loggedReasons map[string]sets.Set[string]
}

var _ provider.Interface = &Provider{}

// FromConfig returns the provider at an address. It does not wait for a connection; an error means that the configuration is invalid.
func FromConfig(cfg *configv1alpha1.GRPCProvider, log logr.Logger) (*Provider, error) {
	conn, err := mtls.NewClient(cfg.Address, cfg.TLS,
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: 5 * time.Second}),
		// By default, a server closes connections with more than one ping in five minutes. The timeout also limits how long
		// TCP waits for an acknowledgement.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 6 * time.Minute, Timeout: 10 * time.Second}))
	if err != nil {
		return nil, fmt.Errorf("provider.grpc.%w", err)
	}
	return New(conn, log), nil
}

// New returns the provider that a connection leads to.
func New(conn grpc.ClientConnInterface, log logr.Logger) *Provider {
	return &Provider{client: pb.NewProviderClient(conn), clusters: pb.NewClustersClient(conn), log: log, open: make(chan struct{}),
		loggedReasons: map[string]sets.Set[string]{}}
}

// Run implements provider.Interface.
func (p *Provider) Run(ctx context.Context, sink func(provider.Event)) error {
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			if p.readOfferings(ctx) {
				sink(provider.Event{Type: provider.InventoryChanged})
			}
		}, offeringsPeriod)
	})
	return reopen.DelayWithReset(clock.RealClock{}, time.Minute).Until(ctx, true, true, func(ctx context.Context) (bool, error) {
		if err := p.watch(ctx, sink); ctx.Err() == nil {
			p.log.Error(err, "The stream of events has ended, reopening it")
		}
		return false, nil
	})
}

func (p *Provider) watch(ctx context.Context, sink func(provider.Event)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := p.client.Watch(ctx, &pb.WatchRequest{}, grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	message, err := stream.Recv()
	if err == nil && message.GetType() != string(provider.InventoryChanged) {
		err = fmt.Errorf("type: %q: the first event must be %s", message.GetType(), provider.InventoryChanged)
	}
	if err != nil {
		return err
	}
	p.noteServerCertificate(stream.Context())
	close(p.open)
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.open = make(chan struct{})
	}()
	for ; err == nil; message, err = stream.Recv() {
		event, invalid := eventFrom(message)
		if invalid != nil {
			p.log.Error(invalid, "Ignoring an event", "machine", message.GetId())
			continue
		}
		if event.Type == provider.InventoryChanged {
			p.readOfferings(ctx)
		}
		sink(event)
	}
	return err
}

func (p *Provider) noteServerCertificate(stream context.Context) {
	server, known := peer.FromContext(stream)
	if !known {
		return
	}
	connection, _ := server.AuthInfo.(credentials.TLSInfo)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.serverExpiry = certexpiry.First(connection.State.PeerCertificates)
}

// ServerCertificateExpiry returns when the certificate expires that the server had at the last connection. It returns the zero time without TLS.
func (p *Provider) ServerCertificateExpiry() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.serverExpiry
}

// readOfferings reports whether the offerings have changed. Invalid ones are ignored.
func (p *Provider) readOfferings(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, offeringsTimeout)
	defer cancel()
	answer, err := p.client.Offerings(ctx, &pb.OfferingsRequest{}, grpc.WaitForReady(true), grpc.MaxCallRecvMsgSize(maxAnswer))
	if err != nil {
		if ctx.Err() != context.Canceled {
			p.log.Error(err, "Reading offerings; the last ones remain valid")
		}
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answer != nil && proto.Equal(answer, p.answer) {
		return false
	}
	p.answer = answer
	if text := answer.GetOfferingsFileError(); text != "" {
		p.log.Error(errors.New(text), "The provider ignores its changed offerings file")
	}
	if p.offerings, err = offeringsFrom(answer.GetOfferings()); err != nil {
		p.log.Error(err, "Ignoring invalid offerings")
	}
	return true
}

// Offerings implements provider.Interface. There are no offerings before the first response of the server.
func (p *Provider) Offerings(context.Context) ([]provider.Offering, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.offerings, nil
}

// OfferingsFileError implements provider.OfferingsFileReader.
func (p *Provider) OfferingsFileError() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if text := p.answer.GetOfferingsFileError(); text != "" {
		return errors.New(text)
	}
	return nil
}

// awaitStream waits for a stream of events, so that the event after a call is not lost. If there is none after openTimeout,
// the call is made anyway, as the autoscaler also lists the machines.
func (p *Provider) awaitStream(ctx context.Context) {
	p.mu.Lock()
	open := p.open
	p.mu.Unlock()
	select {
	case <-open:
	case <-time.After(openTimeout):
	case <-ctx.Done():
	}
}

// Launch implements provider.Interface.
func (p *Provider) Launch(ctx context.Context, requests ...provider.Request) error {
	p.awaitStream(ctx)
	for _, call := range split(requests, maxLaunch) {
		if _, err := p.client.Launch(ctx, call); err != nil {
			return failed(err)
		}
	}
	return nil
}

// split distributes machines among messages of about the same size. A group is never split.
func split(requests []provider.Request, limit int) (calls []*pb.LaunchRequest) {
	requests = slices.SortedStableFunc(slices.Values(requests), func(a, b provider.Request) int { return cmp.Compare(a.Group, b.Group) })
	size := limit
	for i, r := range requests {
		r.Labels = labels.Merge(labels.Set{fleetv1alpha1.LabelProvisioned: r.ID}, r.Labels)
		machine := machineTo(r)
		if size >= limit && (i == 0 || r.Group == "" || r.Group != requests[i-1].Group) {
			calls = append(calls, &pb.LaunchRequest{})
			size = 0
		}
		size += proto.Size(machine)
		last := calls[len(calls)-1]
		last.Machines = append(last.Machines, machine)
	}
	return calls
}

// Terminate implements provider.Interface.
func (p *Provider) Terminate(ctx context.Context, ref provider.Ref) error {
	p.awaitStream(ctx)
	_, err := p.client.Terminate(ctx, &pb.TerminateRequest{Id: ref.ID, Cluster: ref.Cluster})
	return failed(err)
}

// List implements provider.Interface. Machines with an invalid ID do not belong to the autoscaler and are ignored.
func (p *Provider) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	answer, err := p.client.List(ctx, &pb.ListRequest{Cluster: cluster}, grpc.MaxCallRecvMsgSize(maxAnswer))
	if err != nil {
		return nil, failed(err)
	}
	instances, err := instancesFrom(cluster, answer.GetInstances())
	if err != nil {
		p.log.Error(err, "Ignoring invalid parts of the provider's list", "cluster", cluster)
	}
	p.withholdReasons(cluster, instances)
	return instances, nil
}

// ForgetCluster implements provider.ClusterForgetter. It succeeds if the server does not have that optional service.
func (p *Provider) ForgetCluster(ctx context.Context, cluster string) error {
	_, err := p.clusters.Forget(ctx, &pb.ForgetRequest{Cluster: cluster})
	if status.Code(err) == codes.Unimplemented {
		return nil
	}
	return err
}

// failed converts the error of a call to one of package provider.
func failed(err error) error {
	if status.Code(err) == codes.FailedPrecondition {
		return unknownCluster{error: err}
	}
	return err
}

// unknownCluster is a provider.ErrUnknownCluster with the server's message.
type unknownCluster struct{ error }

func (unknownCluster) Is(target error) bool { return target == provider.ErrUnknownCluster }
