package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// This file stands for the autoscaler.

const (
	// idleTime is how long an empty node stays, and soldOutTime how long a cloud is not tried after a failed launch.
	idleTime    = 40 * time.Second
	soldOutTime = time.Minute
)

type offering struct {
	name string
	// racks have so many machines each.
	racks             []int
	stock             fleetv1alpha1.Stock
	atomic            bool
	boot, termination time.Duration

	soldOutUntil time.Time
	// counted is the message of the feed with its last launch, and arrival when its last node has become Ready.
	counted int
	arrival time.Time
}

type machineState int

const (
	launched machineState = iota
	ready
	terminating
	failed
)

type machine struct {
	id       string
	offering *offering
	rack     int
	state    machineState
	// since is when it has got its state, or was last in use.
	since time.Time
	// plan has its pods by need, and listed is the first message of the feed with the machine.
	plan   map[string]int32
	listed int
}

func rackName(rack int) string { return "r" + strconv.Itoa(rack) }

type fleet struct {
	machines    []*machine
	launches    int
	silentUntil time.Time
	// session counts the starts of the manager, and sequence the messages that it has got since.
	session, sequence int
	// needs has the ID of the need of each request.
	needs map[types.UID]string
}

func (f *fleet) left(o *offering, rack int) int {
	n := o.racks[rack]
	for _, m := range f.machines {
		if m.offering == o && m.rack == rack && m.state != failed {
			n--
		}
	}
	return n
}

// need is equal pods without a node.
type need struct {
	id, flavor     string
	job            *job
	pods           int
	gang, together bool
	since          time.Time
}

// demand acknowledges the requests, and returns the needs: first those of pods, then by age.
func (s *site) demand() (needs []*need) {
	add := func(n need) {
		i := slices.IndexFunc(needs, func(known *need) bool { return known.job == n.job && known.id == n.id })
		if i < 0 {
			i = len(needs)
			needs = append(needs, &n)
		}
		needs[i].pods++
	}
	for _, pod := range all[*corev1.Pod](s.server, "") {
		if pod.Spec.NodeName == "" && pod.DeletionTimestamp == nil {
			add(need{id: "pods", flavor: pod.Spec.NodeSelector[labelType], job: s.jobOf(pod)})
		}
	}
	for _, cr := range all[*fleetv1alpha1.CapacityRequest](s.server, "") {
		if s.fleet.needs[cr.UID] == "" {
			s.fleet.needs[cr.UID] = podneeds.ProfileOfRequest(&cr.Spec).ID()
			acknowledged := cr.DeepCopy()
			acknowledged.Status.Phase = fleetv1alpha1.CapacityRequestAcknowledged
			s.ensure(acknowledged)
		}
		i := slices.IndexFunc(cr.Spec.Requirements, func(r fleetv1alpha1.NodeSelectorRequirement) bool { return r.Key == labelType })
		if group := cr.Spec.Group; cr.OwnerReferences[0].Kind != "Pod" && len(s.podsOf(s.jobOf(cr))) == 0 {
			add(need{id: s.fleet.needs[cr.UID], flavor: cr.Spec.Requirements[i].Values[0], job: s.jobOf(cr),
				gang: group != nil, together: group != nil && group.TopologyKey != "", since: cr.CreationTimestamp.Time})
		}
	}
	slices.SortStableFunc(needs, func(a, b *need) int { return a.since.Compare(b.since) })
	return needs
}

func (s *site) autoscale() {
	if time.Now().Before(s.fleet.silentUntil) {
		return
	}
	s.fleet.sequence++
	used := s.usedGPUs()
	for _, m := range s.fleet.machines {
		m.plan = map[string]int32{}
	}
	for _, n := range s.demand() {
		s.serve(n, used)
	}
	s.fleet.machines = slices.DeleteFunc(s.fleet.machines, func(m *machine) bool {
		return (m.state == terminating && time.Since(m.since) >= m.offering.termination) || (m.state == failed && time.Since(m.since) >= soldOutTime)
	})
	for _, m := range s.fleet.machines {
		switch {
		case m.state == launched && time.Since(m.since) >= m.offering.boot:
			m.state = ready
			m.since = time.Now()
			m.offering.arrival = time.Now()
			s.put(m.node())
		case m.state == ready && used[m.id] > 0:
			m.since = time.Now()
		case m.state == ready && time.Since(m.since) >= idleTime:
			s.terminate(m)
		}
	}
}

// serve plans the pods of a need on the machines, and launches more.
func (s *site) serve(n *need, used map[string]int64) {
	o := s.offerings[slices.IndexFunc(s.offerings, func(o *offering) bool { return o.name == n.flavor })]
	if n.job.gpus > gpusPerNode {
		return
	}
	places := s.places(n, o, used)
	if len(places) < n.pods && o.stock == fleetv1alpha1.StockUnknown && !time.Now().Before(o.soldOutUntil) {
		o.soldOutUntil = time.Now().Add(soldOutTime)
		s.launch(&machine{offering: o, state: failed})
	}
	if len(places) < n.pods && n.gang && (o.atomic || o.stock != fleetv1alpha1.StockUnknown) {
		return
	}
	for _, m := range places[:min(n.pods, len(places))] {
		if m.id == "" {
			s.launch(m)
		}
		used[m.id] += n.job.gpus
		m.plan[n.id]++
	}
}

// places returns a machine for each pod that has room. Those of the stock come last, and have no ID.
func (s *site) places(n *need, o *offering, used map[string]int64) (places []*machine) {
	machines := slices.DeleteFunc(slices.Clone(s.fleet.machines), func(m *machine) bool { return m.offering != o || m.state > ready })
	for rack := range o.racks {
		for i := 0; i < s.fleet.left(o, rack) && !time.Now().Before(o.soldOutUntil); i++ {
			machines = append(machines, &machine{offering: o, rack: rack, plan: map[string]int32{}})
		}
	}
	delete(used, "")
	inRack := make([][]*machine, len(o.racks))
	for _, m := range machines {
		for range (gpusPerNode - used[m.id]) / n.job.gpus {
			places = append(places, m)
			inRack[m.rack] = append(inRack[m.rack], m)
		}
	}
	if n.together {
		return slices.MaxFunc(inRack, func(a, b []*machine) int { return cmp.Compare(min(len(a), n.pods), min(len(b), n.pods)) })
	}
	return places
}

func (s *site) launch(m *machine) {
	f := &s.fleet
	f.launches++
	m.id = fmt.Sprintf("m%03d", f.launches)
	m.since = time.Now()
	m.listed = f.sequence
	m.offering.counted = f.sequence
	f.machines = append(f.machines, m)
	s.trace.add("%s is launched in %s", m.id, m.offering.name)
}

// terminate deletes a Node with its pods. Kueue evicts a workload that needs one rack then.
func (s *site) terminate(m *machine) {
	m.state = terminating
	m.since = time.Now()
	s.remove(m.node())
	s.trace.add("%s is terminated", m.id)
	for _, pod := range all[*corev1.Pod](s.server, "") {
		if pod.Spec.NodeName != m.id {
			continue
		}
		s.remove(pod)
		for _, wl := range all[*kueue.Workload](s.server, pod.Namespace) {
			if s.jobOf(wl).shape == inOneRack && is(wl, kueue.WorkloadAdmitted) {
				s.evict(wl, kueue.WorkloadEvictedDueToNodeFailures)
			}
		}
	}
}

func (m *machine) node() *corev1.Node {
	return builders.Node(m.id).Machine(m.id).Label(labelType, m.offering.name).Rack(rackName(m.rack)).
		Allocatable(gpu, strconv.Itoa(gpusPerNode), "pods", "110").Ready().Obj()
}
