package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"

	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/sharding"
)

// listed waits until a member's list has exactly these parents.
func (p *participant) listed(want []string, opts ...client.ListOption) {
	p.T.Helper()
	eventually(p.T, fmt.Sprintf("%s lists %q", p.name, want), func() error {
		names, err := p.names(p.T.Context(), opts...)
		if err == nil && !slices.Equal(names, want) {
			return fmt.Errorf("it lists %q", names)
		}
		return err
	})
}

func (w *world) parentWanting(name, value string, vn sharding.VirtualNode) client.Object {
	return w.create(&corev1.ConfigMap{Data: map[string]string{wanted: value}}, name, vn, nil)
}

func TestAMemberCachesAWholeKindOnlyIfItsListsNeedManyObjectsOfOthers(t *testing.T) {
	w := newOperatorWorld(t, nil)
	w.build = indexWanted
	a := w.join("indexing", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	var many []string
	for i := range 20 {
		many = append(many, w.parentWanting(fmt.Sprintf("many-%02d", i), "many", w.firstOf("b")).GetName())
	}
	w.parentWanting("other", "few", w.firstOf("b"))
	w.parentWanting("own", "few", w.firstOf(a.name))
	w.shared(a, b)
	a.listed([]string{"other", "own"}, client.MatchingFields{"wanted": "few"})
	a.listed(nil, client.MatchingLabels{"no": "object"})
	if got := logged.matching(a.name, "watching all objects"); len(got) != 1 || logged.count(a.name, `"keeping"="index"`) != 1 {
		t.Errorf("logged %q, want one line for an index", got)
	}
	a.listed(many, client.MatchingFields{"wanted": "many"})
	logged.await(t, a.name, `"keeping"="whole objects"`)
}

// A user moves a reference from an object of another member to an own one. A list that lacked both would make a finalizer drop the database.
func TestAListIsOneStateWhileTheIndexLags(t *testing.T) {
	w := newOperatorWorld(t, nil)
	w.build = indexWanted
	indexWatch := w.valveFor(false)
	ownWatch := w.valveFor(true)
	fetched := make(chan struct{})
	signalFetch := sync.OnceFunc(func() { close(fetched) })
	w.valveOn(func(r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/configmaps/other") {
			signalFetch()
		}
		return false
	})
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	other := w.parentWanting("other", "database", w.firstOf("b"))
	w.parentWanting("mark", "mark", w.firstOf("a"))
	a.listed([]string{"mark"}, client.MatchingFields{"wanted": "mark"}) // the index has "other", but has not fetched it
	openIndex := indexWatch.close(t)
	openOwn := ownWatch.close(t)
	own := w.parentWanting("own", "database", w.firstOf("a"))
	w.must(w.Client.Delete(t.Context(), other))
	go func() {
		<-fetched // the list has read the old index
		openIndex()
		openOwn()
	}()
	if names, err := a.names(t.Context(), client.MatchingFields{"wanted": "database"}); err != nil || !slices.Equal(names, []string{"own"}) {
		t.Errorf("listed %q, %v", names, err)
	}
	if err := a.mgr.GetClient().Get(t.Context(), client.ObjectKeyFromObject(own), own); err != nil {
		t.Errorf("a Get after the list: %v", err)
	}
}

// An operator lists the children, creates one, and takes a successful Get for the sign that its lists have the child.
func TestGetDoesNotFindANewChildBeforeListsDo(t *testing.T) {
	for name, test := range map[string]struct {
		labels  map[string]string
		options []client.ListOption
	}{
		"own":             {labels: labelsOf(0)},
		"own objects":     {labels: labelsOf(0), options: []client.ListOption{sharded.OwnObjects}},
		"webhook is down": {},
	} {
		t.Run(name, func(t *testing.T) {
			w := newOperatorWorld(t, nil)
			w.build = buildNothing
			indexWatch := w.valveFor(false)
			ownWatch := w.valveFor(true)
			a := w.join("a", nil)
			w.shared(a)
			a.listed(nil, test.options...)
			openIndex := indexWatch.close(t)
			openOwn := ownWatch.close(t)
			child := &corev1.ConfigMap{ObjectMeta: w.named("child")}
			child.Labels = test.labels
			get := func() error {
				return a.mgr.GetClient().Get(t.Context(), client.ObjectKeyFromObject(child), &corev1.ConfigMap{})
			}
			w.must(a.mgr.GetClient().Create(t.Context(), child))
			if err := get(); !apierrors.IsNotFound(err) {
				t.Errorf("Get of a child that no cache has: %v, want NotFound", err)
			}
			openIndex()
			openOwn()
			eventually(t, "Get finds the child", get)
			if names, err := a.names(t.Context(), test.options...); err != nil || len(names) != 1 {
				t.Errorf("listed %q, %v", names, err)
			}
		})
	}
}

// Another client has created the object, so Get finds it in the API server.
func TestAListOfOwnObjectsIsNotBehindAGet(t *testing.T) {
	w := newWorld(t)
	w.build = buildNothing
	ownWatch := w.valveFor(true)
	a := w.join("a", nil)
	w.shared(a)
	open := ownWatch.close(t)
	parent := w.create(&corev1.ConfigMap{}, "parent", 0, nil)
	w.must(a.mgr.GetClient().Get(t.Context(), client.ObjectKeyFromObject(parent), parent))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if names, err := a.names(ended, sharded.OwnObjects); !errors.Is(err, sharded.ErrBlocked) {
		t.Errorf("listed %q, %v; want ErrBlocked", names, err)
	}
	open()
	a.listed([]string{"parent"}, sharded.OwnObjects)
}

func TestTheSelectorsOfTheCacheApply(t *testing.T) {
	ours := labels.SelectorFromSet(labels.Set{"made-by": "shop"})
	notTheirs := fields.AndSelectors(
		fields.OneTermNotEqualSelector("metadata.name", "theirs-of-a"), fields.OneTermNotEqualSelector("metadata.name", "theirs-of-b"))
	ofParents := func(o cache.ByObject) map[client.Object]cache.ByObject {
		return map[client.Object]cache.ByObject{&corev1.ConfigMap{}: o}
	}
	for name, options := range map[string]func(namespace string) cache.Options{
		"label": func(string) cache.Options { return cache.Options{ByObject: ofParents(cache.ByObject{Label: ours})} },
		"field": func(string) cache.Options {
			return cache.Options{ByObject: ofParents(cache.ByObject{Field: notTheirs})}
		},
		"default": func(string) cache.Options { return cache.Options{DefaultLabelSelector: ours} },
		"namespace": func(namespace string) cache.Options {
			return cache.Options{DefaultNamespaces: map[string]cache.Config{namespace: {LabelSelector: ours}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newOperatorWorld(t, nil)
			w.cache = options(w.Namespace)
			var calls journal
			w.build = func(p *participant) error { return p.control(controller.Options{}, p.noting(&calls, "parents")) }
			a := w.join("a", nil)
			w.shared(a, w.join("b", nil))
			for _, member := range []string{"a", "b"} {
				theirs := w.create(&corev1.ConfigMap{}, "theirs-of-"+member, w.firstOf(member), nil)
				selected := &corev1.ConfigMap{ObjectMeta: w.named("ours-of-" + member)}
				selected.Labels = labels.Merge(labelsOf(w.firstOf(member)), labels.Set{"made-by": "shop"})
				w.must(w.Client.Create(t.Context(), selected))
				calls.await(t, "on "+member+": ours-of-"+member)
				w.must(a.mgr.GetClient().Get(t.Context(), client.ObjectKeyFromObject(selected), selected))
				if err := a.mgr.GetClient().Get(t.Context(), client.ObjectKeyFromObject(theirs), theirs); !apierrors.IsNotFound(err) {
					t.Errorf("Get of %s: %v, want NotFound", theirs.GetName(), err)
				}
			}
			a.listed([]string{"ours-of-a", "ours-of-b"})
			if got := calls.matching("theirs"); len(got) > 0 {
				t.Errorf("reconciled %q", got)
			}
		})
	}
}

// The cache learns indexes for these selectors, more of them than it keeps.
func TestListsByLabelsMatchTheirSelectors(t *testing.T) {
	w := newOperatorWorld(t, nil)
	w.build = buildNothing
	a := w.join("a", nil)
	w.shared(a)
	var all []*corev1.ConfigMap
	for i := range 128 {
		parent := &corev1.ConfigMap{ObjectMeta: w.named(fmt.Sprintf("p%03d", i))}
		parent.Labels = labelsOf(0)
		for bit := range 7 {
			parent.Labels[fmt.Sprint("bit", bit)] = fmt.Sprint(i >> bit & 1)
		}
		parent.Labels["all"] = ""
		all = append(all, parent)
		w.must(w.Client.Create(t.Context(), parent))
	}
	selectors := []string{"all=", "all=,bit0=1", "bit0=1,bit1!=1", "bit0 in (0,1)", "bit0=0,bit0=1", "none=1", "!none,bit2 in (1)"}
	for bit := range 7 {
		selectors = append(selectors, fmt.Sprintf("bit%d=0", bit), fmt.Sprintf("bit%d=1,bit%d=0", bit, (bit+1)%7))
	}
	for range 2 {
		for _, text := range selectors {
			selector, err := labels.Parse(text)
			w.must(err)
			var want []string
			for _, parent := range all {
				if selector.Matches(labels.Set(parent.Labels)) {
					want = append(want, parent.Name)
				}
			}
			a.listed(want, client.MatchingLabelsSelector{Selector: selector})
		}
		all[0].Labels["bit0"] = "1"
		w.must(w.Client.Update(t.Context(), all[0]))
	}
}
