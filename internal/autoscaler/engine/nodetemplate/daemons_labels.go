package nodetemplate

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// An agent may add the label that a DaemonSet selects. Corrections expects it on new nodes only after several nodes have had it, as pods
// depend on that. A DaemonSet only takes room, so one node on which its pod had none is enough.

// lateLabel is the value of such a label, and where it was seen.
type lateLabel struct {
	value string
	// kind is kindOf the first node with it, and types has the instance types of all such nodes.
	kind  string
	types sets.Set[string]
	// partial: a node of that kind has not got it.
	partial bool
}

// readyKey is a label that Ready machines have in the input of a plan. They count only with the labels that they really have.
const readyKey = "its Node is Ready"

// kindOf identifies the offerings whose nodes an agent probably labels alike: they have the same node group, taints and kinds of devices.
func kindOf(o *provider.Offering) string {
	if o == nil {
		return ""
	}
	parts := sets.New[string]()
	if o.NodeGroup != nil {
		parts.Insert(o.NodeGroup.Name)
	}
	for _, t := range o.Taints {
		parts.Insert(t.ToString())
	}
	for name := range o.Allocatable {
		if inventory.IsDevice(name) {
			parts.Insert(string(name))
		}
	}
	return fmt.Sprint(sets.List(parts), len(o.Devices) > 0)
}

// learnLabels updates Pending.late. A label is kept while a node has it.
func (s *PendingDaemons) learnLabels(now time.Time, rows []podneeds.Daemon) {
	for i := range rows {
		if rows[i].Pending == nil {
			continue
		}
		for _, id := range rows[i].Pending.AllMachines() {
			if m := s.machines.ByID[id]; m != nil && !m.Relabelled {
				s.learnFrom(m, &rows[i])
			}
		}
	}
	for key, l := range s.late {
		if !s.followLabel(now, key, l) {
			delete(s.late, key)
		}
	}
}

func (s *PendingDaemons) learnFrom(m *machine.Machine, row *podneeds.Daemon) {
	for _, r := range slices.Concat(row.NodeAffinity...) {
		if value, added := m.NodeLabels[r.Key]; added && s.late[r.Key] == nil {
			maputil.Put(&s.late, r.Key, &lateLabel{value: value, kind: kindOf(s.Offering(m.Offering)), types: sets.New[string]()})
		}
	}
}

// followLabel updates where a label was seen, and reports whether a node has it.
func (s *PendingDaemons) followLabel(now time.Time, key string, l *lateLabel) (present bool) {
	lacking := map[string]string{} // the instance type of each offering
	for _, m := range s.machines.Sorted() {
		switch instanceType := m.KnownLabels()[corev1.LabelInstanceTypeStable]; {
		case !m.Up():
		case inventory.HasLabel(m.KnownLabels(), key, l.value):
			present = true
			l.types.Insert(instanceType)
		case !s.RequeueIfBefore(now, m.Since.Add(LabelTime)):
			lacking[m.Offering] = instanceType
		}
	}
	for name, instanceType := range lacking {
		l.partial = l.partial || kindOf(s.Offering(name)) == l.kind
		l.types.Delete(instanceType)
	}
	return present
}

// typesWith returns the instance types whose new nodes are expected to get a label. Pending pods get other types as usual, as only a
// node shows whether that is true.
func (s *PendingDaemons) typesWith(l *lateLabel) []string {
	podsWait := slices.ContainsFunc(s.demand.Last.Needs, func(n podneeds.Need) bool { return n.Pending > 0 })
	daemonWaits := slices.ContainsFunc(s.demand.Last.Daemons, func(d podneeds.Daemon) bool { return d.Pending != nil })
	if l.partial || (podsWait && !daemonWaits) {
		return sets.List(l.types)
	}
	types := l.types.Clone()
	for i := range s.Stock.Offerings {
		if o := &s.Stock.Offerings[i]; kindOf(o) == l.kind {
			types.Insert(o.Labels[corev1.LabelInstanceTypeStable])
		}
	}
	return sets.List(types)
}

// withLateLabels returns the rows so that they also run on the nodes that are expected to get such a label.
func (s *PendingDaemons) withLateLabels(rows []podneeds.Daemon) []podneeds.Daemon {
	if len(s.late) == 0 {
		return rows
	}
	rows = slices.Clone(rows)
	for i := range rows {
		for _, set := range rows[i].NodeAffinity {
			if before := s.beforeLabels(set); before != nil {
				rows[i].NodeAffinity = append(slices.Clip(rows[i].NodeAffinity), before)
			}
		}
	}
	return rows
}

// beforeLabels returns the requirements for the nodes that will meet a set once they have their late labels; nil if it selects none.
func (s *PendingDaemons) beforeLabels(set []capacity.Requirement) (out []capacity.Requirement) {
	selects := false
	for _, r := range set {
		if l := s.late[r.Key]; l != nil && r.Matches(map[string]string{r.Key: l.value}) && !r.Matches(nil) {
			selects = true
			r = capacity.Requirement{Key: corev1.LabelInstanceTypeStable, Operator: capacity.OperatorIn, Values: s.typesWith(l)}
		}
		out = append(out, r)
	}
	if !selects {
		return nil
	}
	return append(out, capacity.Requirement{Key: readyKey, Operator: capacity.OperatorDoesNotExist})
}
