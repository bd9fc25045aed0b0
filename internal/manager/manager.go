// Package manager implements cmd/manager: it runs the controllers of package rollup, the back-stop and the controllers for Kueue. With sharding, the
// latter two run on all replicas, else only on the leader. With kueue.standalone, it runs only the controllers for Kueue. Start reading at Run.
package manager

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	ctrlmanager "sigs.k8s.io/controller-runtime/pkg/manager"
	kueuev1beta2 "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/base/component"
	"github.com/drover-sh/drover/internal/base/optionalapi/apiwait"
	"github.com/drover-sh/drover/internal/base/watches"
	"github.com/drover-sh/drover/internal/kueue/backfill"
	"github.com/drover-sh/drover/internal/kueue/dispatcher"
	"github.com/drover-sh/drover/internal/kueue/quota"
	"github.com/drover-sh/drover/internal/manager/backstop"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/manager/rollup"
	"github.com/drover-sh/drover/internal/protocol/mtls"
	"github.com/drover-sh/drover/kueue/admission"
)

// Permissions of the manager itself: leader election, and authorization for its metrics. RBAC cannot restrict a creation to a name.
// +kubebuilder:rbac:groups=coordination.k8s.io,namespace=fleet-system,resources=leases,verbs=create
// +kubebuilder:rbac:groups=coordination.k8s.io,namespace=fleet-system,resources=leases,resourceNames=drover-manager,verbs=get;update
// +kubebuilder:rbac:groups="",namespace=fleet-system,resources=events,verbs=create;patch
// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

// LeaseName is the name of the Lease for leader election, and the user agent.
const LeaseName = operator.LeaseName

// Run runs the manager until ctx ends, which is not an error. An empty kubeconfig means the pod's service account. config has to be valid.
func Run(ctx context.Context, config *configv1alpha1.ManagerConfiguration, kubeconfig string, log logr.Logger) error {
	restConfig, err := component.RESTConfig(kubeconfig, LeaseName)
	if err != nil {
		return err
	}
	watches := watches.Retry(restConfig)
	group := groupOf(config)
	if config.Kueue.Standalone {
		return runStandalone(ctx, restConfig, config, group, log)
	}
	traces, err := newTraces(ctx, config.Tracing)
	if err != nil {
		return &component.ConfigError{Err: err}
	}
	defer traces.close()
	conn, err := fleetclient.Dial(config.Autoscaler, traces.dial...)
	if err != nil {
		return &component.ConfigError{Err: err}
	}
	defer conn.Close()
	mgr, err := newManager(restConfig, config, group, log)
	if err != nil {
		return err
	}
	if err := rollup.Setup(ctx, mgr, rollup.Options{Config: config, Conn: conn, Tracer: traces.rollUps, CurrentAt: watches.CurrentAt}); err != nil {
		return fmt.Errorf("setting up the controllers for demand reports and nodes: %w", err)
	}
	backstopOptions := backstop.Options{
		Config: config.Backstop, NoPlugin: config.Nominations.SchedulerNames, Namespace: config.Namespace,
		Group: group, Tracer: traces.pods,
	}
	if config.Kueue.Enabled {
		checked := &checkedPods{}
		backstopOptions.AlsoServes = checked.has
		if err := setupKueue(ctx, mgr, config, conn, checked); err != nil {
			return err
		}
	}
	if err := backstop.SetupWithManager(mgr, backstopOptions); err != nil {
		return fmt.Errorf("setting up the controller for pending pods: %w", err)
	}
	return start(ctx, mgr, group)
}

// runStandalone runs only the controllers for Kueue that need no autoscaler.
func runStandalone(ctx context.Context, restConfig *rest.Config, config *configv1alpha1.ManagerConfiguration, group *sharded.Group, log logr.Logger) error {
	mgr, err := newManager(restConfig, config, group, log)
	if err != nil {
		return err
	}
	err = whenKueueIsListable(ctx, mgr, nil, func(mgr ctrlmanager.Manager) error {
		_, err := addKueueControllers(mgr, config)
		return err
	})
	if err != nil {
		return err
	}
	return start(ctx, mgr, group)
}

func start(ctx context.Context, mgr ctrlmanager.Manager, group *sharded.Group) error {
	// A leader that is asked to stop continues until it has left the group; one that has lost its Lease ends at once, as in a crash.
	if err := mgr.Start(group.LeaveOn(ctx)); err != nil {
		return fmt.Errorf("running the manager: %w", err)
	}
	return nil
}

// groupOf returns the WatchGroup of the process, nil if it has none.
func groupOf(config *configv1alpha1.ManagerConfiguration) *sharded.Group {
	if !config.Sharding.Enabled {
		return nil
	}
	return sharded.New(sharded.Options{
		WatchGroup: config.Sharding.WatchGroup, Namespace: config.Sharding.Namespace,
		LeaveTimeout: config.Sharding.LeaveTimeout.Duration,
	})
}

// newManager returns a manager without controllers.
func newManager(restConfig *rest.Config, config *configv1alpha1.ManagerConfiguration, group *sharded.Group, log logr.Logger) (ctrlmanager.Manager, error) {
	o := component.Options(LeaseName, &config.ComponentConfig, Scheme(), log)
	o.Cache = operator.CacheOptions(config.Namespace)
	o.NewCache = group.NewCache
	o.NewClient = group.NewClient
	if group != nil {
		grace := config.Sharding.LeaveTimeout.Duration + component.ShutdownGrace
		o.GracefulShutdownTimeout = &grace
	}
	mgr, err := ctrl.NewManager(restConfig, o)
	if err != nil && group != nil {
		return nil, fmt.Errorf("building the manager, with sharding.watchGroup %q in namespace %q: %w",
			config.Sharding.WatchGroup, config.Sharding.Namespace, err)
	}
	if err != nil {
		return nil, fmt.Errorf("building the manager: %w", err)
	}
	if err := mgr.AddHealthzCheck("ping", healthz.Ping); err != nil {
		return nil, fmt.Errorf("adding the health check: %w", err)
	}
	if err := mgr.AddReadyzCheck("sharding", group.Ready); err != nil {
		return nil, fmt.Errorf("adding the readiness check: %w", err)
	}
	return mgr, nil
}

// checkedPods tells the back-stop which pods have passed the check for Kueue. It knows none until the controllers for Kueue are added.
type checkedPods struct {
	atomic.Pointer[admission.CheckedPods]
}

func (c *checkedPods) has(ctx context.Context, pod *corev1.Pod) (bool, error) {
	if pods := c.Load(); pods != nil {
		return pods.Has(ctx, pod)
	}
	return false, nil
}

// kueueCheckPeriod is how often the manager checks whether Kueue's kinds have become listable.
const kueueCheckPeriod = 10 * time.Second

// whenKueueIsListable calls setUp. If Kueue's kinds are missing or cannot be listed, the manager starts first, and setUp is called later.
// The manager must not wait for them, because the pod of Kueue's conversion webhook may itself be waiting for a node.
func whenKueueIsListable(ctx context.Context, mgr ctrlmanager.Manager, optional []schema.GroupVersionKind, setUp func(ctrlmanager.Manager) error) error {
	kueueKind := kueuev1beta2.SchemeGroupVersion.WithKind
	waiter := apiwait.Waiter{
		Kinds: []schema.GroupVersionKind{
			kueueKind("Workload"), kueueKind("AdmissionCheck"), kueueKind("ResourceFlavor"), kueueKind("Topology"),
			kueueKind("ClusterQueue"), kueueKind("Cohort"), kueueKind("LocalQueue"),
		},
		OptionalKinds: optional,
		OnFailure: func(err error) time.Duration {
			mgr.GetLogger().Error(err, "The controllers for Kueue do not run until their kinds can be listed")
			return kueueCheckPeriod
		},
	}
	if waiter.Check(ctx, mgr.GetAPIReader()) == nil {
		return setUp(mgr)
	}
	return waiter.SetUpWhenListable(mgr, setUp)
}

// setupKueue adds all controllers for Kueue to a manager that has an autoscaler.
func setupKueue(
	ctx context.Context, mgr ctrlmanager.Manager, config *configv1alpha1.ManagerConfiguration, conn grpc.ClientConnInterface, checked *checkedPods,
) error {
	optional := []schema.GroupVersionKind{autoscalingv1.SchemeGroupVersion.WithKind("ProvisioningRequest")}
	return whenKueueIsListable(ctx, mgr, optional, func(mgr ctrlmanager.Manager) error {
		checked.Store(admission.NewCheckedPods(mgr))
		check, err := addKueueControllers(mgr, config)
		if err != nil {
			return err
		}
		if err := dispatcher.SetupWorker(mgr, conn, config.ClusterID, check); err != nil {
			return fmt.Errorf("setting up the reports for a dispatcher: %w", err)
		}
		if config.Kueue.Dispatcher.Enabled {
			return setupDispatcher(ctx, mgr, config)
		}
		return nil
	})
}

// addKueueControllers adds the controllers for Kueue that run with and without an autoscaler. It returns the admission check.
func addKueueControllers(mgr ctrlmanager.Manager, config *configv1alpha1.ManagerConfiguration) (*admission.Controller, error) {
	check, err := admission.SetupWithManager(mgr, admission.Options{
		Namespace:        config.Namespace,
		ProvisionTimeout: config.Kueue.ProvisionTimeout.Duration,
		BookingTTL:       config.Kueue.BookingTTL.Duration,
		FixedNodes:       config.Kueue.Standalone,
	})
	if err != nil {
		return nil, fmt.Errorf("setting up Kueue's admission check and the ProvisioningRequest class: %w", err)
	}
	if err := quota.SetupWithManager(mgr, quota.Options{Namespace: config.Namespace, FixedNodes: config.Kueue.Standalone, Keys: check.Keys()}); err != nil {
		return nil, fmt.Errorf("setting up the quotas that follow the stock: %w", err)
	}
	if err := backfill.SetupWithManager(mgr, check.Keys(), config.Kueue.Standalone); err != nil {
		return nil, fmt.Errorf("setting up start times and backfill: %w", err)
	}
	return check, nil
}

// setupDispatcher adds the MultiKueue dispatcher. It has a connection of its own, as it has its own certificate.
func setupDispatcher(ctx context.Context, mgr ctrlmanager.Manager, config *configv1alpha1.ManagerConfiguration) error {
	autoscaler := config.Autoscaler
	if own := config.Kueue.Dispatcher.TLS; own != (configv1alpha1.ClientTLS{}) || !autoscaler.TLS.Insecure {
		autoscaler.TLS = own
	}
	if _, err := mtls.CredentialsFor(autoscaler.Address, autoscaler.TLS); err != nil {
		return &component.ConfigError{Err: fmt.Errorf("kueue.dispatcher.%w", err)}
	}
	conn, err := fleetclient.Dial(autoscaler)
	if err != nil {
		return &component.ConfigError{Err: err}
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if err := dispatcher.SetupWithManager(mgr, conn, config.Kueue.Dispatcher); err != nil {
		return fmt.Errorf("setting up the dispatcher: %w", err)
	}
	return nil
}

// Scheme returns a scheme with all types that the manager reads or writes.
func Scheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(fleetv1alpha1.AddToScheme(scheme))
	utilruntime.Must(kueuev1beta2.AddToScheme(scheme))
	utilruntime.Must(autoscalingv1.AddToScheme(scheme))
	utilruntime.Must(autoscalingv1beta1.AddToScheme(scheme))
	return scheme
}
