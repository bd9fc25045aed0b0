package podneeds

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

// PendingDaemon describes the pods of a DaemonSet for which their nodes have no room. New nodes get such a pod, too. It may differ from the
// pods that run, as the DaemonSet may be new or have a new template.
type PendingDaemon struct {
	// Resources and AntiAffinity are what one of the pods takes, as in a Daemon.
	Resources    capacity.Resources
	AntiAffinity []AntiAffinity
	// Machines are those on which a pod is pending, and that may be replaced for it, sorted. Pods for other nodes than the autoscaler's are
	// not listed.
	Machines []string
	// Kept are the other machines on which a pod is pending, sorted. They run pods of other namespaces, which the DaemonSet may not move.
	Kept []string
	// Running are the machines that run such a pod, sorted. They are not listed if the Daemon describes the same pod.
	Running []string
}

// AllMachines returns the machines on which a pod is pending: Machines, and then Kept.
func (p *PendingDaemon) AllMachines() []string { return slices.Concat(p.Machines, p.Kept) }

// pendingDaemons are the pods of DaemonSets that the scheduler has rejected for lack of room, and for which it preempts no other pod.
type pendingDaemons map[types.NamespacedName]pendingDaemonPod

type pendingDaemonPod struct {
	set  objectID
	node string
	// takes is what the pod takes of a node, and size is its ID.
	takes Profile
	size  string
	// isSystem is the result of IsSystemDaemon.
	isSystem bool
}

// upsert reports whether the pod is one of them, or was.
func (p pendingDaemons) upsert(key types.NamespacedName, pod *corev1.Pod) bool {
	if !IsDaemonPod(pod) {
		return false
	}
	_, known := p[key]
	delete(p, key)
	// The taint of a drain hides the lack of room, as the scheduler names only the first filter that fails.
	if message := rejectedWith(pod); !lacksRoom(message) && (!known || !strings.Contains(message, "taint")) {
		return known
	}
	node := nodeOfDaemon(pod)
	takes := takenBy(pod)
	if node != "" && takes.Check() == nil {
		p[key] = pendingDaemonPod{
			set:      objectID{namespace: pod.Namespace, uid: metav1.GetControllerOfNoCopy(pod).UID},
			node:     node,
			takes:    takes,
			size:     takes.id(),
			isSystem: IsSystemDaemon(pod),
		}
	}
	return true
}

// delete reports whether the pod was one of them.
func (p pendingDaemons) delete(key types.NamespacedName) bool {
	_, known := p[key]
	delete(p, key)
	return known
}

// bySet returns the pods of each DaemonSet.
func (p pendingDaemons) bySet() map[objectID][]pendingDaemonPod {
	out := map[objectID][]pendingDaemonPod{}
	for _, pod := range p {
		out[pod.set] = append(out[pod.set], pod)
	}
	return out
}

// withPending is daemonSet.daemon for a DaemonSet that may have pending pods. These exist, so a quota has admitted them, and the DaemonSet
// counts if they and the running ones are most of its pods. The row itself reserves only what running pods take, as the pending ones may
// never run.
func (d *daemons) withPending(s *daemonSet, pods []pendingDaemonPod, nodes map[string]*node) (Daemon, bool) {
	row, counts := s.daemon()
	existing := int32(len(pods))
	for _, size := range s.sizes {
		existing += size.pods
	}
	if len(pods) == 0 || !s.known || 2*existing < s.desired {
		return row, counts
	}
	if !counts {
		row = s.template
		row.Resources = nil
		row.AntiAffinity = nil
		row.Expected = true
	}
	usual := mostFrequentSize(pods)
	pending := &PendingDaemon{Resources: usual.takes.Resources, AntiAffinity: usual.takes.AntiAffinity}
	pending.Machines, pending.Kept = d.machinesWithoutRoom(pods, nodes)
	same := counts && Profile{Resources: row.Resources, AntiAffinity: row.AntiAffinity}.id() == usual.size
	if size := s.sizes[usual.size]; size != nil && !same {
		pending.Running = machinesOf(slices.Collect(maps.Keys(size.nodes)), nodes)
	}
	if !same || len(pending.Machines)+len(pending.Kept) > 0 {
		row.Pending = pending
	}
	return row, true
}

// machinesWithoutRoom returns PendingDaemon.Machines and PendingDaemon.Kept for the pending pods of one DaemonSet.
func (d *daemons) machinesWithoutRoom(pods []pendingDaemonPod, nodes map[string]*node) (replaceable, kept []string) {
	var replaceableNodes, keptNodes []string
	for _, pod := range pods {
		if d.mayReplace(nodes[pod.node], pod) {
			replaceableNodes = append(replaceableNodes, pod.node)
		} else {
			keptNodes = append(keptNodes, pod.node)
		}
	}
	return machinesOf(replaceableNodes, nodes), machinesOf(keptNodes, nodes)
}

// mostFrequentSize returns a pod of the size that most of them have.
func mostFrequentSize(pods []pendingDaemonPod) pendingDaemonPod {
	counts := map[string]int{}
	most := pods[0]
	for _, pod := range pods {
		counts[pod.size]++
	}
	for _, pod := range pods {
		n := counts[pod.size]
		best := counts[most.size]
		if n > best || (n == best && pod.size > most.size) {
			most = pod
		}
	}
	return most
}

// machinesOf returns the sorted machines of those nodes that have one.
func machinesOf(names []string, nodes map[string]*node) (machines []string) {
	for _, name := range names {
		if n := nodes[name]; n != nil && n.labels[fleetv1alpha1.LabelMachine] != "" {
			machines = append(machines, n.labels[fleetv1alpha1.LabelMachine])
		}
	}
	slices.Sort(machines)
	return slices.Compact(machines)
}

// maxPendingDaemonsSize bounds the bytes of all PendingDaemons of a roll-up.
const maxPendingDaemonsSize = 2 << 20

// size returns about the bytes of the message.
func (p *PendingDaemon) size() (n int) {
	if p == nil {
		return 0
	}
	for _, machine := range slices.Concat(p.Machines, p.Kept, p.Running) {
		n += len(machine) + 2
	}
	return n + Profile{Resources: p.Resources, AntiAffinity: p.AntiAffinity}.Size()
}

// limitPending removes Pending from the rows with which a namespace exceeds its share. entries are those of the rows.
func limitPending(rows []Daemon, entries []entry) {
	entries = slices.Clone(entries)
	for i := range entries {
		entries[i].size = rows[i].Pending.size()
	}
	for i, keep := range withinShares(entries, maxPendingDaemonsSize) {
		if !keep {
			rows[i].Pending = nil
		}
	}
}
