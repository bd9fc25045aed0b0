package feedsync

import (
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

// minProviderEventInterval is the shortest time between two events, as the text of an error may differ with each call.
const minProviderEventInterval = 10 * time.Second

// providerEvents writes the provider's error as an event of Drover's namespace, where kubectl drover finds it.
type providerEvents struct {
	recorder  events.EventRecorder
	clock     clock.PassiveClock
	namespace string

	// shown is the error of the last event, and is empty after a recovery.
	shown   string
	shownAt time.Time
}

// show takes the error of each state of the feed.
func (p *providerEvents) show(providerError string) {
	since := p.clock.Since(p.shownAt)
	isFirst := p.shownAt.IsZero() // the last event of an earlier leader may show an error that has ended
	hasChanged := isFirst || (providerError != p.shown && since >= minProviderEventInterval)
	isRepeated := providerError != "" && since >= providerevent.Period
	if !hasChanged && !isRepeated {
		return
	}
	p.shown = providerError
	p.shownAt = p.clock.Now()
	// The recorder merges events about the same version of an object, and keeps only their first note.
	version := strconv.FormatInt(p.shownAt.Unix(), 10)
	regarding := &corev1.ObjectReference{APIVersion: "v1", Kind: "Namespace", Name: p.namespace, ResourceVersion: version}
	if providerError == "" {
		p.recorder.Eventf(regarding, nil, corev1.EventTypeNormal, providerevent.Recovered, "Provide", "The provider works")
		return
	}
	p.recorder.Eventf(regarding, nil, corev1.EventTypeWarning, providerevent.Failed, "Provide", "%s", providerError)
}
