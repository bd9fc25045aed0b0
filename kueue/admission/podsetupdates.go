package admission

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/kueue/internal/booking"
)

// annotationPromise is the prefix of an annotation on the pods of a workload with its promise, followed by the check's ID. A new leader
// reads the promises from it, and pods with a node are counted by it. It also shows users on which nodes the pods are expected.
const annotationPromise = "fleet.lucy.sh/promise-"

// maxTolerations is how many tolerations Kueue's API allows in one update.
const maxTolerations = 8

// updates returns, for each pod set, the labels and tolerations that all of its promised nodes have and that the pods and their flavors do
// not have yet: Kueue rejects changes of existing keys. Pods with room on existing nodes get no labels, as those nodes may not have them.
func updates(w *Workload, used map[string][]*Hint, onNodes map[string]int32) []kueue.PodSetUpdate {
	if w.hasPods {
		return nil // added pods get no tolerations, and stay gated if a node selector contradicts theirs
	}
	var out []kueue.PodSetUpdate
	for i := range w.PodSets {
		set := &w.PodSets[i]
		hints := used[set.Name]
		if len(hints) == 0 && onNodes[set.Name] == 0 {
			continue
		}
		u := kueue.PodSetUpdate{Name: kueue.PodSetReference(set.Name), Tolerations: tolerationsFor(hints, set.Profile.Tolerations)}
		if onNodes[set.Name] > 0 {
			for _, t := range set.Extra {
				if !slices.Contains(u.Tolerations, t) {
					u.Tolerations = append(u.Tolerations, t)
				}
			}
		} else if common := shared(hints, set.Pinned); len(common) > 0 {
			u.NodeSelector = common
		}
		for key, value := range set.chosen {
			if _, selected := set.Pinned[key]; !selected {
				u.NodeSelector = labels.Merge(u.NodeSelector, labels.Set{key: value})
			}
		}
		// Tolerations for promised nodes come first. If there are too many, the pods cannot use the other nodes, but the API
		// server accepts the update.
		u.Tolerations = u.Tolerations[:min(len(u.Tolerations), maxTolerations)]
		if len(u.NodeSelector) > 0 || len(u.Tolerations) > 0 {
			out = append(out, u)
		}
	}
	return out
}

// shared returns the labels that the nodes of all hints have, without those that are selected already.
func shared(hints []*Hint, pinned map[string]string) map[string]string {
	common := maps.Clone(hints[0].Labels)
	for _, h := range hints[1:] {
		maps.DeleteFunc(common, func(k, v string) bool { return h.Labels[k] != v })
	}
	maps.DeleteFunc(common, func(k, _ string) bool { _, there := pinned[k]; return there || k == corev1.LabelHostname })
	return common
}

// extraTolerations returns tolerations for the taints of the nodes that a flavor selects by labels.
func extraTolerations(set *PodSet, hints []Hint) []corev1.Toleration {
	var selected []*Hint
	for i := range hints {
		if set.Selected && meets(&hints[i].Template, &set.Profile) {
			selected = append(selected, &hints[i])
		}
	}
	return tolerationsFor(selected, set.Profile.Tolerations)
}

// tolerationsFor returns the missing tolerations for the nodes of the hints.
func tolerationsFor(hints []*Hint, have []corev1.Toleration) []corev1.Toleration {
	var out []corev1.Toleration
	for _, h := range hints {
		for _, t := range h.Template.Taints {
			if capacity.Tolerates(slices.Concat(have, out), []corev1.Taint{t}) {
				continue
			}
			toleration := corev1.Toleration{Key: t.Key, Operator: corev1.TolerationOpEqual, Value: t.Value, Effect: t.Effect}
			if t.Value == "" {
				toleration.Operator = corev1.TolerationOpExists
			}
			out = append(out, toleration)
		}
	}
	return out
}

func promiseAnnotation(check string) string { return annotationPromise + checkID(check) }

// promiser returns the name under which the check writes its promise for the workload. The template of an elastic job that has grown has
// the annotation of an earlier workload, which must not be changed. So each later workload has a name of its own.
func (w *Workload) promiser(check string) string {
	if w.replaces {
		return check + "-" + string(w.UID)
	}
	return check
}

// checkID returns the name of a check, shortened to fit into a label's value and an annotation's name.
func checkID(check string) string { return booking.Short(check, 44) }

// mark is the value of the annotation. Reserved is when the workload got its quota, as the creation time of a pod may be
// earlier: Kueue gates pods without a controller. Only the first pod set has the promised nodes.
type mark struct {
	Workload types.UID        `json:"workload"`
	Reserved int64            `json:"reserved,omitempty"` // seconds since 1970
	PodSet   string           `json:"podSet"`
	Nodes    map[string]int32 `json:"nodes,omitempty"`
	Started  int32            `json:"started,omitempty"` // pods that an elastic job had before
}

// writePromise adds the annotation to all pod sets that the check applies to.
func writePromise(us []kueue.PodSetUpdate, check string, w *Workload, nodes map[string]int32) []kueue.PodSetUpdate {
	name := promiseAnnotation(w.promiser(check))
	for i := range w.PodSets {
		set := &w.PodSets[i]
		if !set.Concerned || set.Count+set.started == 0 {
			continue
		}
		m := mark{Workload: w.UID, Reserved: w.Reserved.Unix(), PodSet: set.Name, Nodes: nodes, Started: set.started}
		nodes = nil
		text, err := json.Marshal(m)
		if _, there := set.Annotated[name]; there || err != nil {
			continue // err is always nil
		}
		j := slices.IndexFunc(us, func(u kueue.PodSetUpdate) bool { return string(u.Name) == set.Name })
		if j < 0 {
			us = append(us, kueue.PodSetUpdate{Name: kueue.PodSetReference(set.Name)})
			j = len(us) - 1
		}
		if us[j].Annotations == nil {
			us[j].Annotations = map[string]string{}
		}
		us[j].Annotations[name] = string(text)
	}
	return us
}

// readPromise is the inverse of writePromise. made is false if there is no annotation of the check.
func readPromise(us []kueue.PodSetUpdate, check string) (nodes map[string]int32, made bool) {
	for _, u := range us {
		m, ok := readMark(cmp.Or(u.Annotations[promiseAnnotation(check)], u.Annotations[earlierPromiseAnnotation(check)]))
		made = made || ok
		if maps.DeleteFunc(m.Nodes, func(_ string, n int32) bool { return n <= 0 }); len(m.Nodes) > 0 {
			nodes = m.Nodes
		}
	}
	return nodes, made
}

func readMark(text string) (mark, bool) {
	var m mark
	if text == "" || json.Unmarshal([]byte(text), &m) != nil {
		return mark{}, false
	}
	return m, true
}
