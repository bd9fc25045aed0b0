package watchgroup

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	applyregistrationv1 "k8s.io/client-go/applyconfigurations/admissionregistration/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

var (
	coordinatorAccount = types.NamespacedName{Namespace: "fleet-system", Name: "drover-coordinator"}
	coordinatorService = admissionregistrationv1.WebhookClientConfig{Service: &admissionregistrationv1.ServiceReference{
		Namespace: "fleet-system", Name: "drover-coordinator", Path: new(WebhookPath), Port: new(int32(443)),
	}}
)

// registering has a group, and what a coordinator needs to register its webhook, except for the right.
type registering struct {
	*everything
	serving      *envtest.WebhookInstallOptions
	registration Registration
}

func newRegistering(t *testing.T) *registering {
	t.Helper()
	c, ns := api(t)
	rights(t, c)
	policies(t, c)
	t.Cleanup(func() {
		config := &admissionregistrationv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: WebhookConfigurationName}}
		if err := client.IgnoreNotFound(c.Delete(context.Background(), config)); err != nil {
			t.Error(err)
		}
	})
	r := &registering{everything: &everything{t: t, c: c, namespace: ns, group: newGroup(t, c, ns, family)}, serving: newServing(t)}
	r.registration = Registration{To: onLoopback(r.serving), CAFile: filepath.Join(t.TempDir(), "ca.crt"), Account: coordinatorAccount}
	r.writeAuthority(r.serving.LocalServingCAData)
	return r
}

func (r *registering) writeAuthority(bundle []byte) {
	r.t.Helper()
	if err := os.WriteFile(r.registration.CAFile, bundle, 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r *registering) install(file string) {
	r.t.Helper()
	for _, u := range manifest(r.t, "chart/coordinator-webhook/"+file) {
		install(r.t, r.c, u)
	}
}

func (r *registering) start() {
	r.t.Helper()
	o := all
	o.Register = &r.registration
	r.serve(r.serving, o)
}

// registered waits for a configuration that fits, and returns it.
func (r *registering) registered(what string, fits func([]admissionregistrationv1.MutatingWebhook) bool,
) (config *admissionregistrationv1.MutatingWebhookConfiguration) {
	r.t.Helper()
	eventually(r.t, what, func() string {
		var err error
		if config, err = readWebhookConfiguration(r.t.Context(), r.c); err != nil || !fits(config.Webhooks) {
			return fmt.Sprint(config, err)
		}
		return ""
	})
	return config
}

// hasResources waits until the webhook is registered for exactly these resources.
func (r *registering) hasResources(want string) *admissionregistrationv1.MutatingWebhookConfiguration {
	r.t.Helper()
	return r.registered("the resources are "+want, func(hooks []admissionregistrationv1.MutatingWebhook) bool {
		var got []string
		for _, hook := range hooks {
			for _, rule := range hook.Rules {
				got = append(got, rule.Resources...)
			}
		}
		return strings.Join(got, " ") == want
	})
}

func TestTheCoordinatorRegistersItsWebhookAndKeepsItCurrent(t *testing.T) {
	r := newRegistering(t)
	r.start()
	r.labelledLateIs(metav1.ConditionTrue, `cannot patch resource "mutatingwebhookconfigurations"`)
	r.install("rights.yaml")
	r.labelledLateIs(metav1.ConditionFalse, "")
	r.addMember()
	r.webhookLabels(true)

	other := r.otherGroup("other", lbv1alpha1.Resource{Group: "example.com", Resource: "realms"})
	config := r.hasResources("children parents realms virtualnodeslices")
	if err := r.c.Delete(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	r.hasResources("children parents realms virtualnodeslices")

	renewed := append(bytes.Clone(apiServer.CAData), r.serving.LocalServingCAData...)
	r.writeAuthority(renewed)
	r.registered("the new authority", func(hooks []admissionregistrationv1.MutatingWebhook) bool {
		return bytes.Equal(hooks[0].ClientConfig.CABundle, renewed) && bytes.Equal(hooks[1].ClientConfig.CABundle, renewed)
	})

	r.stopMember()
	for _, group := range []*lbv1alpha1.WatchGroup{r.group, other.group} {
		if err := r.c.Delete(t.Context(), group); err != nil {
			t.Fatal(err)
		}
	}
	r.hasResources("")
}

// The right to create a WatchGroup must not be enough to have other objects labelled.
func TestTheWebhookGetsOnlyResourcesThatTheCoordinatorMayPatch(t *testing.T) {
	r := newRegistering(t)
	before := r.group.DeepCopy()
	r.group.Spec.Resources = append(r.group.Spec.Resources, lbv1alpha1.Resource{Resource: "secrets"})
	if err := r.c.Patch(t.Context(), r.group, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	r.install("rights.yaml")
	r.addMember()
	r.start()
	r.webhookLabels(true)
	r.unlabelled(r.create(r.object(corev1.SchemeGroupVersion.WithKind("Secret"), "secret", nil)))
}

// The configuration is that of an installation in which an administrator has registered the webhook.
func TestTheCoordinatorTakesOverAConfigurationAndKeepsWhatOthersSet(t *testing.T) {
	const injected = "cert-manager.io/inject-ca-from"
	for name, test := range map[string]struct {
		annotations map[string]string
		noFile      bool
		keepsBundle bool
	}{
		"an authority in the file":          {},
		"an authority from cert-manager":    {annotations: map[string]string{injected: "fleet-system/drover-coordinator"}, keepsBundle: true},
		"a Secret that lacks the authority": {noFile: true, keepsBundle: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRegistering(t)
			r.install("rights.yaml")
			r.install("policy.yaml")
			r.registration.To = coordinatorService
			if test.noFile {
				r.registration.CAFile += ".missing"
			}
			to := coordinatorService
			to.CABundle = apiServer.CAData
			earlier := r.group.DeepCopy()
			earlier.Spec.Resources = earlier.Spec.Resources[:1]
			applied, err := WebhookConfiguration([]lbv1alpha1.WatchGroup{*earlier}, to)
			if err != nil {
				t.Fatal(err)
			}
			applied.Annotations = test.annotations
			applied.Webhooks[0].NamespaceSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"sharded": "true"}}
			install(t, r.c, applied)
			r.start()

			config := r.hasResources("children parents virtualnodeslices")
			want := r.serving.LocalServingCAData
			if test.keepsBundle {
				want = apiServer.CAData
			}
			if hook := config.Webhooks[0]; !bytes.Equal(hook.ClientConfig.CABundle, want) || len(hook.NamespaceSelector.MatchLabels) != 1 {
				t.Errorf("the webhook is %v", hook)
			}
			if err := r.c.Delete(t.Context(), r.group); err != nil {
				t.Fatal(err)
			}
			r.hasResources("")
		})
	}
}

// readOnly fails the test at a patch.
type readOnly struct {
	client.Client
	t *testing.T
}

func (c readOnly) Patch(_ context.Context, o client.Object, patch client.Patch, _ ...client.PatchOption) error {
	data, err := patch.Data(o)
	c.t.Errorf("it writes %s", data)
	return err
}

func TestACurrentConfigurationIsNotWritten(t *testing.T) {
	r := newRegistering(t)
	r.install("rights.yaml")
	r.registration.To = coordinatorService
	r.start()
	r.hasResources("children parents virtualnodeslices")
	again := &registrar{Registration: r.registration, client: readOnly{Client: r.c, t: t}}
	if err := again.register(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestThePolicyLimitsWhatTheCoordinatorRegisters(t *testing.T) {
	r := newRegistering(t)
	r.install("rights.yaml")
	r.install("policy.yaml")
	r.registration.To = coordinatorService
	r.start()
	config := r.hasResources("children parents virtualnodeslices")
	r.stop()
	coordinator := compromised(t)
	type hook = admissionregistrationv1.MutatingWebhook
	write := func(change func(*hook)) error {
		changed := config.DeepCopy()
		change(&changed.Webhooks[0])
		return coordinator.Patch(t.Context(), changed, client.MergeFrom(config), client.DryRunAll)
	}
	for what, change := range map[string]func(*hook){
		"a URL":              func(w *hook) { w.ClientConfig = onLoopback(r.serving) },
		"another Service":    func(w *hook) { w.ClientConfig.Service.Name = "another" },
		"another namespace":  func(w *hook) { w.ClientConfig.Service.Namespace = "another" },
		"updates":            func(w *hook) { w.Rules[0].Operations = append(w.Rules[0].Operations, admissionregistrationv1.Update) },
		"a subresource":      func(w *hook) { w.Rules[0].Resources = []string{"parents/status"} },
		"no check of rights": func(w *hook) { w.MatchConditions = w.MatchConditions[:1] },
		"a wider check":      func(w *hook) { w.MatchConditions[1].Expression += " || true" },
		"failures":           func(w *hook) { w.FailurePolicy = new(admissionregistrationv1.Fail) },
		"a long wait":        func(w *hook) { w.TimeoutSeconds = new(int32(30)) },
	} {
		eventually(t, "the policy refuses "+what, func() string {
			if err := write(change); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "drover-coordinator-webhook") {
				return fmt.Sprint("got ", err)
			}
			return ""
		})
	}
	if err := write(func(w *hook) { w.Rules[0].Resources = []string{"parents"} }); err != nil {
		t.Errorf("a change of the resources ended with %v", err)
	}
	another := applyregistrationv1.MutatingWebhookConfiguration("another")
	if err := coordinator.Apply(t.Context(), another, client.FieldOwner("test"), client.DryRunAll); !apierrors.IsForbidden(err) {
		t.Errorf("applying another configuration ended with %v", err)
	}
}
