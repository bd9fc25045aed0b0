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

	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/podsets"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// annotationPromise is the prefix of an annotation on the pods of a workload with its promise, followed by the check's ID. A new leader
// reads the promises from it, and pods with a node are counted by it. It also shows users on which nodes the pods are expected.
const annotationPromise = "fleet.lucy.sh/promise-"

// maxTolerations is how many tolerations Kueue's API allows in one update.
const maxTolerations = 8

// updates returns what the pods of each set need to run on the nodes that were found for them. It does not tie them to these nodes, or a
// lost pod could not go to another offering of its flavors. Only the dispatcher's choice becomes a node selector.
func updates(w *Workload, used map[string][]*Hint, placed []room.Placement) []kueue.PodSetUpdate {
	if w.hasPods {
		return nil // added pods get no tolerations, and stay gated if a node selector contradicts theirs
	}
	taints := map[string][]corev1.Taint{}
	for name, hints := range used {
		for _, h := range hints {
			taints[name] = append(taints[name], h.Template.Taints...)
		}
	}
	for _, share := range room.Shares(placed) {
		taints[share.Set] = append(taints[share.Set], share.Node.Taints...)
	}
	var out []kueue.PodSetUpdate
	for _, set := range w.concerned() {
		u := kueue.PodSetUpdate{Name: kueue.PodSetReference(set.Name), Tolerations: podsets.Missing(set.Profile.Tolerations, taints[set.Name])}
		for _, t := range set.Extra {
			if podsets.NamesDevice(&set.Profile, t.Key) && !slices.Contains(u.Tolerations, t) {
				u.Tolerations = append(u.Tolerations, t)
			}
		}
		for key, value := range set.chosen {
			if _, selected := set.Pinned[key]; !selected { // Kueue rejects changes of existing keys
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
