package podneeds

import (
	"math"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// Survey says which pods run on each machine, and what their eviction would mean.
type Survey struct {
	// Pods counts the pods that the last Snapshot included, by machine and need. The need "" counts the pods that must not be moved to
	// save money. Some are protected: they or their node forbid it, a PodDisruptionBudget never allows their eviction, their workload has no pod to
	// spare, their group has to share a node, or the Snapshot did not include them. The others are in Unprotected.
	Pods map[string]map[string]int32
	// Unprotected counts by machine the pods under the need "" that may be evicted for other causes than a saving: those of Jobs and
	// gangs, those whose spread the scheduler might narrow, those that it might put on a reserved static node, and the last Ready pod of a
	// workload whose successor cannot start first.
	Unprotected map[string]int32
	// Jobs counts those of Unprotected that run to completion, and would lose their work. It is nil if there are none.
	Jobs map[string]int32
	// Transient counts the protected pods that run to completion, or are protected only for a time. It is nil if there are none.
	Transient map[string]int32
	// OldestJob has by machine when the oldest pod of Jobs and Transient started, in Unix seconds. It is nil if there is none.
	OldestJob map[string]int64
	// Degraded counts the protected pods that are so only because their workload lacks a replica, or because Kueue may not run their
	// successors. They may move at a deadline of the user. It is nil if there are none.
	Degraded map[string]int32
	// Indispensable counts the pods that their workload cannot spare now, also if it is about to recover. Only machines with other
	// protected pods than those of Degraded have an entry. It is nil if there are none.
	Indispensable map[string]int32
	// Local counts the pods with a local volume, terminating ones included. It is nil if there are none.
	Local map[string]int32
	// EvictionWeights is the sum of the weights of each machine's pods. A machine has no entry if each of its pods weighs 1.
	EvictionWeights map[string]float64
	// Replicas has, by machine, the services without a rule that run on several machines and on no static node. A service is listed for at
	// most four of its machines. It is nil if there are none.
	Replicas map[string]Replicas
}

// nodeSurvey is the part of one node in a Survey.
type nodeSurvey struct {
	// epoch is Rollup.surveyEpoch when it was taken.
	epoch                               uint64
	pods                                map[string]int32
	unprotected, jobs, transient, local int32
	degraded, followJobs                int32
	oldestJob                           int64
	weight                              float64
	// weighed: a pod has another weight than the ordinary one. timed: a pod is protected for a time.
	weighed, timed bool
}

// SurveyAt returns the survey of all machines that have a Node. The maps of single machines are shared with other surveys, and must not be modified.
func (r *Rollup) SurveyAt(now time.Time) Survey {
	budgets := &budgetIndex{all: r.budgets}
	short := r.evictions.shortages(budgets, now)
	unsteerable := r.unsteerable().Union(r.podsKeptByDedicatedNodes())
	dependent := sets.New[*node]() // their survey depends on other nodes
	for p := range unsteerable.Union(sets.KeySet(short.lasting)) {
		dependent.Insert(p.node)
	}
	out := Survey{Pods: make(map[string]map[string]int32, len(r.nodes)), Unprotected: map[string]int32{}, EvictionWeights: map[string]float64{}}
	out.Replicas = r.replicas()
	for _, n := range r.nodes {
		machine := n.labels[fleetv1alpha1.LabelMachine]
		if machine == "" {
			continue
		}
		if n.survey == nil || n.survey.timed || dependent.Has(n) || n.survey.epoch != r.surveyEpoch {
			n.survey = r.surveyNode(n, now, short, unsteerable)
			n.survey.timed = n.survey.timed || dependent.Has(n)
		}
		out.Pods[machine] = n.survey.pods
		if n.survey.unprotected > 0 {
			out.Unprotected[machine] = n.survey.unprotected
		}
		out.Jobs = withCount(out.Jobs, machine, n.survey.jobs)
		out.Transient = withCount(out.Transient, machine, n.survey.transient)
		out.OldestJob = withCount(out.OldestJob, machine, n.survey.oldestJob)
		out.Local = withCount(out.Local, machine, n.survey.local)
		out.Degraded = withCount(out.Degraded, machine, n.survey.degraded)
		if n.survey.pods[""] > n.survey.unprotected+n.survey.degraded {
			out.Indispensable = withCount(out.Indispensable, machine, short.countIndispensable(n)+n.survey.followJobs)
		}
		if n.survey.weighed {
			out.EvictionWeights[machine] = n.survey.weight
		}
	}
	return out
}

// withCount adds a count unless it is zero. counts may be nil.
func withCount[N int32 | int64](counts map[string]N, machine string, n N) map[string]N {
	if n == 0 {
		return counts
	}
	if counts == nil {
		counts = map[string]N{}
	}
	counts[machine] = n
	return counts
}

// weightSteps is the number of steps in a weight of 1. Whole steps give the same sum in any order of the pods, which fractions do not.
const weightSteps = 1e6

func (r *Rollup) surveyNode(n *node, now time.Time, short *shortages, unsteerable sets.Set[*pod]) *nodeSurvey {
	s := &nodeSurvey{epoch: r.surveyEpoch, pods: map[string]int32{}}
	var steps int64
	for _, p := range n.pods {
		s.timed = s.timed || !p.protected.IsZero()
		counted := p.countedIn()
		if counted != nil && counted.omitted {
			counted = nil
		}
		if counted != nil {
			s.pods[counted.id]++
		}
		pinned := r.running.pinned(p)
		if pinned && !p.ofNode {
			s.local++
		}
		if p.ended || p.ofNode {
			continue
		}
		weight := p.terms.Weight(r.evictions.cluster)
		steps += int64(math.Round(weight * weightSteps))
		s.weighed = s.weighed || weight != eviction.OrdinaryWeight
		shortage := short.lasting[p]
		blocked := (shortage != "" && !shortage.EndsAtDeadline()) || r.budgetBlocks(short.budgets, p) || r.evictions.isTiedToHost(p)
		if p.row != nil && len(p.row.profile.Joins) > 0 && p.terms.IsRecreatedLate() {
			s.timed = true // the result depends on other nodes
			if p.terms.Ready && r.sets.followsJobs(p.row.profile.Joins) {
				blocked = true
				s.followJobs++
			}
		}
		switch {
		case len(p.awaitedClaims) > 0 || r.preemptions.preemptors[p] != nil: // it is not bound yet, so no drain can move it
			s.pods[""]++
		case counted == nil || p.terms.Protection != "" || n.doNotDrain || blocked || pinned || eviction.TiedToNode(counted.profile.Group):
			s.pods[""]++
			if p.terms.EndsByItself() && !n.doNotDrain {
				s.transient++
				s.noteJob(p)
			}
		case now.Before(p.protected):
			s.pods[""]++
			s.transient++
			s.noteJob(p)
		case shortage != "" || p.terms.HeldByKueue(r.evictions.cluster) != "":
			s.pods[""]++
			s.degraded++
		case r.evictions.stays(p) || (r.running.shrunk(p) && !n.holdsTemplates) || unsteerable.Has(p):
			s.pods[""]++
			s.unprotected++
			if p.terms.MustComplete(r.evictions.cluster) {
				s.jobs++
				s.noteJob(p)
			}
		}
	}
	s.weight = float64(steps) / weightSteps
	return s
}

// noteJob updates oldestJob. It ignores a pod that has not started.
func (s *nodeSurvey) noteJob(p *pod) {
	if p.started > 0 && (s.oldestJob == 0 || p.started < s.oldestJob) {
		s.oldestJob = p.started
	}
}

// forgetSurvey is for a change that may affect the pods of any node.
func (r *Rollup) forgetSurvey() { r.surveyEpoch++ }

// awaitsReplacement reports whether a terminating pod stands for its replacement, as its StatefulSet creates the next pod only when this one
// is gone. Without it the demand would fall during a drain or a rolling update, and the node that the next pod needs would be reclaimed.
func awaitsReplacement(p *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(p)
	return p.Spec.NodeName != "" && owner != nil && owner.Kind == "StatefulSet"
}

// NeedsSurvey reports whether a row has a hard rule between pods, or a pod has changed its row since it was bound. The planner then has to
// know where pods run, so every roll-up has to be sent with SurveyAt. Version then also changes if a pod moves to another node.
func (r *Rollup) NeedsSurvey() bool { return r.podsWithRules > 0 || r.running.rows > 0 }

// UpsertNamespace adds or updates a namespace. A namespaceSelector may select its labels, and its annotation may give its pods an eviction
// weight. Unknown namespaces have only their name.
func (r *Rollup) UpsertNamespace(ns *corev1.Namespace) {
	r.daemons.seeNamespace(ns.Name, ns.Labels)
	r.sets.setNamespace(ns.Name, ns.Labels)
	r.reconsiderIf(r.evictions.store.SetNamespace(ns.Name, ns))
}

// DeleteNamespace removes a namespace if it is known.
func (r *Rollup) DeleteNamespace(name string) {
	r.daemons.seeNamespace(name, nil)
	r.sets.setNamespace(name, nil)
	r.reconsiderIf(r.evictions.store.SetNamespace(name, nil))
}

// UpsertDeployment adds or updates a Deployment. It reads the replicas, the strategy and the template. Unknown Deployments have the default strategy.
func (r *Rollup) UpsertDeployment(d *appsv1.Deployment) {
	r.reconsiderIf(r.evictions.store.SetDeployment(types.NamespacedName{Namespace: d.Namespace, Name: d.Name}, d))
	workload := eviction.Workload{Namespace: d.Namespace, Kind: "Deployment", Name: d.Name}
	r.reconsiderIf(r.evictions.setScale(workload, d.Spec.Replicas, false))
	r.setTemplate(workload, &d.Spec.Template.Spec)
}

// DeleteDeployment removes a Deployment if it is known.
func (r *Rollup) DeleteDeployment(key types.NamespacedName) {
	r.reconsiderIf(r.evictions.store.SetDeployment(key, nil))
	workload := eviction.Workload{Namespace: key.Namespace, Kind: "Deployment", Name: key.Name}
	r.reconsiderIf(r.evictions.setScale(workload, nil, false))
	r.setTemplate(workload, nil)
}

// UpsertStatefulSet adds or updates a StatefulSet. It reads the replicas, their order and the template.
func (r *Rollup) UpsertStatefulSet(s *appsv1.StatefulSet) {
	workload := eviction.Workload{Namespace: s.Namespace, Kind: "StatefulSet", Name: s.Name}
	r.reconsiderIf(r.evictions.setScale(workload, s.Spec.Replicas, s.Spec.PodManagementPolicy != appsv1.ParallelPodManagement))
	r.setTemplate(workload, &s.Spec.Template.Spec)
}

// DeleteStatefulSet removes a StatefulSet if it is known.
func (r *Rollup) DeleteStatefulSet(key types.NamespacedName) {
	workload := eviction.Workload{Namespace: key.Namespace, Kind: "StatefulSet", Name: key.Name}
	r.reconsiderIf(r.evictions.setScale(workload, nil, false))
	r.setTemplate(workload, nil)
}

// setTemplate replaces the pod template of a workload. spec is nil for a deleted workload.
func (r *Rollup) setTemplate(w eviction.Workload, spec *corev1.PodSpec) {
	r.pinning.setTemplate(w, spec)
	r.reconsiderIf(r.evictions.setTemplate(w, spec))
	r.recountAll(r.running.setTemplate(w, spec))
}

// UpsertVolume adds or updates the PersistentVolume with this name, which is bound to the claim v.Claim in the namespace.
func (r *Rollup) UpsertVolume(name, namespace string, v Volume) {
	r.recountAll(r.running.setVolume(name, namespace, &v))
}

// DeleteVolume removes a PersistentVolume if it is known.
func (r *Rollup) DeleteVolume(name string) {
	r.SetLocalVolume(name, nil)
	r.recountAll(r.running.setVolume(name, "", nil))
}

func (r *Rollup) recountAll(pods sets.Set[*pod]) {
	for p := range pods {
		r.recount(p.owner)
	}
}

// UpsertVolumeClaim adds or updates a PersistentVolumeClaim. It keeps a reference to it. Unknown claims count as ReadWriteOnce.
func (r *Rollup) UpsertVolumeClaim(c *corev1.PersistentVolumeClaim) {
	r.setClaim(types.NamespacedName{Namespace: c.Namespace, Name: c.Name}, c)
}

// DeleteVolumeClaim removes a PersistentVolumeClaim if it is known.
func (r *Rollup) DeleteVolumeClaim(key types.NamespacedName) { r.setClaim(key, nil) }

func (r *Rollup) setClaim(key types.NamespacedName, c *corev1.PersistentVolumeClaim) {
	changed := r.evictions.store.SetClaim(key, c)
	r.reconsiderIf(changed)
	if changed {
		r.recountAll(r.running.users[key])
	}
	r.setChosenNode(key, eviction.ChosenNode(c))
	r.setLocalClaim(key, c)
}

// reconsiderIf is for an object that may have changed the terms on which the pods of any node may be evicted.
func (r *Rollup) reconsiderIf(changed bool) {
	if changed {
		r.forgetSurvey()
		r.version++
	}
}
