package watchgroup

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// A fakeWebhook records the names of the objects that it gets, and fails each call.
type fakeWebhook struct {
	to    admissionregistrationv1.WebhookClientConfig
	mu    sync.Mutex
	names []string
}

// startFakeWebhook starts a webhook whose calls fail at once, or hang until the API server gives up.
func startFakeWebhook(t *testing.T, hangs bool) *fakeWebhook {
	f := &fakeWebhook{}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if err := json.NewDecoder(r.Body).Decode(&review); err == nil {
			f.mu.Lock()
			f.names = append(f.names, review.Request.Name)
			f.mu.Unlock()
		}
		if hangs {
			<-r.Context().Done()
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(server.Close)
	f.to = admissionregistrationv1.WebhookClientConfig{
		URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
	}
	return f
}

func (f *fakeWebhook) got(name string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Contains(f.names, name)
}

// labelledLateIs waits until the condition LabelledLate has a status, and a message with this text.
func (e *everything) labelledLateIs(status metav1.ConditionStatus, text string) {
	e.t.Helper()
	eventually(e.t, fmt.Sprintf("LabelledLate is %s: %s", status, text), func() string {
		c := meta.FindStatusCondition(e.status().Conditions, lbv1alpha1.ConditionLabelledLate)
		if c == nil || c.Status != status || !strings.Contains(c.Message, text) {
			return fmt.Sprint(c)
		}
		return ""
	})
}

func (e *everything) editWebhooks(change func(*admissionregistrationv1.MutatingWebhookConfiguration)) {
	e.t.Helper()
	config := &admissionregistrationv1.MutatingWebhookConfiguration{}
	if err := e.c.Get(e.t.Context(), client.ObjectKey{Name: WebhookConfigurationName}, config); err != nil {
		e.t.Fatal(err)
	}
	change(config)
	if err := e.c.Update(e.t.Context(), config); err != nil {
		e.t.Fatal(err)
	}
}

// If calls of the webhook hang, as behind a firewall, a member still creates its children, and the group's condition says why they are
// labelled late.
func TestAWebhookThatHangsIsReportedAndStopsNoMember(t *testing.T) {
	e := deploy(t, all, func(s *lbv1alpha1.WatchGroupSpec) {
		setOptIn(s, lbv1alpha1.OptInAll, lbv1alpha1.OptInOwned)
		s.Lease = lbv1alpha1.LeaseParameters{}
	})
	e.addMember()
	parent := e.create(e.object(parentKind, "parent", nil))
	hanging := startFakeWebhook(t, true)
	var working []admissionregistrationv1.MutatingWebhook
	e.editWebhooks(func(config *admissionregistrationv1.MutatingWebhookConfiguration) {
		working = config.Webhooks
		to := hanging.to
		to.CABundle = slices.Concat(to.CABundle, working[0].ClientConfig.CABundle) // the coordinator's certificate stays trusted
		generated, err := WebhookConfiguration([]lbv1alpha1.WatchGroup{*e.group}, to)
		if err != nil {
			t.Fatal(err)
		}
		config.Webhooks = generated.Webhooks
	})
	e.labelledLateIs(metav1.ConditionTrue, "calls of the webhook fail")

	config := *apiServer
	config.Timeout = lbv1alpha1.DefaultRequestTimeout
	member, err := client.New(&config, client.Options{Mapper: e.c.RESTMapper()})
	if err != nil {
		t.Fatal(err)
	}
	child := e.object(childKind, "child", nil, parent)
	if err := member.Create(t.Context(), child); err != nil || !hanging.got("child") {
		t.Fatalf("create within a member's requestTimeout: %v; the webhook was called: %t", err, hanging.got("child"))
	}
	e.labelled(child)

	e.editWebhooks(func(config *admissionregistrationv1.MutatingWebhookConfiguration) { config.Webhooks = working[:1] })
	e.labelledLateIs(metav1.ConditionUnknown, webhookCommand)
	e.editWebhooks(func(config *admissionregistrationv1.MutatingWebhookConfiguration) { config.Webhooks = working })
	e.labelledLateIs(metav1.ConditionFalse, "")

	before := e.group.DeepCopy()
	setOptIn(&e.group.Spec, lbv1alpha1.OptInAll)
	if err := e.c.Patch(t.Context(), e.group, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	e.labelledLateIs(metav1.ConditionTrue, "children.example.com by an earlier spec")
}

func TestTwoCallsOfTheWebhookFitIntoTheShortestRequestTimeout(t *testing.T) {
	for requestTimeout, want := range map[time.Duration]int32{2500 * time.Millisecond: 1, 4 * time.Second: 1, 5 * time.Second: 2} {
		groups := make([]lbv1alpha1.WatchGroup, 2)
		for i := range groups {
			groups[i].Name = fmt.Sprint("group-", i)
			groups[i].Spec.Resources = []lbv1alpha1.Resource{{Resource: "pods"}}
		}
		groups[1].Spec.Lease.RequestTimeout = &metav1.Duration{Duration: requestTimeout}
		config, err := WebhookConfiguration(groups, admissionregistrationv1.WebhookClientConfig{})
		if err != nil {
			t.Fatal(err)
		}
		if got := *config.Webhooks[0].TimeoutSeconds; got != want {
			t.Errorf("requestTimeout %s: timeout of %d s, want %d", requestTimeout, got, want)
		}
	}
}

func TestTheWebhookGetsOnlyObjectsThatMayTakePart(t *testing.T) {
	c, ns := api(t)
	_, otherNamespace := api(t)
	e := &everything{t: t, c: c, namespace: ns}
	outside := &everything{t: t, c: c, namespace: otherNamespace}
	group := lbv1alpha1.WatchGroup{Spec: lbv1alpha1.WatchGroupSpec{Namespaces: []string{ns}, Resources: []lbv1alpha1.Resource{
		{Group: "example.com", Resource: "realms"},
		{Group: "example.com", Resource: "parents", OptIn: lbv1alpha1.OptInAnnotated},
		{Group: "example.com", Resource: "children", OptIn: lbv1alpha1.OptInOwned},
	}}}
	hook := startFakeWebhook(t, false)
	config, err := WebhookConfiguration([]lbv1alpha1.WatchGroup{group}, hook.to)
	if err != nil {
		t.Fatal(err)
	}
	config.Webhooks[0].TimeoutSeconds = ptr.To[int32](30) // for a slow machine
	install(t, c, config)
	isSent := func(o *unstructured.Unstructured) bool {
		if err := c.Create(t.Context(), o, client.DryRunAll); err != nil {
			t.Fatal(err)
		}
		return hook.got(o.GetName())
	}
	eventually(t, "the webhook is called", func() string {
		if !isSent(e.object(parentKind, "first", optIn)) {
			return "not yet"
		}
		return ""
	})
	parent := e.create(e.object(parentKind, "parent", optIn))
	configMap := e.create(e.object(corev1.SchemeGroupVersion.WithKind("ConfigMap"), "owner", nil))
	notControlled := e.object(childKind, "not-controlled", nil)
	notControlled.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "example.com/v1", Kind: "Parent", Name: "parent", UID: parent.GetUID()}})
	copied := e.object(childKind, "copied-labels", nil)
	copied.SetLabels(map[string]string{sharding.LabelVirtualNode: "5"})
	realm := e.object(realmKind, "cluster-scoped", nil)
	realm.SetNamespace("")
	for o, want := range map[*unstructured.Unstructured]bool{
		e.object(childKind, "owned", nil, parent):                                            true,
		e.object(parentKind, "owned-and-not-annotated", nil, parent):                         true,
		e.object(parentKind, "hash-key", map[string]string{sharding.AnnotationHashKey: "k"}): true,
		copied: true,
		realm:  true,
		e.object(childKind, "without-owner", optIn):                        false,
		e.object(childKind, "owner-of-another-api-group", nil, configMap):  false,
		e.object(parentKind, "not-annotated", map[string]string{"a": "b"}): false,
		outside.object(parentKind, "in-another-namespace", optIn):          false,
		notControlled: false,
	} {
		if got := isSent(o); got != want {
			t.Errorf("%s is sent to the webhook: %t, want %t", o.GetName(), got, want)
		}
	}
}
