// Package gangs has the measurements of the benchmark in which gangs compete for a scarce stock in several clusters. The package has no clock,
// starts nothing, and does not know which dispatcher it measures. Start reading at Meter.
package gangs

import (
	"errors"
	"fmt"
	"time"

	"github.com/drover-sh/drover/internal/harness/gangload"
)

// Meter collects what happens to the gangs and to the nodes. Times count from the start of the load. It is not safe for concurrent use.
type Meter struct {
	gangs map[string]*gang
	nodes map[Object]*node
	// idle is Figures.Idle up to the time sampled.
	idle, sampled time.Duration
}

// Object is a pod or a node.
type Object struct{ Cluster, Name string }

type gang struct {
	gangload.Gang
	// running has the node of each pod that runs.
	running map[Object]string
	started bool
	wait    time.Duration
	// shown is the first start that it was shown; nil: none.
	shown    *time.Duration
	collects bool
}

type node struct {
	added, removed time.Duration
	gone, used     bool
}

// NewMeter returns a Meter for a load.
func NewMeter(load []gangload.Gang) *Meter {
	m := &Meter{gangs: map[string]*gang{}, nodes: map[Object]*node{}}
	for _, g := range load {
		m.gangs[g.Name] = &gang{Gang: g, running: map[Object]string{}}
	}
	return m
}

// node returns the record of a node. The event of a pod may come before that of its node.
func (m *Meter) node(key Object, at time.Duration) *node {
	if m.nodes[key] == nil {
		m.nodes[key] = &node{added: at}
	}
	return m.nodes[key]
}

// NodeAdded records a new node.
func (m *Meter) NodeAdded(key Object, at time.Duration) { m.node(key, at) }

// NodeRemoved records the end of a node.
func (m *Meter) NodeRemoved(key Object, at time.Duration) {
	n := m.node(key, at)
	n.gone = true
	n.removed = at
}

// PodRuns records that a pod of a gang runs. It returns the gang if this is the first time that all its pods run in one cluster.
func (m *Meter) PodRuns(name string, pod Object, nodeName string, at time.Duration) (_ gangload.Gang, starts bool) {
	m.node(Object{Cluster: pod.Cluster, Name: nodeName}, at).used = true
	g := m.gangs[name]
	g.running[pod] = nodeName
	var together int32
	for other := range g.running {
		if other.Cluster == pod.Cluster {
			together++
		}
	}
	if g.started || together < g.Pods {
		return gangload.Gang{}, false
	}
	g.started = true
	g.wait = at - g.Arrival
	return g.Gang, true
}

// PodStops records that a pod of a gang does not run.
func (m *Meter) PodStops(name string, pod Object) { delete(m.gangs[name].running, pod) }

// Running returns the running pods of a gang.
func (m *Meter) Running(name string) (pods []Object) {
	for pod := range m.gangs[name].running {
		pods = append(pods, pod)
	}
	return pods
}

// Shown records the latest start that a gang is shown.
func (m *Meter) Shown(name string, start time.Duration) {
	if g := m.gangs[name]; g.shown == nil {
		g.shown = &start
	}
}

// Collects records whether a gang collects machines.
func (m *Meter) Collects(name string, collects bool) { m.gangs[name].collects = collects }

// Sample counts the time since the last call for the reserved machines and the empty nodes, if a gang collects.
func (m *Meter) Sample(reserved int32, now time.Duration) {
	busy := map[Object]bool{}
	collecting := false
	for _, g := range m.gangs {
		collecting = collecting || g.collects
		for pod, nodeName := range g.running {
			busy[Object{Cluster: pod.Cluster, Name: nodeName}] = true
		}
	}
	idle := reserved
	for key, n := range m.nodes {
		if n.used && !n.gone && !busy[key] {
			idle++
		}
	}
	if collecting {
		m.idle += time.Duration(idle) * (now - m.sampled)
	}
	m.sampled = now
}

// Figures are the results of a run.
type Figures struct {
	// MeanWait and LargestWait are the mean time from the creation of a gang until all its pods run: of all gangs, and of the largest ones.
	// A gang that has not started counts with its wait so far.
	MeanWait, LargestWait time.Duration
	NotStarted            int
	// NodeTime is the sum of the lifetimes of all nodes. Wasted is that of the nodes that never ran a pod.
	NodeTime, Wasted time.Duration
	// Nodes is the number of nodes that still exist.
	Nodes int
	// Punctual is how many gangs have started by the first time that they were shown.
	Punctual int
	// Idle is the time of the reserved machines, and of the nodes whose pods have ended, while a gang collects.
	Idle time.Duration
}

// Figures returns the results up to a time after the last arrival.
func (m *Meter) Figures(now time.Duration) (f Figures) {
	f.Idle = m.idle
	var largest int
	for _, g := range m.gangs {
		wait := g.wait
		if !g.started {
			wait = now - g.Arrival
			f.NotStarted++
		}
		if g.started && g.shown != nil && g.Arrival+wait <= *g.shown {
			f.Punctual++
		}
		f.MeanWait += wait
		if g.Pods == gangload.Largest {
			f.LargestWait += wait
			largest++
		}
	}
	f.MeanWait /= time.Duration(max(len(m.gangs), 1))
	f.LargestWait /= time.Duration(max(largest, 1))
	for _, n := range m.nodes {
		end := n.removed
		if !n.gone {
			end = now
			f.Nodes++
		}
		f.NodeTime += end - n.added
		if !n.used {
			f.Wasted += end - n.added
		}
	}
	return f
}

// Beats returns an error unless all gangs have started, no wait is longer than the other's, and the waste is at most a tenth of the own node
// time and a tenth of the other's waste.
func (f Figures) Beats(other Figures) error {
	var errs []error
	if f.NotStarted > 0 {
		errs = append(errs, fmt.Errorf("%d gangs have not started", f.NotStarted))
	}
	for _, c := range []struct {
		what       string
		got, limit time.Duration
	}{
		{what: "the mean wait", got: f.MeanWait, limit: other.MeanWait},
		{what: "the wait of the largest gangs", got: f.LargestWait, limit: other.LargestWait},
		{what: "the time of nodes that never ran a pod", got: f.Wasted, limit: min(f.NodeTime, other.Wasted) / 10},
	} {
		if c.got > c.limit {
			errs = append(errs, fmt.Errorf("%s is %s; the limit is %s", c.what, c.got.Round(time.Second), c.limit.Round(time.Second)))
		}
	}
	return errors.Join(errs...)
}
