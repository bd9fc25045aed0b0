package watchgroup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	applyregistrationv1 "k8s.io/client-go/applyconfigurations/admissionregistration/v1"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/base/limited"
)

// A Registration says how the coordinator registers its webhook. The rights for that are in manifests/chart/coordinator-webhook.
type Registration struct {
	// To is where the API server reaches the webhook. Its CABundle is not used.
	To admissionregistrationv1.WebhookClientConfig
	// CAFile has the authority of the webhook's certificate. If it is missing or empty, the registered authority stays.
	CAFile string
	// Account is the coordinator's ServiceAccount. The webhook gets only objects of resources that this account may patch.
	Account types.NamespacedName
}

// injectorAnnotations make cert-manager write the authority into a webhook configuration.
var injectorAnnotations = []string{"cert-manager.io/inject-ca-from", "cert-manager.io/inject-ca-from-secret"}

// A registrar keeps the webhook's configuration in line with the WatchGroups and the certificate's authority. It registers the webhook also
// for groups without a member, so that the API server already calls it when the first member starts.
type registrar struct {
	Registration
	client client.Client
	// changed is called when the result of remedy has changed.
	changed func()
	// failure is the error of the last attempt, nil after a success.
	failure atomic.Pointer[string]
}

func (r *registrar) setup(mgr manager.Manager) error {
	onlyRequest := handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request {
		return []reconcile.Request{request("", WebhookConfigurationName)}
	})
	return ctrl.NewControllerManagedBy(mgr).
		Named("webhook-registration").
		Watches(&lbv1alpha1.WatchGroup{}, onlyRequest). // the status counts, too: it decides which group is refused
		Watches(&admissionregistrationv1.MutatingWebhookConfiguration{}, onlyRequest).
		WithOptions(controller.Options{
			RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](50*time.Millisecond, checkPeriod),
		}).
		Complete(r)
}

// Reconcile implements reconcile.Reconciler. It repeats itself, as there is no event when CAFile changes.
func (r *registrar) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	err := r.register(ctx)
	r.record(err)
	if err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: checkPeriod}, nil
}

func (r *registrar) register(ctx context.Context) error {
	var groups lbv1alpha1.WatchGroupList
	if err := r.client.List(ctx, &groups); err != nil {
		return fmt.Errorf("listing WatchGroups: %w", err)
	}
	registered, err := readWebhookConfiguration(ctx, r.client)
	if err != nil {
		return err
	}
	want, err := r.configuration(groups.Items, registered)
	if err != nil {
		return err
	}
	if equality.Semantic.DeepEqual(want.Webhooks, registered.Webhooks) {
		return nil
	}
	if registered.ResourceVersion == "" {
		return r.create(ctx, want) // its event starts the next reconcile
	}
	// A merge patch replaces the whole list. An apply would leave the webhooks that an administrator has applied.
	patched := registered.DeepCopy()
	patched.Webhooks = want.Webhooks
	if err := r.client.Patch(ctx, patched, client.MergeFrom(registered), client.FieldOwner(fieldManager)); err != nil {
		return fmt.Errorf("writing MutatingWebhookConfiguration %s: %w", WebhookConfigurationName, err)
	}
	log.FromContext(ctx).Info("Registered the webhook", "configuration", WebhookConfigurationName)
	return nil
}

// create creates the configuration without webhooks. It uses an apply, because RBAC can limit only that kind of creation to a name.
func (r *registrar) create(ctx context.Context, config *admissionregistrationv1.MutatingWebhookConfiguration) error {
	empty := applyregistrationv1.MutatingWebhookConfiguration(config.Name).WithLabels(config.Labels)
	if err := r.client.Apply(ctx, empty, client.FieldOwner(fieldManager)); err != nil {
		return fmt.Errorf("creating MutatingWebhookConfiguration %s: %w", config.Name, err)
	}
	return nil
}

// configuration returns what has to be registered.
func (r *registrar) configuration(groups []lbv1alpha1.WatchGroup, registered *admissionregistrationv1.MutatingWebhookConfiguration,
) (*admissionregistrationv1.MutatingWebhookConfiguration, error) {
	to := r.To
	var err error
	if to.CABundle, err = r.authorities(registered); err != nil {
		return nil, err
	}
	want, _ := WebhookConfiguration(groups, to) // refused groups have the reason in their status
	for i := range want.Webhooks {
		hook := &want.Webhooks[i]
		if hook.Name != probeWebhookName {
			hook.MatchConditions = append(hook.MatchConditions, mayPatch(r.Account))
		}
		keepSelectors(hook, registered)
	}
	return want, nil
}

// authorities returns the CA bundle for the configuration. It leaves the bundle to cert-manager if that injects one: the Pod gets a new
// CAFile later than cert-manager, and until then each would replace the other's bundle.
func (r *registrar) authorities(registered *admissionregistrationv1.MutatingWebhookConfiguration) ([]byte, error) {
	var present []byte
	if len(registered.Webhooks) > 0 {
		present = registered.Webhooks[0].ClientConfig.CABundle
	}
	for _, annotation := range injectorAnnotations {
		if registered.Annotations[annotation] != "" {
			return present, nil
		}
	}
	bundle, err := limited.ReadFile(r.CAFile, limited.File)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("webhook.caFile: %w", err)
	}
	if len(bundle) == 0 {
		return present, nil
	}
	return bundle, nil
}

// keepSelectors copies the selectors of the registered webhook. Administrators set them, and so do some managed clusters, which would
// set them again after each write.
func keepSelectors(hook *admissionregistrationv1.MutatingWebhook, registered *admissionregistrationv1.MutatingWebhookConfiguration) {
	for _, present := range registered.Webhooks {
		if present.Name == hook.Name {
			hook.NamespaceSelector = present.NamespaceSelector
			hook.ObjectSelector = present.ObjectSelector
		}
	}
}

func (r *registrar) record(err error) {
	before := r.remedy()
	var failure *string
	if err != nil {
		failure = new(err.Error())
	}
	r.failure.Store(failure)
	if r.remedy() != before {
		r.changed()
	}
}

// remedy says what to do about a configuration that does not fit. r is nil if an administrator registers the webhook.
func (r *registrar) remedy() string {
	if r == nil {
		return webhookCommand
	}
	if failure := r.failure.Load(); failure != nil {
		return "correct this error of the coordinator: " + *failure
	}
	return "wait until the coordinator has registered the webhook, and check that webhook.caFile has the authority of its certificate"
}
