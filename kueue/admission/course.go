package admission

import (
	"encoding/json"
	"maps"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/flavors"
)

// annotationCourse has the course of a workload, as JSON. It is removed when the workload is admitted.
const annotationCourse = "fleet.lucy.sh/fallback"

// transit is how long capacity is kept for a workload that moves to another flavor. Kueue usually needs a second for a move.
const transit = 30 * time.Second

// course is what the fallback remembers about a workload. It is always written together with Kueue's annotation of allowed flavors.
type course struct {
	// Queue is the ClusterQueue behind LocalQueue, and Requests what it charges. The status has them only while the workload has quota.
	LocalQueue kueue.LocalQueueName  `json:"localQueue"`
	Queue      string                `json:"queue"`
	Requests   []kueue.PodSetRequest `json:"requests,omitempty"`
	// Check is the admission check. Class is true if that is Kueue's own, which asks the ProvisioningRequest class.
	Check string `json:"check"`
	Class bool   `json:"class,omitempty"`

	// Move is the restriction of flavors that is in force; nil: none.
	Move *move `json:"move,omitempty"`
	// Moves counts the restrictions, and Moved is the time of the last.
	Moves int       `json:"moves,omitempty"`
	Moved time.Time `json:"moved,omitzero"`
	// Requeued is when its last back-off has ended.
	Requeued time.Time `json:"requeued,omitzero"`
	// Failed has, for each choice of flavors in which a launch has failed although the hints had nodes, until when it is not tried again.
	Failed map[string]time.Time `json:"failed,omitempty"`
	// NoQuota has, for each choice of flavors in which the workload has waited for quota in vain, until when it does not move there.
	NoQuota map[string]time.Time `json:"noQuota,omitempty"`
	// Turn is nil unless the workload has moved in its turn at collecting. InVain has the choices in which it has spent a whole turn.
	Turn   *turn    `json:"turn,omitempty"`
	InVain []string `json:"inVain,omitempty"`
}

// move is a restriction of a workload's flavors.
type move struct {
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

// courseOf reads the course of a workload. It is empty if there is none, or if it cannot be read.
func courseOf(wl *kueue.Workload) (c course) {
	if text := wl.Annotations[annotationCourse]; text == "" || json.Unmarshal([]byte(text), &c) != nil {
		return course{}
	}
	if c.Move != nil && c.Move.Allowed != wl.Annotations[flavors.AnnotationAllowed] {
		c.Move = nil // a user has written the annotation since
	}
	return c
}

// ownRestriction returns what the user has written to Kueue's annotation; nil: nothing.
func ownRestriction(wl *kueue.Workload) *string {
	if m := courseOf(wl).Move; m != nil {
		return m.Own
	}
	if value, set := wl.Annotations[flavors.AnnotationAllowed]; set {
		return &value
	}
	return nil
}

// setCourse changes the annotations of a workload. Without a move, the user's own restriction applies again. An empty course is removed.
func setCourse(wl *kueue.Workload, c course) {
	allowed := ownRestriction(wl)
	if c.Move != nil {
		m := *c.Move
		m.Own = allowed
		c.Move, allowed = &m, &m.Allowed
	}
	delete(wl.Annotations, flavors.AnnotationAllowed)
	delete(wl.Annotations, annotationCourse)
	if allowed != nil {
		metav1.SetMetaDataAnnotation(&wl.ObjectMeta, flavors.AnnotationAllowed, *allowed)
	}
	if text, err := json.Marshal(c); err == nil && c.Queue != "" {
		metav1.SetMetaDataAnnotation(&wl.ObjectMeta, annotationCourse, string(text))
	}
}

// continued returns the course of a workload that has quota, brought up to date with its admission.
func continued(it *item, class bool) course {
	wl := it.object
	c := courseOf(wl)
	c.LocalQueue, c.Queue, c.Check, c.Class, c.Requests = wl.Spec.QueueName, string(wl.Status.Admission.ClusterQueue), it.check, class, nil
	for i, a := range wl.Status.Admission.PodSetAssignments {
		if i < len(wl.Spec.PodSets) && a.Count != nil && *a.Count == wl.Spec.PodSets[i].Count {
			c.Requests = append(c.Requests, kueue.PodSetRequest{Name: a.Name, Resources: a.ResourceUsage})
		}
	}
	if c.Move != nil {
		// Kueue has no API for its feature gates. But if it evicts the workload and then assigns a flavor that is not allowed, the gate is off.
		assigned := flavors.Assigned(wl.Status.Admission, flavors.Queue{})
		c.Move.Ignored = evictions(wl) > c.Move.Evictions && !flavors.Permits(flavors.Parse(c.Move.Allowed), assigned.Flavors...)
	}
	return c
}

func evictions(wl *kueue.Workload) (n int32) {
	if stats := wl.Status.SchedulingStats; stats != nil {
		for _, e := range stats.Evictions {
			n += e.Count
		}
	}
	return n
}

// ignored reports whether Kueue is known to ignore the restriction.
func (c *course) ignored() bool { return c.Move != nil && c.Move.Ignored }

// inTransit reports whether capacity is kept for the workload.
func (c *course) inTransit(now time.Time) bool {
	return c.Move != nil && !c.Move.Ignored && now.Before(c.Moved.Add(transit))
}

// goesFirst reports whether the workload is on its way to capacity. One that moves to collect keeps its place in the order.
func (c *course) goesFirst(now time.Time) bool { return c.inTransit(now) && !c.collectsIn(c.Move.To) }

// nextMove returns when the workload may move again. After two moves for each choice, it moves only once in a period, so that nothing can
// make Kueue evict it in a tight loop.
func (c *course) nextMove(choices int, period time.Duration) time.Time {
	if c.Moves < 2*choices {
		return time.Time{}
	}
	return c.Moved.Add(period)
}

// fail notes that a launch in a choice has failed.
func (c *course) fail(choice string, now, until time.Time) {
	c.Failed = bar(c.Failed, choice, now, until)
}

// bar adds a choice to those that are barred until some time, and removes those whose time is over.
func bar(barred map[string]time.Time, choice string, now, until time.Time) map[string]time.Time {
	maps.DeleteFunc(barred, func(_ string, t time.Time) bool { return !t.After(now) })
	if barred == nil {
		barred = map[string]time.Time{}
	}
	barred[choice] = until.UTC().Truncate(time.Second)
	return barred
}

// moveTo restricts the workload to the choices, best first. Without any, it lifts the restriction.
func (c *course) moveTo(wl *kueue.Workload, choices []flavors.Choice, now time.Time) {
	before := c.Move
	if c.Move = nil; len(choices) == 0 {
		return
	}
	c.Moves, c.Moved = c.Moves+1, now.UTC().Truncate(time.Second)
	c.Move = &move{To: choices[0].Name(), Allowed: flavors.AnyOf(flavors.Compatible(choices)...), Evictions: evictions(wl)}
	if before != nil {
		c.Move.Templates = before.Templates
	}
}
