package gangs

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestTheLoadDependsOnlyOnTheSeed(t *testing.T) {
	load := Load(200, 1)
	if !slices.Equal(load[:30], Load(30, 1)) || slices.Equal(load, Load(200, 2)) {
		t.Error("a shorter load is not the beginning of a longer one, or the seed does not matter")
	}
	bySize := map[int32]int{}
	for _, g := range load {
		bySize[g.Pods]++
	}
	if diff := cmp.Diff(map[int32]int{1: 80, 2: 50, 4: 40, 8: 20, 16: 10}, bySize); diff != "" {
		t.Errorf("gangs by size (-want +got):\n%s", diff)
	}
}

func TestAGangStartsWhenAllItsPodsRunInOneCluster(t *testing.T) {
	m := NewMeter([]Gang{{Name: "g", Pods: 2}})
	runs := func(cluster, pod string) bool {
		_, starts := m.PodRuns("g", Object{cluster, pod}, "node-"+pod, time.Minute)
		return starts
	}
	got := []bool{runs("east", "a"), runs("east", "a"), runs("west", "b")}
	m.PodStops("g", Object{"east", "a"})
	got = append(got, runs("east", "c"), runs("east", "d"), runs("east", "d"))
	if want := []bool{false, false, false, false, true, false}; !slices.Equal(got, want) {
		t.Errorf("starts: %v; expected %v", got, want)
	}
}

func TestFigures(t *testing.T) {
	m := NewMeter([]Gang{{Name: "small", Pods: 1, Arrival: time.Minute}, {Name: "large", Pods: Largest, Arrival: 2 * time.Minute}})
	for _, n := range []Object{{"east", "a"}, {"west", "a"}, {"west", "b"}} {
		m.NodeAdded(n, 2*time.Minute)
	}
	m.PodRuns("small", Object{"east", "pod"}, "a", 3*time.Minute)
	m.NodeRemoved(Object{"east", "a"}, 7*time.Minute)
	m.NodeRemoved(Object{"west", "a"}, 3*time.Minute)
	want := Figures{MeanWait: 5 * time.Minute, LargestWait: 8 * time.Minute, NotStarted: 1, NodeTime: 14 * time.Minute, Wasted: 9 * time.Minute, Nodes: 1}
	if diff := cmp.Diff(want, m.Figures(10*time.Minute)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestBeats(t *testing.T) {
	other := Figures{MeanWait: 10, LargestWait: 20, NodeTime: 1000, Wasted: 200}
	if err := (Figures{MeanWait: 10, LargestWait: 20, NodeTime: 200, Wasted: 20}).Beats(other); err != nil {
		t.Errorf("figures at the limits: %v", err)
	}
	for _, test := range []struct {
		figures Figures
		want    string
	}{
		{Figures{NotStarted: 1}, "1 gangs have not started"},
		{Figures{MeanWait: 11}, "the mean wait"},
		{Figures{LargestWait: 21}, "the largest gangs"},
		{Figures{NodeTime: 1000, Wasted: 21}, "never ran a pod"},
		{Figures{NodeTime: 100, Wasted: 11}, "never ran a pod"},
	} {
		if err := test.figures.Beats(other); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%+v: %v; expected an error with %q", test.figures, err, test.want)
		}
	}
}
