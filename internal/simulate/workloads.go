package simulate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal/drain"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// workloads has the Deployments, StatefulSets and Jobs of a cluster.
type workloads struct {
	c      *cluster
	byName map[string]*workload
	// changed has those that their controller has to look at.
	changed []*workload
}

type workload struct {
	Workload
	c          *cluster
	controller controller
	// rollouts is the number of its newest revision.
	rollouts int
	// replicas is the field of that name in its object.
	replicas int32
	// objects own its pods. They are removed with the workload.
	objects []client.Object
	// budgets has those that select some of its pods, or once did.
	budgets sets.Set[*budget]
	// pods may include some that are gone, until the next sync.
	pods []*pod
	// ready counts the Ready pods. down: there is none, because of an eviction that Drover chose.
	ready   int
	down    bool
	changed bool
	// lackedBefore is how many replicas were not Ready before Drover evicted a Ready pod. It is nil once the workload has recovered.
	lackedBefore *int
}

// controller creates and deletes the pods of a workload.
type controller interface {
	// sync takes the next step towards the workload's replicas and its newest revision.
	sync()
}

func (ws *workloads) create(in Workload) {
	w := &workload{Workload: in, c: ws.c, replicas: int32(in.Replicas), budgets: sets.New[*budget]()}
	ws.c.objects.addNamespace(in.namespace())
	switch in.Kind {
	case kindJob:
		w.controller = newJob(w)
	case kindStatefulSet:
		w.controller = newStatefulSet(w)
	default:
		w.controller = newDeployment(w)
	}
	ws.byName[in.Name] = w
	ws.c.reservationsChanged()
	w.touch()
}

func (ws *workloads) scale(name string, replicas int) {
	ws.byName[name].Replicas = replicas
	ws.byName[name].replicas = int32(replicas)
	ws.byName[name].touch()
}

func (ws *workloads) rollOut(name string) {
	ws.byName[name].rollouts++
	ws.byName[name].touch()
}

func (ws *workloads) delete(name string) {
	w := ws.byName[name]
	delete(ws.byName, name)
	w.Replicas = 0
	w.setDown(false)
	for _, p := range w.pods {
		ws.c.deletePod(p)
	}
	for _, object := range w.objects {
		ws.c.objects.remove(object)
	}
	if j, ok := w.controller.(*job); ok {
		j.deleteFinishedPod()
	}
	ws.c.reservationsChanged()
	ws.c.dropDeleted()
}

// sync runs the controllers of the workloads that have changed, and updates their PodDisruptionBudgets.
func (ws *workloads) sync() {
	changed := ws.changed
	ws.changed = nil
	slices.SortStableFunc(changed, func(a, b *workload) int { return cmp.Compare(a.Name, b.Name) })
	budgets := sets.New[*budget]()
	for _, w := range changed {
		w.changed = false
		w.pods = slices.DeleteFunc(w.pods, isGone)
		switch current := ws.byName[w.Name]; {
		case current == w:
			w.setDown(w.down && w.Replicas > 0)
			w.controller.sync()
		case current != nil:
			current.touch() // a new StatefulSet waits for the pods of a deleted one with its name
		}
		maps.Copy(budgets, w.budgets)
	}
	for b := range budgets {
		b.publish(ws.c.rollup)
	}
	ws.c.dropDeleted()
}

// resume creates and starts the pods that a fault has held up.
func (ws *workloads) resume() {
	for _, name := range slices.Sorted(maps.Keys(ws.byName)) {
		w := ws.byName[name]
		w.touch()
		for _, p := range w.pods {
			if p.crashes && !ws.c.faults.hasIn(podsCrash, p.Namespace) {
				p.crashes = false
				ws.c.finishStart(p)
			}
		}
	}
}

// store stores an object that owns pods of the workload.
func (w *workload) store(object client.Object) {
	w.objects = append(w.objects, object)
	w.c.objects.set(object)
}

func (w *workload) touch() {
	if !w.changed {
		w.changed = true
		w.c.workloads.changed = append(w.c.workloads.changed, w)
	}
	w.c.wake()
}

// observe counts a pod that has left the phase last.
func (w *workload) observe(p *pod, last phase) {
	w.touch()
	switch {
	case p.phase == ready:
		w.ready++
		if w.lackedBefore != nil && w.Replicas-w.ready <= *w.lackedBefore {
			w.lackedBefore = nil
		}
		w.c.record(func(f *figures) { f.running++ })
		w.setDown(false)
		if j, ok := w.controller.(*job); ok {
			j.run(p)
		}
	case last == ready:
		w.ready--
		w.c.record(func(f *figures) { f.running-- })
	}
}

// disrupt counts the harm of an eviction that Drover chose. The pod is deleted next.
func (w *workload) disrupt(p *pod) {
	if w.cannotSpare(p) {
		w.c.record(func(f *figures) { f.ExcessEvictions++ })
	}
	if p.phase == ready && w.lackedBefore == nil && !drain.Released(p.Pod) {
		w.lackedBefore = new(max(w.Replicas-w.ready, 0))
	}
	if j, ok := w.controller.(*job); ok {
		j.lose(p)
	} else if p.phase == ready && w.ready == 1 {
		w.setDown(w.Replicas > 0)
	}
}

// cannotSpare reports whether the eviction of a pod is less careful than a rollout. It uses none of Drover's decisions. The simulated API
// server has checked the pod's budget, if it has one.
func (w *workload) cannotSpare(p *pod) bool {
	if w.Kind == kindJob {
		ns, _ := get[*corev1.Namespace](w.c.objects, "", p.Namespace)
		const weight = fleetv1alpha1.AnnotationEvictionWeight
		weighed := p.Annotations[weight] != "" && eviction.CheckWeight(p) == nil
		return !w.hasExpired(p.node) && !weighed && ns.Annotations[weight] == ""
	}
	if p.phase != ready || slices.ContainsFunc(w.budgets.UnsortedList(), func(b *budget) bool { return b.selects(p) }) {
		return false
	}
	most := max(w.Replicas/4, 1)
	if w.Kind == kindStatefulSet {
		most = 1
	}
	return w.Replicas-w.ready >= most && !w.movesAtDeadline(p)
}

// movesAtDeadline reports whether a pod may leave an expired node although its workload lacks replicas. These must have been lacking for
// minutes, and not because of an eviction.
func (w *workload) movesAtDeadline(p *pod) bool {
	isNew := func(other *pod) bool { return other.phase < ready && w.c.now().Sub(other.created) < 5*time.Minute }
	lacksSuccessor := w.lackedBefore != nil && w.Replicas-w.ready > *w.lackedBefore
	return w.hasExpired(p.node) && !lacksSuccessor && !slices.ContainsFunc(w.pods, isNew)
}

func (w *workload) hasExpired(n *node) bool {
	return !n.expiresAt.IsZero() && !w.c.now().Before(n.expiresAt)
}

func (w *workload) setDown(down bool) {
	if down != w.down {
		w.c.record(func(f *figures) { f.down += count(down) - count(w.down) })
		w.down = down
	}
}

// count returns how many of the conditions hold.
func count(conditions ...bool) (n int) {
	for _, holds := range conditions {
		if holds {
			n++
		}
	}
	return n
}

// scale creates or deletes pods of a revision until it has the number of replicas. Like the ReplicaSet controller, it deletes pods
// without a node first, then those that are not Ready, then those with the lowest deletion cost, then those on nodes with several
// pods of the workload.
func (w *workload) scale(r *revision, replicas int) {
	var own []*pod
	beside := map[*node]int{}
	for _, p := range w.pods {
		if p.phase < stopping {
			beside[p.node]++
			if p.revision == r && !drain.Released(p.Pod) {
				own = append(own, p)
			}
		}
	}
	for range replicas - len(own) {
		if !w.c.faults.hasIn(podsRefused, r.template.Namespace) {
			w.c.newPod(w, r, "")
		}
	}
	if len(own) <= replicas {
		return
	}
	costs := map[*pod]int32{}
	for _, p := range own {
		if cost := retire.DeletionCost(p.Pod); cost != 0 && w.Kind != kindJob {
			costs[p] = cost
		}
	}
	w.c.random.Shuffle(len(own), func(i, j int) { own[i], own[j] = own[j], own[i] })
	slices.SortStableFunc(own, func(a, b *pod) int {
		return cmp.Or(cmp.Compare(a.phase, b.phase), cmp.Compare(costs[a], costs[b]), beside[b.node]-beside[a.node])
	})
	for _, p := range own[:len(own)-replicas] {
		w.c.deletePod(p)
	}
}
