package expectations

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/drover-sh/drover/internal/harness/controlplane"
)

func TestAwaited(t *testing.T) {
	type objects map[types.UID]string // versions
	for name, c := range map[string]struct {
		first, again objects // lists from the API server; again: nil if there is no second one
		at           string  // the version of the first list
		looks        []objects
		want         bool
	}{
		"an empty kind":                                    {first: objects{}, at: "9", looks: []objects{{}}, want: true},
		"the same versions":                                {first: objects{"a": "3", "b": "8"}, at: "9", looks: []objects{{"a": "3", "b": "8"}}, want: true},
		"a newer version":                                  {first: objects{"a": "3"}, at: "9", looks: []objects{{"a": "12"}}, want: true},
		"an older version":                                 {first: objects{"a": "3", "b": "8"}, at: "9", looks: []objects{{"a": "3", "b": "7"}}},
		"a missing object":                                 {first: objects{"a": "3", "b": "8"}, at: "9", looks: []objects{{"a": "3"}}},
		"a deleted object is still cached":                 {first: objects{"a": "3"}, at: "9", looks: []objects{{"a": "3", "b": "8"}}},
		"an object that was created later":                 {first: objects{"a": "3"}, at: "9", looks: []objects{{"a": "3", "b": "10"}}, want: true},
		"the objects catch up one after the other":         {first: objects{"a": "3", "b": "8"}, at: "9", looks: []objects{{"a": "3", "b": "7"}, {"b": "9"}}, want: true},
		"the missing object was deleted":                   {first: objects{"a": "3", "b": "8"}, again: objects{"a": "11"}, at: "9", looks: []objects{{"a": "3"}}, want: true},
		"later versions are not awaited":                   {first: objects{"a": "3"}, again: objects{"a": "30", "c": "31"}, at: "9", looks: []objects{{"a": "3"}}, want: true},
		"versions are compared as numbers":                 {first: objects{"a": "10"}, at: "10", looks: []objects{{"a": "9"}}},
		"an object that was deleted later is still cached": {first: objects{"a": "3"}, again: objects{}, at: "9", looks: []objects{{"a": "3"}}},
	} {
		t.Run(name, func(t *testing.T) {
			a := &awaited{}
			list := func(o objects, at string) {
				l := &metav1.PartialObjectMetadataList{ListMeta: metav1.ListMeta{ResourceVersion: at}}
				for uid, v := range o {
					l.Items = append(l.Items, metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{UID: uid, ResourceVersion: v}})
				}
				a.listed(l)
			}
			list(c.first, c.at)
			if c.again != nil {
				list(c.again, "99")
			}
			for _, look := range c.looks {
				var shown []metav1.Object
				for uid, v := range look {
					shown = append(shown, &metav1.ObjectMeta{UID: uid, ResourceVersion: v})
				}
				if err := a.shown(shown); err != nil {
					t.Fatal(err)
				}
			}
			if a.done != c.want {
				t.Errorf("caught up: %t, expected %t", a.done, c.want)
			}
		})
	}
}

// laggard is a stale cache.
type laggard struct {
	client.Reader
	list corev1.ConfigMapList
}

func (l *laggard) List(_ context.Context, out client.ObjectList, _ ...client.ListOption) error {
	l.list.DeepCopyInto(out.(*corev1.ConfigMapList))
	return nil
}

func TestCatchUpWaitsForWritesOfOthers(t *testing.T) {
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
	live, err := client.New(cp.Config(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	const ns = metav1.NamespaceDefault
	write := func(name string, n int) {
		t.Helper()
		cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}}
		if n == 0 {
			if err := live.Create(t.Context(), cm); err != nil {
				t.Fatal(err)
			}
		}
		before := cm.DeepCopy()
		cm.Data = map[string]string{"n": fmt.Sprint(n)}
		if err := live.Patch(t.Context(), cm, client.MergeFrom(before)); err != nil {
			t.Fatal(err)
		}
	}
	cached := &laggard{}
	see := func() {
		t.Helper()
		if err := live.List(t.Context(), &cached.list, client.InNamespace(ns)); err != nil {
			t.Fatal(err)
		}
	}
	write("a", 0)
	write("b", 0)
	see()
	write("b", 1) // by the owner before
	now := time.Unix(0, 0)
	c := NewCatchUp(live.Scheme(), live, cached, Scope{List: &corev1.ConfigMapList{}, Options: []client.ListOption{client.InNamespace(ns)}})
	c.now = func() time.Time { now = now.Add(time.Second); return now }
	done := func(want bool, when string) {
		t.Helper()
		if got, err := c.Done(t.Context()); err != nil || got != want {
			t.Fatalf("%s: caught up: %t, %v; expected %t", when, got, err, want)
		}
	}
	done(false, "the cache is behind")
	write("a", 2) // later writes are not awaited
	done(false, "the cache is still behind")
	a := cached.list.Items[0].DeepCopy()
	see()
	cached.list.Items[0] = *a
	done(true, "the cache shows b")
	done(true, "for good")
}
