package simulate

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Kinds of faults.
const (
	autoscalerDown  = "autoscalerDown"
	stateLost       = "stateLost"
	stateUnwritable = "stateUnwritable"
	providerFails   = "providerFails"
	providerSilent  = "providerSilent"
	zoneDown        = "zoneDown"
	managerDown     = "managerDown"
	linkDown        = "linkDown"
	messagesLate    = "messagesLate"
	messagesLost    = "messagesLost"
	nodesNotReady   = "nodesNotReady"
	nodesCordoned   = "nodesCordoned"
	secondManager   = "secondManager"
	secondCluster   = "secondCluster"
	podsRefused     = "podsRefused"
	podsCrash       = "podsCrash"
	volumesLate     = "volumesLate"
	nodesOpened     = "nodesOpened"
	machinesDie     = "machinesDie"
)

var (
	fleetFaults   = []string{autoscalerDown, stateLost, stateUnwritable, providerFails, providerSilent, zoneDown}
	clusterFaults = []string{managerDown, linkDown, messagesLate, messagesLost, nodesNotReady, nodesCordoned, secondManager, secondCluster}
	// uncooperative faults need a cluster, too. In them, it does not do what Drover expects.
	uncooperative = []string{podsRefused, podsCrash, volumesLate, nodesOpened}
)

func (v *validator) fault(event *field.Path, e *Event) {
	f := e.Fault
	path := event.Child("fault")
	ofCluster := slices.Concat(clusterFaults, uncooperative, []string{machinesDie})
	oneOf(v, path.Child("kind"), f.Kind, slices.Concat(fleetFaults, ofCluster)...)
	v.require(e.Cluster != "" || !slices.Contains(ofCluster, f.Kind), event.Child("cluster"), e.Cluster, "is required for "+f.Kind)
	v.require(e.Cluster == "" || !slices.Contains(fleetFaults, f.Kind), event.Child("cluster"), e.Cluster, "must be left out: "+f.Kind+" affects all clusters")
	v.duration(path.Child("for"), f.For)
	v.require((f.Kind != stateLost && f.Kind != machinesDie) || f.For.Duration == 0, path.Child("for"), f.For.Duration.String(), "is not for "+f.Kind)
	parameter := func(name string, value any, set, valid bool, rule string, kinds ...string) {
		if slices.Contains(kinds, f.Kind) {
			v.require(valid, path.Child(name), value, rule)
		} else {
			v.require(!set, path.Child(name), value, "is only for "+strings.Join(kinds, " and "))
		}
	}
	isNamespace := f.Namespace == "" || len(validation.IsDNS1123Label(f.Namespace)) == 0
	parameter("namespace", f.Namespace, f.Namespace != "", isNamespace, "must be the name of a namespace", podsRefused, podsCrash)
	parameter("zone", f.Zone, f.Zone != "", v.offers("", f.Zone) && zoneOf(f.Zone) == f.Zone, "must be a zone of the offerings", zoneDown)
	parameter("count", f.Count, f.Count != 0, f.Count > 0, "must be positive", nodesNotReady, nodesCordoned, machinesDie)
	parameter("delay", f.Delay.Duration.String(), f.Delay.Duration != 0, f.Delay.Duration > 0, "must be positive", messagesLate)
	parameter("percent", f.Percent, f.Percent != 0, f.Percent > 0 && f.Percent <= 100, "must be from 1 to 100", messagesLost)
}

// faults are those in progress, of the fleet or of one cluster.
type faults []*Fault

// find returns one of a kind; nil if there is none.
func (fs faults) find(kind string) *Fault {
	if i := slices.IndexFunc(fs, func(f *Fault) bool { return f.Kind == kind }); i >= 0 {
		return fs[i]
	}
	return nil
}

func (fs faults) has(kind string) bool { return fs.find(kind) != nil }

// hasIn reports whether a fault of a kind affects the pods of a namespace.
func (fs faults) hasIn(kind, namespace string) bool {
	return slices.ContainsFunc(fs, func(f *Fault) bool { return f.Kind == kind && (f.Namespace == "" || f.Namespace == namespace) })
}

func (fs faults) zoneIsDown(zone string) bool {
	return slices.ContainsFunc(fs, func(f *Fault) bool { return f.Kind == zoneDown && f.Zone == zone })
}

// fail begins a fault, and plans its end. c is nil for a fault of the fleet.
func (s *simulation) fail(ctx context.Context, c *cluster, f *Fault) error {
	if f.Kind == stateLost {
		clear(s.runner.records)
		clear(s.runner.rollUps)
		return s.runner.restart(ctx)
	}
	current := &s.cloud.faults
	if c != nil {
		current = &c.faults
	}
	*current = append(*current, f)
	repairs := s.damage(ctx, c, f)
	if f.For.Duration > 0 {
		s.agenda.after(f.For.Duration, func() {
			*current = slices.DeleteFunc(*current, func(other *Fault) bool { return other == f })
			for _, repair := range repairs {
				repair()
			}
		})
	}
	return nil
}

// damage makes the changes with which a fault begins, and returns those with which it ends.
func (s *simulation) damage(ctx context.Context, c *cluster, f *Fault) (repairs []func()) {
	switch f.Kind {
	case autoscalerDown:
		return []func(){func() { s.err = cmp.Or(s.err, s.runner.restart(ctx)) }}
	case managerDown:
		return []func(){c.startManager}
	case secondManager, secondCluster:
		s.runner.links[c.ID].addSender(f)
	case podsRefused, podsCrash:
		return []func(){c.workloads.resume}
	case volumesLate:
		return []func(){c.resumeProvisioner}
	case nodesOpened:
		openNodes(c, f, &s.cloud.faults)
	case zoneDown:
		for _, id := range slices.Sorted(maps.Keys(s.clusters)) {
			for _, n := range s.clusters[id].sortedNodes() {
				if n.Labels[corev1.LabelTopologyZone] == f.Zone {
					repairs = append(repairs, cutOff(s.clusters[id], n))
				}
			}
		}
	case nodesNotReady:
		for _, n := range randomNodes(c, f.Count) {
			repairs = append(repairs, cutOff(c, n))
		}
	case machinesDie:
		for _, n := range randomNodes(c, f.Count) {
			s.cloud.crash(c, n)
		}
	case nodesCordoned:
		for _, n := range randomNodes(c, f.Count) {
			repairs = append(repairs, cordon(c, n))
		}
	}
	return repairs
}
