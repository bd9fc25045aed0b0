package simulation

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/quota"
	"github.com/drover-sh/drover/kueue/admission"
)

var scheme = func() *runtime.Scheme {
	s := runtime.NewScheme()
	utilruntime.Must(autoscalingv1.AddToScheme(s))
	return s
}()

// process stands for a manager. It does not start the controllers: the site calls them one by one, so that a run can be repeated.
type process struct {
	manager.Manager
	cached, live *connection
	recorder     events.EventRecorder
	controllers  []*controller
}

// emptyCache is read only for the fields of later versions of Kueue.
type emptyCache struct{ cache.Cache }

func (emptyCache) List(context.Context, client.ObjectList, ...client.ListOption) error { return nil }

type controller struct {
	reconcile.Reconciler
	// due is when it has asked to be called again; zero: never.
	due time.Time
}

func (p *process) GetClient() client.Client                     { return p.cached }
func (p *process) GetAPIReader() client.Reader                  { return p.live }
func (p *process) GetCache() cache.Cache                        { return emptyCache{} }
func (p *process) GetScheme() *runtime.Scheme                   { return scheme }
func (p *process) GetLogger() logr.Logger                       { return logr.Discard() }
func (p *process) GetFieldIndexer() client.FieldIndexer         { return p }
func (p *process) GetEventRecorder(string) events.EventRecorder { return p.recorder }

func (p *process) GetControllerOptions() config.Controller {
	return config.Controller{SkipNameValidation: new(true)}
}

func (p *process) GetRESTMapper() apimeta.RESTMapper {
	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(kueue.SchemeGroupVersion.WithKind("Workload"), apimeta.RESTScopeNamespace)
	mapper.Add(autoscalingv1.SchemeGroupVersion.WithKind("ProvisioningRequest"), apimeta.RESTScopeNamespace)
	return mapper
}

func (p *process) IndexField(_ context.Context, _ client.Object, field string, values client.IndexerFunc) error {
	p.cached.server.indexes[field] = values
	return nil
}

func (p *process) Add(r manager.Runnable) error {
	do := reflect.ValueOf(r).Elem().FieldByName("Do").Interface().(reconcile.Reconciler)
	p.controllers = append(p.controllers, &controller{do, time.Now()})
	return nil
}

// setUp adds the controllers, as cmd/manager does.
func (p *process) setUp() error {
	check, err := admission.SetupWithManager(p, admission.Options{
		Namespace:        fleetv1alpha1.SystemNamespace,
		ProvisionTimeout: 4 * time.Minute,
		BookingTTL:       2 * time.Minute,
		Random:           func() float64 { return 0.5 },
		Metrics:          prometheus.NewRegistry(),
	})
	if err != nil {
		return err
	}
	return quota.SetupWithManager(p, quota.Options{Namespace: fleetv1alpha1.SystemNamespace, Keys: check.Keys()})
}

// reconcile calls the controllers that are due, or all if the cache has changed.
func (p *process) reconcile(ctx context.Context, changed bool) (failed error) {
	for _, c := range p.controllers {
		if !changed && (c.due.IsZero() || c.due.After(time.Now())) {
			continue
		}
		result, err := c.Reconcile(ctx, reconcile.Request{})
		failed = errors.Join(failed, err)
		c.due = time.Time{}
		if err != nil || result.RequeueAfter > 0 {
			c.due = time.Now().Add(result.RequeueAfter)
		}
	}
	return failed
}
