package sharded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/client-go/tools/record"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/leaderelection"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/recorder"

	"github.com/drover-sh/drover/internal/sharding/hide"
	"github.com/drover-sh/drover/internal/sharding/introspect"
	"github.com/drover-sh/drover/internal/sharding/leaderlock"
)

// watchGroupVariable is the environment variable that names the WatchGroup of NewManager.
const watchGroupVariable = "DROVER_WATCH_GROUP"

// These are the defaults of controller-runtime, which does not export them.
const (
	defaultLeaderLeaseDuration = 15 * time.Second
	defaultLeaderRenewDeadline = 10 * time.Second
)

// NewManager replaces the function of controller-runtime with the same name. The environment variable DROVER_WATCH_GROUP names the
// WatchGroup. Without that variable, both functions are the same. To set the group or other Options in code, use Group.NewManager.
func NewManager(config *rest.Config, options manager.Options) (manager.Manager, error) {
	return New(Options{WatchGroup: os.Getenv(watchGroupVariable)}).NewManager(config, options)
}

// NewManager returns a manager that shards the controllers of an unchanged program. A controller runs on all members if the kind in its For
// is in the WatchGroup. Other controllers run on the leader, and the log says why. Until the group exists, all run on the leader.
//
// The manager turns leader election on, has the readiness check Ready, and leaves the group as with LeaveOn. Its clients do not see the labels
// of Virtual Nodes, and neither do clients that the program builds from GetConfig or GetHTTPClient.
func (g *Group) NewManager(config *rest.Config, options manager.Options) (manager.Manager, error) {
	if g.isDisabled() || config == nil {
		return manager.New(config, options)
	}
	if options.NewCache != nil {
		return nil, errors.New("sharded.NewManager: Options.NewCache is set, and could limit the cache in ways that the members do not see: " +
			"remove it, and put its namespaces and selectors into Options.Cache")
	}
	if err := introspect.Check(); err != nil {
		return nil, fmt.Errorf("sharded.NewManager: %w", err)
	}
	g.isOfNewManager = true
	if options.NewClient != nil {
		g.newClient = options.NewClient
	}
	options.NewCache = g.NewCache
	options.NewClient = g.NewClient
	if err := g.electLeader(config, &options); err != nil {
		return nil, fmt.Errorf("sharded.NewManager: %w", err)
	}
	inner, err := manager.New(config, options)
	if err != nil {
		return nil, err
	}
	g.rollout.useElection(inner.Elected())
	m := &shardedManager{Manager: inner, group: g, config: hide.Config(inner.GetConfig()), httpClient: hide.HTTPClient(inner.GetHTTPClient())}
	m.apiReader, err = client.New(m.config, client.Options{HTTPClient: m.httpClient, Scheme: m.GetScheme(), Mapper: m.GetRESTMapper()})
	if err != nil {
		return nil, err
	}
	return m, m.AddReadyzCheck("sharded", g.Ready)
}

// electLeader turns leader election on, with a lock that keeps old replicas from leading beside the members.
func (g *Group) electLeader(config *rest.Config, options *manager.Options) error {
	lock := options.LeaderElectionResourceLockInterface
	if !options.LeaderElection {
		// The program may lack the rights for its own Lease. A member has them for the namespace of its group.
		member := g.options.membershipOptions().WithDefaults()
		if err := member.Validate(); err != nil {
			return err
		}
		lock = nil
		options.LeaderElection = true
		options.LeaderElectionID = member.WatchGroup + "-leader"
		options.LeaderElectionNamespace = member.Namespace
		options.LeaderElectionReleaseOnCancel = true // the program did not wait for a Lease after a restart
		options.Controller.NeedLeaderElection = nil  // without an election, this default meant nothing
	}
	if lock == nil {
		var err error
		lock, err = leaderelection.NewResourceLock(rest.CopyConfig(cmp.Or(options.LeaderElectionConfig, config)), noEvents{}, leaderelection.Options{
			LeaderElection:             true,
			LeaderElectionResourceLock: cmp.Or(options.LeaderElectionResourceLock, resourcelock.LeasesResourceLock),
			LeaderElectionID:           options.LeaderElectionID,
			LeaderElectionNamespace:    options.LeaderElectionNamespace,
			RenewDeadline:              ptr.Deref(options.RenewDeadline, defaultLeaderRenewDeadline),
			LeaderLabels:               options.LeaderElectionLabels,
		})
		if err != nil {
			return err
		}
	}
	options.LeaderElectionResourceLockInterface = leaderlock.New(lock, ptr.Deref(options.LeaseDuration, defaultLeaderLeaseDuration), g.rollout)
	return nil
}

// noEvents makes a lock that records no events. The manager's recorder does not exist yet when the lock is made.
type noEvents struct {
	recorder.Provider
}

func (noEvents) GetEventRecorderFor(string) record.EventRecorder { return nil }

// A shardedManager is the manager that NewManager returns.
type shardedManager struct {
	manager.Manager
	group *Group

	config     *rest.Config
	httpClient *http.Client
	apiReader  client.Reader
}

// GetConfig implements manager.Manager.
func (m *shardedManager) GetConfig() *rest.Config { return m.config }

// GetHTTPClient implements manager.Manager.
func (m *shardedManager) GetHTTPClient() *http.Client { return m.httpClient }

// GetAPIReader implements manager.Manager.
func (m *shardedManager) GetAPIReader() client.Reader { return m.apiReader }

// Start implements manager.Manager.
func (m *shardedManager) Start(ctx context.Context) error {
	return m.Manager.Start(m.group.LeaveOn(ctx))
}

// Add implements manager.Manager. It takes charge of each controller that may be sharded.
func (m *shardedManager) Add(r manager.Runnable) error {
	name, isController := introspect.NameOf(r)
	if !isController {
		return m.Manager.Add(r)
	}
	log := m.group.log().WithValues("controller", name)
	if !r.(manager.LeaderElectionRunnable).NeedLeaderElection() {
		log.Info(runsEverywhere, "reason", "its NeedLeaderElection is false")
		return m.Manager.Add(r)
	}
	plain, hasPlainRequests := r.(controller.Controller)
	if !hasPlainRequests {
		log.Info(runsOnLeader, "reason", "its requests are no reconcile.Request")
		return m.Manager.Add(r)
	}
	managed, err := newManagedController(m.group, plain, nil)
	if err != nil {
		return err
	}
	return m.Manager.Add(managed)
}
