package nodetemplate

import (
	"iter"
	"maps"
	"slices"
	"strconv"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// daemonRoom finds out which pods fit on a new node beside the pending pod of a DaemonSet. It keeps only its answers, as an empty node
// for each pool would take too much memory.
type daemonRoom struct {
	row *podneeds.Daemon
	// others are the rows of the other DaemonSets.
	others    []podneeds.Daemon
	offerings iter.Seq[provider.Offering]
	// taken caches takes, and excluded caches excludes, by need.
	taken, excluded map[string]bool
}

// roomInput is what a daemonRoom and its answers depend on. It has no numbers of pods, as these change all the time.
type roomInput struct {
	index, stockVersion, correctionsVersion int
	daemons                                 []podneeds.Daemon
	// avoids has the result of avoid for each need.
	avoids map[string]bool
}

func roomInputOf(r *rollups.RollUp, rows []podneeds.Daemon, index int, c *Corrections) roomInput {
	in := roomInput{
		index:              index,
		stockVersion:       c.Stock.Version,
		correctionsVersion: c.Version,
		daemons:            rows,
		avoids:             make(map[string]bool, len(r.Needs)),
	}
	for i := range r.Needs {
		in.avoids[r.Needs[i].ID] = avoid(&rows[index], &r.Needs[i])
	}
	return in
}

func fitsAnyOffering(p *podneeds.PendingDaemon, offerings []provider.Offering) bool {
	return slices.ContainsFunc(offerings, func(o provider.Offering) bool { return p.Resources.Fits(o.Allocatable) })
}

// newDaemonRoom returns the room for the row with this index, beside the other rows. It is nil if no new node would run its pod.
func newDaemonRoom(rows []podneeds.Daemon, index int, offerings iter.Seq[provider.Offering]) *daemonRoom {
	room := &daemonRoom{row: &rows[index], others: slices.Concat(rows[:index], rows[index+1:]), offerings: offerings,
		taken: map[string]bool{}, excluded: map[string]bool{}}
	for o := range offerings {
		for _, d := range o.Domains {
			if labels := inventory.LabelsIn(&o.Offering, d.Name); room.row.RunsOn(labels, o.Taints) && inventory.StartDaemon(room.emptyNode(&o, labels), room.row) {
				return room
			}
		}
	}
	return nil
}

// emptyNode returns a new node with the pods of the other DaemonSets.
func (r *daemonRoom) emptyNode(o *provider.Offering, labels map[string]string) *fit.Node {
	node := fit.Cluster{}.New(o.Name, labels, o.Taints, o.Allocatable)
	for i := range r.others {
		if r.others[i].RunsOn(labels, o.Taints) {
			inventory.StartDaemon(&node, &r.others[i])
		}
	}
	return &node
}

// fitsAny reports whether a pod of the need fits on an empty node of any pool. prepare may add a pod to the node, or reject the node.
func (r *daemonRoom) fitsAny(n *podneeds.Need, prepare func(*fit.Node) bool) bool {
	pod := &fit.Pod{Profile: n.Profile}
	sets := n.Profile.Sets()
	for o := range r.offerings {
		if !inventory.MayTake(&o, &n.Profile) {
			continue
		}
		for _, d := range o.Domains {
			if !slices.ContainsFunc(sets, func(wanted []capacity.Requirement) bool { return inventory.MayMeet(&o, d, wanted) }) {
				continue
			}
			node := r.emptyNode(&o, inventory.LabelsIn(&o.Offering, d.Name))
			if !prepare(node) {
				continue
			}
			if room, _ := node.Fits(pod); room > 0 {
				return true
			}
		}
	}
	return false
}

// takes reports whether a pod of the need fits on a new node.
func (r *daemonRoom) takes(n *podneeds.Need) bool {
	if _, known := r.taken[n.ID]; !known {
		r.taken[n.ID] = r.fitsAny(n, func(node *fit.Node) bool {
			return !r.row.RunsOn(node.Labels, node.Taints) || (!avoid(r.row, n) && inventory.StartDaemon(node, r.row))
		})
	}
	return r.taken[n.ID]
}

// avoid reports whether there is a required anti-affinity between the pods of a DaemonSet and of a need.
func avoid(d *podneeds.Daemon, n *podneeds.Need) bool {
	return slices.ContainsFunc(n.Profile.Avoids, func(t podneeds.PodTerm) bool { return slices.Contains(d.Sets, t.Set) }) ||
		slices.ContainsFunc(n.Sets, func(m podneeds.Membership) bool {
			return m.Pods > 0 && slices.ContainsFunc(d.Avoids, func(t podneeds.PodTerm) bool { return t.Set == m.Set })
		})
}

// excludes reports whether a pod of the need fits on no new node only because of the DaemonSet.
func (r *daemonRoom) excludes(n podneeds.Need) bool {
	if _, known := r.excluded[n.ID]; !known {
		r.excluded[n.ID] = !r.takes(&n) && r.fitsAny(&n, func(*fit.Node) bool { return true })
	}
	return r.excluded[n.ID]
}

// Values of the label with which Describe tells the planner which pod of a DaemonSet a Ready machine has. New nodes do not have the label.
const (
	hasNoPod    = "none"
	hasNewPod   = "new"
	hasUsualPod = "usual"
)

// Describe replaces each row with pending pods in the planner's input by one for each kind of node. With a single row, either new nodes would
// be too small again, or the planner would launch nodes for pods that it wrongly takes to have no room where they run.
func (s *PendingDaemons) Describe(in *plan.Cluster) {
	if len(s.current)+len(s.late) == 0 || len(in.Daemons) == 0 {
		return
	}
	in.Daemons = slices.Clone(s.rows)
	for i := range in.Machines {
		labels := make(map[string]string, len(in.Machines[i].Labels)+len(s.current))
		maps.Copy(labels, in.Machines[i].Labels)
		if in.Machines[i].State != plan.MachineInFlight {
			labels[readyKey] = ""
		}
		in.Machines[i].Labels = labels
	}
	replacing := s.machines.Count(func(m *machine.Machine) bool { return m.Replaced.Kind == machine.ReplacedNoRoom && m.Up() }) > 0
	for _, d := range s.current {
		key := "pod of DaemonSet " + strconv.Itoa(d.index) // no node has such a label
		for i := range in.Machines {
			m := s.machines.ByID[in.Machines[i].ID]
			labels := in.Machines[i].Labels
			switch {
			case d.pendingOn(m):
				labels[key] = hasNoPod
			case m.InFlight():
			case d.runsOn(m):
				labels[key] = hasNewPod
			case m.Since.Before(d.began):
				labels[key] = hasUsualPod
			}
		}
		usual := *d.row
		usual.Pending = nil
		running := usual
		running.Resources = d.row.Pending.Resources
		running.AntiAffinity = d.row.Pending.AntiAffinity
		running.Expected = false
		// A pod that few nodes run is certain while machines are replaced for it, and afterwards if it is the usual one. It is also certain
		// while machines are kept, as that may last for ever: new nodes would be too small, and savings would move their pods again. It must
		// make no need impossible.
		next := running
		isRolledOut := d.trial.begun() && (replacing || d.usual())
		wanted := d.room != nil && (isRolledOut || d.countsWithoutReplacement())
		next.Expected = (d.row.Expected || !d.usual()) && (!wanted || slices.ContainsFunc(in.Needs, d.room.excludes))
		in.Daemons[d.index] = onlyOn(next, capacity.Requirement{Key: key, Operator: capacity.OperatorDoesNotExist})
		in.Daemons = append(in.Daemons,
			onlyOn(running, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{hasNewPod}}),
			onlyOn(usual, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{hasUsualPod}}))
	}
}

// onlyOn returns the row for those of its nodes that meet a requirement.
func onlyOn(d podneeds.Daemon, r capacity.Requirement) podneeds.Daemon {
	sets := d.NodeAffinity
	if len(sets) == 0 {
		sets = [][]capacity.Requirement{nil}
	}
	d.NodeAffinity = nil
	for _, set := range sets {
		d.NodeAffinity = append(d.NodeAffinity, append(slices.Clip(set), r))
	}
	return d
}
