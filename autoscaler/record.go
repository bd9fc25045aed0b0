package autoscaler

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// recordVersion is increased with every change of the stored form of a Record. Record.UnmarshalJSON converts the earlier forms, and
// test/stored has a fixture of each.
const recordVersion = 1

// Record is the stored state of a cluster besides its roll-up.
type Record struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster"`
	// Shapes are the fields that many machines share.
	Shapes   []shapeRecord   `json:"shapes,omitempty"`
	Machines []machineRecord `json:"machines,omitempty"`
	Reclaims []reclaim       `json:"reclaims,omitempty"`
	Grants   []grant         `json:"grants,omitempty"`
	Setbacks []setback       `json:"setbacks,omitempty"`
	// Former are the replaced sessions. Their roll-ups are ignored.
	Former []string `json:"former,omitempty"`

	// flat is set if the record was read from the flat form.
	flat *flatRecord
}

type shapeRecord struct {
	Offering    string             `json:"offering"`
	Domain      string             `json:"domain"`
	Labels      map[string]string  `json:"labels,omitempty"`
	Allocatable capacity.Resources `json:"allocatable,omitempty"`
	Taints      []corev1.Taint     `json:"taints,omitempty"`
	Cost        float64            `json:"cost,omitempty"`
	Template    string             `json:"template,omitempty"`
}

type machineRecord struct {
	ID          string             `json:"id"`
	Shape       int                `json:"shape"`
	State       MachineState       `json:"state"`
	Since       time.Time          `json:"since"`
	RequestedAt time.Time          `json:"requestedAt,omitzero"`
	LaunchedAt  time.Time          `json:"launchedAt,omitzero"`
	ProviderID  string             `json:"providerID,omitempty"`
	NodeName    string             `json:"nodeName,omitempty"`
	Message     string             `json:"message,omitempty"`
	Allotment   plan.Allotment     `json:"allotment,omitzero"`
	Reclaim     string             `json:"reclaim,omitempty"`
	Drained     bool               `json:"drained,omitempty"`
	Released    bool               `json:"released,omitempty"`
	Leaving     bool               `json:"leaving,omitempty"`
	Interrupted bool               `json:"interrupted,omitempty"`
	Replaced    string             `json:"replaced,omitempty"`
	Group       string             `json:"group,omitempty"`
	Learned     capacity.Resources `json:"learned,omitempty"`
}

// record returns a copy of the state to store, so that it can be written while the engine continues.
func (c *cluster) record() *Record {
	out := &Record{Version: recordVersion, Cluster: c.id, Grants: slices.Clone(c.Grants), Former: c.former,
		Setbacks: slices.Clone(c.Setbacks)}
	shapes := map[place][]int{}
	for _, m := range c.sorted() {
		shape := shapeRecord{m.Offering, m.Domain, m.Labels, m.Allocatable, m.Taints, m.Cost, m.Template}
		index := -1
		for _, i := range shapes[m.place()] {
			if reflect.DeepEqual(out.Shapes[i], shape) {
				index = i
			}
		}
		if index < 0 {
			index = len(out.Shapes)
			out.Shapes = append(out.Shapes, shape)
			shapes[m.place()] = append(shapes[m.place()], index)
		}
		out.Machines = append(out.Machines, machineRecord{
			ID: m.ID, Shape: index, State: m.State, Since: m.Since, RequestedAt: m.RequestedAt, LaunchedAt: m.LaunchedAt,
			ProviderID: m.ProviderID, NodeName: m.NodeName, Message: m.Message, Allotment: m.Allotment, Reclaim: m.Reclaim,
			Drained: m.Drained, Released: m.Released, Leaving: m.Leaving && m.Replaced == "", Learned: m.Learned,
			Interrupted: m.Interrupted, Replaced: m.Replaced, Group: m.Group,
		})
	}
	for _, r := range c.Reclaims {
		stored := *r
		stored.Excluded = maps.Clone(r.Excluded)
		out.Reclaims = append(out.Reclaims, stored)
	}
	return out
}

func decodeRecord(cluster string, data []byte) (*Record, error) {
	var r Record
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, err
	}
	if r.Cluster != cluster {
		return nil, fmt.Errorf("cluster: %q: must be %q", r.Cluster, cluster)
	}
	for i, m := range r.Machines {
		if m.Shape < 0 || m.Shape >= len(r.Shapes) {
			return nil, fmt.Errorf("machines[%d].shape: %d: there are %d shapes", i, m.Shape, len(r.Shapes))
		}
		switch m.State {
		case Requested, Launched, Registered, Active, Reclaiming, Terminating, Failed:
		default:
			return nil, fmt.Errorf("machines[%d].state: %q: not a state", i, m.State)
		}
	}
	return &r, nil
}

// Saved is the content of a state store.
type Saved struct {
	RollUps []*RollUp
	Records []*Record
	// Corrupt has the errors of clusters with an unreadable object.
	Corrupt map[string]error
	// Own selects the clusters that were loaded; nil: all.
	Own func(cluster string) bool
}

// Restore loads the state that an earlier process has stored. Calls that the provider had not accepted are still in the
// queue. Times in the future, from a clock that was wrong, are replaced by now, so that they delay no deadline.
//
// A cluster with unreadable state is held, as continuing without it could launch all of its machines again. Once the objects
// are restored or removed, Restore may be called again. It does not change the other clusters.
func (e *Engine) Restore(now time.Time, saved Saved) {
	skip := map[string]bool{}
	for id, c := range e.clusters {
		if skip[id] = c.corrupt == nil || saved.Own != nil && !saved.Own(id); !skip[id] {
			c.corrupt = nil
		}
	}
	for id, err := range saved.Corrupt {
		if !skip[id] {
			e.cluster(id, now).corrupt = err
			skip[id] = true
		}
	}
	for _, r := range saved.RollUps {
		if skip[r.Cluster] {
			continue
		}
		c := e.cluster(r.Cluster, now)
		c.rollUp = r
		c.demand.current = r.pods()
		c.feedDirty = true
		e.wake(now, c)
	}
	for _, record := range saved.Records {
		if skip[record.Cluster] {
			continue
		}
		c := e.cluster(record.Cluster, now)
		c.Grants, c.Setbacks, c.former, c.feedDirty = record.Grants, record.Setbacks, record.Former, true
		for i := range c.Grants {
			c.Grants[i].At = notAfter(now, c.Grants[i].At)
		}
		c.Reclaims = nil
		for i := range record.Reclaims {
			c.Reclaims = append(c.Reclaims, &record.Reclaims[i])
		}
		for _, stored := range record.Machines {
			if other := e.owner[stored.ID]; other != nil && other != c {
				c.corrupt = fmt.Errorf("machine %q is also recorded for cluster %q", stored.ID, other.id)
				break
			}
			e.restoreMachine(now, c, record.Shapes[stored.Shape], stored)
		}
		if record.flat != nil {
			e.restoreFlat(now, c, record.flat)
		}
		e.dropClaims(now, c)
		e.wake(now, c)
	}
}

func notAfter(now, t time.Time) time.Time {
	if t.After(now) {
		return now
	}
	return t
}

func (e *Engine) restoreMachine(now time.Time, c *cluster, shape shapeRecord, stored machineRecord) {
	m := &machine{
		Request: provider.Request{
			Ref: provider.Ref{ID: stored.ID, Cluster: c.id}, Offering: shape.Offering, Domain: shape.Domain,
			Labels: shape.Labels, Allocatable: shape.Allocatable, Taints: shape.Taints, RequestedAt: notAfter(now, stored.RequestedAt),
			Template: shape.Template, Group: stored.Group,
		},
		Cost: shape.Cost, State: stored.State, Since: notAfter(now, stored.Since), LaunchedAt: notAfter(now, stored.LaunchedAt),
		ProviderID: stored.ProviderID, NodeName: stored.NodeName, Message: stored.Message, Allotment: stored.Allotment,
		Reclaim: stored.Reclaim, Drained: stored.Drained, Released: stored.Released, Leaving: stored.Leaving || stored.Replaced != "", Learned: stored.Learned,
		Interrupted: stored.Interrupted, Replaced: stored.Replaced, grownAt: now, replacedAt: now, interruptedAt: now, offered: true,
	}
	if c.machines[m.ID] != nil && c.machines[m.ID].usesStock() {
		e.used[m.place()]-- // Restore is called again
	}
	e.addMachine(c, m)
	if m.State == Failed && m.LaunchedAt.IsZero() {
		e.launchFailed(m.Since, c, m, strings.TrimPrefix(m.Message, failedPrefix))
	}
}
