package kubectl

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/pricing"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/removal/drain"
)

const (
	// wellUsed is the part of a node's price from which its pods count as worth it. It only chooses the words.
	wellUsed = 0.8
	// staleFeed is the age from which the feed is outdated. The manager confirms the offerings every 30 seconds.
	staleFeed = 3 * time.Minute
)

// nodeNamed returns NAME if the argument of why is node/NAME, in one of the spellings of kubectl.
func nodeNamed(target string) (name string, isNode bool) {
	kind, name, typed := strings.Cut(target, "/")
	kind, _, _ = strings.Cut(kind, ".")
	return name, typed && slices.Contains([]string{"node", "nodes", "no"}, strings.ToLower(kind))
}

// nodeKinds are the kinds that explainNode reads.
func nodeKinds() []client.ObjectList {
	return append(coreKinds(), &corev1.EventList{}, &corev1.NamespaceList{}, &appsv1.DeploymentList{}, &appsv1.StatefulSetList{}, &storagev1.CSINodeList{},
		&batchv1.CronJobList{}, &fleetv1alpha1.CapacityRequestList{}, &fleetv1alpha1.UpcomingNodeList{}, &fleetv1alpha1.AvailableCapacityList{})
}

// nodeAnswer builds the explanation of a node. The remedies come last, each of them once.
type nodeAnswer struct {
	*Why
	cluster *clusterSnapshot
	node    *corev1.Node
	// pods are those that a drain would evict, and that are not terminating.
	pods     []*corev1.Pod
	remedies []string
}

// explainNode explains why a node exists, and what would free it. name may also be that of a machine or of a node that has been removed.
func explainNode(s *clusterSnapshot, name string) (*Why, error) {
	a := &nodeAnswer{Why: &Why{Subject: "Node " + name}, cluster: s}
	machine := name
	for _, node := range all[*corev1.Node](s.objects) {
		if id := node.Labels[fleetv1alpha1.LabelMachine]; node.Name == name || (a.node == nil && id == name && id != "") {
			a.Subject = "Node " + node.Name
			a.node = node
			machine = id
		}
	}
	switch at := slices.IndexFunc(s.upcoming, func(un *fleetv1alpha1.UpcomingNode) bool { return un.Name == machine }); {
	case at >= 0 && (a.node == nil || s.upcoming[at].Status.Phase != fleetv1alpha1.UpcomingNodeReady):
		a.explainLaunch(s.upcoming[at])
	case a.node == nil:
		event := lastEvent(s.objects, func(e *corev1.Event) bool { return e.InvolvedObject.Name == name })
		if event == nil || !isCause(event) {
			return nil, unknownNode(s.objects, name)
		}
		a.add("node", "It does not exist any more.")
		a.add("drain", "%s ago: %s", s.since(timeOf(event)), sentence(event.Message))
	case !podneeds.IsManaged(a.node.Labels):
		a.add("node", "Drover does not manage it, and never drains or removes it. Its pods do not count as demand.")
	default:
		a.explainMachine(machine)
	}
	for _, remedy := range a.remedies {
		a.add("remedy", "%s", remedy)
	}
	return a.Why, nil
}

func unknownNode(o *objects, name string) error {
	if unread := o.forbidden(); len(unread) > 0 {
		return fmt.Errorf("node %q: the cluster has no such Node; you may not read %s", name, strings.Join(unread, ", "))
	}
	return fmt.Errorf("node %q: the cluster has no such Node, and no machine of that name is on its way", name)
}

// lastEvent returns the manager's latest event for a Node that matches; nil if there is none.
func lastEvent(o *objects, matches func(*corev1.Event) bool) (last *corev1.Event) {
	for _, e := range all[*corev1.Event](o) {
		if e.InvolvedObject.Kind == "Node" && e.Action == "Drain" && matches(e) && (last == nil || timeOf(e).After(timeOf(last))) {
			last = e
		}
	}
	return last
}

// isCause reports whether an event of a Node is that of the start of a drain.
func isCause(e *corev1.Event) bool { return !strings.HasPrefix(e.Reason, "Drain") }

func sentence(text string) string { return strings.TrimSuffix(text, ".") + "." }

func (a *nodeAnswer) remedy(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(a.remedies, text) {
		a.remedies = append(a.remedies, text)
	}
}

func (a *nodeAnswer) explainLaunch(un *fleetv1alpha1.UpcomingNode) {
	if un.Status.Phase == fleetv1alpha1.UpcomingNodeFailed {
		a.add("node", "Its launch has failed. The autoscaler terminates the machine.")
	} else {
		a.add("node", "It is on its way.%s", a.priceText(un.Name, un.Spec.Labels))
		a.remedy("The autoscaler cancels the launch if no pod needs the node any more.")
	}
	a.cluster.explainUpcoming(a.Why, un)
	pods := 0
	workloads := []string{}
	for need, n := range un.Spec.Plan {
		if !strings.HasPrefix(need, devices.LearnPrefix) {
			pods += int(n)
			workloads = append(workloads, a.cluster.workloadsOf(need)...)
		}
	}
	a.explainLearning(un)
	workloads = slices.Compact(slices.Sorted(slices.Values(workloads)))
	if len(workloads) > 0 {
		a.add("pods", "It is launched for %s, of %s.", count(pods, "pod", "pods"), firstOf(workloads, 3))
	} else if pods > 0 {
		a.add("pods", "It is launched with room for %s.", count(pods, "pod", "pods"))
	}
}

func (a *nodeAnswer) priceText(machine string, labels map[string]string) string {
	if price, known := catalogueOf(a.cluster.objects).priceOf(machine, labels); known {
		return " It costs " + pricing.Format(price) + " an hour."
	}
	return ""
}

// explainMachine explains a Node that Drover has launched.
func (a *nodeAnswer) explainMachine(machine string) {
	want[*corev1.Pod](a.cluster.objects, onNode(a.node.Name))
	as := ""
	if machine != "" { // the manager sets the label soon after the Node has registered
		as = " as machine " + machine
	}
	age := a.cluster.since(a.node.CreationTimestamp.Time)
	origin := "Drover launched it " + age + " ago"
	if pool := a.node.Labels[nodepool.LabelNodePool]; pool != "" { // Karpenter may have launched it
		origin = "It joined NodePool " + pool + " " + age + " ago, and Drover manages it"
	}
	a.add("node", "%s%s (%s).%s", origin, as, typeAndZone(a.node.Labels), a.priceText(machine, a.node.Labels))
	if !podneeds.IsReady(a.node) {
		a.explainNotReady()
	}
	a.explainUse(machine)
	if at := slices.IndexFunc(a.cluster.upcoming, func(un *fleetv1alpha1.UpcomingNode) bool { return un.Name == machine }); at >= 0 {
		a.explainLearning(a.cluster.upcoming[at])
	}
	if fails := a.explainFailedTermination(); fails {
		return
	}
	if drain.ReclaimOf(a.node) != "" {
		a.explainDrain()
	} else {
		a.explainStay()
	}
	var confirmed time.Time
	for _, o := range catalogueOf(a.cluster.objects) {
		if t := o.Status.ObservedTime; t != nil && t.After(confirmed) {
			confirmed = t.Time
		}
	}
	if !confirmed.IsZero() && a.cluster.now.Sub(confirmed) > staleFeed {
		a.add("feed", "The manager last heard from the autoscaler %s ago. What the autoscaler said may be outdated.", a.cluster.since(confirmed))
		a.remedy("Check the logs of the manager and the autoscaler: no node is removed without both.")
	}
}

// explainUse names the node's pods, and compares their requests with its size and price.
func (a *nodeAnswer) explainUse(machine string) {
	var needs []podneeds.Need
	var workloads []string
	requested := capacity.Resources{}
	for _, pod := range all[*corev1.Pod](a.cluster.objects) {
		if pod.Spec.NodeName != a.node.Name || podneeds.IsTerminal(pod) || pod.DeletionTimestamp != nil {
			continue
		}
		profile := podneeds.ProfileOfPod(a.cluster.judge.Devices.WithDevices(pod))
		requested = requested.Add(profile.Resources)
		needs = append(needs, podneeds.Need{Count: 1, Profile: profile})
		if drain.Evictable(pod) {
			a.pods = append(a.pods, pod)
			workloads = append(workloads, workloadOf(pod))
		}
	}
	if len(a.pods) == 0 {
		a.add("pods", "It is empty: a drain would have no pod to evict.")
		return
	}
	a.cluster.wantAllPods() // for their workloads, and for the room on other nodes
	a.add("pods", "It runs %s, of %s.", count(len(a.pods), "pod", "pods"), firstOf(slices.Compact(slices.Sorted(slices.Values(workloads))), 3))
	var shares []string
	room := capacity.ResourcesOf(a.cluster.devices.addTo(a.node).Status.Allocatable)
	shareable := a.cluster.devices.shareable(a.cluster.devices.byNode[a.node.Name])
	for _, name := range slices.Sorted(maps.Keys(requested)) {
		if room[name] > 0 && shareable[name] == 0 {
			shares = append(shares, fmt.Sprintf("%.0f%% of its %s", 100*float64(requested[name])/float64(room[name]), name))
		}
	}
	if len(shares) > 0 {
		a.add("use", "Its pods request %s.", strings.Join(shares, ", "))
	}
	offerings := catalogueOf(a.cluster.objects)
	if price, known := offerings.priceOf(machine, a.node.Labels); known && price > 0 {
		least := offerings.bound(a.cluster.devices)(needs)
		verdict := "On"
		if least >= wellUsed*price {
			verdict = "It is well used: on"
		}
		a.add("use", "%s new nodes, these requests would cost at least %s an hour.", verdict, pricing.Format(least))
	}
}
