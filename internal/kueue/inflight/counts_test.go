package inflight

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/protocol/feedposition"
)

func second(n int64) metav1.Time { return metav1.Unix(1e6+n, 0) }

// position reads a session of one letter and a sequence of one digit.
func position(text string) *fleetv1alpha1.FeedPosition {
	if text == "" {
		return nil
	}
	return &fleetv1alpha1.FeedPosition{Session: text[:1], Sequence: int64(text[1] - '0')}
}

func count(name, at string, confirmed int64, list ...string) fleetv1alpha1.AvailableCapacity {
	ac := builders.AvailableCapacity(name, 4).Label("type", "gpu").Obj()
	ac.Spec.Position = position(at)
	ac.Spec.NamesHash = feedposition.NamesHash(list)
	ac.Status.ObservedTime = new(second(confirmed))
	ac.Labels = map[string]string{fleetv1alpha1.LabelManagedBy: fleetv1alpha1.ManagedByManager}
	return *ac
}

// The machine is launched at second 10, and has its Node from second 20.
func TestWhichLaunchesACountLacks(t *testing.T) {
	type view struct {
		count     string
		confirmed int64
		// shown is "upcoming", "node", both or neither.
		shown string
		want  Lag
	}
	newer := Lag{Newer: 1}
	unsure := Lag{Unsure: 1}
	none := Lag{}
	for name, test := range map[string]struct {
		launch, label string
		views         []view
	}{
		"the count comes first":          {"a5", "gpu", []view{{"a5", 0, "", none}, {"a5", 0, "upcoming", none}, {"a5", 0, "node", none}}},
		"it comes after the Node":        {"a5", "gpu", []view{{"a1", 0, "upcoming node", newer}, {"a1", 0, "", newer}, {"a1", 0, "node", newer}, {"a6", 0, "node", none}}},
		"the writer's clock is ahead":    {"a5", "gpu", []view{{"a1", 99, "upcoming", newer}}},
		"the count of another session":   {"b1", "gpu", []view{{"a9", 10, "upcoming", unsure}, {"b1", 10, "upcoming", none}}},
		"the launch of another session":  {"a5", "gpu", []view{{"b1", 0, "upcoming", unsure}, {"b1", 11, "upcoming", none}}},
		"a new session after it counted": {"a5", "gpu", []view{{"a5", 0, "upcoming", none}, {"b1", 0, "upcoming", none}}},
		"a launch without a position":    {"", "gpu", []view{{"a1", 0, "upcoming", unsure}, {"a1", 11, "upcoming", none}}},
		"labels of no offering":          {"a5", "other", []view{{"a1", 0, "upcoming", unsure}, {"a5", 0, "upcoming", none}}},
		"only the Node is seen":          {"a5", "gpu", []view{{"a1", 0, "node", unsure}, {"a5", 20, "node", none}}},
	} {
		u := builders.UpcomingNode("m").Obj()
		u.CreationTimestamp = second(10)
		u.Spec.Position = position(test.launch)
		u.Spec.Labels = map[string]string{"type": test.label}
		node := builders.Node("n").Machine("m").Label("type", test.label).Obj()
		node.CreationTimestamp = second(20)
		l := Launches{}
		for _, v := range append(test.views, view{"a9", 100, "node", none}) {
			upcoming := slices.Repeat([]fleetv1alpha1.UpcomingNode{*u}, strings.Count(v.shown, "upcoming"))
			nodes := slices.Repeat([]*corev1.Node{node}, strings.Count(v.shown, "node"))
			lags := l.Compare([]fleetv1alpha1.AvailableCapacity{count("gpu", v.count, v.confirmed), count("of-others", "", 0)}, upcoming, nodes)
			if len(lags) != 1 || *lags["gpu"] != v.want {
				t.Errorf("%s, %+v: got %+v, and %d counts", name, v, lags["gpu"], len(lags))
			}
		}
		if len(l) > 0 {
			t.Errorf("%s: the launch is never forgotten", name)
		}
	}
}

func TestWhetherTheListOfOfferingsIsComplete(t *testing.T) {
	type list = []fleetv1alpha1.AvailableCapacity
	unconfirmed := count("y", "a1", 0, "x", "y")
	copied := count("copy", "b1", 0, "x")
	unconfirmed.Status.ObservedTime = nil
	copied.Labels = nil
	for name, test := range map[string]struct {
		seen list
		want bool
	}{
		"all are there":               {list{count("y", "a1", 0, "x", "y"), count("x", "a1", 0, "x", "y")}, true},
		"one is missing":              {list{count("x", "a1", 0, "x", "y")}, false},
		"one has no status yet":       {list{count("x", "a1", 0, "x", "y"), unconfirmed}, false},
		"a user has copied one":       {list{count("x", "a1", 0, "x"), copied}, true},
		"one was added":               {list{count("x", "a1", 0, "x"), count("y", "a2", 0, "x", "y")}, true},
		"one is to be replaced":       {list{count("x", "a2", 0, "x", "z"), count("y", "a1", 0, "x", "y")}, false},
		"a new manager rewrites them": {list{count("x", "a9", 0, "x", "y"), count("y", "b1", 0, "x", "y", "z")}, false},
		"another writer has one more": {list{count("x", "a1", 0, "x"), count("y", "", 0)}, true},
		"it has one of the list":      {list{count("x", "a1", 0, "x", "y"), count("y", "", 0)}, true},
		"it has all":                  {list{count("x", "", 0)}, true},
	} {
		if got := Complete(test.seen); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
