package wire

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// NeedToProto converts a row of a roll-up. It adds a Same requirement for the group's topology key if the profile has none.
func NeedToProto(n podneeds.Need) *pb.CapacityNeed {
	p := n.Profile
	out := &pb.CapacityNeed{
		Requirements:       requirementsToProto(p.WithSame().Requirements),
		Alternatives:       each(p.Alternatives, setToProto),
		Preferences:        each(p.Preferences, setToProto),
		Resources:          p.Resources.Strings(),
		Priority:           p.Priority,
		Count:              n.Count,
		Pending:            n.Pending,
		Headroom:           n.Headroom,
		Volumes:            n.Volumes,
		Spread:             each(p.Spread, spreadToProto),
		Tolerations:        each(p.Tolerations, TolerationToProto),
		AntiAffinity:       each(p.AntiAffinity, antiAffinityToProto),
		Id:                 n.ID,
		Joins:              each(p.Joins, termToProto),
		Avoids:             each(p.Avoids, termToProto),
		Exclusions:         each(p.Exclusions, exclusionToProto),
		Devices:            deviceClaimsToProto(p.Devices),
		OrderedTerms:       each(p.OrderedTerms, setToProto),
		LighterPreferences: each(p.LighterPreferences, preferenceToProto),
	}
	if p.Group != nil {
		out.Group = &pb.Group{Name: p.Group.Name, MinCount: p.Group.MinCount}
	}
	neighborsToProto(&n, out)
	return out
}

// NeedFromProto converts a row, and rejects invalid ones like podneeds.Profile.Check. The profile is canonical; an empty ID
// is computed. The group's topology key is that of the row's Same requirement, so that the ID is equal to the sender's.
func NeedFromProto(in *pb.CapacityNeed) (podneeds.Need, error) {
	none := podneeds.Need{}
	if in == nil {
		return none, fmt.Errorf("the row is missing")
	}
	p := podneeds.Profile{
		Requirements:       RequirementsFromProto(in.GetRequirements()),
		Alternatives:       each(in.GetAlternatives(), setFromProto),
		Preferences:        each(in.GetPreferences(), setFromProto),
		Priority:           in.GetPriority(),
		Spread:             each(in.GetSpread(), spreadFromProto),
		Tolerations:        each(in.GetTolerations(), tolerationFromProto),
		AntiAffinity:       each(in.GetAntiAffinity(), antiAffinityFromProto),
		Joins:              each(in.GetJoins(), termFromProto),
		Avoids:             each(in.GetAvoids(), termFromProto),
		Exclusions:         each(in.GetExclusions(), exclusionFromProto),
		Devices:            deviceClaimsFromProto(in.GetDevices()),
		OrderedTerms:       each(in.GetOrderedTerms(), setFromProto),
		LighterPreferences: each(in.GetLighterPreferences(), preferenceFromProto),
	}
	if g := in.GetGroup(); g != nil {
		p.Group = &podneeds.Group{Name: g.GetName(), MinCount: g.GetMinCount()}
		for _, r := range p.Requirements {
			if r.Operator == capacity.OperatorSame && (p.Group.TopologyKey == "" || r.Key < p.Group.TopologyKey) {
				p.Group.TopologyKey = r.Key
			}
		}
	}
	var err error
	if p.Resources, err = capacity.ParseResources(in.GetResources()); err != nil {
		return none, err
	}
	if err := p.Check(); err != nil {
		return none, named(err)
	}
	switch {
	case in.GetCount() < 0:
		return none, fmt.Errorf("count: %d: must not be negative", in.GetCount())
	case in.GetPending() < 0:
		return none, fmt.Errorf("pending: %d: must not be negative", in.GetPending())
	case in.GetPending() > in.GetCount():
		return none, fmt.Errorf("pending: %d: must not exceed count, which is %d", in.GetPending(), in.GetCount())
	case in.GetHeadroom() < 0 || in.GetHeadroom() > in.GetCount()-in.GetPending():
		return none, fmt.Errorf("headroom: %d: must be from 0 to %d, which is count minus pending", in.GetHeadroom(), in.GetCount()-in.GetPending())
	case in.GetVolumes() < 0:
		return none, fmt.Errorf("volumes: %d: must not be negative", in.GetVolumes())
	case len(in.GetId()) > maxID || strings.Contains(in.GetId(), "/"):
		return none, fmt.Errorf("id: %.40q: must be at most %d bytes without a slash", in.GetId(), maxID)
	}
	p = p.Canonical()
	need := podneeds.Need{ID: in.GetId(), Profile: p, Count: in.GetCount(), Pending: in.GetPending(), Headroom: in.GetHeadroom(), Volumes: in.GetVolumes()}
	if need.ID == "" {
		need.ID = p.ID()
	}
	if err := neighborsFromProto(in, &need); err != nil {
		return none, err
	}
	return need, nil
}

// maxID bounds the length of IDs, as machines store the IDs of their needs. Slashes are not allowed because the planner
// appends text to an ID after a slash.
const maxID = 64

// protocolNames replaces field names of a CapacityRequest by those of the protocol.
var protocolNames = strings.NewReplacer("topologySpread", "spread", "topologyKey", "topology_key", "maxSkew", "max_skew",
	"whenUnsatisfiable", "when_unsatisfiable", "minDomains", "min_domains", "minCount", "min_count",
	"antiAffinity", "anti_affinity", "nodeAffinity", "node_affinity", "orderedTerms", "ordered_terms", "lighterPreferences", "lighter_preferences")

// named replaces the field name of a podneeds.FieldError by that of the protocol.
func named(err error) error {
	if e := (&podneeds.FieldError{}); errors.As(err, &e) {
		return &podneeds.FieldError{Field: protocolNames.Replace(e.Field), Problem: e.Problem}
	}
	return err
}

// DaemonToProto converts what a DaemonSet takes of a node.
func DaemonToProto(d podneeds.Daemon) *pb.DaemonOverhead {
	return &pb.DaemonOverhead{
		NodeAffinity: each(d.NodeAffinity, setToProto),
		Tolerations:  each(d.Tolerations, TolerationToProto),
		Resources:    d.Resources.Strings(),
		AntiAffinity: each(d.AntiAffinity, antiAffinityToProto),
		Expected:     d.Expected,
		Sets:         d.Sets,
		Avoids:       each(d.Avoids, termToProto),
		Pending:      pendingDaemonToProto(d.Pending),
	}
}

// DaemonFromProto is the inverse of DaemonToProto.
func DaemonFromProto(in *pb.DaemonOverhead) (podneeds.Daemon, error) {
	d := podneeds.Daemon{
		NodeAffinity: each(in.GetNodeAffinity(), setFromProto),
		Tolerations:  each(in.GetTolerations(), tolerationFromProto),
		AntiAffinity: each(in.GetAntiAffinity(), antiAffinityFromProto),
		Expected:     in.GetExpected(),
		Sets:         in.GetSets(),
		Avoids:       each(in.GetAvoids(), termFromProto),
	}
	var err error
	if d.Resources, err = capacity.ParseResources(in.GetResources()); err != nil {
		return podneeds.Daemon{}, err
	}
	if err := d.Check(); err != nil {
		return podneeds.Daemon{}, named(err)
	}
	if d.Pending, err = pendingDaemonFromProto(in.GetPending()); err != nil {
		return podneeds.Daemon{}, fmt.Errorf("pending.%w", err)
	}
	return d, nil
}

// SnapshotToProto converts a roll-up. The caller sets the sender and the time.
func SnapshotToProto(s podneeds.Snapshot) *pb.ClusterCapacityNeeds {
	return &pb.ClusterCapacityNeeds{Needs: each(s.Needs, NeedToProto), Daemons: each(s.Daemons, DaemonToProto),
		Quotas: each(s.Quotas, quotaToProto)}
}

// SetAttempts adds the scheduler's attempts to a roll-up.
func SetAttempts(out *pb.ClusterCapacityNeeds, attempts podneeds.Attempts) {
	out.Attempts = &pb.SchedulingAttempts{Machines: attempts.Machines, Needs: make(map[string]*pb.SchedulingAttempt, len(attempts.Needs))}
	out.UntriedNodes = int32(len(attempts.Machines))
	for id, a := range attempts.Needs {
		out.Attempts.Needs[id] = &pb.SchedulingAttempt{Untried: a.Untried, Outdated: a.Outdated}
		out.UntriedNodes = min(out.UntriedNodes, a.Untried)
	}
}

// SnapshotFromProto is the inverse of SnapshotToProto. It adds up rows with the same ID, as a sender may split a row. An
// error names the row, for example needs[3].count.
func SnapshotFromProto(in *pb.ClusterCapacityNeeds) (podneeds.Snapshot, error) {
	var s podneeds.Snapshot
	if n := in.GetUntriedNodes(); n < 0 {
		return podneeds.Snapshot{}, fmt.Errorf("untried_nodes: %d: must not be negative", n)
	}
	at := map[string]int{}
	split := map[int]bool{}
	size := 0
	for i, row := range in.GetNeeds() {
		need, err := NeedFromProto(row)
		if err != nil {
			return podneeds.Snapshot{}, fmt.Errorf("needs[%d].%w", i, err)
		}
		if in.GetSession() == "" {
			need.Profile = need.Profile.WithDeviceTolerations() // the sender uses the first version of the protocol, without tolerations
		}
		size += need.Profile.Size()
		if size > podneeds.MaxNeedsSize {
			return podneeds.Snapshot{}, tooLarge("needs", len(in.GetNeeds()), podneeds.MaxNeedsSize)
		}
		first, seen := at[need.ID]
		if !seen {
			at[need.ID] = len(s.Needs)
			s.Needs = append(s.Needs, need)
			continue
		}
		known := &s.Needs[first]
		if known.Profile.ID() != need.Profile.ID() {
			return podneeds.Snapshot{}, fmt.Errorf("needs[%d].id: %q: row %d has the same id for another pod shape",
				i, need.ID, first)
		}
		known.Count = sum(known.Count, need.Count)
		known.Pending = sum(known.Pending, need.Pending)
		known.Headroom = sum(known.Headroom, need.Headroom)
		known.Volumes = max(known.Volumes, need.Volumes)
		known.Sets = append(known.Sets, need.Sets...)
		split[first] = true
	}
	for i := range split {
		s.Needs[i].Sets = addedUp(s.Needs[i].Sets)
	}
	size = 0
	for i, row := range in.GetDaemons() {
		d, err := DaemonFromProto(row)
		if err != nil {
			return podneeds.Snapshot{}, fmt.Errorf("daemons[%d].%w", i, err)
		}
		size += d.Size()
		if size > podneeds.MaxDaemonsSize {
			return podneeds.Snapshot{}, tooLarge("daemons", len(in.GetDaemons()), podneeds.MaxDaemonsSize)
		}
		s.Daemons = append(s.Daemons, d)
	}
	if n := len(in.GetQuotas()); n > podneeds.MaxQuotas {
		return podneeds.Snapshot{}, fmt.Errorf("quotas: %d entries: must be at most %d", n, podneeds.MaxQuotas)
	}
	for i, row := range in.GetQuotas() {
		q, err := quotaFromProto(row)
		if err != nil {
			return podneeds.Snapshot{}, fmt.Errorf("quotas[%d].%w", i, err)
		}
		s.Quotas = append(s.Quotas, q)
	}
	return s, nil
}

func quotaToProto(q podneeds.Quota) *pb.CapacityQuota {
	out := &pb.CapacityQuota{Name: q.Name, Requirements: requirementsToProto(q.Requirements), Limits: q.Limits.Strings(), Used: q.Used.Strings(),
		Problem: q.Problem}
	for name, limit := range q.Limits {
		if limit == 0 {
			out.Limits[string(name)] = "0"
		}
	}
	return out
}

func quotaFromProto(in *pb.CapacityQuota) (q podneeds.Quota, err error) {
	q = podneeds.Quota{Name: in.GetName(), Requirements: RequirementsFromProto(in.GetRequirements()), Problem: in.GetProblem()}
	if q.Limits, err = capacity.ParseResources(in.GetLimits()); err != nil {
		return q, fmt.Errorf("limits: %w", err)
	}
	for name := range in.GetLimits() {
		q.Limits[corev1.ResourceName(name)] += 0 // ParseResources leaves out limits of 0
	}
	if q.Used, err = capacity.ParseResources(in.GetUsed()); err != nil {
		return q, fmt.Errorf("used: %w", err)
	}
	return q, named(q.Check())
}

// StandingToProto converts the pods on each machine, by machine and need.
func StandingToProto(standing map[string]map[string]int32) (out []*pb.MachinePods) {
	for _, machine := range slices.Sorted(maps.Keys(standing)) {
		out = append(out, &pb.MachinePods{Machine: machine, Pods: standing[machine]})
	}
	return out
}

// StandingFromProto is the inverse of StandingToProto. It returns nil if there are no machines.
func StandingFromProto(in []*pb.MachinePods) (map[string]map[string]int32, error) {
	if len(in) == 0 {
		return nil, nil
	}
	out := make(map[string]map[string]int32, len(in))
	for i, m := range in {
		if err := checkPods("standing", i, m.GetPods()); err != nil {
			return nil, err
		}
		out[m.GetMachine()] = m.GetPods()
	}
	return out, nil
}

func tooLarge(field string, rows, limit int) error {
	return fmt.Errorf("%s: %d rows: must take at most %d bytes together, where a short row counts as 1024", field, rows, limit)
}

// LimitFromProto converts a limit of an offering. It does not check the numbers.
func LimitFromProto(row *pb.OfferingLimit) fleetv1alpha1.OfferingLimit {
	return fleetv1alpha1.OfferingLimit{
		Name: row.GetName(), Resource: corev1.ResourceName(row.GetResource()),
		Left: row.GetLeft(), PerNode: row.GetPerNode(), Exempt: row.GetExempt(), Varies: row.GetVaries(),
	}
}
