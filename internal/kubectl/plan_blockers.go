package kubectl

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Blocker is a reason why Drover does not drain some nodes to save money.
type Blocker struct {
	Nodes []string `json:"nodes"`
	// Pods are absent if the reason is about the nodes.
	Pods   []string `json:"pods,omitempty"`
	Reason string   `json:"reason"`
	// Remedy says how the user allows the drain.
	Remedy string `json:"remedy"`
}

// blocker is the part of one pod or node in a Blocker.
type blocker struct {
	pod         *corev1.Pod // nil if the reason is about the node
	why, remedy string
}

// blockers are listed by node.
type blockers map[string][]blocker

const remedySpread = "Keep the workload off the nodes that Drover does not manage, and do not let it tolerate all taints."

// blockerSearch puts the results of the survey into words, and adds what the manager finds only when it tries a drain.
type blockerSearch struct {
	objects *objects
	// unmanaged and pods are the results of unmanagedNodes and podsToEvict.
	unmanaged map[string]string
	pods      map[string][]*corev1.Pod
	survey    moveSurvey
	rules     *podRules
	claims    eviction.LocalClaims
	// labelAssumed: the pods of kube-system may be evicted, whatever its labels are.
	labelAssumed bool
}

func newBlockerSearch(o *objects, unmanaged map[string]string, now time.Time) *blockerSearch {
	s := &blockerSearch{objects: o, unmanaged: unmanaged, pods: podsToEvict(o), rules: newPodRules(o, now)}
	s.survey = surveyMoves(o, s.unmanaged, now)
	s.claims = s.rules.cluster.LocalClaims()
	return s
}

func (s *blockerSearch) blockers() blockers {
	found := blockers{}
	for _, node := range all[*corev1.Node](s.objects) {
		if s.unmanaged[node.Name] == "" {
			found[node.Name] = s.ofNode(node, s.pods[node.Name])
		}
	}
	return found
}

func (s *blockerSearch) ofNode(node *corev1.Node, pods []*corev1.Pod) (found []blocker) {
	if why := podneeds.DoNotDrainReason(node); why != "" {
		found = append(found, blocker{why: why, remedy: "Remove the annotation from the node."})
	}
	for _, pod := range pods {
		found = append(found, s.ofPod(pod)...)
	}
	if len(found) > 0 {
		return found
	}
	if claim := s.claims.On(node); claim != "" {
		return []blocker{{why: "it has the local volume of the claim " + claim, remedy: remedyLocalClaim}}
	}
	if s.survey.keepsNode(node.Name) { // the reason depends on which pods share the node
		return []blocker{{why: "a move could narrow the spread of its pods", remedy: remedySpread}}
	}
	return nil
}

func (s *blockerSearch) ofPod(pod *corev1.Pod) []blocker {
	found := apply(pod, s.rules.localVolume, s.rules.sharedClaim)
	if s.survey.stays(pod) {
		found = append(found, apply(pod, s.rules.protection, s.rules.workload, s.budget)...)
		if len(found) == 0 {
			found = apply(pod, s.otherReason)
		}
	}
	if s.labelAssumed {
		return found
	}
	return append(found, apply(pod, s.rules.admission)...)
}

func apply(pod *corev1.Pod, rules ...podRule) (found []blocker) {
	for _, rule := range rules {
		if why, remedy := rule(pod); why != "" {
			found = append(found, blocker{pod: pod, why: why, remedy: remedy})
		}
	}
	return found
}

// budget does not blame a PodDisruptionBudget that only delays a drain.
func (s *blockerSearch) budget(pod *corev1.Pod) (why, remedy string) {
	if !s.survey.protects(pod) {
		return "", ""
	}
	return s.rules.budget(pod)
}

// otherReason is for a pod that stays although none of podRules says why.
func (s *blockerSearch) otherReason(pod *corev1.Pod) (why, remedy string) {
	terms := eviction.Of(pod)
	switch {
	case !s.survey.counts(pod):
		return "is beyond the limits of a demand report", "Give the pod fewer scheduling constraints, or run fewer kinds of pods in its namespace."
	case len(terms.Claims()) > 0 && s.objects.unread[reflect.TypeFor[*corev1.PersistentVolumeClaim]()] != nil:
		return "has a claim that was not read, and counts as ReadWriteOnce", "Run the plan with the permission to list PersistentVolumeClaims."
	case s.survey.protects(pod):
		return s.noPodToSpare(pod)
	case eviction.MayBeResized(pod):
		return "was resized to less than its template requests, and its node has no room for that", "Lower the requests in the template."
	}
	return "has a spread that a move could narrow", remedySpread
}

// noPodToSpare names a PodDisruptionBudget only if the pod has one, and no other cause is known.
func (s *blockerSearch) noPodToSpare(pod *corev1.Pod) (why, remedy string) {
	why = "belongs to a workload that has no pod to spare"
	_, shortage := s.rules.shortage(pod)
	if shortage != "" {
		why += ": " + string(shortage)
	}
	mayBeBudget := shortage == "" || shortage == eviction.ShortOfBudget // a pod that is not Ready has no shortage
	if mayBeBudget && s.rules.cluster.BudgetOf(pod) != nil {
		return why, "Get more pods of the workload Ready, or relax its PodDisruptionBudget."
	}
	return why, "Get the missing replicas of the workload running, undo its rollout, or scale it down."
}

// addBlockers groups the blockers by their reason. It leaves out nodes that their NodePool or their reservation keeps in any case.
func (pb *planBuilder) addBlockers(blocked blockers) {
	index := map[string]int{}
	for _, node := range pb.nodes {
		if pb.keptByNodePool(node) != "" || pb.kept[node.Name] == keptReserved {
			continue
		}
		for _, b := range blocked[node.Name] {
			if _, known := index[b.why]; !known {
				index[b.why] = len(pb.Blockers)
				pb.Blockers = append(pb.Blockers, Blocker{Reason: b.why, Remedy: b.remedy})
			}
			pb.Blockers[index[b.why]].add(node, b.pod)
		}
	}
	slices.SortStableFunc(pb.Blockers, func(a, b Blocker) int { return cmp.Compare(len(b.Nodes), len(a.Nodes)) })
}

func (b *Blocker) add(node *corev1.Node, pod *corev1.Pod) {
	if !slices.Contains(b.Nodes, node.Name) {
		b.Nodes = append(b.Nodes, node.Name)
	}
	if pod != nil {
		b.Pods = append(b.Pods, podName(pod))
	}
}

// blockersByKind has the blockers that only the objects of a kind show.
var blockersByKind = map[string]string{
	"Deployments":          "the strategies of Deployments",
	"PersistentVolumes":    "local volumes",
	"PodDisruptionBudgets": "PodDisruptionBudgets",
	"StatefulSets":         "the replicas of StatefulSets",
}

// unknownBlockers names what may keep nodes, and the user may not read.
func unknownBlockers(o *objects) (names []string) {
	for _, kind := range o.forbidden() {
		if name := blockersByKind[kind]; name != "" {
			names = append(names, name)
		}
	}
	return names
}
