package watchgroup

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

// If a call of the webhook fails, the API server creates the object unchanged and returns no error. To detect that, the coordinator regularly
// creates a VirtualNodeSlice in a dry run, and checks that the webhook has changed it. It uses this kind because it has no permission to
// create objects of the groups' resources.

const (
	probeWebhookName = "probe.loadbalance.k8s.io"
	probeResource    = "virtualnodeslices"
	// probeMember is the member of the slice in a probe, and probeAnswer the claim that the webhook writes into it.
	probeMember = "webhook-probe"
	probeAnswer = "answered"

	// probePeriod is the time between two probes, and probeRetryPeriod the time after one that was not answered.
	probePeriod      = 10 * time.Second
	probeRetryPeriod = 2 * time.Second
	// probeTimeout is longer than the longest timeout that a webhook can have.
	probeTimeout = 35 * time.Second
)

// probeWebhook returns a webhook that is called like hook, but only for probes.
func probeWebhook(hook admissionregistrationv1.MutatingWebhook) admissionregistrationv1.MutatingWebhook {
	probe := *hook.DeepCopy()
	probe.Name = probeWebhookName
	probe.Rules = []admissionregistrationv1.RuleWithOperations{creationsOf(lbv1alpha1.GroupVersion.Group, probeResource)}
	// The policy in manifests/chart/coordinator-webhook has the same expression.
	probe.MatchConditions = []admissionregistrationv1.MatchCondition{{
		Name: "is-a-probe", Expression: fmt.Sprintf("request.dryRun && object.spec.member == %q", probeMember),
	}}
	return probe
}

func isProbe(req admission.Request) bool {
	isSlice := req.Resource.Group == lbv1alpha1.GroupVersion.Group && req.Resource.Resource == probeResource
	return isSlice && req.DryRun != nil && *req.DryRun
}

func answerProbe() admission.Response {
	return admission.Patched("", jsonpatch.NewOperation("add", "/spec/claim", probeAnswer))
}

// A webhookProbe finds out whether the API server's calls of the webhook succeed.
type webhookProbe struct {
	client client.Client
	// changed is called when lastResult has changed.
	changed func()
	result  atomic.Pointer[metav1.Condition]
	// configVersion is the last resourceVersion of the configuration that sawConfiguration has got, and reconfigured signals a new one.
	configVersion atomic.Value
	reconfigured  chan struct{}
}

func newWebhookProbe(c client.Client, changed func()) *webhookProbe {
	return &webhookProbe{client: c, changed: changed, reconfigured: make(chan struct{}, 1)}
}

// sawConfiguration starts the next probe at once if the webhook's configuration has changed. p may be nil.
func (p *webhookProbe) sawConfiguration(resourceVersion string) {
	if p == nil || p.configVersion.Swap(resourceVersion) == resourceVersion {
		return
	}
	select {
	case p.reconfigured <- struct{}{}:
	default:
	}
}

// webhookAnswers is the condition LabelledLate while no problem is known.
var webhookAnswers = metav1.Condition{Type: lbv1alpha1.ConditionLabelledLate, Status: metav1.ConditionFalse, Reason: lbv1alpha1.ReasonWebhook}

// lastResult returns the condition LabelledLate that follows from the last probe. p may be nil.
func (p *webhookProbe) lastResult() metav1.Condition {
	if p == nil || p.result.Load() == nil {
		return webhookAnswers
	}
	return *p.result.Load()
}

// run probes until ctx ends. It reports a problem only if two probes in a row have it: the API server needs a moment to apply a new
// configuration, and a single call can fail while a replica of the coordinator stops.
func (p *webhookProbe) run(ctx context.Context) error {
	previous := webhookAnswers
	for {
		now := p.probe(ctx)
		confirmed := now == webhookAnswers || now.Status == previous.Status
		if confirmed && now != p.lastResult() {
			p.result.Store(&now)
			p.changed()
		}
		previous = now
		wait := probePeriod
		reconfigured := p.reconfigured
		if now != webhookAnswers {
			wait = probeRetryPeriod
			reconfigured = nil // the second probe has to give the API server that moment
		}
		select {
		case <-ctx.Done():
			return nil
		case <-reconfigured:
		case <-time.After(wait):
		}
	}
}

// probe returns the condition LabelledLate that follows from one call of the webhook.
func (p *webhookProbe) probe(ctx context.Context) metav1.Condition {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	config, err := readWebhookConfiguration(ctx, p.client)
	if err != nil {
		return notProbed(err.Error())
	}
	if len(config.Webhooks) == 0 {
		return webhookAnswers // webhookCheck reports that
	}
	if !slices.ContainsFunc(config.Webhooks, func(w admissionregistrationv1.MutatingWebhook) bool { return w.Name == probeWebhookName }) {
		return notProbed(fmt.Sprintf("MutatingWebhookConfiguration %s is older than the coordinator, and lacks the webhook %s; to change that: %s",
			WebhookConfigurationName, probeWebhookName, webhookCommand))
	}
	answered, err := p.call(ctx)
	if err != nil {
		return notProbed(err.Error())
	}
	if !answered {
		return labelledLate("the API server's calls of the webhook fail or time out",
			"let the API server reach the webhook's port on the coordinator's Pods, through firewalls and NetworkPolicies")
	}
	return webhookAnswers
}

// call makes the API server call the webhook. It tries the namespace of each group, as nothing can be created in one that is being
// deleted. Without groups, there is nothing to check.
func (p *webhookProbe) call(ctx context.Context) (answered bool, err error) {
	var groups lbv1alpha1.WatchGroupList
	if err := p.client.List(ctx, &groups); err != nil {
		return false, fmt.Errorf("listing WatchGroups: %w", err)
	}
	for _, group := range groups.Items {
		slice := &lbv1alpha1.VirtualNodeSlice{
			ObjectMeta: metav1.ObjectMeta{Namespace: group.Namespace, Name: lbv1alpha1.MemberName(group.Name, probeMember)},
			Spec:       lbv1alpha1.VirtualNodeSliceSpec{WatchGroup: group.Name, Member: probeMember},
		}
		if err = p.client.Create(ctx, slice, client.DryRunAll); err == nil {
			return slice.Spec.Claim == probeAnswer, nil
		}
	}
	if err != nil {
		return false, fmt.Errorf("creating a VirtualNodeSlice in a dry run: %w", err)
	}
	return true, nil
}

// notProbed returns the condition for a probe that could not be sent.
func notProbed(why string) metav1.Condition {
	return metav1.Condition{
		Type: lbv1alpha1.ConditionLabelledLate, Status: metav1.ConditionUnknown, Reason: "WebhookNotProbed",
		Message: "it is not known whether calls of the webhook succeed: " + why,
	}
}
