package feedsync

import (
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

// minProblemEventInterval is the shortest time between two events, as the text of an error may differ with each call.
const minProblemEventInterval = 10 * time.Second

// problemEvents writes one kind of the autoscaler's problems as events, where kubectl drover finds them. See package providerevent.
type problemEvents struct {
	recorder  events.EventRecorder
	clock     clock.PassiveClock
	namespace string
	problem   providerevent.Problem
	// summary describes the problem to readers of the namespace default. endedNote is the note of the event after it has ended.
	summary, endedNote string

	// shown is the text of the last event, and is empty after the problem has ended.
	shown   string
	shownAt time.Time
}

func newProviderEvents(recorder events.EventRecorder, c clock.PassiveClock, namespace string) *problemEvents {
	return &problemEvents{recorder: recorder, clock: c, namespace: namespace, problem: providerevent.ProviderFails,
		summary: "the provider fails, or there is none", endedNote: "The provider works"}
}

func newFileEvents(recorder events.EventRecorder, c clock.PassiveClock, namespace string) *problemEvents {
	return &problemEvents{recorder: recorder, clock: c, namespace: namespace, problem: providerevent.FileIgnored,
		summary: "it ignores a changed file", endedNote: "The autoscaler ignores no file"}
}

// show takes the text of the problem in each state of the feed. It is empty if there is no problem.
func (p *problemEvents) show(text string) {
	since := p.clock.Since(p.shownAt)
	isFirst := p.shownAt.IsZero() // the last event of an earlier leader may show a problem that has ended
	hasChanged := isFirst || (text != p.shown && since >= minProblemEventInterval)
	isRepeated := text != "" && since >= providerevent.Period
	if !hasChanged && !isRepeated {
		return
	}
	p.shown = text
	p.shownAt = p.clock.Now()
	if text == "" {
		p.write(metav1.NamespaceNone, corev1.EventTypeNormal, p.problem.Ended, p.endedNote)
		p.write(p.namespace, corev1.EventTypeNormal, p.problem.Ended, p.endedNote)
		return
	}
	p.write(metav1.NamespaceNone, corev1.EventTypeWarning, p.problem.Present, p.summary+": see kubectl events -n "+p.namespace)
	p.write(p.namespace, corev1.EventTypeWarning, p.problem.Present, text)
}

// write writes an event about Drover's Namespace into a namespace. Without one, the recorder writes it into default.
func (p *problemEvents) write(into, eventType, reason, note string) {
	// The recorder merges events about the same version of an object, and keeps only their first note.
	version := strconv.FormatInt(p.shownAt.Unix(), 10)
	regarding := &corev1.ObjectReference{APIVersion: "v1", Kind: "Namespace", Name: p.namespace, Namespace: into, ResourceVersion: version}
	p.recorder.Eventf(regarding, nil, eventType, reason, "Provide", "%s", note)
}
