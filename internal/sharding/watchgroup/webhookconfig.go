package watchgroup

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/base/limited"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// The right to write the configuration is optional, and has a role of its own: see Registration.
//
// +kubebuilder:rbac:groups=admissionregistration.k8s.io,resources=mutatingwebhookconfigurations,resourceNames=drover-watchgroup,verbs=list;watch

const (
	// WebhookConfigurationName is the name of the MutatingWebhookConfiguration that WebhookConfiguration returns.
	WebhookConfigurationName = "drover-watchgroup"
	// webhookCommand creates that configuration and applies it, for a coordinator that does not register its webhook.
	webhookCommand = "kubectl get watchgroups -A -o yaml | " +
		"drover-coordinator webhook --ca-file ca.crt | kubectl apply -f -"
	// certificatePeriod is how often the webhook's certificate is read again. There is no event when it is renewed.
	certificatePeriod = time.Minute
	// maxTimeoutSeconds is the longest that the creation of an object waits for one call of the webhook.
	maxTimeoutSeconds = 2
)

// WebhookConfiguration returns the configuration by which the API server calls the webhook for new objects of the groups' resources. The
// error names groups that are refused, and the configuration leaves them out. If the webhook does not answer, an object is created without
// labels, and the backfill labels it. The API server does not send objects that it can tell take no part.
//
// The second webhook of the configuration gets only the dry runs by which the coordinator checks that calls succeed.
func WebhookConfiguration(groups []lbv1alpha1.WatchGroup, to admissionregistrationv1.WebhookClientConfig,
) (*admissionregistrationv1.MutatingWebhookConfiguration, error) {
	all, refused := schemes(groups, everyGroup)
	labelling := slices.DeleteFunc(slices.Clone(groups), func(g lbv1alpha1.WatchGroup) bool {
		return refused[name(&g)] != nil || !labelsObjects(&g) || len(g.Spec.Resources) == 0
	})
	byGroup := make(map[string][]string)
	for gr := range all {
		byGroup[gr.Group] = append(byGroup[gr.Group], gr.Resource)
	}
	config := &admissionregistrationv1.MutatingWebhookConfiguration{
		TypeMeta: metav1.TypeMeta{
			APIVersion: admissionregistrationv1.SchemeGroupVersion.String(), Kind: "MutatingWebhookConfiguration",
		},
		ObjectMeta: metav1.ObjectMeta{Name: WebhookConfigurationName,
			Labels: map[string]string{"app.kubernetes.io/part-of": "drover"}},
	}
	hook := admissionregistrationv1.MutatingWebhook{
		Name:                    "label.loadbalance.k8s.io",
		AdmissionReviewVersions: []string{"v1"},
		ClientConfig:            to,
		SideEffects:             ptr.To(admissionregistrationv1.SideEffectClassNone),
		FailurePolicy:           ptr.To(admissionregistrationv1.Ignore),
		MatchPolicy:             ptr.To(admissionregistrationv1.Equivalent),
		ReinvocationPolicy:      ptr.To(admissionregistrationv1.IfNeededReinvocationPolicy), // another webhook may change the hash key
		TimeoutSeconds:          ptr.To(timeoutSeconds(labelling)),
		MatchConditions:         matchConditions(labelling),
	}
	for _, group := range slices.Sorted(maps.Keys(byGroup)) {
		slices.Sort(byGroup[group])
		hook.Rules = append(hook.Rules, creationsOf(group, byGroup[group]...))
	}
	if len(hook.Rules) > 0 {
		config.Webhooks = []admissionregistrationv1.MutatingWebhook{hook, probeWebhook(hook)}
	}
	var errs []error
	for _, group := range slices.Sorted(maps.Keys(refused)) {
		errs = append(errs, fmt.Errorf("WatchGroup %s: %s", group, refused[group].message))
	}
	return config, errors.Join(errs...)
}

// creationsOf returns the rule for new objects of these resources. It has the API server's default scope, so that it equals the stored rule.
func creationsOf(apiGroup string, resources ...string) admissionregistrationv1.RuleWithOperations {
	return admissionregistrationv1.RuleWithOperations{
		Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
		Rule: admissionregistrationv1.Rule{
			APIGroups: []string{apiGroup}, APIVersions: []string{"*"}, Resources: resources, Scope: ptr.To(admissionregistrationv1.AllScopes),
		},
	}
}

// timeoutSeconds returns the timeout of a call of the webhook. A member's write has to outlast a call that hangs, or the member could
// create nothing. The API server may call the webhook twice for one object.
func timeoutSeconds(groups []lbv1alpha1.WatchGroup) int32 {
	for i := range groups {
		if wire.LeasePolicy(groups[i].Spec).RequestTimeout <= 2*maxTimeoutSeconds*time.Second {
			return 1 // the least that the API server allows
		}
	}
	return maxTimeoutSeconds
}

// A webhookCheck finds out whether the API server calls the webhook.
type webhookCheck struct {
	client    client.Reader
	certFile  string        // "" if no webhook is served
	probe     *webhookProbe // may be nil
	registrar *registrar    // may be nil
}

// report sets the condition that says whether the API server calls the webhook for all resources of the group.
func (w webhookCheck) report(group *lbv1alpha1.WatchGroup, s *lbv1alpha1.WatchGroupStatus, c metav1.Condition) {
	if w.certFile == "" || !labelsObjects(group) || len(group.Spec.Resources) == 0 {
		meta.RemoveStatusCondition(&s.Conditions, lbv1alpha1.ConditionLabelledLate)
		return
	}
	set(group, s, c)
}

// condition returns the condition LabelledLate of a group.
func (w webhookCheck) condition(ctx context.Context, group *lbv1alpha1.WatchGroup) (metav1.Condition, error) {
	config, err := readWebhookConfiguration(ctx, w.client)
	if err != nil {
		return metav1.Condition{}, err
	}
	w.probe.sawConfiguration(config.ResourceVersion)
	if why := w.problem(config, group); why != "" {
		return labelledLate(why, w.registrar.remedy()), nil
	}
	return w.probe.lastResult(), nil
}

// labelledLate returns the condition for a webhook that labels no objects.
func labelledLate(why, remedy string) metav1.Condition {
	return metav1.Condition{
		Type: lbv1alpha1.ConditionLabelledLate, Status: metav1.ConditionTrue, Reason: lbv1alpha1.ReasonNoWebhook,
		Message: why + ": objects are labelled a moment after their creation; to change that: " + remedy,
	}
}

// readWebhookConfiguration returns the registered configuration, an empty one if there is none.
func readWebhookConfiguration(ctx context.Context, c client.Reader) (*admissionregistrationv1.MutatingWebhookConfiguration, error) {
	config := &admissionregistrationv1.MutatingWebhookConfiguration{}
	if err := c.Get(ctx, client.ObjectKey{Name: WebhookConfigurationName}, config); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("reading the webhook's configuration: %w", err)
	}
	return config, nil
}

// problem returns why the API server does not call the webhook for all of the group's resources, "" if it does.
func (w webhookCheck) problem(config *admissionregistrationv1.MutatingWebhookConfiguration, group *lbv1alpha1.WatchGroup) string {
	var missing []string
	for _, res := range group.Spec.WithDefaults().Resources {
		gr := res.GroupResource()
		hook := hookFor(config, gr)
		if hook == nil {
			missing = append(missing, gr.String())
			continue
		}
		if err := trusted(w.certFile, hook.ClientConfig.CABundle); err != nil {
			return fmt.Sprintf("the API server does not trust the webhook's certificate: %v", err)
		}
		if !sendsObjectsOf(hook, group, res) {
			return fmt.Sprintf("MutatingWebhookConfiguration %s selects the objects of %s by an earlier spec of the group",
				WebhookConfigurationName, gr)
		}
	}
	if len(missing) > 0 {
		return fmt.Sprintf("MutatingWebhookConfiguration %s does not name %s", WebhookConfigurationName,
			strings.Join(missing, ", "))
	}
	return ""
}

// hookFor returns the webhook that is called when objects of the resource are created, nil if there is none.
func hookFor(config *admissionregistrationv1.MutatingWebhookConfiguration, gr schema.GroupResource,
) *admissionregistrationv1.MutatingWebhook {
	has := func(list []string, value string) bool {
		return slices.Contains(list, value) || slices.Contains(list, "*")
	}
	for i := range config.Webhooks {
		for _, rule := range config.Webhooks[i].Rules {
			if has(rule.APIGroups, gr.Group) && has(rule.Resources, gr.Resource) &&
				(slices.Contains(rule.Operations, admissionregistrationv1.Create) ||
					slices.Contains(rule.Operations, admissionregistrationv1.OperationAll)) {
				return &config.Webhooks[i]
			}
		}
	}
	return nil
}

// trusted returns why a client that trusts these authorities refuses the certificate in a file, nil if it accepts it. Without authorities,
// the client trusts those of the system.
func trusted(certFile string, authorities []byte) error {
	data, err := limited.ReadFile(certFile, limited.File)
	if err != nil {
		return fmt.Errorf("webhook.certFile: %w", err)
	}
	var chain []*x509.Certificate
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return fmt.Errorf("webhook.certFile %s: %w", certFile, err)
		}
		chain = append(chain, cert)
	}
	if len(chain) == 0 {
		return fmt.Errorf("webhook.certFile %s: no certificate", certFile)
	}
	options := x509.VerifyOptions{Intermediates: x509.NewCertPool()}
	for _, cert := range chain[1:] {
		options.Intermediates.AddCert(cert)
	}
	if len(authorities) > 0 {
		options.Roots = x509.NewCertPool()
		options.Roots.AppendCertsFromPEM(authorities)
	}
	_, err = chain[0].Verify(options)
	return err
}
