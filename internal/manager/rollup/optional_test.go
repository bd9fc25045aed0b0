package rollup

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	clocktesting "k8s.io/utils/clock/testing"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
)

func fromYAML(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), object); err != nil {
		t.Fatal(err)
	}
	return object
}

// createUnconvertible creates an object that is stored in another version of its CRD, with a conversion webhook that fails.
func createUnconvertible(t *testing.T, c client.Client, resource string, object *unstructured.Unstructured) (mend func()) {
	t.Helper()
	webhook := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(webhook.Close)
	convert := func(conversion apiextensionsv1.CustomResourceConversion) {
		version := func(name string, storage bool) apiextensionsv1.CustomResourceDefinitionVersion {
			return apiextensionsv1.CustomResourceDefinitionVersion{Name: name, Served: true, Storage: storage,
				Subresources: &apiextensionsv1.CustomResourceSubresources{Status: &apiextensionsv1.CustomResourceSubresourceStatus{}},
				Schema: &apiextensionsv1.CustomResourceValidation{
					OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}}}
		}
		patch, err := json.Marshal([]map[string]any{
			{"op": "replace", "path": "/spec/conversion", "value": conversion},
			{"op": "replace", "path": "/spec/versions", "value": []any{version("v1beta1", false), version("v1", true)}},
		})
		if err == nil {
			crd := fromYAML(t, "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: "+resource+".autoscaling.x-k8s.io}}")
			err = c.Patch(context.Background(), crd, client.RawPatch(types.JSONPatchType, patch))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	plain := apiextensionsv1.CustomResourceConversion{Strategy: apiextensionsv1.NoneConverter}
	convert(plain)
	object.SetAPIVersion("autoscaling.x-k8s.io/v1")
	eventually(t, func() error { return c.Create(t.Context(), object) })
	convert(apiextensionsv1.CustomResourceConversion{Strategy: apiextensionsv1.WebhookConverter, Webhook: &apiextensionsv1.WebhookConversion{
		ConversionReviewVersions: []string{"v1"},
		ClientConfig: &apiextensionsv1.WebhookClientConfig{URL: &webhook.URL,
			CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: webhook.Certificate().Raw})},
	}})
	mend = sync.OnceFunc(func() { convert(plain) })
	t.Cleanup(mend) // otherwise the CRD cannot be deleted
	eventually(t, func() error {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(autoscalingv1beta1.GroupVersion.WithKind(object.GetKind() + "List"))
		err := c.List(t.Context(), list, client.Limit(10))
		return is(err != nil && strings.Contains(err.Error(), "conversion webhook"), "listing %s: %v", resource, err)
	})
	return mend
}

// forbidQuotas returns the client configuration of a user who may do all that the manager does, except with CapacityQuotas.
func forbidQuotas(t *testing.T, c client.Client) (as func(*rest.Config, *ctrl.Options), allow func()) {
	t.Helper()
	const user = "without-quotas"
	all := []string{rbacv1.VerbAll}
	role := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: user}, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{"", "apps", "batch", "policy", "storage.k8s.io", "resource.k8s.io", "events.k8s.io", fleetv1alpha1.GroupName},
			Resources: all, Verbs: all},
		{APIGroups: []string{"autoscaling.x-k8s.io"}, Resources: []string{"capacitybuffers", "capacitybuffers/status"}, Verbs: all},
	}}
	binding := &rbacv1.ClusterRoleBinding{ObjectMeta: role.ObjectMeta, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: user},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: user}}}
	create(t, c, role, binding)
	t.Cleanup(func() {
		if err := errors.Join(c.Delete(context.Background(), binding), c.Delete(context.Background(), role)); err != nil {
			t.Error(err)
		}
	})
	return func(config *rest.Config, _ *ctrl.Options) { config.Impersonate.UserName = user }, func() {
		role.Rules[1].Resources = all
		if err := c.Update(t.Context(), role); err != nil {
			t.Fatal(err)
		}
	}
}

// The CRDs are served, but a conversion webhook fails for one, and the manager may not list the other. It sends the rest of the demand and
// follows the feed, allows no launch, and counts their objects as soon as it can.
func TestTheManagerRunsWithoutKindsThatCannotBeListed(t *testing.T) {
	c := api(t)
	installAutoscalingCRDs(t)
	create(t, c, builders.CapacityRequest("default", "cr").Requests("cpu", "1").Obj(), podTemplate("web"),
		&autoscalingv1beta1.CapacityQuota{ObjectMeta: metav1.ObjectMeta{Name: "all"}, Spec: autoscalingv1beta1.CapacityQuotaSpec{
			Limits: autoscalingv1beta1.CapacityQuotaAmounts{Resources: builders.Resources("cpu", "100")}}})
	mend := createUnconvertible(t, c, "capacitybuffers",
		fromYAML(t, "{kind: CapacityBuffer, metadata: {namespace: default, name: web}, spec: {replicas: 4, podTemplateRef: {name: web}}}"))
	as, allow := forbidQuotas(t, c)
	autoscaler, conn := newFakeAutoscaler(t)
	clk := clocktesting.NewFakeClock(time.Now())
	startManagerAs(t, conn, testConfig(), as, func(o *Options) { o.Clock = clk })
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-1", "Launched")}})
	eventually(t, func() error {
		clk.Step(time.Second)
		return is(total(autoscaler.lastRollup()) == 1, "the roll-up is %v, want the request", autoscaler.lastRollup())
	})
	wantUpcoming(t, c, "m-1=Launched")
	autoscaler.awaitStop(t, "forbidden")

	mend()
	allow()
	eventually(t, func() error {
		clk.Step(time.Second)
		return is(autoscaler.headroom()["2"] == 4, "the roll-up is %v", autoscaler.lastRollup())
	})
	autoscaler.awaitQuotas(t, "all")
}

// Cluster Autoscaler's schema accepts quantities that Go cannot parse, or only in hours. Any user of a namespace may create such a buffer.
func TestAnObjectThatCannotBeDecodedDoesNotAffectOthers(t *testing.T) {
	c := api(t)
	installAutoscalingCRDs(t)
	buffer := func(name, cores string) client.Object {
		return fromYAML(t, fmt.Sprintf(`{apiVersion: autoscaling.x-k8s.io/v1beta1, kind: CapacityBuffer, metadata: {namespace: default, name: %s},
  spec: {podTemplateRef: {name: web}, limits: {cpu: %q}}}`, name, cores))
	}
	quota := func(name, cores string) client.Object {
		return fromYAML(t, fmt.Sprintf(`{apiVersion: autoscaling.x-k8s.io/v1beta1, kind: CapacityQuota, metadata: {name: %s},
  spec: {selector: {matchLabels: {team: a}}, limits: {resources: {cpu: %q}}}}`, name, cores))
	}
	invalid := map[client.Object]string{buffer("invalid", "1e1.5"): `spec.limits["cpu"]: "1e1.5"`, quota("invalid", "1e1.5"): `spec.limits.resources["cpu"]: "1e1.5"`}
	create(t, c, podTemplate("web"), buffer("valid", "8"), buffer("tiny", "1e-999999999"), quota("valid", "100"))
	create(t, c, slices.Collect(maps.Keys(invalid))...)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	eventually(t, func() error { return is(autoscaler.rollupCount() > 0, "no roll-up yet") })
	quotas := autoscaler.lastRollup().GetQuotas()
	if autoscaler.headroom()["2"] != 4 || len(quotas) != 2 || quotas[1].Limits["cpu"] != "100" {
		t.Fatalf("the roll-up is %v, want the valid buffer and both quotas", autoscaler.lastRollup())
	}
	if !stopsLaunches(quotas[0], "invalid is invalid") || len(quotas[0].Requirements) != 1 {
		t.Errorf("the invalid quota is sent as %v, want it to stop the launches that it selects", quotas[0])
	}
	for object, want := range invalid {
		eventually(t, func() error {
			err := c.Get(t.Context(), client.ObjectKeyFromObject(object), object)
			status := fmt.Sprint(object.(*unstructured.Unstructured).Object["status"])
			return is(strings.Contains(status, want), "the status is %s (%v), want %s in it", status, err, want)
		})
	}
}
