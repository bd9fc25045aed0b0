// Package flavorfallback has what the fallback of the admission check stores on a Workload: to which flavors it moves, and where it has failed.
// The package changes only the annotations of a Workload in memory. It does no I/O and chooses no flavors. Start reading at State.
package flavorfallback

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/flavors"
)

// Annotation has the State of a workload, as JSON. It is removed when the workload is admitted.
const Annotation = "fleet.lucy.sh/fallback"

// TransitTimeout is how long capacity is kept for a workload that moves to another flavor. Kueue usually needs a second for a move.
const TransitTimeout = 30 * time.Second

// State is what the fallback remembers about a workload. It is always written together with Kueue's annotation of allowed flavors.
type State struct {
	// Queue is the ClusterQueue behind LocalQueue, and Requests what it charges. The status has them only while the workload has quota.
	LocalQueue kueue.LocalQueueName  `json:"localQueue"`
	Queue      string                `json:"queue"`
	Requests   []kueue.PodSetRequest `json:"requests,omitempty"`
	// Check is the admission check. Class is true if that is Kueue's own, which asks the ProvisioningRequest class.
	Check string `json:"check"`
	Class bool   `json:"class,omitempty"`

	// Move is the restriction of flavors that is in force; nil: none.
	Move *Move `json:"move,omitempty"`
	// Moves counts the restrictions, and Moved is the time of the last.
	Moves int       `json:"moves,omitempty"`
	Moved time.Time `json:"moved,omitzero"`
	// Requeued is when its last back-off has ended.
	Requeued time.Time `json:"requeued,omitzero"`
	// Failed has, for each choice of flavors in which a launch has failed although the offerings had nodes, until when it is not tried again.
	Failed map[string]time.Time `json:"failed,omitempty"`
	// NoQuota has, for each choice of flavors in which the workload has waited for quota in vain, until when it does not move there.
	NoQuota map[string]time.Time `json:"noQuota,omitempty"`
	// TooLarge is true if its last back-off began because a pod fits no node and no offering.
	TooLarge bool `json:"tooLarge,omitempty"`
	// Collection is nil unless the workload has moved during its collection period. FailedCollections has the choices in which it has collected
	// for a whole period without success.
	Collection        *CollectionPeriod `json:"turn,omitempty"`
	FailedCollections []string          `json:"inVain,omitempty"`
}

// Move is a restriction of a workload's flavors.
type Move struct {
	// To is the choice in which capacity is kept for the workload.
	To string `json:"to"`
	// Allowed is the value that was written to Kueue's annotation, and Own the value that the user had written there.
	Allowed string  `json:"allowed"`
	Own     *string `json:"own,omitempty"`
	// Evictions is how often Kueue had evicted the workload before.
	Evictions int32 `json:"evictions"`
	// Ignored: Kueue has assigned other flavors since. It is noted when a back-off begins, as the admission is gone then.
	Ignored bool `json:"ignored,omitempty"`
	// Templates are the PodTemplates of the ProvisioningRequest for the earlier flavors.
	Templates []string `json:"templates,omitempty"`
}

// Of reads the state of a workload. It is empty if there is none, or if it cannot be read.
func Of(wl *kueue.Workload) (s State) {
	if text := wl.Annotations[Annotation]; text == "" || json.Unmarshal([]byte(text), &s) != nil {
		return State{}
	}
	if s.Move != nil && s.Move.Allowed != wl.Annotations[flavors.AnnotationAllowed] {
		s.Move = nil // a user has written the annotation since
	}
	return s
}

// Clone returns a copy that may be changed.
func (s *State) Clone() State {
	out := *s
	out.Failed = maps.Clone(s.Failed)
	out.NoQuota = maps.Clone(s.NoQuota)
	out.FailedCollections = slices.Clip(s.FailedCollections)
	if s.Move != nil {
		out.Move = new(*s.Move)
	}
	return out
}

// OwnRestriction returns what the user has written to Kueue's annotation; nil: nothing.
func OwnRestriction(wl *kueue.Workload) *string {
	if m := Of(wl).Move; m != nil {
		return m.Own
	}
	if value, set := wl.Annotations[flavors.AnnotationAllowed]; set {
		return &value
	}
	return nil
}

// Set changes the annotations of a workload. Without a move, the user's own restriction applies again. An empty state is removed.
func Set(wl *kueue.Workload, s State) {
	allowed := OwnRestriction(wl)
	if s.Move != nil {
		m := *s.Move
		m.Own = allowed
		s.Move = &m
		allowed = &m.Allowed
	}
	delete(wl.Annotations, flavors.AnnotationAllowed)
	delete(wl.Annotations, Annotation)
	if allowed != nil {
		metav1.SetMetaDataAnnotation(&wl.ObjectMeta, flavors.AnnotationAllowed, *allowed)
	}
	if text, err := json.Marshal(s); err == nil && s.Queue != "" {
		metav1.SetMetaDataAnnotation(&wl.ObjectMeta, Annotation, string(text))
	}
}

// WithAdmission returns the state of a workload that has quota, updated from its admission. s is the result of Of.
func WithAdmission(s State, wl *kueue.Workload, check string, class bool) State {
	s.LocalQueue = wl.Spec.QueueName
	s.Queue = string(wl.Status.Admission.ClusterQueue)
	s.Check = check
	s.Class = class
	s.Requests = nil
	for i, a := range wl.Status.Admission.PodSetAssignments {
		if i < len(wl.Spec.PodSets) && a.Count != nil && *a.Count == wl.Spec.PodSets[i].Count {
			s.Requests = append(s.Requests, kueue.PodSetRequest{Name: a.Name, Resources: a.ResourceUsage})
		}
	}
	if s.Move != nil {
		// Kueue has no API for its feature gates. But if it evicts the workload and then assigns a flavor that is not allowed, the gate is off.
		assigned := flavors.Assigned(wl.Status.Admission, flavors.Queue{})
		s.Move.Ignored = Evictions(wl) > s.Move.Evictions && !flavors.Permits(flavors.Parse(s.Move.Allowed), assigned.Flavors...)
	}
	return s
}

// Evictions returns how often Kueue has evicted the workload.
func Evictions(wl *kueue.Workload) (n int32) {
	if stats := wl.Status.SchedulingStats; stats != nil {
		for _, e := range stats.Evictions {
			n += e.Count
		}
	}
	return n
}

// Ignored reports whether Kueue is known to ignore the restriction.
func (s *State) Ignored() bool { return s.Move != nil && s.Move.Ignored }

// InTransit reports whether capacity is kept for the workload.
func (s *State) InTransit(now time.Time) bool {
	return s.Move != nil && !s.Move.Ignored && now.Before(s.Moved.Add(TransitTimeout))
}

// GoesFirst reports whether the workload is on its way to capacity. One that moves to collect keeps its place in the order.
func (s *State) GoesFirst(now time.Time) bool { return s.InTransit(now) && !s.CollectsIn(s.Move.To) }

// NextMove returns when the workload may move again. After two moves for each choice, it moves only once in a period, so that nothing can
// make Kueue evict it in a tight loop.
func (s *State) NextMove(choices int, period time.Duration) time.Time {
	if s.Moves < 2*choices {
		return time.Time{}
	}
	return s.Moved.Add(period)
}

// RecordFailure notes that a launch in a choice has failed.
func (s *State) RecordFailure(choice string, now, until time.Time) {
	s.Failed = Exclude(s.Failed, choice, now, until)
}

// Exclude adds a choice to the choices that are excluded until some time. It removes the choices whose time is over.
func Exclude(excluded map[string]time.Time, choice string, now, until time.Time) map[string]time.Time {
	maps.DeleteFunc(excluded, func(_ string, t time.Time) bool { return !t.After(now) })
	if excluded == nil {
		excluded = map[string]time.Time{}
	}
	excluded[choice] = until.UTC().Truncate(time.Second)
	return excluded
}

// MoveTo restricts the workload to the choices, best first. Without any, it lifts the restriction.
func (s *State) MoveTo(wl *kueue.Workload, choices []flavors.Choice, now time.Time) {
	before := s.Move
	s.Move = nil
	if len(choices) == 0 {
		return
	}
	s.Moves++
	s.Moved = now.UTC().Truncate(time.Second)
	s.Move = &Move{To: choices[0].Name(), Allowed: flavors.AnyOf(flavors.Compatible(choices)...), Evictions: Evictions(wl)}
	if before != nil {
		s.Move.Templates = before.Templates
	}
}

// CollectionPeriod is a collection period in which the workload has moved. It ends with the next back-off.
type CollectionPeriod struct {
	// In is the choice of flavors whose nodes it collects.
	In    string    `json:"in"`
	Since time.Time `json:"since"`
}

// CollectsIn reports whether the workload collects the nodes of a choice.
func (s *State) CollectsIn(choice string) bool {
	return s.Collection != nil && s.Collection.In == choice
}

// EndCollection is called when a back-off begins. spentIn is the choice in which the workload has collected for a whole period; empty: none.
func (s *State) EndCollection(spentIn string) {
	s.Collection = nil
	if spentIn != "" && !slices.Contains(s.FailedCollections, spentIn) {
		s.FailedCollections = append(s.FailedCollections, spentIn)
	}
}
