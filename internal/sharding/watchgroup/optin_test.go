package watchgroup

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

func (e *everything) unlabelled(objects ...*unstructured.Unstructured) {
	e.t.Helper()
	for _, o := range objects {
		if read(e.get(o)) != (labels{}) {
			e.t.Errorf("%s %s does not take part, and carries %v", o.GetKind(), o.GetName(), read(o))
		}
	}
}

// All parents and their children take part: the webhook labels new objects, and the backfill labels older ones.
func TestOwnedObjectsTakePartWithTheirOwners(t *testing.T) {
	policies := func(s *lbv1alpha1.WatchGroupSpec) { setOptIn(s, lbv1alpha1.OptInAll, lbv1alpha1.OptInOwned) }
	check := func(e *everything, prefix string) {
		e.t.Helper()
		ownerOutside := e.create(e.object(corev1.SchemeGroupVersion.WithKind("ConfigMap"), "outside", nil))
		parent := e.create(e.object(parentKind, prefix+"parent", nil))
		child := e.create(e.object(childKind, prefix+"child", nil, parent))
		grandchild := e.create(e.object(childKind, prefix+"grandchild", nil, child))
		others := []*unstructured.Unstructured{
			e.create(e.object(childKind, prefix+"without-owner", nil)),
			e.create(e.object(childKind, prefix+"annotated", optIn)),
			e.create(e.object(childKind, prefix+"owner-outside", nil, ownerOutside)),
		}
		others = append(others, e.create(e.object(childKind, prefix+"below-others", nil, others[0])))
		if e.process == nil {
			e.group = newGroup(e.t, e.c, e.namespace, func(s *lbv1alpha1.WatchGroupSpec) { family(s); policies(s) })
			// An owner does not count if it takes part in another group only.
			e.otherGroup("others", lbv1alpha1.Resource{Resource: "configmaps"}).addMember()
			e.addMember()
			e.process = start(e.t, apiServer, Options{Backfill: true})
			e.labelled(ownerOutside)
		}
		e.labelled(parent, child, grandchild, e.create(e.object(childKind, prefix+"late", nil, parent)))
		for _, o := range []*unstructured.Unstructured{parent, child, grandchild} {
			e.wantLabels(o, e.key(parentKind, prefix+"parent"))
		}
		e.unlabelled(others...)
	}
	t.Run("backfill", func(t *testing.T) {
		c, ns := api(t)
		check(&everything{t: t, c: c, namespace: ns}, "old-")
	})
	t.Run("webhook", func(t *testing.T) {
		check(deploy(t, Options{Webhook: true}, policies).guarded(), "new-")
	})
}

// Existing objects are labelled when the group's resources change. A label stays until its object is deleted.
func TestAChangeOfTheGroupLabelsExistingObjects(t *testing.T) {
	c, ns := api(t)
	e := &everything{t: t, c: c, namespace: ns}
	e.group = newGroup(t, c, ns, func(s *lbv1alpha1.WatchGroupSpec) { family(s); s.Resources = s.Resources[:1] })
	e.addMember()
	e.process = start(t, apiServer, Options{Backfill: true})
	parent := e.create(e.object(parentKind, "p", nil))
	child := e.create(e.object(childKind, "c", nil, parent))
	edit := func(change func(*lbv1alpha1.WatchGroupSpec)) {
		t.Helper()
		before := e.group.DeepCopy()
		change(&e.group.Spec)
		if err := c.Patch(t.Context(), e.group, client.MergeFrom(before)); err != nil {
			t.Fatal(err)
		}
	}
	e.labelled(e.create(e.object(parentKind, "first", optIn)))
	e.unlabelled(parent, child)

	edit(func(s *lbv1alpha1.WatchGroupSpec) { setOptIn(s, lbv1alpha1.OptInAll) })
	e.labelled(parent)
	e.unlabelled(child)

	edit(func(s *lbv1alpha1.WatchGroupSpec) { family(s); setOptIn(s, lbv1alpha1.OptInAll, lbv1alpha1.OptInOwned) })
	e.labelled(child)

	edit(family)
	eventually(t, "new objects do not take part", func() string {
		o := e.object(parentKind, "", nil)
		o.SetGenerateName("later-")
		e.create(o)
		e.labelled(e.create(e.object(parentKind, "after-"+o.GetName(), optIn)))
		if read(e.get(o)) != (labels{}) {
			return "this one does"
		}
		return ""
	})
	e.wantLabels(e.get(parent), e.key(parentKind, "p"))
	e.wantLabels(e.get(child), e.key(parentKind, "p"))
	e.labelled(e.create(e.object(childKind, "late", nil, parent)))
}

// The condition Empty is True while no object takes part. Its reason says whether objects exist that could.
func TestAGroupWithoutObjectsIsReported(t *testing.T) {
	c, ns := api(t)
	e := &everything{t: t, c: c, namespace: ns}
	e.group = newGroup(t, c, ns, func(s *lbv1alpha1.WatchGroupSpec) {
		s.Resources = []lbv1alpha1.Resource{{Group: "example.com", Resource: "realms", OptIn: lbv1alpha1.OptInAnnotated}}
	})
	e.addMember()
	e.process = start(t, apiServer, Options{Coordinate: true, Backfill: true})
	reports := func(reason string) {
		t.Helper()
		eventually(t, "the group reports "+reason, func() string {
			if c := meta.FindStatusCondition(e.status().Conditions, lbv1alpha1.ConditionEmpty); c == nil || c.Reason != reason {
				return fmt.Sprint(c)
			}
			return ""
		})
	}
	reports(lbv1alpha1.ReasonNoObjects)
	realm := e.object(realmKind, ns, nil)
	realm.SetNamespace("")
	install(t, c, realm)
	reports(lbv1alpha1.ReasonNotOptedIn)
	e.patch(realm, func(o *unstructured.Unstructured) { o.SetAnnotations(optIn) })
	reports(lbv1alpha1.ReasonObjectsTakePart)
	if err := c.Delete(t.Context(), realm); err != nil {
		t.Fatal(err)
	}
	reports(lbv1alpha1.ReasonNoObjects)
}

func TestWhyAGroupIsEmpty(t *testing.T) {
	parents := lbv1alpha1.Resource{Group: "example.com", Resource: "parents"}
	children := lbv1alpha1.Resource{Group: "example.com", Resource: "children"}
	for _, test := range []struct {
		what              string
		parents, children lbv1alpha1.OptInPolicy
		ofParents         state
		ofChildren        state
		reason            string
		says              []string
	}{
		{"no objects", lbv1alpha1.OptInAll, lbv1alpha1.OptInAnnotated, state{}, state{},
			lbv1alpha1.ReasonNoObjects, []string{"parents.example.com, children.example.com"}},
		{"only objects of others' owners", lbv1alpha1.OptInAll, lbv1alpha1.OptInOwned, state{}, state{unlabelled: true},
			lbv1alpha1.ReasonNoObjects, []string{"there is no object of parents.example.com"}},
		{"no object has the annotation", lbv1alpha1.OptInAnnotated, lbv1alpha1.OptInOwned, state{unlabelled: true}, state{unlabelled: true},
			lbv1alpha1.ReasonNotOptedIn, []string{"no object of parents.example.com takes", "optIn", "All", `loadbalance.k8s.io/loadbalanced: "true"`}},
		{"objects are about to be labelled", lbv1alpha1.OptInAll, lbv1alpha1.OptInOwned, state{unlabelled: true}, state{},
			lbv1alpha1.ReasonObjectsTakePart, nil},
		{"an annotated object waits for its label", lbv1alpha1.OptInAnnotated, lbv1alpha1.OptInOwned, state{unlabelled: true, pending: 1}, state{},
			lbv1alpha1.ReasonObjectsTakePart, nil},
		{"one object is labelled", lbv1alpha1.OptInAnnotated, lbv1alpha1.OptInOwned, state{unlabelled: true, labelled: true}, state{},
			lbv1alpha1.ReasonObjectsTakePart, nil},
	} {
		parents.OptIn = test.parents
		children.OptIn = test.children
		reason, message := whyEmpty([]lbv1alpha1.Resource{parents, children},
			map[schema.GroupResource]state{parentsResource: test.ofParents, childrenResource: test.ofChildren})
		if reason != test.reason || (message == "") != (test.says == nil) ||
			slices.ContainsFunc(test.says, func(part string) bool { return !strings.Contains(message, part) }) {
			t.Errorf("%s: %s, %q", test.what, reason, message)
		}
	}
}

// Groups that share a resource see the same labels, so the policy that selects the most objects applies, in any order.
func TestTheWidestOptInApplies(t *testing.T) {
	policies := []lbv1alpha1.OptInPolicy{lbv1alpha1.OptInAll, lbv1alpha1.OptInAnnotated, lbv1alpha1.OptInOwned}
	for i, a := range policies {
		for k, b := range policies {
			var groups []lbv1alpha1.WatchGroup
			for n, policy := range []lbv1alpha1.OptInPolicy{a, b} {
				groups = append(groups, lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: fmt.Sprint(n)},
					Spec: lbv1alpha1.WatchGroupSpec{Resources: []lbv1alpha1.Resource{{Resource: "pods", OptIn: policy}}}})
			}
			all, _ := schemes(groups, everyGroup)
			if got := all[schema.GroupResource{Resource: "pods"}].optIn; got != policies[min(i, k)] {
				t.Errorf("%s and %s: %s", a, b, got)
			}
		}
	}
}
