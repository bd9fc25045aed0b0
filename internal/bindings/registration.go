package bindings

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	apply "k8s.io/client-go/applyconfigurations/admissionregistration/v1"
)

const (
	// ConfigurationName is the name of the ValidatingWebhookConfiguration. The chart installs it without a webhook, so that it is deleted
	// with the release, and does not allow the scheduler to create it again. See manifests/chart/scheduler-webhook.
	ConfigurationName = "drover-scheduler"
	// LeaderLabel is on the pod that serves the webhook.
	LeaderLabel = "drover.sh/leader"

	webhookName   = "bindings.drover.sh"
	conditionName = "scope"
	fieldManager  = "drover-scheduler"
)

// A scope is the webhook's match condition: it selects the bindings for which the API server calls the webhook.
type scope string

const (
	// onlyProbe is for a webhook that may be unreachable. If packets to it are dropped, each call takes the whole timeout.
	onlyProbe   scope = "request.name == '" + probePod + "'"
	allBindings scope = "request.options.?fieldManager.orValue('') != '" + checkedBy + "'"
)

// probeName returns the pod for a probe that arrives only if the API server has loaded this scope, or a wider one.
func (s scope) probeName() string {
	if s == onlyProbe {
		return probePod
	}
	return probePod + "-of-all-bindings"
}

// registeredScope returns the stored scope, so that a new leader goes on with the last leader's.
func (s *server) registeredScope(ctx context.Context) (scope, error) {
	configuration, err := s.client.AdmissionregistrationV1().ValidatingWebhookConfigurations().Get(ctx, ConfigurationName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return onlyProbe, nil
	}
	if err != nil {
		return onlyProbe, fmt.Errorf("reading ValidatingWebhookConfiguration %s: %w", ConfigurationName, err)
	}
	wide := registrationv1.MatchCondition{Name: conditionName, Expression: string(allBindings)}
	for _, registered := range configuration.Webhooks {
		if registered.Name == webhookName && slices.Contains(registered.MatchConditions, wide) {
			return allBindings, nil
		}
	}
	return onlyProbe, nil
}

// register writes the webhook. An apply changes nothing if it is up to date, and keeps the selectors that others have added.
func (s *server) register(ctx context.Context, authority []byte, selected scope) error {
	configuration := apply.ValidatingWebhookConfiguration(ConfigurationName).WithWebhooks(apply.ValidatingWebhook().
		WithName(webhookName).
		WithClientConfig(s.clientConfig().WithCABundle(authority...)).
		WithRules(apply.RuleWithOperations().
			WithOperations(registrationv1.Create).WithAPIGroups("").WithAPIVersions("v1").WithResources("pods/binding", "bindings")).
		WithMatchConditions(apply.MatchCondition().WithName(conditionName).WithExpression(string(selected))).
		WithFailurePolicy(registrationv1.Ignore).
		WithTimeoutSeconds(timeoutSeconds).
		WithSideEffects(registrationv1.SideEffectClassNoneOnDryRun).
		WithAdmissionReviewVersions("v1"))
	options := metav1.ApplyOptions{FieldManager: fieldManager, Force: true}
	if _, err := s.client.AdmissionregistrationV1().ValidatingWebhookConfigurations().Apply(ctx, configuration, options); err != nil {
		return fmt.Errorf("writing ValidatingWebhookConfiguration %s: %w", ConfigurationName, err)
	}
	return nil
}

func (s *server) clientConfig() *apply.WebhookClientConfigApplyConfiguration {
	if r := s.options.route(); r != nil {
		return apply.WebhookClientConfig().WithService(apply.ServiceReference().
			WithNamespace(r.service.Namespace).WithName(r.service.Name).WithPort(int32(s.port)).WithPath(s.webhook.path))
	}
	host, _, _ := net.SplitHostPort(s.options.bindAddress) // Validate has checked it
	return apply.WebhookClientConfig().WithURL("https://" + net.JoinHostPort(host, strconv.Itoa(s.port)) + s.webhook.path)
}

// unregister removes the webhook of an earlier leader or certificate.
func (s *server) unregister(ctx context.Context) error {
	_, err := s.client.AdmissionregistrationV1().ValidatingWebhookConfigurations().
		Patch(ctx, ConfigurationName, types.MergePatchType, []byte(`{"webhooks":null}`), metav1.PatchOptions{FieldManager: fieldManager})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("emptying ValidatingWebhookConfiguration %s: %w", ConfigurationName, err)
	}
	return nil
}

// labelLeader makes the Service select only this pod. A leader that has died cannot remove its own label.
func (s *server) labelLeader(ctx context.Context) error {
	r := s.options.route()
	if r == nil {
		return nil
	}
	pods := s.pods.Pods(r.service.Namespace)
	own, err := pods.Get(r.pod)
	if err != nil {
		return fmt.Errorf("POD_NAME %q: %w", r.pod, err)
	}
	var errs []error
	if own.Labels[LeaderLabel] != "true" {
		errs = append(errs, s.setLeaderLabel(ctx, own, `"true"`))
	}
	leaders, err := pods.List(labels.SelectorFromSet(labels.Set{LeaderLabel: "true"}))
	for _, pod := range leaders {
		if pod.Name != own.Name {
			errs = append(errs, s.setLeaderLabel(ctx, pod, "null"))
		}
	}
	return errors.Join(append(errs, err)...)
}

func (s *server) setLeaderLabel(ctx context.Context, pod metav1.Object, jsonValue string) error {
	patch := fmt.Appendf(nil, `{"metadata":{"labels":{%q:%s}}}`, LeaderLabel, jsonValue)
	_, err := s.client.CoreV1().Pods(pod.GetNamespace()).Patch(ctx, pod.GetName(), types.MergePatchType, patch, metav1.PatchOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("changing the label %s of pod %s: %w", LeaderLabel, pod.GetName(), err)
	}
	return nil
}
