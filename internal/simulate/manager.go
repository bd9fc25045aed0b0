package simulate

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/manager/feedsync"
	"github.com/drover-sh/drover/internal/manager/rollup"
	"github.com/drover-sh/drover/internal/protocol/delta"
	"github.com/drover-sh/drover/internal/protocol/wire"
	"github.com/drover-sh/drover/internal/removal/convert"
	"github.com/drover-sh/drover/internal/removal/drain"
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
	session  string
	// converter lets consecutive roll-ups share what has not changed.
	converter delta.Converter
	// unsent are the observations that the autoscaler lacks. reporting: others are on their way.
	unsent    []rollups.Observation
	reporting bool
	// receivedAt is the time of the last feed, or of the start.
	receivedAt time.Time
}

// content changes whenever a roll-up would change.
type content struct {
	demand uint64
	survey bool
	// moves is cluster.moves, if there is a survey or a static node.
	moves int
	// successors is replaced only when it changes.
	successors *fleetpb.Successors
}

// reconnect makes the manager send its roll-up and its observations to a new autoscaler.
func (m *manager) reconnect() {
	m.heard = false
	for _, n := range m.c.nodes {
		m.repeat(n)
	}
	m.c.wake()
}

// repeat has a node reported again. n may be nil.
func (m *manager) repeat(n *node) {
	if n != nil && n.machine != "" {
		n.allocatable = nil
		m.changed[n.Name] = n
	}
}

// receive takes a new state of the feed, and informs the scheduler of the machines on their way and their planned pods.
func (m *manager) receive(feed *fleetpb.FeedState) {
	m.heard = m.heard && slices.EqualFunc(feed.GetDeviceTemplates(), m.c.feed.GetDeviceTemplates(), func(a, b *fleetpb.DeviceTemplate) bool {
		return a.GetId() == b.GetId()
	})
	if m.c.feed == nil {
		m.learnOfferings(feed)
	}
	m.c.feed = feed
	m.c.published = feed
	for _, id := range feed.GetEnded() {
		if n := m.c.nodes[id]; n != nil && n.dead() {
			m.c.removeNode(n)
		}
	}
	m.c.drains.receive(feed)
	m.c.marks.marker.Receive(convert.MachinesFromProto(feed))
	before := m.upcoming
	m.upcoming = map[string]*fleetv1alpha1.UpcomingNode{}
	m.deadlines = map[string]time.Time{}
	for _, row := range feed.GetMachines() {
		m.repeat(m.c.nodes[row.GetId()])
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

// learnOfferings passes the offerings to the roll-up. No event of a scenario changes their nodes.
func (m *manager) learnOfferings(feed *fleetpb.FeedState) {
	var templates []podneeds.Template
	for _, o := range offered(feed) {
		templates = append(templates, podneeds.TemplateOf(o))
	}
	m.c.rollup.SetOfferings(templates)
	m.c.reservationsChanged()
}

// reportInterval is how often the manager repeats that a Node is not Ready.
const reportInterval = 30 * time.Second

// observe returns the nodes that are not Ready or have become usable, or whose resources have changed.
func (m *manager) observe() (news []rollups.Observation) {
	for _, name := range slices.Sorted(maps.Keys(m.changed)) {
		n := m.changed[name]
		if n.dead() { // it is reported until it is back
			n.allocatable = nil
			if drain.ReclaimOf(n.Node) == "" && m.c.now().Sub(n.reportedAt) >= reportInterval {
				n.reportedAt = m.c.now()
				news = append(news, rollups.Observation{ID: n.machine, State: rollups.ObservedRegistered, NodeName: n.Name})
			}
			continue
		}
		whole := m.c.withDevices(n)
		if un := m.upcoming[n.machine]; un != nil && feedsync.UnusableFor(whole, &un.Spec, m.deadlines[n.machine], m.c.now()) > 0 {
			if un.Status.Phase == fleetv1alpha1.UpcomingNodeLaunched {
				news = append(news, rollups.Observation{ID: n.machine, State: rollups.ObservedRegistered, NodeName: n.Name})
			}
			continue
		}
		delete(m.changed, name)
		if allocatable := capacity.ResourcesOf(whole.Status.Allocatable); drain.ReclaimOf(n.Node) == "" && !maps.Equal(n.allocatable, allocatable) {
			n.allocatable = allocatable
			ready := rollups.Observation{ID: n.machine, State: rollups.ObservedReady, NodeName: n.Name, Allocatable: allocatable}
			if len(n.behaviour.Labels) > 0 { // the autoscaler knows all others
				ready.Labels = n.Labels
			}
			news = append(news, ready)
		}
	}
	return news
}

// step observes the nodes, and steps the drains. A new observation replaces the machine's last one, but not its refusal.
func (m *manager) step() {
	news := append(m.observe(), m.c.drains.step()...)
	for _, o := range news {
		if n := m.c.nodes[o.ID]; n != nil {
			n.drained = o.State == rollups.ObservedDrained
		}
		m.unsent = slices.DeleteFunc(m.unsent, func(last rollups.Observation) bool {
			return last.ID == o.ID && (last.State == rollups.ObservedKept) == (o.State == rollups.ObservedKept)
		})
	}
	m.unsent = append(m.unsent, news...)
}

// nextRollUp returns a roll-up if it differs from the last one.
func (m *manager) nextRollUp() *fleetpb.ClusterCapacityNeeds {
	c := m.c
	current := content{demand: c.rollup.Version(), survey: c.feed.GetSurvey() || c.rollup.NeedsSurvey(), successors: c.drains.successors}
	if current.survey || len(c.StaticNodes) > 0 {
		current.moves = c.moves
	}
	if m.heard && current == m.sent {
		return nil
	}
	m.heard = true
	m.sent = current
	m.sequence++
	message := rollUpOf(c, c.feed)
	message.Session = m.session
	message.Sequence = m.sequence
	return message
}

// rollUpOf returns the roll-up of a manager that has this feed.
func rollUpOf(c *cluster, feed *fleetpb.FeedState) *fleetpb.ClusterCapacityNeeds {
	snapshot := c.rollup.Snapshot()
	message := c.manager.converter.Snapshot(snapshot)
	message.ClusterId = c.ID
	message.ClusterUid = c.ID
	message.Successors = c.drains.successors
	message.Devices = c.supplies(snapshot.Needs, feed)
	attachLimits := attachLimitsOf(c.objects)
	message.StaticRoom = wire.StaticRoomToProto(c.rollup.StaticRoomForSavings(snapshot.Needs, fit.OnStaticNode, attachLimits.LowestOn))
	message.IgnoresPlans = c.scheduler.planned == nil && len(c.waiting) > 0
	nodes := c.drains.Nodes()
	message.Nodes = nodeStatesOf(c, nodes, feed)
	message.Nodes.Ready.AttachDriver, message.Nodes.Ready.AttachLimits = attachLimits.ByInstanceType(slices.Values(nodes))
	machineOf := func(node *corev1.Node) string { return c.nodes[node.Name].machine }
	message.Nodes.Kept = convert.KeptNodes(c.rollup, slices.Values(nodes), machineOf, c.now())
	wire.SetAttempts(message, c.rollup.Attempts(func(node string) string { return c.nodes[node].machine }))
	if feed.GetSurvey() || c.rollup.NeedsSurvey() {
		message.Standing = c.manager.converter.Survey(c.rollup.SurveyAt(c.now()))
	}
	return message
}

// nodeStatesOf relies on the simulated cloud, which labels each Node with its machine.
func nodeStatesOf(c *cluster, nodes []*corev1.Node, feed *fleetpb.FeedState) *fleetpb.NodeStates {
	view := convert.NodeStates{
		Nodes:     slices.Values(nodes),
		MachineOf: func(node *corev1.Node) string { return c.nodes[node.Name].machine },
		HasPods:   func(node *corev1.Node) bool { return !c.nodes[node.Name].empty() },
	}
	for _, m := range feed.GetMachines() {
		view.Listed = append(view.Listed, convert.Listed{ID: m.GetId()})
	}
	for _, id := range feed.GetTerminating() {
		view.Listed = append(view.Listed, convert.Listed{ID: id})
	}
	return view.States()
}
