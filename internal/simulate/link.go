package simulate

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// link carries the messages between a cluster's manager and the autoscaler. Without a fault, each arrives at once.
type link struct {
	c      *cluster
	runner *runner
	// served is the session of the last roll-up that the autoscaler has accepted.
	served string
	// converted is the last roll-up that the manager has sent. The next one shares its unchanged parts, as in the autoscaler.
	converted *rollups.RollUp
	// feed is the last one that the autoscaler has published. feeds counts them.
	feed  *fleetpb.FeedState
	feeds uint64
}

func (l *link) down() bool {
	return l.runner.down() || l.c.faults.has(linkDown) || l.c.faults.has(managerDown)
}

// carry has a message delivered, now or later. It calls lost instead if the message does not arrive.
func (l *link) carry(deliver, lost func()) {
	arrive := func() {
		if f := l.c.faults.find(messagesLost); l.down() || (f != nil && l.c.random.IntN(100) < f.Percent) {
			lost()
		} else {
			deliver()
		}
	}
	if f := l.c.faults.find(messagesLate); f != nil && !l.down() {
		l.c.agenda.after(time.Duration(l.c.random.Int64N(int64(f.Delay.Duration))), arrive)
	} else {
		arrive()
	}
}

func (l *link) publish(feed *fleetpb.FeedState) {
	l.feeds++
	feed.Sequence = l.feeds
	l.feed = feed
	l.sendFeed()
}

func (l *link) sendFeed() {
	feed := l.feed
	m := l.c.manager
	if feed == nil {
		return
	}
	l.carry(func() {
		m.receivedAt = l.c.now()
		if m == l.c.manager && feed.GetSequence() > l.c.feed.GetSequence() {
			m.receive(feed)
		}
	}, func() {})
}

// beat repeats the feed and the roll-up. A roll-up that the autoscaler has already is not built again.
func (l *link) beat() {
	m := l.c.manager
	l.sendFeed()
	changing := len(m.upcoming) + len(l.c.feed.GetTerminating()) + len(l.c.drains.tainted)
	if m.heard && l.served == m.session && changing == 0 && !l.hasNewlyBrokenPod() {
		l.carry(func() { l.runner.engine.Seen(l.c.now(), l.c.ID, 0) }, func() {})
	} else {
		m.heard = false
	}
	l.c.wake()
}

// hasNewlyBrokenPod reports whether a pod has begun to count as broken since the last beat. That changes a survey without any event.
func (l *link) hasNewlyBrokenPod() bool {
	if !l.c.manager.sent.survey || l.c.readyPods == len(l.c.pods) {
		return false
	}
	for _, p := range l.c.pods {
		if p.phase == ready {
			continue
		}
		if age := l.c.now().Sub(eviction.BrokenAt(p.Pod)); age >= 0 && age < l.runner.heartbeat {
			return true
		}
	}
	return false
}

// send sends what the manager has to report. What is lost is sent again after the next beat.
func (l *link) send() error {
	m := l.c.manager
	if l.down() {
		m.heard = false
		return nil
	}
	if news := m.unsent; len(news) > 0 && !m.reporting {
		m.reporting = true
		m.unsent = nil
		l.carry(func() {
			m.reporting = false
			l.runner.engine.Report(l.c.now(), l.c.ID, news)
		}, func() {
			m.reporting = false
			m.unsent = append(news, m.unsent...)
		})
	}
	message := m.nextRollUp()
	if message == nil {
		return nil
	}
	message.Period = durationpb.New(l.runner.heartbeat)
	rollUp, err := rollups.RollUpAfter(l.converted, message)
	if err != nil {
		return err
	}
	l.converted = rollUp
	failed := func() { m.heard = false }
	l.carry(func() {
		if !l.deliver(rollUp) {
			failed()
		}
	}, failed)
	return nil
}

func (l *link) deliver(r *rollups.RollUp) (accepted bool) {
	accepted = l.runner.engine.Accept(l.c.now(), r) == nil
	if accepted {
		l.served = r.Session
	}
	return accepted
}

// addSender sends roll-ups with the cluster's ID while a fault lasts: those of another manager in this cluster, or those of an empty cluster.
func (l *link) addSender(f *Fault) {
	session := fmt.Sprint(f.Kind, "-", l.c.now().Sub(epoch))
	sequence := uint64(0)
	var send func()
	send = func() {
		if !slices.Contains(l.c.faults, f) {
			return
		}
		message := rollUpOf(l.c, l.feed)
		if f.Kind == secondCluster {
			message = &fleetpb.ClusterCapacityNeeds{ClusterId: l.c.ID, ClusterUid: session, Nodes: nodeStatesOf(l.c, nil, l.feed)}
		}
		sequence++
		message.Session = session
		message.Sequence = sequence
		message.Period = durationpb.New(l.runner.heartbeat)
		if rollUp, err := rollups.RollUpFromProto(message); err == nil && !l.runner.down() {
			l.deliver(rollUp)
		}
		l.c.agenda.after(l.runner.heartbeat, send)
	}
	send()
}
