package feedsync

import (
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
)

func TestTheProvidersErrorIsAnEventWhileItLasts(t *testing.T) {
	clk := clocktesting.NewFakeClock(time.Unix(1_000_000, 0))
	recorder := events.NewFakeRecorder(2)
	p := newProviderEvents(recorder, clk, "fleet-system")
	for _, step := range []struct {
		rule                string
		after               time.Duration
		providerError, want string
	}{
		{rule: "a new leader ends the error of the last one", want: "Normal ProviderRecovered The provider works"},
		{rule: "a provider that works gets no further event", after: time.Hour},
		{rule: "an error does", providerError: "no list", want: "Warning ProviderFailed no list"},
		{rule: "but only once", after: time.Minute, providerError: "no list"},
		{rule: "it is repeated", after: 4 * time.Minute, providerError: "no list", want: "Warning ProviderFailed no list"},
		{rule: "another error waits", after: time.Second, providerError: "no power"},
		{rule: "and follows", after: 9 * time.Second, providerError: "no power", want: "Warning ProviderFailed no power"},
		{rule: "the end is shown", after: time.Minute, want: "Normal ProviderRecovered The provider works"},
		{rule: "and not repeated", after: time.Hour},
	} {
		clk.Step(step.after)
		p.show(step.providerError)
		got := ""
		if len(recorder.Events) > 0 {
			if public := <-recorder.Events; step.providerError != "" && strings.Contains(public, step.providerError) {
				t.Errorf("%s: the event in the namespace default is %q", step.rule, public)
			}
			got = <-recorder.Events
		}
		if got != step.want {
			t.Errorf("%s: the event is %q, want %q", step.rule, got, step.want)
		}
	}
}
