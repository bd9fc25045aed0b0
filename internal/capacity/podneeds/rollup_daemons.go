package podneeds

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// daemons is the part of a Rollup that knows what new nodes have to reserve for DaemonSets.
type daemons struct {
	// byName has an entry for each DaemonSet that exists. byID also has those of which only pods are known.
	byName map[types.NamespacedName]*daemonSet
	byID   map[objectID]*daemonSet
	sets   *podSets
	// pending has their pods for which a node has no room.
	pending pendingDaemons
	// version grows whenever the result of rows changes.
	version uint64
}

// daemonSet connects a DaemonSet and its pods by UID. Either of them may be known first. The pods may request less than the
// template: a quota may refuse new pods, or an update may never replace the old ones.
type daemonSet struct {
	id       objectID
	known    bool
	template Daemon
	// labels are those of its template, and named the sets that the template's rules name.
	labels  map[string]string
	named   []*podSet
	desired int32 // nodes that should run one of its pods
	// sizes counts the pods with a node, by the ID of what they take of it.
	sizes map[string]*daemonSize
}

// daemonSize is what some pods of a DaemonSet take of their nodes.
type daemonSize struct {
	set     *daemonSet
	id      string
	profile Profile
	pods    int32
	// nodes counts the pods by the name of their node.
	nodes counter[string]
}

// provenPods is how many nodes have to run a DaemonSet before its requests are certain. Otherwise a user with a small quota
// could create a DaemonSet that makes all new nodes seem too small for other pods.
const provenPods = 3

// daemon returns what new nodes have to reserve for the DaemonSet. It returns false if most of its pods do not run: then
// nothing is reserved.
func (s *daemonSet) daemon() (Daemon, bool) {
	var pods int32
	var most *daemonSize
	for _, size := range s.sizes {
		pods += size.pods
		if most == nil || cmp.Or(cmp.Compare(size.pods, most.pods), cmp.Compare(size.id, most.id)) > 0 {
			most = size
		}
	}
	if !s.known || 2*pods < s.desired {
		return Daemon{}, false
	}
	d := s.template
	d.Expected = pods < provenPods
	if s.desired > 0 {
		d.Resources = most.profile.Resources
		d.AntiAffinity = most.profile.AntiAffinity
	}
	return d, true
}

func (d *daemons) set(id objectID) *daemonSet {
	return entryOf(d.byID, id, daemonSet{id: id, sizes: map[string]*daemonSize{}})
}

func (d *daemons) upsert(ds *appsv1.DaemonSet) error {
	key := types.NamespacedName{Namespace: ds.Namespace, Name: ds.Name}
	id := objectID{namespace: ds.Namespace, uid: uidOf(ds)}
	if known := d.byName[key]; known != nil && known.id != id {
		d.delete(key)
	}
	template := DaemonOf(ds)
	err := template.Check()
	s := d.set(id)
	d.byName[key] = s
	d.change(s, func() {
		s.known = err == nil
		s.template = template
		s.desired = ds.Status.DesiredNumberScheduled
	})
	if !maps.Equal(s.labels, ds.Spec.Template.Labels) && len(d.sets.byID) > 0 {
		d.version++
	}
	last := s.named
	s.labels = ds.Spec.Template.Labels
	s.named = d.sets.hold(ds.Namespace, daemonRules(ds).selectors)
	d.sets.release(ds.Namespace, last)
	return err
}

func (d *daemons) delete(key types.NamespacedName) {
	if s := d.byName[key]; s != nil {
		delete(d.byName, key)
		d.change(s, func() { s.known = false })
		d.sets.release(key.Namespace, s.named)
		s.named = nil
		d.forget(s)
	}
}

// add counts a pod if it belongs to a DaemonSet, has a node and has not ended; otherwise it returns nil.
// Pods without a node do not count, as they may never run.
func (d *daemons) add(pod *corev1.Pod) *daemonSize {
	if pod.Spec.NodeName == "" || !IsDaemonPod(pod) || pod.DeletionTimestamp != nil || IsTerminal(pod) {
		return nil
	}
	takes := takenBy(pod)
	if takes.Check() != nil {
		return nil
	}
	id := takes.id()
	s := d.set(objectID{namespace: pod.Namespace, uid: metav1.GetControllerOfNoCopy(pod).UID})
	d.change(s, func() {
		entryOf(s.sizes, id, daemonSize{set: s, id: id, profile: takes, nodes: counter[string]{}}).pods++
	})
	s.sizes[id].nodes.add(pod.Spec.NodeName, 1)
	return s.sizes[id]
}

// remove undoes add.
func (d *daemons) remove(size *daemonSize, on *node) {
	if size == nil {
		return
	}
	size.nodes.add(on.name, -1)
	d.change(size.set, func() {
		size.pods--
		if size.pods == 0 {
			delete(size.set.sizes, size.id)
		}
	})
	d.forget(size.set)
}

func (d *daemons) forget(s *daemonSet) {
	if !s.known && len(s.sizes) == 0 {
		delete(d.byID, s.id)
	}
}

// change calls f, and changes the version if the result of rows would change.
func (d *daemons) change(s *daemonSet, f func()) {
	before, counted := s.daemon()
	f()
	if after, counts := s.daemon(); counts != counted || !reflect.DeepEqual(before, after) || len(d.pending) > 0 {
		d.version++
	}
}

// changePending changes the version after a change that may affect a PendingDaemon.
func (d *daemons) changePending(affected bool) {
	if affected {
		d.version++
	}
}

// seeNamespace is called before the labels of a namespace are stored. They are nil for a deleted namespace.
func (d *daemons) seeNamespace(name string, labels map[string]string) {
	d.changePending(TrustsDaemonSets(labels) != TrustsDaemonSets(d.sets.namespaces[name]))
}

// rows returns what new nodes reserve for DaemonSets, sorted by name, and then the rows for static pods, within the share of each
// namespace. of has the DaemonSet of each of the former.
func (d *daemons) rows(nodes map[string]*node, static []Daemon) (out []Daemon, of []*daemonSet, omitted int) {
	pending := d.pending.bySet()
	var rows []Daemon
	var all []*daemonSet
	var entries []entry
	for _, key := range slices.SortedFunc(maps.Keys(d.byName), compareNames) {
		s := d.byName[key]
		if row, counts := d.withPending(s, pending[s.id], nodes); counts {
			rows = append(rows, row)
			all = append(all, s)
			entries = append(entries, entry{size: row.Size(), namespaces: []string{key.Namespace}})
		}
	}
	for _, row := range static {
		rows = append(rows, row)
		entries = append(entries, entry{size: row.Size(), namespaces: []string{metav1.NamespaceSystem}})
	}
	limitPending(rows, entries)
	for i, keep := range withinShares(entries, MaxDaemonsSize) {
		if keep {
			out = append(out, rows[i])
		}
		if keep && i < len(all) {
			of = append(of, all[i])
		}
	}
	return out, of, len(rows) - len(out)
}
