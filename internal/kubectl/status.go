package kubectl

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	loadbalancev1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/simulated"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
	"github.com/drover-sh/drover/internal/removal/drain"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

// Status has the demand of a cluster, and the nodes that Drover launches for it.
type Status struct {
	// NoManager is true if only Drover's CRDs are installed, as after an uninstall.
	NoManager bool `json:"noManager,omitempty"`
	// Standalone is true if only the manager's controllers for Kueue run.
	Standalone bool `json:"standalone,omitempty"`
	// Cost is not set if no offerings could be read.
	Cost *Cost `json:"cost,omitempty"`
	// Excess is set if the cost is at least twice its lower bound.
	Excess []Excess `json:"excess,omitempty"`
	// Evictions counts the pods that Drover has evicted in the last hour, by cause. It is null if the events could not be read.
	Evictions map[string]int `json:"evictionsInLastHour"`
	// Demand has the rows of the roll-up.
	Demand     []Demand    `json:"demand"`
	Machines   []Machines  `json:"machines"`
	Shortfalls []Shortfall `json:"shortfalls"`
	// Pending has the pending pods that are no shortfall.
	Pending   []PendingPods `json:"pending"`
	Offerings []Offering    `json:"offerings"`
	// Waiting has the queues of Kueue in which workloads wait. WaitingError is why the workloads could not be listed.
	Waiting      []WaitingWorkloads `json:"waitingWorkloads,omitempty"`
	WaitingError string             `json:"waitingWorkloadsError,omitempty"`
	// Slowed has the workloads, and the nodes as node/NAME, for whose pods launches pause because new nodes got no pod.
	Slowed []string `json:"slowedLaunches,omitempty"`
	// DrainsStopped is why no saving or replacement evicts Ready pods. It is set while the successors of several workloads have failed.
	DrainsStopped string `json:"drainsStopped,omitempty"`
	// ProviderError is what fails at the autoscaler's provider: its list of machines, or a termination. Or it says that there is no provider.
	ProviderError string `json:"providerError,omitempty"`
	// SimulatedNodes is set only with ProviderError. It has the simulated Nodes, which no provider removes then.
	SimulatedNodes []string `json:"simulatedNodes,omitempty"`
	// IgnoredFiles says which changed files the autoscaler ignores, and why.
	IgnoredFiles string `json:"ignoredFiles,omitempty"`
	// Groups are the WatchGroups.
	Groups []Group `json:"groups"`
	// Unread are the kinds that the user may not read. The output lacks them.
	Unread []string `json:"unread,omitempty"`

	now time.Time
}

// Demand is a row of the roll-up.
type Demand struct {
	Need string `json:"need"`
	Pods int32  `json:"pods"`
	// Pending pods have no node.
	Pending   int32             `json:"pending"`
	Requests  map[string]string `json:"requests"`
	Gang      string            `json:"gang,omitempty"`
	Workloads []string          `json:"workloads"`
}

// Machines are nodes of Drover with the same instance type, phase and message.
type Machines struct {
	InstanceType string `json:"instanceType"`
	Phase        string `json:"phase"`
	Nodes        int    `json:"nodes"`
	// Expected is when the first of them is expected to be Ready.
	Expected *time.Time `json:"expected,omitempty"`
	Message  string     `json:"message,omitempty"`
}

// Shortfall is a need that the autoscaler cannot serve. If no offering fits its pods, they have no request, and the need has no row in the demand.
type Shortfall struct {
	Need      string   `json:"need"`
	Workloads []string `json:"workloads"`
	Reason    string   `json:"reason"`
	// Cause is set only if the pods have no request. It is a reason of their events, such as NoOfferingMatches.
	Cause string `json:"cause,omitempty"`
}

// Offering is an AvailableCapacity.
type Offering struct {
	Name         string  `json:"name"`
	Available    int32   `json:"available"`
	Availability string  `json:"availability"`
	CostPerHour  float64 `json:"costPerHour"`
	// Stock says what Available means, as in AvailableCapacity.
	Stock fleetv1alpha1.Stock `json:"stock,omitempty"`
	// Devices describes those that DRA drivers publish for one node. It is absent if they are unknown.
	Devices string `json:"devices,omitempty"`
}

// count returns the number of available nodes, as far as it is known.
func (o *Offering) count() string {
	switch {
	case o.Stock == fleetv1alpha1.StockUnknown && o.Available > 0:
		return "unknown"
	case o.Stock == fleetv1alpha1.StockRounded:
		return fmt.Sprintf("%d or more", o.Available)
	}
	return fmt.Sprint(o.Available)
}

// Group is a WatchGroup.
type Group struct {
	Name    string `json:"name"`
	Members int32  `json:"members"`
	// Owned, Moving and Unowned count Virtual Nodes.
	Owned   int32 `json:"owned"`
	Moving  int32 `json:"moving"`
	Unowned int32 `json:"unowned"`
}

func (s *clusterSnapshot) status() *Status {
	out := &Status{Demand: []Demand{}, Machines: []Machines{}, Shortfalls: []Shortfall{}, Offerings: []Offering{}, Groups: []Group{},
		Cost: costOf(s.objects, s.needs), Evictions: evictionsOf(s.objects, s.now), Slowed: s.slowedLaunches(), now: s.now}
	out.NoManager = s.lacksManager()
	out.Standalone = s.standalone
	s.waiting.addTo(out)
	out.DrainsStopped = s.whyDrainsAreStopped()
	if out.Cost.isExcessive() {
		out.Excess = s.excess()
	}
	out.ProviderError = s.providerError()
	if out.ProviderError != "" {
		out.SimulatedNodes = s.simulatedNodes()
	}
	out.IgnoredFiles = s.problem(providerevent.FileIgnored)
	out.Unread = slices.DeleteFunc(s.forbidden(), out.doesWithout)
	for i := range s.needs {
		n := &s.needs[i]
		row := Demand{Need: n.ID, Pods: n.Count, Pending: n.Pending, Requests: n.Profile.Resources.Strings(), Workloads: s.workloads[n.ID]}
		if n.Profile.Group != nil {
			row.Gang = n.Profile.Group.Name
		}
		out.Demand = append(out.Demand, row)
		if reason := s.short[n.ID]; reason != "" {
			out.Shortfalls = append(out.Shortfalls, Shortfall{Need: n.ID, Workloads: s.workloads[n.ID], Reason: reason})
		}
	}
	s.addPending(out)
	slices.SortStableFunc(out.Demand, func(a, b Demand) int { return cmp.Compare(b.Pending, a.Pending) })
	announced := map[string]bool{}
	for _, un := range s.upcoming {
		announced[un.Name] = true
		m := Machines{InstanceType: instanceTypeOf(un.Spec.Labels), Phase: string(cmp.Or(un.Status.Phase, fleetv1alpha1.UpcomingNodeProvisioning)),
			Nodes: 1, Message: un.Status.Message}
		if t := un.Status.EstimatedReadyTime; t != nil {
			m.Expected = &t.Time
		}
		out.addMachine(m)
	}
	for _, node := range all[*corev1.Node](s.objects) {
		machine := node.Labels[fleetv1alpha1.LabelMachine]
		if machine == "" || announced[machine] {
			continue
		}
		phase := "NotReady"
		if podneeds.IsReady(node) {
			phase = "Ready"
		}
		if slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintReclaiming }) {
			phase = "Reclaiming"
		}
		out.addMachine(Machines{InstanceType: instanceTypeOf(node.Labels), Phase: phase, Nodes: 1})
	}
	slices.SortStableFunc(out.Machines, func(a, b Machines) int {
		return cmp.Or(cmp.Compare(a.InstanceType, b.InstanceType), cmp.Compare(a.Phase, b.Phase))
	})
	for _, hint := range all[*fleetv1alpha1.AvailableCapacity](s.objects) {
		out.Offerings = append(out.Offerings, Offering{
			Name:         hint.Name,
			Available:    hint.Spec.AvailableCount,
			Availability: string(hint.Spec.Availability),
			CostPerHour:  hint.Spec.Cost,
			Stock:        hint.Spec.Stock,
			Devices:      offeredDevices(hint),
		})
	}
	for _, group := range all[*loadbalancev1alpha1.WatchGroup](s.objects) {
		g := &group.Status
		out.Groups = append(out.Groups, Group{
			Name:    group.Namespace + "/" + group.Name,
			Members: g.Members,
			Owned:   g.Owned,
			Moving:  g.Moving,
			Unowned: g.Unowned,
		})
	}
	return out
}

func (s *clusterSnapshot) simulatedNodes() (names []string) {
	for _, node := range all[*corev1.Node](s.objects) {
		if simulated.IsMachine(node.Spec.ProviderID, node.Name) {
			names = append(names, node.Name)
		}
	}
	slices.Sort(names)
	return names
}

func (s *clusterSnapshot) slowedLaunches() []string {
	slowed := sets.New[string]()
	for i := range s.needs {
		if n := &s.needs[i]; n.Pending > 0 && slices.Contains(s.slowed, n.ID) {
			slowed.Insert(s.workloads[n.ID]...)
		}
	}
	for _, node := range all[*corev1.Node](s.objects) {
		stays, _ := keepreason.Of(node, s.now) // the command why reports an invalid annotation
		if slices.ContainsFunc(stays, func(s keepreason.Stay) bool { return s.Reason == keepreason.Unused }) {
			slowed.Insert("node/" + node.Name)
		}
	}
	return sets.List(slowed)
}

func (s *clusterSnapshot) whyDrainsAreStopped() string {
	for _, node := range all[*corev1.Node](s.objects) {
		stays, _ := keepreason.Of(node, s.now) // the command why reports an invalid annotation
		i := slices.IndexFunc(stays, func(s keepreason.Stay) bool { return s.Reason == keepreason.Stopped })
		if i >= 0 && drain.ReclaimOf(node) == "" { // the annotation of a node that is being drained is not updated
			return stays[i].Message
		}
	}
	return ""
}

// addMachine expects machines in the order of their expected time.
func (s *Status) addMachine(m Machines) {
	for i := range s.Machines {
		if k := &s.Machines[i]; k.InstanceType == m.InstanceType && k.Phase == m.Phase && k.Message == m.Message {
			k.Nodes += m.Nodes
			return
		}
	}
	s.Machines = append(s.Machines, m)
}

// withoutNextSteps shortens a reason for a table, if the line with the provider's error has the next steps.
func (s *Status) withoutNextSteps(reason string) string {
	if !strings.Contains(s.ProviderError, providerevent.NextSteps) {
		return reason
	}
	return strings.Replace(reason, providerevent.NextSteps, "", 1)
}

func (s *Status) print(out terminal.Printer) {
	if s.NoManager {
		out.Printf("No manager is installed: there is no Deployment %s. Drover launches and removes no nodes.\n\n", managerName)
	}
	if len(s.Unread) > 0 {
		out.Printf("You may not read %s. The output lacks them.\n\n", strings.Join(s.Unread, ", "))
	}
	if s.Standalone {
		out.Printf("%s.\n\n", standaloneText)
		s.printWaiting(out)
		printPending(out, s.Pending)
		return
	}
	if s.ProviderError != "" {
		out.Printf("The autoscaler reports that %s\n\n", sentence(s.ProviderError))
	}
	if len(s.SimulatedNodes) > 0 {
		out.Printf("Simulated nodes are left: %s. Pods on them do not run. Remove them with kubectl delete node.\n\n", firstOf(s.SimulatedNodes, 3))
	}
	if s.IgnoredFiles != "" {
		out.Printf("The autoscaler reports that %s\n\n", sentence(s.IgnoredFiles))
	}
	printCost(out, s.Cost, s.Evictions)
	printExcess(out, s.Cost, s.Excess)
	if len(s.Slowed) > 0 {
		out.Printf("Launches are slowed down for %s: new nodes got no pod.\n\n", firstOf(s.Slowed, 3))
	}
	if s.DrainsStopped != "" {
		out.Printf("Consolidations and node replacements are stopped: %s.\n\n", s.DrainsStopped)
	}
	section := func(title, none string, head terminal.Text, n int, row func(i int) terminal.Text) {
		if n == 0 {
			out.Printf("%s: %s\n\n", title, none)
			return
		}
		rows := []terminal.Text{head}
		for i := range n {
			rows = append(rows, row(i))
		}
		table(out, title+":", shorten(rows, 2*maxRows))
	}
	noDemand := "no pod needs a node of Drover's"
	if len(s.Shortfalls)+len(s.Pending)+len(s.Waiting) > 0 {
		noDemand = "none"
	}
	section("Demand", noDemand, "PENDING\tPODS\tCPU\tMEMORY\tOTHER\tWORKLOADS\tGANG", len(s.Demand), func(i int) terminal.Text {
		d := &s.Demand[i]
		return terminal.Sprintf("%d\t%d\t%s\t%s\t%s\t%s\t%s", d.Pending, d.Pods, orDash(d.Requests["cpu"]), orDash(d.Requests["memory"]),
			orDash(otherRequests(d.Requests)), firstOf(d.Workloads, 3), d.Gang)
	})
	section("Machines", "none", "NODES\tINSTANCE TYPE\tPHASE\tREADY IN\tMESSAGE", len(s.Machines), func(i int) terminal.Text {
		m := &s.Machines[i]
		expected := "-"
		if m.Expected != nil {
			expected = duration.HumanDuration(max(0, m.Expected.Sub(s.now)))
		}
		return terminal.Sprintf("%d\t%s\t%s\t%s\t%s", m.Nodes, m.InstanceType, m.Phase, expected, m.Message)
	})
	section("Shortfalls", "none", "WORKLOADS\tREASON", len(s.Shortfalls), func(i int) terminal.Text {
		return terminal.Sprintf("%s\t%s", firstOf(s.Shortfalls[i].Workloads, 3), s.withoutNextSteps(s.Shortfalls[i].Reason))
	})
	printPending(out, s.Pending)
	s.printWaiting(out)
	head := terminal.Text("OFFERING\tAVAILABLE\tAVAILABILITY\tCOST/H")
	if slices.ContainsFunc(s.Offerings, func(o Offering) bool { return o.Devices != "" }) {
		head += "\tDEVICES"
	}
	section("Offerings", "none", head, len(s.Offerings), func(i int) terminal.Text {
		o := &s.Offerings[i]
		return terminal.Sprintf("%s\t%s\t%s\t%s\t%s", o.Name, o.count(), o.Availability, strconv.FormatFloat(o.CostPerHour, 'f', -1, 64), o.Devices)
	})
	section("Groups", "no sharded controller", "WATCHGROUP\tMEMBERS\tOWNED\tMOVING\tUNOWNED", len(s.Groups), func(i int) terminal.Text {
		g := &s.Groups[i]
		return terminal.Sprintf("%s\t%d\t%d\t%d\t%d", g.Name, g.Members, g.Owned, g.Moving, g.Unowned)
	})
}
