package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"time"

	"github.com/drover-sh/drover/bench/scale/internal/load"
)

// fleet measures many large clusters on one autoscaler. Of ten changes of a cluster, one is a pod that needs a launch, and the next one
// binds it. The others are pods that start on nodes with room. The two versions run one after the other, and each gets half of the time.
func (b *bench) fleet(ctx context.Context) (*table, error) {
	starts := slices.Repeat([]load.Change{load.PodStarts}, cycle-2)
	cycles := int(timeLeft(ctx)/b.period)/cycle + 1
	changes := slices.Concat([]load.Change{load.PodStarts}, starts,
		slices.Repeat(slices.Concat([]load.Change{load.PodWaits, load.PodGetsNode}, starts), cycles))
	l := fleetLoad{script: load.Running(load.OfNodes(b.nodes)).Script(changes...), perConnection: 1, subscribes: true, joining: 3}
	t := newTable(fmt.Sprintf("Clusters of %d nodes and %d pods, each with a change every %s:", len(l.script.Machines), l.script.Pods, b.period),
		"version", "clusters that change, of all", "to launch: p50, p99", "launches", "to acknowledgement: p50, p99", "cores: autoscaler, benchmark",
		"peak resident memory", "backlog", "recovery after kill -9")

	l.clusters = b.clusters
	firstHalf, cancel := context.WithTimeout(ctx, timeLeft(ctx)/2)
	defer cancel()
	releaseErr := b.measureFleetThatFits(firstHalf, b.release, l, t)
	todayErr := b.measureFleetThatFits(ctx, b.today, l, t)
	return t, errors.Join(releaseErr, todayErr)
}

// measureFleetThatFits halves the fleet until the autoscaler has enough memory for it.
func (b *bench) measureFleetThatFits(ctx context.Context, version side, l fleetLoad, t *table) error {
	err := b.measureFleet(ctx, version, l, t)
	for errors.Is(err, errMemory) && l.clusters > 1 {
		log.Print(err)
		t.add(version.name, fmt.Sprint(l.clusters), "", "", "", "", errMemory.Error(), "", "")
		l.clusters /= 2
		err = b.measureFleet(ctx, version, l, t)
	}
	return err
}

// measureFleet adds a row for each round. After a backlog, it bisects the number of clusters that change, while there is time.
func (b *bench) measureFleet(ctx context.Context, version side, l fleetLoad, t *table) error {
	budget := timeLeft(ctx)
	f, err := b.startFleet(ctx, version, l, budget/2)
	if err != nil {
		return err
	}
	defer f.stop()
	// A round includes the pause before it, and the wait for its last launches. A quarter of the time is for the recovery.
	needed := time.Duration(b.periods+3)*b.period + budget/4
	search := bisection{tooMany: len(f.managers) + 1}
	for n := len(f.managers); n > 0; n = search.next() {
		f.activate(0)
		f.awaitCalm(2*b.period, 1)
		r, err := f.measure(n, b.periods)
		if err != nil {
			return err
		}
		row := []string{version.name, fmt.Sprint(n, " of ", l.clusters), percentiles(r.launches), fmt.Sprint(len(r.launches)),
			percentiles(r.acknowledgements), r.cores(), mebibytes(f.peakMemory()), r.backlog(b.period), ""}
		log.Println(row)
		t.add(row...)
		search.record(n, !r.hasBacklog(b.period), row)
		if timeLeft(ctx) < needed {
			break
		}
	}
	search.bestRow[len(search.bestRow)-1], err = f.describeRecovery(search.best, timeLeft(ctx)-time.Second)
	return err
}

func (f *runningFleet) describeRecovery(n int, limit time.Duration) (string, error) {
	r, recoverErr := f.recover(n, limit)
	surplus, err := f.surplusLaunches()
	if err := errors.Join(recoverErr, err); err != nil {
		return "failed", err
	}
	text := duration(r.took)
	if !r.complete {
		text = "over " + text
	}
	return fmt.Sprintf("%s, at %s; %d surplus launches; %d pending pods launched after %s (p50, p99), %d not launched",
		text, mebibytes(f.peakMemory()), surplus, len(r.launches), percentiles(r.launches), r.missing), nil
}

// bisection searches for the most clusters without a backlog.
type bisection struct {
	// enough is the most that had no backlog, and tooMany the fewest that had one.
	enough, tooMany int
	// best is enough, or tooMany if all had a backlog. bestRow has its results.
	best    int
	bestRow []string
}

func (s *bisection) record(n int, keptUp bool, row []string) {
	if keptUp {
		s.enough = n
	} else {
		s.tooMany = n
	}
	if keptUp || s.enough == 0 {
		s.best = n
		s.bestRow = row
	}
}

// next returns the number to try; 0 if the result is known within a tenth.
func (s *bisection) next() int {
	if s.tooMany-s.enough <= max(1, s.tooMany/10) {
		return 0
	}
	return (s.enough + s.tooMany) / 2
}
