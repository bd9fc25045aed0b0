package timeline

import (
	"fmt"
	"testing"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func minute(n int) time.Time { return now.Add(time.Duration(n) * time.Minute) }

func machine(rack string, gpus int64) fit.Node {
	return fit.Cluster{}.New("", map[string]string{"rack": rack}, nil, capacity.Resources{"gpu": gpus})
}

// freeAt returns full nodes, one for each minute at which it is empty.
func freeAt(rack string, minutes ...int) (nodes []Node) {
	for i, m := range minutes {
		full := machine(rack, 0)
		empty := machine(rack, 8)
		full.Name = fmt.Sprint(rack, i)
		empty.Name = full.Name
		nodes = append(nodes, Node{States: []State{{Node: full}, {From: minute(m), Node: empty}}})
	}
	return nodes
}

func pods(n int32) []nodefit.PodSet {
	return []nodefit.PodSet{{Count: n, Profile: podneeds.Profile{Resources: capacity.Resources{"gpu": 8}}}}
}

func TestEarliest(t *testing.T) {
	inRack := pods(2)
	inRack[0].Profile.Group = &podneeds.Group{Name: "gang", TopologyKey: "rack"}
	stock := []Pool{{State: State{Node: machine("c", 8)}, Machines: 1, Launch: 3 * time.Minute}}
	book := func(n int32, until time.Time) func(*Timeline) {
		return func(line *Timeline) {
			slot, _ := line.Earliest(pods(n), WithStock)
			line.Book(pods(n), slot, until)
		}
	}
	for name, test := range map[string]struct {
		pools  []Pool
		before func(*Timeline)
		sets   []nodefit.PodSet
		// free and start are minutes; -1: unknown.
		free, start int
	}{
		"when enough pods have ended":         {sets: pods(2), free: 20, start: 20},
		"in one rack":                         {sets: inRack, free: 30, start: 30},
		"never with too few nodes":            {sets: pods(5), free: -1},
		"not after more than a week":          {before: book(4, minute(8*24*60)), sets: pods(1), free: -1},
		"sooner with the stock":               {pools: stock, sets: pods(2), free: 10, start: 13},
		"not before an earlier gang":          {before: book(3, Never), sets: pods(1), free: 40, start: 40},
		"on the nodes of a gang that ends":    {before: book(3, minute(35)), sets: pods(1), free: 35, start: 35},
		"never behind one with no known slot": {before: func(line *Timeline) { line.Block(pods(9)) }, sets: pods(1), free: -1},
		"after pods that have got the stock": {
			pools: stock, before: func(line *Timeline) { line.Occupy(pods(1), minute(5)) }, sets: pods(1), free: 5, start: 8,
		},
	} {
		t.Run(name, func(t *testing.T) {
			line := New(now, func() ([]Node, []Pool) { return append(freeAt("a", 10, 30), freeAt("b", 20, 40)...), test.pools })
			if test.before != nil {
				test.before(line)
			}
			slot, found := line.Earliest(test.sets, WithStock)
			if found != (test.free >= 0) || (found && (!slot.Free.Equal(minute(test.free)) || !slot.Start.Equal(minute(test.start)))) {
				t.Errorf("found %t: free at %s, start at %s", found, slot.Free, slot.Start)
			}
		})
	}
}

func TestTheWorkOfAPassIsBounded(t *testing.T) {
	line := New(now, func() ([]Node, []Pool) { return freeAt("a", make([]int, 5000)...), nil })
	served := 0
	for ; !line.Exhausted(); served++ {
		if _, found := line.Earliest(pods(1), WithStock); !found {
			t.Fatal("no slot was found")
		}
	}
	if _, found := line.Earliest(pods(1), WithStock); found || served > 20 {
		t.Errorf("%d workloads were served, and the next one: %t", served, found)
	}
}

func TestAnEstimateFollowsOnlyChangesThatMatter(t *testing.T) {
	const unknown = -1
	var p Estimate
	for _, step := range []struct {
		rule string
		// These are seconds. free is also the start.
		now, free, wantBy, wantFree int
	}{
		{"the first slot", 0, 600, 630, 600},
		{"a delay within the margin lends no longer", 1, 620, 630, 600},
		{"a little sooner ends the loans sooner", 2, 570, 630, 570},
		{"much sooner for a moment", 3, 100, 630, 100},
		{"as before", 4, 600, 630, 600},
		{"much sooner", 5, 500, 630, 500},
		{"for ten seconds", 15, 500, 530, 500},
		{"unknown for a moment", 16, unknown, 530, 500},
		{"confirmed", 20, 500, 530, 500},
		{"later for a moment", 30, 900, 530, 500},
		{"still later", 89, 900, 530, 500},
		{"later for a minute", 90, 900, 930, 900},
		{"overdue", 930, 900, unknown, unknown},
	} {
		at := func(seconds int) time.Time {
			if seconds == unknown {
				return time.Time{}
			}
			return now.Add(time.Duration(seconds) * time.Second)
		}
		p.Update(Slot{Free: at(step.free), Start: at(step.free)}, step.free != unknown, at(step.now), time.Minute)
		if !p.By.Equal(at(step.wantBy)) || !p.Free.Equal(at(step.wantFree)) {
			t.Fatalf("%s: by %s, free at %s", step.rule, p.By, p.Free)
		}
	}
}
