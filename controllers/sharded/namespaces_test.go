package sharded_test

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
)

// limitToTwoNamespaces limits the caches and the rights of the members to the group's namespace and one more. The parents are in both.
func (w *world) limitToTwoNamespaces() {
	second := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: w.Namespace + "-second"}}
	w.must(w.Client.Create(w.T.Context(), second))
	w.spaces = []string{w.Namespace, second.Name}
	w.cache.DefaultNamespaces = make(map[string]cache.Config)
	w.config = rest.CopyConfig(w.config)
	w.config.Impersonate = rest.ImpersonationConfig{UserName: w.Namespace, Groups: []string{"system:authenticated"}}
	for _, space := range w.spaces {
		w.cache.DefaultNamespaces[space] = cache.Config{}
		w.must(w.Client.Create(w.T.Context(), &rbacv1.RoleBinding{
			ObjectMeta: metav1.ObjectMeta{Namespace: space, Name: "operator"},
			Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: w.Namespace}},
			RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "cluster-admin"},
		}))
	}
	operator, err := client.New(w.config, client.Options{})
	w.must(err)
	for _, space := range w.spaces {
		eventually(w.T, "the rights apply", func() error { return operator.List(w.T.Context(), &corev1.SecretList{}, client.InNamespace(space)) })
	}
	if err := operator.List(w.T.Context(), &corev1.SecretList{}); err == nil {
		w.T.Fatal("the operator may list all namespaces")
	}
}

// The members have rights only in their namespaces. Handoffs keep their guarantees, which finish checks.
func TestAnOperatorThatIsLimitedToNamespacesRuns(t *testing.T) {
	for name, oneLine := range map[string]bool{"new-manager": true, "builder": false} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.oneLine = oneLine
			w.limitToTwoNamespaces()
			outside := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: w.Namespace, Labels: labelsOf(0)}}
			w.must(w.Client.Create(t.Context(), outside))
			t.Cleanup(func() { w.must(w.Client.Delete(context.Background(), outside)) })
			const n = 40
			w.users(n, 1)
			a := w.join("limited-"+name, nil)
			w.reconciled(n, 1)
			stop := w.writing(n, 2)
			b := w.join("b", nil)
			c := w.join("c", nil)
			w.shared(a, b, c)
			b.stop()
			w.shared(a, c)
			stop()
			w.finish(n)

			var list corev1.ConfigMapList
			if err := a.mgr.GetClient().List(t.Context(), &list); err != nil || len(list.Items) != n {
				t.Errorf("a list in all namespaces has %d objects, %v; want %d", len(list.Items), err, n)
			}
			for read, err := range map[string]error{
				"get":  a.mgr.GetClient().Get(t.Context(), client.ObjectKeyFromObject(outside), &corev1.ConfigMap{}),
				"list": a.mgr.GetClient().List(t.Context(), &list, client.InNamespace(outside.Namespace)),
			} {
				if err == nil || !strings.Contains(err.Error(), `unknown namespace for the cache: "default"`) {
					t.Errorf("%s in another namespace: %v", read, err)
				}
			}
			if n := logged.count(a.name, "set spec.namespaces", "configmaps"); n != 1 {
				t.Errorf("%d warnings that the group covers all namespaces", n)
			}
		})
	}
}

func TestTheCacheHasToAgreeWithTheGroup(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), func(s *lbv1alpha1.WatchGroupSpec) { s.Namespaces = []string{"shop", "blog"} })
	shop := map[string]cache.Config{"shop": {}}
	selector := labels.SelectorFromSet(labels.Set{"app": "shop"})
	secrets := func(o cache.ByObject) map[client.Object]cache.ByObject {
		return map[client.Object]cache.ByObject{&corev1.Secret{}: o}
	}
	for want, opts := range map[string]cache.Options{
		"":                             {DefaultNamespaces: shop, ByObject: secrets(cache.ByObject{Namespaces: map[string]cache.Config{"blog": {}}})},
		"the cache has all namespaces": {},
		`DefaultNamespaces has "wiki"`: {DefaultNamespaces: map[string]cache.Config{"shop": {}, "wiki": {}}},
		`ByObject[*v1.Secret].Namespaces has "wiki"`: {DefaultNamespaces: shop, ByObject: secrets(cache.ByObject{Namespaces: map[string]cache.Config{"wiki": {}}})},
		`DefaultNamespaces["shop"]: beside cache.AllNamespaces`: {DefaultNamespaces: map[string]cache.Config{
			"shop": {LabelSelector: selector}, cache.AllNamespaces: {},
		}},
	} {
		opts.Scheme = members.Scheme()
		g := sharded.New(sharded.Options{WatchGroup: members.Name, Namespace: w.Namespace, Member: "a"})
		_, err := g.NewCache(rest.CopyConfig(w.Server.Config), opts)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%v, want an error with %q", err, want)
		}
	}
}
