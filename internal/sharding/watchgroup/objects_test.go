package watchgroup

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// The hash key is the annotation, else the key of the controller owner, else the object's name. Objects that do not opt in get no label.
func TestObjectsAreLabelledWhenTheyAreCreated(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	parent := e.create(e.object(parentKind, "p", optIn))
	e.wantLabels(parent, e.key(parentKind, "p"))
	e.wantLabels(e.create(e.object(childKind, "c", nil, parent)), e.key(parentKind, "p"))
	keyed := e.create(e.object(parentKind, "keyed", map[string]string{sharding.AnnotationHashKey: "k"}))
	e.wantLabels(keyed, "k")
	e.wantLabels(e.create(e.object(childKind, "keyed-child", nil, keyed)), "k")
	if o := e.create(e.object(parentKind, "out", nil)); read(o) != (labels{}) {
		t.Errorf("it did not opt in, and carries %v", read(o))
	}
	copied := e.object(parentKind, "copied", nil)
	copied.SetLabels(parent.GetLabels())
	e.create(copied)
	if read(copied) != (labels{}) {
		t.Errorf("it did not opt in, and keeps the labels that it was copied with: %v", read(copied))
	}
	wrong := e.object(parentKind, "wrong", optIn)
	wrong.SetLabels(map[string]string{sharding.LabelVirtualNode: "1", "mine": "kept"})
	e.wantLabels(e.create(wrong), e.key(parentKind, "wrong"))
	if wrong.GetLabels()["mine"] != "kept" {
		t.Errorf("other labels are gone: %v", wrong.GetLabels())
	}
	// A child follows its parent's label even if the parent's key has been changed since.
	parent.SetAnnotations(map[string]string{sharding.AnnotationHashKey: "later"})
	if err := e.c.Update(t.Context(), parent); err != nil {
		t.Fatal(err)
	}
	e.wantLabels(e.get(parent), e.key(parentKind, "p"))
	e.wantLabels(e.create(e.object(childKind, "late", nil, parent)), e.key(parentKind, "p"))
}

func TestWithOptInAllEveryObjectTakesPart(t *testing.T) {
	e := deploy(t, all, func(s *lbv1alpha1.WatchGroupSpec) { setOptIn(s, lbv1alpha1.OptInAll) })
	e.addMember()
	old := e.create(e.object(parentKind, "old", nil))
	eventually(t, "it is labelled", func() string {
		if read(e.get(old)) == (labels{}) {
			return "not yet"
		}
		return ""
	})
	e.wantLabels(old, e.key(parentKind, "old"))
}

// The API server generates the name after admission, so the webhook cannot label such an object if it has no owner.
func TestRootsWithGeneratedNamesAreLabelledLate(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	root := e.object(parentKind, "", optIn)
	root.SetGenerateName("root-")
	e.create(root)
	eventually(t, "the root is labelled", func() string {
		if read(e.get(root)) == (labels{}) {
			return "not yet"
		}
		return ""
	})
	e.wantLabels(root, e.key(parentKind, root.GetName()))
	child := e.object(childKind, "", nil, root)
	child.SetGenerateName("child-")
	e.wantLabels(e.create(child), e.key(parentKind, root.GetName()))
}

// The backfill labels older objects, children before their parents, and writes no others.
func TestTheBackfillLabelsChildrenBeforeTheirParents(t *testing.T) {
	c, ns := api(t)
	e := &everything{t: t, c: c, namespace: ns}
	var parents, children []*unstructured.Unstructured
	for i := range 20 {
		p := e.create(e.object(parentKind, fmt.Sprintf("p%02d", i), optIn))
		parents = append(parents, p)
		for k := range 3 {
			children = append(children, e.create(e.object(childKind, fmt.Sprintf("c%02d-%d", i, k), nil, p)))
		}
	}
	out := e.create(e.object(parentKind, "out", nil))
	watch, err := client.NewWithWatch(apiServer, client.Options{Scheme: testScheme()})
	if err != nil {
		t.Fatal(err)
	}
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(parentKind)
	events, err := watch.Watch(t.Context(), list, client.InNamespace(ns), client.HasLabels{sharding.LabelVirtualNode})
	if err != nil {
		t.Fatal(err)
	}
	defer events.Stop()

	e.group = newGroup(t, c, ns, family)
	e.addMember()
	e.process = start(t, apiServer, Options{Backfill: true})
	deadline := time.After(patience)
	for range parents {
		select {
		case event := <-events.ResultChan():
			p, ok := event.Object.(*unstructured.Unstructured)
			if !ok {
				t.Fatalf("event %v", event)
			}
			e.wantLabels(p, e.key(parentKind, p.GetName()))
			for k := range 3 {
				child := e.get(e.object(childKind, "c"+p.GetName()[1:]+fmt.Sprintf("-%d", k), nil))
				if read(child) == (labels{}) {
					t.Errorf("%s is labelled before its child %s", p.GetName(), child.GetName())
				}
				e.wantLabels(child, e.key(parentKind, p.GetName()))
			}
		case <-deadline:
			t.Fatal("parents stay unlabelled")
		}
	}
	if read(e.get(out)) != (labels{}) {
		t.Error("an object that did not opt in is labelled")
	}
	e.stop()
	if n := e.objectWrites(); n != len(parents)+len(children) {
		t.Errorf("%d writes label %d objects", n, len(parents)+len(children))
	}
}

// objectWrites counts the writes of parents and children in the test's namespace. Other namespaces may have objects of earlier tests.
func (e *everything) objectWrites() int {
	e.writes.mu.Lock()
	defer e.writes.mu.Unlock()
	n := 0
	for what, count := range e.writes.count {
		if strings.Contains(what, "/example.com/") && strings.Contains(what, "/namespaces/"+e.namespace+"/") {
			n += count
		}
	}
	return n
}

// An object that opts in by an update may have children, so the webhook does not label it: the backfill labels the children first.
func TestOptingInLaterLabelsChildrenFirst(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	parent := e.create(e.object(parentKind, "p", nil))
	child := e.create(e.object(childKind, "c", nil, parent))
	parent.SetAnnotations(optIn)
	if err := e.c.Update(t.Context(), parent); err != nil {
		t.Fatal(err)
	}
	if read(parent) != (labels{}) && read(e.get(child)) == (labels{}) {
		t.Error("the parent is labelled before its child")
	}
	eventually(t, "both are labelled", func() string {
		if read(e.get(parent)) == (labels{}) {
			return "not yet"
		}
		if read(e.get(child)) == (labels{}) {
			t.Error("the parent is labelled before its child")
		}
		return ""
	})
	e.wantLabels(child, e.key(parentKind, "p"))
}

// Children have another watch than their parents, and it may lag behind.
func TestAChildThatIsSeenLateIsLabelledBeforeItsParent(t *testing.T) {
	c, ns := api(t)
	e := &everything{t: t, c: c, namespace: ns}
	e.group = newGroup(t, c, ns, family)
	e.addMember()
	e.process = start(t, apiServer, Options{Backfill: true})
	labelled := func(o *unstructured.Unstructured) {
		t.Helper()
		eventually(t, o.GetName()+" is labelled", func() string {
			if read(e.get(o)) == (labels{}) {
				return "not yet"
			}
			return ""
		})
	}
	labelled(e.create(e.object(parentKind, "first", optIn))) // all is watched
	parent := e.create(e.object(parentKind, "p", nil))
	late := make(chan struct{})
	e.writes.late.Store(&late)
	release := sync.OnceFunc(func() { e.writes.late.Store(nil); close(late) })
	defer release()
	child := e.create(e.object(childKind, "c", nil, parent))
	patch := client.RawPatch("application/merge-patch+json", fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"true"}}}`,
		sharding.AnnotationLoadBalanced))
	if err := c.Patch(t.Context(), parent, patch); err != nil {
		t.Fatal(err)
	}
	labelled(e.create(e.object(parentKind, "without-children", optIn)))
	release()
	labelled(parent)
	labelled(child)
	if n, err := resourceversion.CompareResourceVersion(child.GetResourceVersion(), parent.GetResourceVersion()); err != nil || n >= 0 {
		t.Errorf("the parent was labelled at version %s, and its child at %s (%v)", parent.GetResourceVersion(),
			child.GetResourceVersion(), err)
	}
}

// The backfill labels objects that were created while the webhook was down, and replaces invalid labels.
func TestObjectsThatTheWebhookMissedAreLabelledLater(t *testing.T) {
	c, ns := api(t)
	e := &everything{t: t, c: c, namespace: ns}
	e.group = newGroup(t, c, ns, family)
	missed := e.create(e.object(parentKind, "missed", optIn))
	bad := map[string]map[string]string{
		"letters":   {sharding.LabelVirtualNode: "abc", sharding.LabelBucket: "1"},
		"too-large": {sharding.LabelVirtualNode: "100", sharding.LabelBucket: "100"},
		"no-bucket": {sharding.LabelVirtualNode: "7"},
	}
	for name, l := range bad {
		o := e.object(parentKind, name, optIn)
		o.SetLabels(l)
		e.create(o)
	}
	e.addMember()
	e.process = start(t, apiServer, Options{Backfill: true})
	eventually(t, "everything is labelled", func() string {
		for name := range bad {
			o := e.get(e.object(parentKind, name, nil))
			if _, ok := read(o).valid(sharding.BucketsFor(100, sharding.DefaultMaxBuckets)); !ok {
				return fmt.Sprintf("%s carries %v", name, read(o))
			}
		}
		if read(e.get(missed)) == (labels{}) {
			return "missed is not"
		}
		return ""
	})
	e.wantLabels(missed, e.key(parentKind, "missed"))
	e.wantLabels(e.get(e.object(parentKind, "letters", nil)), e.key(parentKind, "letters"))
	if got := read(e.get(e.object(parentKind, "no-bucket", nil))); got.virtualNode != "7" {
		t.Errorf("its Virtual Node was right and has become %s", got.virtualNode)
	}
}

// Status and metrics report how many objects cannot be labelled, and the age of the oldest.
func TestObjectsThatStayUnlabelledAreReported(t *testing.T) {
	c, ns := api(t)
	k := newMembers(t, c, newGroup(t, c, ns, family))
	e := &everything{t: t, c: c, namespace: ns, group: k.group}
	oldest := e.create(e.object(parentKind, "p0", optIn)).GetCreationTimestamp()
	for i := range 2 {
		e.create(e.object(parentKind, fmt.Sprintf("p%d", i+1), optIn))
	}
	e.addMember()
	e.process = startCut(t, apiServer, Options{Coordinate: true, Backfill: true}, func(req *http.Request) error {
		if strings.Contains(req.URL.Path, "/example.com/") {
			return errors.New("it does not get through")
		}
		return nil
	})
	eventually(t, "the objects are reported", func() string {
		g := &lbv1alpha1.WatchGroup{}
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(k.group), g); err != nil {
			return err.Error()
		}
		if !meta.IsStatusConditionTrue(g.Status.Conditions, lbv1alpha1.ConditionUnlabelled) || g.Status.UnlabelledObjects < 3 ||
			g.Status.OldestUnlabelled == nil || g.Status.OldestUnlabelled.After(oldest.Time) {
			return fmt.Sprintf("%+v, want the oldest of %s", g.Status, oldest)
		}
		return ""
	})
	if got := e.gauge("drover_watchgroup_unlabelled_objects"); got < 3 {
		t.Errorf("the metric says %v", got)
	}
	if got := e.gauge("drover_watchgroup_oldest_unlabelled_seconds"); got <= 0 {
		t.Errorf("the oldest is %v s old", got)
	}
	e.writes.cut.Store(nil)
	eventually(t, "no object is reported", func() string {
		g := &lbv1alpha1.WatchGroup{}
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(k.group), g); err != nil {
			return err.Error()
		}
		if meta.IsStatusConditionTrue(g.Status.Conditions, lbv1alpha1.ConditionUnlabelled) || g.Status.UnlabelledObjects != 0 {
			return fmt.Sprintf("%+v", g.Status)
		}
		return ""
	})
}

// No member selects an object with invalid labels. It counts as unlabelled until they are replaced.
func TestLabelsOfNoVirtualNodeAreReported(t *testing.T) {
	c, ns := api(t)
	k := newMembers(t, c, newGroup(t, c, ns, family))
	e := &everything{t: t, c: c, namespace: ns, group: k.group}
	bad := map[string]labels{"letters": {"none", "1"},
		"too-large": {"100", "100"}, "another-bucket": {"7", "8"}, "no-bucket": {"7", ""}}
	for name, l := range bad {
		o := e.object(parentKind, name, optIn)
		o.SetLabels(map[string]string{sharding.LabelVirtualNode: l.virtualNode, sharding.LabelBucket: l.bucket})
		e.create(o)
	}
	e.addMember()
	e.process = startCut(t, apiServer, Options{Coordinate: true, Backfill: true}, func(req *http.Request) error {
		if strings.Contains(req.URL.Path, "/example.com/") {
			return errors.New("it does not get through")
		}
		return nil
	})
	reason := func(s lbv1alpha1.WatchGroupStatus) string {
		if c := meta.FindStatusCondition(s.Conditions, lbv1alpha1.ConditionUnlabelled); c != nil {
			return c.Reason
		}
		return ""
	}
	eventually(t, "they are reported", func() string {
		s := e.status()
		if reason(s) == lbv1alpha1.ReasonAllLabelled {
			t.Fatal("the group says that all objects are labelled")
		}
		if int(s.UnlabelledObjects) < len(bad) || reason(s) != lbv1alpha1.ReasonBackfill {
			return fmt.Sprintf("%+v", s)
		}
		return ""
	})
	e.writes.cut.Store(nil)
	eventually(t, "the group says that all objects are labelled", func() string {
		if s := e.status(); reason(s) != lbv1alpha1.ReasonAllLabelled {
			return fmt.Sprintf("%+v", s)
		}
		return ""
	})
	for name := range bad {
		if l := read(e.get(e.object(parentKind, name, nil))); !isValid(l) {
			t.Errorf("%s carries %v", name, l)
		}
	}
}

func isValid(l labels) bool {
	_, ok := l.valid(sharding.BucketsFor(100, sharding.DefaultMaxBuckets))
	return ok
}

// If a group is created again with another number of Virtual Nodes, the labels are replaced at once, and not after AuditPeriod.
func TestLabelsAreReplacedAfterAGroupIsCreatedAgain(t *testing.T) {
	c, ns := api(t)
	e := &everything{t: t, c: c, namespace: ns}
	e.group = newGroup(t, c, ns, family)
	e.addMember()
	e.process = start(t, apiServer, Options{Backfill: true})
	var parents []*unstructured.Unstructured
	for i := range 20 {
		parents = append(parents, e.create(e.object(parentKind, fmt.Sprintf("p%02d", i), optIn)))
	}
	labelled := func(v int) {
		t.Helper()
		eventually(t, fmt.Sprintf("all carry numbers below %d", v), func() string {
			for _, p := range parents {
				if _, ok := read(e.get(p)).valid(sharding.BucketsFor(v, sharding.DefaultMaxBuckets)); !ok {
					return fmt.Sprintf("%s carries %v", p.GetName(), read(p))
				}
			}
			return ""
		})
	}
	labelled(100)
	removeGroups(t, c, ns)
	e.group = newGroup(t, c, ns, func(s *lbv1alpha1.WatchGroupSpec) { family(s); s.VirtualNodes = 10 })
	labelled(10)
}

// A new coordinator keeps the status until it has listed the objects.
func TestANewCoordinatorKeepsTheStatus(t *testing.T) {
	c, ns := api(t)
	group := newGroup(t, c, ns, family)
	r := &reporter{backfill: &Backfill{}}
	status := lbv1alpha1.WatchGroupStatus{Members: 1, UnlabelledObjects: 3}
	set(group, &status, metav1.Condition{Type: lbv1alpha1.ConditionUnlabelled, Status: metav1.ConditionTrue,
		Reason: lbv1alpha1.ReasonBackfill})
	r.reportObjects(group, &status)
	if status.UnlabelledObjects != 3 || !meta.IsStatusConditionTrue(status.Conditions, lbv1alpha1.ConditionUnlabelled) {
		t.Errorf("before it has listed objects, it reports %+v", status)
	}
}

// A watch that keeps failing is reported, because unlabelled objects are not known then. A single error is not: the informer watches again.
func TestAWatchThatKeepsFailingIsReported(t *testing.T) {
	lost := errors.New("the right to watch is gone")
	informer := &movedInformer{version: "7", synced: true}
	f := &feed{informer: informer}
	now := time.Now()
	report := func() error { return f.persistentError() }
	if report() != nil {
		t.Error("nothing has failed")
	}
	f.watchFailed(lost, now)
	if report() != nil {
		t.Error("a single error is reported")
	}
	f.watchFailed(lost, now.Add(labelGrace))
	if !errors.Is(report(), lost) {
		t.Errorf("it has failed for %s, and reports %v", labelGrace, report())
	}
	informer.version = "8"
	if report() != nil {
		t.Error("the watch has made progress, and is reported")
	}
	f.watchFailed(lost, now.Add(time.Hour))
	if report() != nil {
		t.Error("a single later error is reported")
	}
	informer.synced = false
	if !errors.Is(report(), lost) {
		t.Error("a watch that has never synced is not reported")
	}
}

// A movedInformer returns a fixed resourceVersion.
type movedInformer struct {
	cache.SharedIndexInformer
	version string
	synced  bool
}

func (i *movedInformer) LastSyncResourceVersion() string { return i.version }
func (i *movedInformer) HasSynced() bool                 { return i.synced }

func TestAResourceThatIsNotServedIsNamed(t *testing.T) {
	c, ns := api(t)
	k := newMembers(t, c, newGroup(t, c, ns, func(s *lbv1alpha1.WatchGroupSpec) {
		s.Resources = append(s.Resources, lbv1alpha1.Resource{Group: "example.com", Resource: "nobodys"})
	}))
	start(t, apiServer, Options{Coordinate: true, Backfill: true})
	k.join("a", nil)
	k.share(map[string]int{"a": 100})
	eventually(t, "the resource is named", func() string {
		g := &lbv1alpha1.WatchGroup{}
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(k.group), g); err != nil {
			return err.Error()
		}
		cond := meta.FindStatusCondition(g.Status.Conditions, lbv1alpha1.ConditionUnlabelled)
		if cond == nil || cond.Reason != lbv1alpha1.ReasonBackfillFailed || !strings.Contains(cond.Message, "nobodys.example.com") {
			return fmt.Sprint(cond)
		}
		return ""
	})
}

// The status reports Virtual Nodes without an owner, and the objects in them.
func TestObjectsWithoutAnOwnerAreCounted(t *testing.T) {
	c, ns := api(t)
	k := newMembers(t, c, newGroup(t, c, ns, family))
	e := &everything{t: t, c: c, namespace: ns, group: k.group}
	var parents []*unstructured.Unstructured
	for i := range 5 {
		parents = append(parents, e.create(e.object(parentKind, fmt.Sprintf("p%d", i), optIn)))
	}
	e.addMember()
	e.process = start(t, apiServer, Options{Coordinate: true, Backfill: true})
	e.labelled(parents...)
	e.stopMember()
	eventually(t, "all Virtual Nodes and objects are reported", func() string {
		g := &lbv1alpha1.WatchGroup{}
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(k.group), g); err != nil {
			return err.Error()
		}
		cond := meta.FindStatusCondition(g.Status.Conditions, lbv1alpha1.ConditionUnowned)
		if cond == nil || cond.Reason != lbv1alpha1.ReasonNoMembers || g.Status.Unowned != 100 || g.Status.UnownedObjects < 5 {
			return fmt.Sprintf("%+v", g.Status)
		}
		return ""
	})
	if got := e.gauge("drover_watchgroup_unowned_seconds"); got <= 0 {
		t.Errorf("they have been unowned for %v s", got)
	}
	k.join("a", nil)
	if g := k.quiet(1); g.Status.UnownedObjects != 0 {
		t.Errorf("%d objects are unowned", g.Status.UnownedObjects)
	}
}

// gauge returns the value of a metric of the test's group.
func (e *everything) gauge(name string) float64 {
	return metricValue(e.t, e.metrics, name, e.group)
}

// No object is written when members start, leave or crash.
func TestAMembershipChangeWritesNoObject(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	k := newMembers(t, e.c, e.group)
	versions := func() map[string]string {
		found := make(map[string]string)
		for _, kind := range []schema.GroupVersionKind{parentKind, childKind} {
			list := &unstructured.UnstructuredList{}
			list.SetGroupVersionKind(kind)
			if err := e.c.List(t.Context(), list, client.InNamespace(e.namespace)); err != nil {
				t.Fatal(err)
			}
			for _, o := range list.Items {
				found[o.GetKind()+"/"+o.GetName()] = o.GetResourceVersion()
			}
		}
		return found
	}
	for i := range 30 {
		p := e.create(e.object(parentKind, fmt.Sprintf("p%02d", i), optIn))
		e.create(e.object(childKind, fmt.Sprintf("c%02d", i), nil, p))
	}
	before := versions()
	e.stopMember()
	k.join("a", nil)
	k.share(map[string]int{"a": 100})
	b := k.join("b", nil)
	k.share(map[string]int{"a": 50, "b": 50})
	k.join("c", nil)
	k.shareAlike("a", "b", "c")
	b.kill()
	k.share(map[string]int{"a": 50, "c": 50})
	k.members["c"].leave()
	k.share(map[string]int{"a": 100})
	k.quiet(1)
	if after := versions(); fmt.Sprint(after) != fmt.Sprint(before) {
		t.Errorf("objects were written:\nbefore %v\nafter  %v", before, after)
	}
	if n := e.objectWrites(); n != 0 {
		t.Errorf("the coordinator wrote objects %d times", n)
	}
}
