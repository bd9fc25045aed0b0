package optionalapi

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/connrotation"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/polling"
)

var poller = polling.Poller{Interval: 20 * time.Millisecond, Timeout: 3 * time.Minute}

func TestInformer(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	log.SetLogger(logr.Discard())
	cp, err := controlplane.Start(t.Context(), controlplane.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cp.Stop(); err != nil {
			t.Error(err)
		}
	})

	for i, test := range []struct {
		name string
		run  func(*fixture)
	}{
		{"follows an API that is installed, removed and installed again", func(f *fixture) {
			f.allow("list", "watch")
			f.start(Options{})
			f.expect(Missing)
			f.install("a")
			f.expect(Synced, "a")
			f.uninstall()
			f.expect(Missing)
			f.install("b")
			f.expect(Synced, "b")
			f.expectWarnings(0)
		}},
		{"reads a forbidden API once it is allowed, and warns once", func(f *fixture) {
			f.install("a")
			var refusals atomic.Int32
			f.start(Options{OnForbidden: func(error) { refusals.Add(1) }})
			poller.UntilTrue(f.t, "a second attempt", func() bool { return refusals.Load() >= 2 })
			f.expect(Forbidden)
			f.allow("list", "watch")
			f.expect(Synced, "a")
			f.expectWarnings(1)
		}},
		{"is not complete without the right to watch", func(f *fixture) {
			f.install("a")
			f.allow("list")
			f.start(Options{})
			f.expect(Forbidden, "a")
		}},
		{"keeps its objects when it loses its rights, even with ClearIfMissing", func(f *fixture) {
			f.install("a")
			f.allow("list", "watch")
			f.start(Options{ClearIfMissing: true})
			f.expect(Synced, "a")
			f.allow("get")
			f.reconnectUntil(Forbidden)
			f.expect(Forbidden, "a")
		}},
		{"keeps its objects when the version is no longer served", func(f *fixture) {
			f.install("a")
			f.allow("list", "watch")
			f.start(Options{})
			f.expect(Synced, "a")
			f.setServed(false)
			f.reconnectUntil(Missing)
			f.expect(Missing, "a")
		}},
		{"with ClearIfMissing, drops its objects while the version is not served", func(f *fixture) {
			f.install("a")
			f.allow("list", "watch")
			f.start(Options{ClearIfMissing: true})
			f.expect(Synced, "a")
			f.setServed(false)
			f.reconnectUntil(Missing)
			f.expect(Missing)
			f.setServed(true)
			f.expect(Synced, "a")
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			test.run(newFixture(t, cp, fmt.Sprintf("test%d.example.com", i)))
		})
	}
}

// fixture has an API group with the kind Widget, and an Informer for it. The Informer runs as a user with the same name as the group.
type fixture struct {
	t         *testing.T
	cp        *controlplane.ControlPlane
	admin     dynamic.Interface
	clientset kubernetes.Interface
	// widgets is the version that install adds. The Informer prefers another version, which never exists.
	widgets schema.GroupVersionResource

	informer *Informer
	dialer   *connrotation.Dialer
	// handled has the names of the objects that exist according to the events.
	handled sync.Map
	// warnings counts the log messages about the resource.
	warnings atomic.Int32
}

var crds = apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions")

func newFixture(t *testing.T, cp *controlplane.ControlPlane, group string) *fixture {
	f := &fixture{t: t, cp: cp, admin: dynamic.NewForConfigOrDie(cp.Config()), clientset: kubernetes.NewForConfigOrDie(cp.Config())}
	f.widgets = schema.GroupVersionResource{Group: group, Version: "v1", Resource: "widgets"}
	name := metav1.ObjectMeta{Name: group}
	_, err := f.clientset.RbacV1().ClusterRoles().Create(t.Context(), &rbacv1.ClusterRole{ObjectMeta: name}, metav1.CreateOptions{})
	f.check(err)
	_, err = f.clientset.RbacV1().ClusterRoleBindings().Create(t.Context(), &rbacv1.ClusterRoleBinding{
		ObjectMeta: name,
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: group},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: group}},
	}, metav1.CreateOptions{})
	f.check(err)
	return f
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// allow replaces the user's verbs, and waits until the API server applies the first one.
func (f *fixture) allow(verbs ...string) {
	f.t.Helper()
	group := f.widgets.Group
	_, err := f.clientset.RbacV1().ClusterRoles().Update(f.t.Context(), &rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{Name: group},
		Rules:      []rbacv1.PolicyRule{{APIGroups: []string{group}, Resources: []string{"widgets"}, Verbs: verbs}},
	}, metav1.UpdateOptions{})
	f.check(err)
	review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
		User: group, ResourceAttributes: &authorizationv1.ResourceAttributes{Group: group, Resource: "widgets", Verb: verbs[0]},
	}}
	poller.Until(f.t, "the role applies", func(ctx context.Context) error {
		result, err := f.clientset.AuthorizationV1().SubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
		if err != nil {
			return err
		}
		return polling.Expect(result.Status.Allowed, "denied")
	})
}

// install installs the CRD, and creates a Widget.
func (f *fixture) install(name string) {
	f.t.Helper()
	kind := f.widgets.GroupVersion().WithKind("Widget")
	f.check(f.cp.InstallSchemalessCRDs(apiextensionsv1.ClusterScoped, kind))
	widget := &unstructured.Unstructured{}
	widget.SetGroupVersionKind(kind)
	widget.SetName(name)
	poller.Until(f.t, "a Widget is created", func(ctx context.Context) error {
		_, err := f.admin.Resource(f.widgets).Create(ctx, widget, metav1.CreateOptions{})
		return err
	})
}

// uninstall deletes the CRD, and waits until it is gone.
func (f *fixture) uninstall() {
	f.t.Helper()
	name := f.widgets.GroupResource().String()
	f.check(f.admin.Resource(crds).Delete(f.t.Context(), name, metav1.DeleteOptions{}))
	poller.Until(f.t, "the CRD is gone", func(ctx context.Context) error {
		_, err := f.admin.Resource(crds).Get(ctx, name, metav1.GetOptions{})
		return polling.Expect(IsMissing(err), "it exists")
	})
}

// setServed turns the version on or off. Unlike uninstall, it deletes no objects.
func (f *fixture) setServed(served bool) {
	f.t.Helper()
	patch := fmt.Appendf(nil, `[{"op": "replace", "path": "/spec/versions/0/served", "value": %t}]`, served)
	_, err := f.admin.Resource(crds).Patch(f.t.Context(), f.widgets.GroupResource().String(), types.JSONPatchType, patch, metav1.PatchOptions{})
	f.check(err)
	poller.Until(f.t, "the API server applies the change", func(ctx context.Context) error {
		_, err := f.admin.Resource(f.widgets).List(ctx, metav1.ListOptions{})
		return polling.Expect(IsMissing(err) != served, fmt.Sprint(err))
	})
}

// start runs the Informer until the test ends.
func (f *fixture) start(opts Options) {
	f.t.Helper()
	f.dialer = connrotation.NewDialer((&net.Dialer{}).DialContext)
	config := f.cp.Config()
	config.Impersonate.UserName = f.widgets.Group
	config.Dial = f.dialer.DialContext
	opts.Versions = []schema.GroupVersionResource{f.widgets.GroupResource().WithVersion("v2"), f.widgets}
	opts.Handler = cache.ResourceEventHandlerFuncs{
		AddFunc: func(obj any) { f.handled.Store(obj.(*unstructured.Unstructured).GetName(), nil) },
		DeleteFunc: func(obj any) {
			name, _ := cache.DeletionHandlingMetaNamespaceKeyFunc(obj)
			f.handled.Delete(name)
		},
	}
	var err error
	f.informer, err = NewInformer(dynamic.NewForConfigOrDie(config), opts)
	f.check(err)
	f.expect(Loading)

	logger := funcr.New(func(_, line string) {
		if strings.Contains(line, "cannot be read") || strings.Contains(line, "Failed to watch") {
			f.warnings.Add(1)
		}
	}, funcr.Options{})
	var running sync.WaitGroup
	running.Go(func() { f.informer.Run(logr.NewContext(f.t.Context(), logger)) })
	f.t.Cleanup(running.Wait)
}

// reconnectUntil closes the Informer's connections until it has the state. The API server does not check an open watch again.
func (f *fixture) reconnectUntil(state State) {
	f.t.Helper()
	poller.UntilTrue(f.t, "the state "+string(state), func() bool {
		if f.informer.State() == state {
			return true
		}
		f.dialer.CloseAll()
		return false
	})
}

// expect waits until the Informer has the state, and both its cache and its handler have exactly the named objects.
func (f *fixture) expect(state State, names ...string) {
	f.t.Helper()
	poller.Until(f.t, fmt.Sprint(state, names), func(context.Context) error {
		var handled []string
		for name := range f.handled.Range {
			handled = append(handled, name.(string))
		}
		cached := f.informer.Store().ListKeys()
		found := f.informer.State()
		hasObjects := slices.Equal(cached, names) && slices.Equal(handled, names)
		return polling.Expect(found == state && hasObjects, fmt.Sprintf("%s, cached %v, handled %v", found, cached, handled))
	})
}

func (f *fixture) expectWarnings(want int32) {
	f.t.Helper()
	if got := f.warnings.Load(); got != want {
		f.t.Errorf("got %d warnings, want %d", got, want)
	}
}
