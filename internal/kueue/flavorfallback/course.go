// Package flavorfallback has what the fallback of the admission check stores on a Workload: to which flavors it moves, and where it has failed.
// The package changes only the annotations of a Workload in memory. It does no I/O and chooses no flavors. Start reading at Course.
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

// Annotation has the course of a workload, as JSON. It is removed when the workload is admitted.
const Annotation = "fleet.lucy.sh/fallback"

// Transit is how long capacity is kept for a workload that moves to another flavor. Kueue usually needs a second for a move.
const Transit = 30 * time.Second

// Course is what the fallback remembers about a workload. It is always written together with Kueue's annotation of allowed flavors.
type Course struct {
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
	// Failed has, for each choice of flavors in which a launch has failed although the hints had nodes, until when it is not tried again.
	Failed map[string]time.Time `json:"failed,omitempty"`
	// NoQuota has, for each choice of flavors in which the workload has waited for quota in vain, until when it does not move there.
	NoQuota map[string]time.Time `json:"noQuota,omitempty"`
	// TooLarge is true if its last back-off began because a pod fits no node and no offering.
	TooLarge bool `json:"tooLarge,omitempty"`
	// Turn is nil unless the workload has moved in its turn at collecting. InVain has the choices in which it has spent a whole turn.
	Turn   *Turn    `json:"turn,omitempty"`
	InVain []string `json:"inVain,omitempty"`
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

// Of reads the course of a workload. It is empty if there is none, or if it cannot be read.
func Of(wl *kueue.Workload) (c Course) {
	if text := wl.Annotations[Annotation]; text == "" || json.Unmarshal([]byte(text), &c) != nil {
		return Course{}
	}
	if c.Move != nil && c.Move.Allowed != wl.Annotations[flavors.AnnotationAllowed] {
		c.Move = nil // a user has written the annotation since
	}
	return c
}

// Clone returns a copy that may be changed.
func (c *Course) Clone() Course {
	out := *c
	out.Failed = maps.Clone(c.Failed)
	out.NoQuota = maps.Clone(c.NoQuota)
	out.InVain = slices.Clip(c.InVain)
	if c.Move != nil {
		out.Move = new(*c.Move)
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

// Set changes the annotations of a workload. Without a move, the user's own restriction applies again. An empty course is removed.
func Set(wl *kueue.Workload, c Course) {
	allowed := OwnRestriction(wl)
	if c.Move != nil {
		m := *c.Move
		m.Own = allowed
		c.Move = &m
		allowed = &m.Allowed
	}
	delete(wl.Annotations, flavors.AnnotationAllowed)
	delete(wl.Annotations, Annotation)
	if allowed != nil {
		metav1.SetMetaDataAnnotation(&wl.ObjectMeta, flavors.AnnotationAllowed, *allowed)
	}
	if text, err := json.Marshal(c); err == nil && c.Queue != "" {
		metav1.SetMetaDataAnnotation(&wl.ObjectMeta, Annotation, string(text))
	}
}

// Continued returns the course of a workload that has quota, brought up to date with its admission. c is the result of Of.
func Continued(c Course, wl *kueue.Workload, check string, class bool) Course {
	c.LocalQueue = wl.Spec.QueueName
	c.Queue = string(wl.Status.Admission.ClusterQueue)
	c.Check = check
	c.Class = class
	c.Requests = nil
	for i, a := range wl.Status.Admission.PodSetAssignments {
		if i < len(wl.Spec.PodSets) && a.Count != nil && *a.Count == wl.Spec.PodSets[i].Count {
			c.Requests = append(c.Requests, kueue.PodSetRequest{Name: a.Name, Resources: a.ResourceUsage})
		}
	}
	if c.Move != nil {
		// Kueue has no API for its feature gates. But if it evicts the workload and then assigns a flavor that is not allowed, the gate is off.
		assigned := flavors.Assigned(wl.Status.Admission, flavors.Queue{})
		c.Move.Ignored = Evictions(wl) > c.Move.Evictions && !flavors.Permits(flavors.Parse(c.Move.Allowed), assigned.Flavors...)
	}
	return c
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
func (c *Course) Ignored() bool { return c.Move != nil && c.Move.Ignored }

// InTransit reports whether capacity is kept for the workload.
func (c *Course) InTransit(now time.Time) bool {
	return c.Move != nil && !c.Move.Ignored && now.Before(c.Moved.Add(Transit))
}

// GoesFirst reports whether the workload is on its way to capacity. One that moves to collect keeps its place in the order.
func (c *Course) GoesFirst(now time.Time) bool { return c.InTransit(now) && !c.CollectsIn(c.Move.To) }

// NextMove returns when the workload may move again. After two moves for each choice, it moves only once in a period, so that nothing can
// make Kueue evict it in a tight loop.
func (c *Course) NextMove(choices int, period time.Duration) time.Time {
	if c.Moves < 2*choices {
		return time.Time{}
	}
	return c.Moved.Add(period)
}

// Fail notes that a launch in a choice has failed.
func (c *Course) Fail(choice string, now, until time.Time) {
	c.Failed = Bar(c.Failed, choice, now, until)
}

// Bar adds a choice to those that are barred until some time, and removes those whose time is over.
func Bar(barred map[string]time.Time, choice string, now, until time.Time) map[string]time.Time {
	maps.DeleteFunc(barred, func(_ string, t time.Time) bool { return !t.After(now) })
	if barred == nil {
		barred = map[string]time.Time{}
	}
	barred[choice] = until.UTC().Truncate(time.Second)
	return barred
}

// MoveTo restricts the workload to the choices, best first. Without any, it lifts the restriction.
func (c *Course) MoveTo(wl *kueue.Workload, choices []flavors.Choice, now time.Time) {
	before := c.Move
	c.Move = nil
	if len(choices) == 0 {
		return
	}
	c.Moves++
	c.Moved = now.UTC().Truncate(time.Second)
	c.Move = &Move{To: choices[0].Name(), Allowed: flavors.AnyOf(flavors.Compatible(choices)...), Evictions: Evictions(wl)}
	if before != nil {
		c.Move.Templates = before.Templates
	}
}

// Turn is a turn at collecting in which the workload has moved. It ends with the next back-off.
type Turn struct {
	// In is the choice of flavors whose nodes it collects.
	In    string    `json:"in"`
	Since time.Time `json:"since"`
}

// CollectsIn reports whether the workload collects the nodes of a choice.
func (c *Course) CollectsIn(choice string) bool { return c.Turn != nil && c.Turn.In == choice }

// EndTurn is called when a back-off begins. spentIn is the choice in which the workload has spent a whole turn; empty: none.
func (c *Course) EndTurn(spentIn string) {
	c.Turn = nil
	if spentIn != "" && !slices.Contains(c.InVain, spentIn) {
		c.InVain = append(c.InVain, spentIn)
	}
}
