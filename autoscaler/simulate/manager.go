package simulate

import (
	"maps"
	"slices"
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/wire"
	"github.com/drover-sh/drover/controllers/rollup"
	"github.com/drover-sh/drover/internal/drain"
	retirewire "github.com/drover-sh/drover/internal/retire/wire"
)

// manager is the part of Drover's manager that talks to the autoscaler. Its drains are in drains.go.
type manager struct {
	c *cluster
	// upcoming has the machines on their way, by ID.
	upcoming map[string]*fleetv1alpha1.UpcomingNode
	// deadlines has their startup deadlines.
	deadlines map[string]time.Time
	// changed has the nodes of machines that may have news for the autoscaler.
	changed map[string]*node
	// heard: the autoscaler has received a roll-up since its start. sequence and sent describe the last one.
	heard    bool
	sequence uint64
	sent     content
}

// content changes whenever a roll-up would change.
type content struct {
	demand uint64
	survey bool
	// moves is cluster.moves, if there is a survey.
	moves int
}

// reconnect makes the manager send its roll-up to a new autoscaler.
func (m *manager) reconnect() {
	m.heard = false
	m.c.wake()
}

// receive takes a new state of the feed, and informs the scheduler of the machines on their way and their planned pods.
func (m *manager) receive(feed *fleetpb.FeedState) {
	m.c.feed = feed
	m.c.drains.receive(feed)
	m.c.marks.marker.Receive(retirewire.MachinesFromProto(feed))
	before := m.upcoming
	m.upcoming = map[string]*fleetv1alpha1.UpcomingNode{}
	m.deadlines = map[string]time.Time{}
	for _, row := range feed.GetMachines() {
		m.deadlines[row.GetId()] = row.GetStartupDeadline().AsTime()
	}
	// Without the offerings and verdicts, which would be parsed for nothing.
	for _, un := range rollup.UpcomingNodesOf(&fleetpb.FeedState{Machines: feed.GetMachines(), Shapes: feed.GetShapes()}) {
		m.upcoming[un.Name] = un
		delete(before, un.Name)
		if planned := m.c.scheduler.planned; planned != nil {
			planned.SetMachine(un)
		}
	}
	if planned := m.c.scheduler.planned; planned != nil && len(before) > 0 {
		for name := range before {
			planned.DeleteMachine(name)
		}
		m.c.agenda.after(m.c.scheduler.reservation, m.c.wake) // then other pods may use the room of their plans
	}
	m.c.wake()
}

// observe returns the nodes that have become usable, or whose resources have changed.
func (m *manager) observe() (news []autoscaler.Observation) {
	for _, name := range slices.Sorted(maps.Keys(m.changed)) {
		n := m.changed[name]
		whole := m.c.withDevices(n)
		if un := m.upcoming[n.machine]; un != nil && rollup.StartingFor(whole, &un.Spec, m.deadlines[n.machine], m.c.now()) > 0 {
			if un.Status.Phase == fleetv1alpha1.UpcomingNodeLaunched {
				news = append(news, autoscaler.Observation{ID: n.machine, State: autoscaler.ObservedRegistered, NodeName: n.Name})
			}
			continue
		}
		delete(m.changed, name)
		if allocatable := capacity.ResourcesOf(whole.Status.Allocatable); drain.ReclaimOf(n.Node) == "" && !maps.Equal(n.allocatable, allocatable) {
			n.allocatable = allocatable
			news = append(news, autoscaler.Observation{ID: n.machine, State: autoscaler.ObservedReady, NodeName: n.Name, Allocatable: allocatable})
		}
	}
	return news
}

// send reports the news, and sends a roll-up if it differs from the last one.
func (m *manager) send(engine *autoscaler.Engine, news []autoscaler.Observation) error {
	c := m.c
	for _, o := range news {
		if n := c.nodes[o.ID]; n != nil {
			n.drained = o.State == autoscaler.ObservedDrained
		}
	}
	engine.Report(c.now(), c.ID, news)
	current := content{demand: c.rollup.Version(), survey: c.feed.GetSurvey() || c.rollup.NeedsSurvey()}
	if current.survey {
		current.moves = c.moves
	}
	if m.heard && current == m.sent {
		return nil
	}
	m.heard, m.sent = true, current
	m.sequence++
	message := wire.SnapshotToProto(c.rollup.Snapshot())
	message.ClusterId, message.Session, message.Sequence = c.ID, "simulation", m.sequence
	message.IgnoresPlans = c.scheduler.planned == nil && len(c.waiting) > 0
	if current.survey {
		message.Standing = wire.SurveyToProto(c.rollup.SurveyAt(c.now()))
	}
	rollUp, err := autoscaler.RollUpFromProto(message)
	if err == nil {
		engine.RollUp(c.now(), rollUp)
	}
	return err
}
