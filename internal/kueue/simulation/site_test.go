package simulation

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// site is a cluster with its fleet.
type site struct {
	*load
	*server
	t       *testing.T
	begin   time.Time
	process *process
	fleet   fleet
	trace   trace
	// refused is a namespace in which the controllers can create nothing.
	refused string
}

// play runs a load, one second at a time, and calls look after each.
func play(t *testing.T, l *load, look func(*site)) (s *site) {
	synctest.Test(t, func(t *testing.T) {
		s = &site{load: l, t: t, begin: time.Now()}
		s.server = &server{live: store{}, cache: store{}, versions: map[string]int{}, indexes: map[string]client.IndexerFunc{}}
		for _, o := range l.objects() {
			s.put(o)
		}
		s.restart()
		s.mirror()
		s.server.lag = l.lag
		for range time.Tick(time.Second) {
			s.step()
			look(s)
			if s.age() >= l.until || !slices.ContainsFunc(l.jobs, func(j *job) bool { return !j.done }) {
				return
			}
		}
	})
	return s
}

func (s *site) age() time.Duration { return time.Since(s.begin) }

func (s *site) step() {
	if incident := s.incidents[s.age()]; incident != nil {
		incident(s)
	}
	s.runKueue()
	s.schedule()
	s.autoscale()
	s.mirror()
	if err := s.process.reconcile(s.t.Context(), s.deliver()); err != nil && s.refused == "" {
		s.t.Errorf("after %s: %v", s.age(), err)
	}
	s.trace.flush(s.age())
}

// restart replaces the manager. Its new cache is up to date, but counts that are late stay so: it may be their writes that are slow.
func (s *site) restart() {
	s.trace.add("the manager starts")
	for i, c := range s.pending {
		if kindOf(c.object) != "AvailableCapacity" {
			s.pending[i].arrives = time.Time{}
		}
	}
	s.fleet.restart(s.offerings)
	s.process = &process{
		cached:   &connection{server: s.server, reads: s.cache, admit: s.admitWrite, wrote: s.trace.wrote},
		live:     &connection{server: s.server, reads: s.live},
		recorder: &s.trace,
	}
	if err := s.process.setUp(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) admitWrite(o client.Object) error {
	if o.GetNamespace() == s.refused {
		return errors.New("exceeded quota")
	}
	return nil
}

// later plans the end of an incident.
func (s *site) later(d time.Duration, end func(*site)) {
	for s.incidents[s.age()+d] != nil {
		d += time.Second
	}
	s.incidents[s.age()+d] = end
}

func (s *site) loseNode() {
	if i := slices.IndexFunc(s.fleet.machines, func(m *machine) bool { return m.state == ready }); i >= 0 {
		s.terminate(s.fleet.machines[i])
	}
}

// lendStock lets another cluster have up to two machines for a while.
func (s *site) lendStock() {
	o := s.offerings[0]
	n := min(2, s.fleet.left(o, 0))
	o.racks[0] -= n
	s.later(6*time.Minute, func(*site) { o.racks[0] += n })
}

// silence stops the autoscaler until its counts are stale.
func (s *site) silence() { s.fleet.silentUntil = time.Now().Add(4 * time.Minute) }

func (s *site) loseConfig() {
	s.remove(s.configObject())
	s.later(40*time.Second, func(s *site) { s.put(s.configObject()) })
}

// refuseRequests lets a job that has yet to start get no CapacityRequests for a while.
func (s *site) refuseRequests() {
	if i := slices.IndexFunc(s.jobs, func(j *job) bool { return j.started.IsZero() }); i >= 0 {
		s.refused = s.jobs[i].name
		s.later(3*time.Minute, func(s *site) { s.refused = "" })
	}
}
