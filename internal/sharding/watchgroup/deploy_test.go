package watchgroup

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/webhook"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// coordinatorUser is the coordinator's user in the manifests.
const coordinatorUser = "system:serviceaccount:fleet-system:drover-coordinator"

var (
	parentKind = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Parent"}
	childKind  = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Child"}
)

// everything runs a coordinator as the chart installs it: with the permissions of its ServiceAccount, the webhook and
// the policies.
type everything struct {
	*process
	t         *testing.T
	c         client.Client
	namespace string
	group     *lbv1alpha1.WatchGroup
}

// family creates a group of parents and children that opt in.
func family(s *lbv1alpha1.WatchGroupSpec) {
	s.Resources = []lbv1alpha1.Resource{{Group: "example.com", Resource: "parents"}, {Group: "example.com", Resource: "children"}}
	setOptIn(s, lbv1alpha1.OptInAnnotated)
}

func setOptIn(s *lbv1alpha1.WatchGroupSpec, policies ...lbv1alpha1.OptInPolicy) {
	for i := range s.Resources {
		s.Resources[i].OptIn = policies[min(i, len(policies)-1)]
	}
}

// manifest reads the objects of a file below manifests.
func manifest(t *testing.T, file string) []*unstructured.Unstructured {
	t.Helper()
	f, err := os.Open(filepath.Join("..", "..", "..", "manifests", file))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var list []*unstructured.Unstructured
	for d := yaml.NewYAMLOrJSONDecoder(f, 4096); ; {
		u := &unstructured.Unstructured{}
		if err := d.Decode(u); err != nil {
			return list
		}
		if len(u.Object) > 0 {
			list = append(list, u)
		}
	}
}

// install creates objects, and deletes them after the test.
func install(t *testing.T, c client.Client, objects ...client.Object) {
	t.Helper()
	for _, o := range objects {
		if err := c.Create(t.Context(), o); err != nil && !apierrors.IsAlreadyExists(err) {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := client.IgnoreNotFound(c.Delete(context.Background(), o)); err != nil {
				t.Error(err)
			}
		})
	}
}

// rights gives the coordinator the roles of the manifests, and a role for the test's kinds, as an administrator would
// add.
func rights(t *testing.T, c client.Client) {
	t.Helper()
	grant(t, c, "test-family", rbacv1.PolicyRule{APIGroups: []string{"example.com"}, Resources: []string{"parents", "children"},
		Verbs: []string{"get", "list", "watch", "patch"}})
	for _, u := range manifest(t, "chart/coordinator/role.yaml") {
		if u.GetKind() == "ClusterRole" {
			install(t, c, u)
			bind(t, c, u.GetName())
		}
	}
}

// grant gives the coordinator a permission.
func grant(t *testing.T, c client.Client, name string, rule rbacv1.PolicyRule) {
	t.Helper()
	install(t, c, &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: name}, Rules: []rbacv1.PolicyRule{rule}})
	bind(t, c, name)
}

func bind(t *testing.T, c client.Client, role string) {
	t.Helper()
	install(t, c, &rbacv1.ClusterRoleBinding{ObjectMeta: metav1.ObjectMeta{Name: "test-" + role},
		Subjects: []rbacv1.Subject{{Kind: "User", APIGroup: rbacv1.GroupName, Name: coordinatorUser}},
		RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role}})
}

// policies installs the admission policies. After the test, it waits until the API server does not apply them any more.
func policies(t *testing.T, c client.Client) {
	t.Helper()
	e := &everything{t: t, c: c, namespace: metav1.NamespaceDefault}
	t.Cleanup(func() {
		eventually(t, "the API server has forgotten the policies", func() string {
			if got, err := e.bring(context.Background()); got != (labels{"5", "5"}) {
				return fmt.Sprintf("an object keeps %v (%v)", got, err)
			}
			return ""
		})
	})
	for _, u := range append(manifest(t, "chart/coordinator/mutating_policy.yaml"), manifest(t, "chart/coordinator/policy.yaml")...) {
		install(t, c, u)
	}
}

// bring creates an object with labels in a dry run, and returns the labels that remain.
func (e *everything) bring(ctx context.Context) (labels, error) {
	o := e.object(parentKind, "brings-labels", nil)
	o.SetLabels(map[string]string{sharding.LabelVirtualNode: "5", sharding.LabelBucket: "5"})
	err := e.c.Create(ctx, o, client.DryRunAll)
	return read(o), err
}

// asCoordinator returns a configuration with the coordinator's user.
func asCoordinator() *rest.Config {
	config := rest.CopyConfig(apiServer)
	config.Impersonate = rest.ImpersonationConfig{UserName: coordinatorUser, Groups: []string{"system:authenticated"}}
	return config
}

// deploy installs the policies, and starts the coordinator. It registers the webhook as an administrator would, as it needs a longer timeout.
func deploy(t *testing.T, o Options, change func(*lbv1alpha1.WatchGroupSpec)) *everything {
	t.Helper()
	c, ns := api(t)
	rights(t, c)
	serving := newServing(t)
	policies(t, c)
	e := &everything{t: t, c: c, namespace: ns}
	e.group = newGroup(t, c, ns, func(s *lbv1alpha1.WatchGroupSpec) {
		family(s)
		if change != nil {
			change(s)
		}
	})
	config, err := WebhookConfiguration([]lbv1alpha1.WatchGroup{*e.group}, onLoopback(serving))
	if err != nil {
		t.Fatal(err)
	}
	// With a shorter timeout, the object could be created without labels on a slow machine.
	for i := range config.Webhooks {
		config.Webhooks[i].TimeoutSeconds = ptr.To[int32](30)
	}
	install(t, c, config)
	e.serve(serving, o)
	return e
}

// newServing returns a certificate and a port for the webhook.
func newServing(t *testing.T) *envtest.WebhookInstallOptions {
	t.Helper()
	serving := &envtest.WebhookInstallOptions{}
	if err := serving.PrepWithoutInstalling(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = serving.Cleanup() })
	return serving
}

func onLoopback(serving *envtest.WebhookInstallOptions) admissionregistrationv1.WebhookClientConfig {
	return admissionregistrationv1.WebhookClientConfig{
		URL:      ptr.To(fmt.Sprintf("https://%s:%d%s", serving.LocalServingHost, serving.LocalServingPort, WebhookPath)),
		CABundle: serving.LocalServingCAData,
	}
}

// serve starts the coordinator with its ServiceAccount's permissions.
func (e *everything) serve(serving *envtest.WebhookInstallOptions, o Options) {
	e.t.Helper()
	o.WebhookCertFile = filepath.Join(serving.LocalServingCertDir, "tls.crt")
	e.process = start(e.t, asCoordinator(), o, func(m *ctrl.Options) {
		m.WebhookServer = webhook.NewServer(webhook.Options{Host: serving.LocalServingHost, Port: serving.LocalServingPort,
			CertDir: serving.LocalServingCertDir})
	})
}

// guarded adds a member, and waits until the API server applies the webhook and the policies to the group's resources.
func (e *everything) guarded() *everything {
	e.t.Helper()
	e.addMember()
	eventually(e.t, "the webhook labels", func() string {
		o := e.object(parentKind, "probe-", nil)
		o.SetGenerateName("probe-")
		o.SetName("")
		o.SetAnnotations(map[string]string{sharding.AnnotationHashKey: "probe"})
		if err := e.c.Create(e.t.Context(), o, client.DryRunAll); err != nil {
			return err.Error()
		}
		if (read(o) == labels{}) {
			return "not yet"
		}
		return ""
	})
	probe := e.create(e.object(parentKind, "policy-probe", optIn))
	eventually(e.t, "the policy refuses", func() string {
		if err := e.relabel(probe, another(probe).virtualNode, client.DryRunAll); !apierrors.IsForbidden(err) {
			return fmt.Sprintf("not yet: %v", err)
		}
		return ""
	})
	eventually(e.t, "labels that an update leaves out stay", func() string {
		o := probe.DeepCopy()
		o.SetLabels(nil)
		if err := e.c.Update(e.t.Context(), o, client.DryRunAll); err != nil || read(o) != read(probe) {
			return fmt.Sprintf("not yet: %v", err)
		}
		return ""
	})
	eventually(e.t, "the webhook may read owners", func() string {
		o := e.object(childKind, "probe", nil, probe)
		if err := e.c.Create(e.t.Context(), o, client.DryRunAll); err != nil || read(o) == (labels{}) {
			return fmt.Sprintf("not yet: %v", err)
		}
		return ""
	})
	if err := e.c.Delete(e.t.Context(), probe); err != nil {
		e.t.Fatal(err)
	}
	return e
}

var optIn = map[string]string{sharding.AnnotationLoadBalanced: "true"}

func (e *everything) object(kind schema.GroupVersionKind, name string, annotations map[string]string, owner ...client.Object) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	o.SetGroupVersionKind(kind)
	o.SetNamespace(e.namespace)
	o.SetName(name)
	o.SetAnnotations(annotations)
	for _, owner := range owner {
		o.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(owner, owner.GetObjectKind().GroupVersionKind())})
	}
	return o
}

func (e *everything) create(o *unstructured.Unstructured) *unstructured.Unstructured {
	e.t.Helper()
	if err := e.c.Create(e.t.Context(), o); err != nil {
		e.t.Fatal(err)
	}
	return o
}

// relabel edits the label by hand; "" removes it.
func (e *everything) relabel(o *unstructured.Unstructured, vn string, opts ...client.PatchOption) error {
	value, _ := json.Marshal(vn)
	if vn == "" {
		value = []byte("null")
	}
	patch := fmt.Sprintf(`{"metadata":{"labels":{%q:%s}}}`, sharding.LabelVirtualNode, value)
	return e.c.Patch(e.t.Context(), o.DeepCopy(), client.RawPatch("application/merge-patch+json", []byte(patch)), opts...)
}

// another returns valid labels that o does not have. The labels of o depend on the random name of the test's namespace.
func another(o client.Object) labels {
	b := sharding.BucketsFor(100, sharding.DefaultMaxBuckets)
	if carried := labelsOf(b, 98); read(o).virtualNode != carried.virtualNode {
		return carried
	}
	return labelsOf(b, 99)
}

func (e *everything) get(o *unstructured.Unstructured) *unstructured.Unstructured {
	e.t.Helper()
	if err := e.c.Get(e.t.Context(), client.ObjectKeyFromObject(o), o); err != nil {
		e.t.Fatal(err)
	}
	return o
}

// key returns the hash key of an object without annotations and owner.
func (e *everything) key(kind schema.GroupVersionKind, name string) string {
	return sharding.ObjectRef{Group: kind.Group, Kind: kind.Kind, Namespace: e.namespace, Name: name}.Key()
}

func (e *everything) wantLabels(o *unstructured.Unstructured, hashKey string) {
	e.t.Helper()
	b := sharding.BucketsFor(100, sharding.DefaultMaxBuckets)
	if got, want := read(o), labelsOf(b, sharding.VirtualNodeOf(hashKey, 100)); got != want {
		e.t.Errorf("%s %s carries %v, want %v", o.GetKind(), o.GetName(), got, want)
	}
}

var all = Options{Coordinate: true, Backfill: true, Webhook: true}
