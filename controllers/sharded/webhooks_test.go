package sharded_test

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/yaml"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// serveWebhook starts a server on the loopback interface, and returns how the API server calls it.
func serveWebhook(t *testing.T, handle http.HandlerFunc) admissionregistrationv1.WebhookClientConfig {
	server := httptest.NewTLSServer(handle)
	t.Cleanup(server.Close)
	return admissionregistrationv1.WebhookClientConfig{
		URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
	}
}

func TestAWriteThatTimesOutNamesTheSettings(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), func(s *lbv1alpha1.WatchGroupSpec) { s.Lease.RequestTimeout = &metav1.Duration{Duration: time.Second} })
	w.build = buildNothing
	a := w.join("a", nil)
	w.shared(a)
	slow := &admissionregistrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: w.Namespace},
		Webhooks: []admissionregistrationv1.ValidatingWebhook{{
			Name: "slow.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: ptr.To(admissionregistrationv1.SideEffectClassNone),
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: w.Namespace}},
			Rules: []admissionregistrationv1.RuleWithOperations{{
				Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
				Rule:       admissionregistrationv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"secrets"}},
			}},
			ClientConfig: serveWebhook(t, func(_ http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				<-r.Context().Done()
			}),
		}},
	}
	w.must(w.Client.Create(t.Context(), slow))
	t.Cleanup(func() { w.must(w.Client.Delete(context.Background(), slow)) })
	for name, ctx := range map[string]context.Context{"checked": t.Context(), "unguarded": sharded.Unguarded(t.Context())} {
		var err error
		eventually(t, "the webhook is called", func() error {
			if err = a.mgr.GetClient().Create(ctx, &corev1.Secret{ObjectMeta: w.metaOf("p0")}, client.DryRunAll); err == nil {
				return errors.New("not yet")
			}
			return nil
		})
		for _, want := range []string{"requestTimeout (1s)", "leaseDuration (10m0s)", w.Namespace + "/" + members.Name} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s write: %v: does not have %q", name, err, want)
			}
		}
	}
}

const appsCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: apps.shop.example.com}
spec:
  group: shop.example.com
  scope: Namespaced
  names: {kind: App, plural: apps}
  versions:
  - {name: v1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
  - {name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
`

// convert answers a ConversionReview for versions that have the same fields.
func convert(w http.ResponseWriter, r *http.Request) {
	var review struct {
		Request struct {
			UID, DesiredAPIVersion string
			Objects                []map[string]any
		}
	}
	_ = json.NewDecoder(r.Body).Decode(&review) // the API server refuses the answer then
	for _, obj := range review.Request.Objects {
		obj["apiVersion"] = review.Request.DesiredAPIVersion
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{"apiVersion": "apiextensions.k8s.io/v1", "kind": "ConversionReview", "response": map[string]any{
		"uid": review.Request.UID, "result": metav1.Status{Status: metav1.StatusSuccess}, "convertedObjects": review.Request.Objects,
	}})
}

// grantAllInFirstSlice does what the coordinator does for a member that returns after an outage: the first slice of the new session has
// the Virtual Nodes of the old one.
func (w *world) grantAllInFirstSlice(member string) {
	key := client.ObjectKey{Namespace: w.Namespace, Name: lbv1alpha1.MemberName(members.Name, member)}
	eventually(w.T, "the member has its Lease", func() error { return w.Client.Get(w.T.Context(), key, &coordinationv1.Lease{}) })
	all := sharding.Span(0, members.VirtualNodes)
	slice := sharding.Slice{Member: member, Session: w.Holder(member), Epoch: 1, Owned: all, Grants: []sharding.Grant{{Epoch: 1, VNs: all}}}
	w.must(w.Client.Create(w.T.Context(), &lbv1alpha1.VirtualNodeSlice{ObjectMeta: w.named(key.Name), Spec: wire.SliceSpec(members.Name, slice)}))
}

// After an outage, no member has its objects, and the API server needs a member to convert them. The webhook's Service waits for
// Group.Ready, so that must not wait for the list.
func TestAnOperatorThatServesItsConversionWebhookRecovers(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), func(s *lbv1alpha1.WatchGroupSpec) {
		s.Resources = []lbv1alpha1.Resource{{Group: "shop.example.com", Resource: "apps"}}
	})
	crd := &unstructured.Unstructured{}
	w.must(yaml.Unmarshal([]byte(appsCRD), crd))
	eventually(t, "the CRD is created", func() error { return w.Client.Create(t.Context(), crd) }) // an earlier run may still be deleting it
	app := &unstructured.Unstructured{}
	app.SetAPIVersion("shop.example.com/v1")
	app.SetKind("App")
	like := app.DeepCopy()
	app.SetNamespace(w.Namespace)
	app.SetName("shop")
	app.SetLabels(labelsOf(0))
	eventually(t, "the App is created", func() error { return w.Client.Create(t.Context(), app) })

	var member atomic.Pointer[sharded.Group]
	service := serveWebhook(t, func(w http.ResponseWriter, r *http.Request) {
		hasEnded := t.Context().Err() != nil // the clean-up needs the webhook, too
		if g := member.Load(); !hasEnded && (g == nil || g.Ready(nil) != nil) {
			http.Error(w, "no endpoints", http.StatusServiceUnavailable)
			return
		}
		convert(w, r)
	})
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"conversion": map[string]any{
		"strategy": "Webhook", "webhook": map[string]any{"conversionReviewVersions": []string{"v1"}, "clientConfig": service},
	}}})
	w.must(err)
	w.must(w.Client.Patch(t.Context(), crd, client.RawPatch(types.MergePatchType, patch)))
	t.Cleanup(func() {
		w.must(w.Client.Delete(context.Background(), app))
		w.must(w.Client.Delete(context.Background(), crd))
	})
	eventually(t, "the webhook is needed", func() error {
		if w.Client.Get(t.Context(), client.ObjectKeyFromObject(app), like.DeepCopy()) == nil {
			return errors.New("not yet")
		}
		return nil
	})

	var calls journal
	w.build = func(p *participant) error {
		return sharded.ControllerManagedBy(p.mgr).For(like).Complete(reconcile.Func(func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
			calls.add(req.Name)
			return reconcile.Result{}, nil
		}))
	}
	w.Stop()
	a := w.join("converter", nil)
	member.Store(a.group)
	w.grantAllInFirstSlice(a.name)
	calls.await(t, "shop")
	eventually(t, "the member is ready", func() error { return a.group.Serves() })
}
