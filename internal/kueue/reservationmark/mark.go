// Package reservationmark has the stored form of the admission check's reservation: an annotation that Kueue copies from the check's state to the pods
// of a workload. The package does no I/O, and does not decide how long a reservation lasts. Start reading at Mark.
package reservationmark

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
)

// Prefix begins the name of the annotation on the pods of a workload with a reservation. The check's ID follows it. A new leader reads the
// reservations from the annotation, and the check uses it to count the pods that have a node. It also shows users on which nodes the pods are
// expected.
const Prefix = "fleet.lucy.sh/promise-"

// Mark is the value of the annotation. QuotaReservedAt identifies the admission. The creation time of a pod cannot do that, as it may be
// earlier: Kueue gates pods without a controller. Only the first pod set has the reserved nodes.
type Mark struct {
	Workload        types.UID        `json:"workload"`
	QuotaReservedAt int64            `json:"reserved,omitempty"` // seconds since 1970
	PodSet          string           `json:"podSet"`
	Nodes           map[string]int32 `json:"nodes,omitempty"`
	Started         int32            `json:"started,omitempty"` // pods that an elastic job had before
}

// Annotation returns the name of a check's annotation.
func Annotation(check string) string { return Prefix + CheckID(check) }

// CheckID returns the name of a check, shortened to fit into a label's value and an annotation's name.
func CheckID(check string) string { return booking.Short(check, 44) }

// Read decodes the value of an annotation, and reports whether it is valid.
func Read(text string) (Mark, bool) {
	var m Mark
	if text == "" || json.Unmarshal([]byte(text), &m) != nil {
		return Mark{}, false
	}
	return m, true
}

// Put adds the mark to the update of its pod set, as the annotation with this name.
func (m Mark) Put(us []kueue.PodSetUpdate, name string) []kueue.PodSetUpdate {
	text, err := json.Marshal(m)
	if err != nil {
		return us // err is always nil
	}
	j := slices.IndexFunc(us, func(u kueue.PodSetUpdate) bool { return string(u.Name) == m.PodSet })
	if j < 0 {
		us = append(us, kueue.PodSetUpdate{Name: kueue.PodSetReference(m.PodSet)})
		j = len(us) - 1
	}
	if us[j].Annotations == nil {
		us[j].Annotations = map[string]string{}
	}
	us[j].Annotations[name] = string(text)
	return us
}

// ReadNodes returns the reserved nodes in the updates of a check. exists is false if there is no annotation of the check.
func ReadNodes(us []kueue.PodSetUpdate, check string) (nodes map[string]int32, exists bool) {
	for _, u := range us {
		m, ok := Read(cmp.Or(u.Annotations[Annotation(check)], u.Annotations[EarlierAnnotation(check)]))
		exists = exists || ok
		maps.DeleteFunc(m.Nodes, func(_ string, n int32) bool { return n <= 0 })
		if len(m.Nodes) > 0 {
			nodes = m.Nodes
		}
	}
	return nodes, exists
}

// IsMarked reports whether a pod has the annotation of any check.
func IsMarked(pod client.Object) bool {
	for name := range pod.GetAnnotations() {
		if strings.HasPrefix(name, Prefix) {
			return true
		}
	}
	return false
}

// OfPod returns the marks of a pod's latest admission, by annotation. The pod of a copied job also has the older marks of the original.
func OfPod(pod client.Object) (marks map[string]Mark) {
	var latest int64
	for name, text := range pod.GetAnnotations() {
		if !strings.HasPrefix(name, Prefix) {
			continue
		}
		m, valid := Read(text)
		if !valid || m.QuotaReservedAt < latest {
			continue
		}
		if marks == nil || m.QuotaReservedAt > latest {
			marks = map[string]Mark{}
			latest = m.QuotaReservedAt
		}
		marks[name] = m
	}
	return marks
}
