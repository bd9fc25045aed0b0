package watchgroup

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

func groupIn(name string, policy lbv1alpha1.OptInPolicy, namespaces ...string) lbv1alpha1.WatchGroup {
	return lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}, Spec: lbv1alpha1.WatchGroupSpec{
		Namespaces: namespaces,
		Resources:  []lbv1alpha1.Resource{{Group: "example.com", Resource: "parents", OptIn: policy}, {Group: "example.com", Resource: "realms"}},
	}}
}

func TestAGroupLabelsNothingOutsideOfItsNamespaces(t *testing.T) {
	c, ns := api(t)
	_, otherNamespace := api(t)
	e := &everything{t: t, c: c, namespace: ns}
	outside := &everything{t: t, c: c, namespace: otherNamespace}
	otherParent := outside.create(outside.object(parentKind, "parent", nil))
	otherChild := outside.create(outside.object(childKind, "child", nil, otherParent))
	e.group = newGroup(t, c, ns, func(s *lbv1alpha1.WatchGroupSpec) {
		family(s)
		setOptIn(s, lbv1alpha1.OptInAll, lbv1alpha1.OptInOwned)
		s.Namespaces = []string{ns}
	})
	e.addMember()
	e.process = start(t, apiServer, Options{Coordinate: true, Backfill: true})
	eventually(t, "the backfill has seen all objects", func() string {
		if c := meta.FindStatusCondition(e.status().Conditions, lbv1alpha1.ConditionUnlabelled); c == nil || c.Status != metav1.ConditionFalse {
			return fmt.Sprint(c)
		}
		return ""
	})
	parent := e.create(e.object(parentKind, "parent", nil))
	e.labelled(parent, e.create(e.object(childKind, "child", nil, parent)))
	e.unlabelled(otherParent, otherChild)
}

func TestEachNamespaceHasTheOptInOfItsGroups(t *testing.T) {
	all, refused := schemes([]lbv1alpha1.WatchGroup{
		groupIn("first", lbv1alpha1.OptInAll, "a"), groupIn("second", lbv1alpha1.OptInAnnotated, "a", "b"), groupIn("wrong", lbv1alpha1.OptInAll, "c", "D"),
	}, everyGroup)
	for namespace, want := range map[string]lbv1alpha1.OptInPolicy{"a": lbv1alpha1.OptInAll, "b": lbv1alpha1.OptInAnnotated, "c": "", "": lbv1alpha1.OptInAll} {
		if got := all[parentsResource].optInFor(namespace); got != want {
			t.Errorf("namespace %q: %q, want %q", namespace, got, want)
		}
	}
	if why := refused["ns/wrong"]; why == nil || !strings.Contains(why.message, `spec.namespaces[1]: "D"`) {
		t.Errorf("the group with an invalid namespace is refused with %v", why)
	}
}

// Two installations of one operator in different namespaces share only their cluster-scoped objects.
func TestGroupsInDifferentNamespacesMayTransferTheirObjects(t *testing.T) {
	c, _ := api(t)
	group := groupIn("first", lbv1alpha1.OptInAll, "a")
	for _, test := range []struct{ otherNamespaces, want []string }{
		{[]string{"b"}, []string{"parents.example.com"}},
		{[]string{"a", "b"}, nil},
		{nil, nil},
	} {
		groups := []lbv1alpha1.WatchGroup{group, groupIn("second", lbv1alpha1.OptInAll, test.otherNamespaces...)}
		if got := transferable(c.RESTMapper(), &group, groups); !slices.Equal(got, test.want) {
			t.Errorf("beside a group in %v: %v, want %v", test.otherNamespaces, got, test.want)
		}
	}
}
