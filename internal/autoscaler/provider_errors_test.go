package autoscaler

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

// failingProvider has the errors that a test sets.
type failingProvider struct {
	provider.Interface
	list, launch, terminate error
	// terminateLater is the error of a termination that it has accepted.
	terminateLater string
}

func (p *failingProvider) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	instances, err := p.Interface.List(ctx, cluster)
	for i := range instances {
		instances[i].TerminateError = p.terminateLater
	}
	return instances, errors.Join(err, p.list)
}

func (p *failingProvider) Launch(ctx context.Context, requests ...provider.Request) error {
	if p.launch != nil {
		return p.launch
	}
	return p.Interface.Launch(ctx, requests...)
}

func (p *failingProvider) Terminate(ctx context.Context, ref provider.Ref) error {
	if p.terminate != nil || p.terminateLater != "" {
		return p.terminate
	}
	return p.Interface.Terminate(ctx, ref)
}

func withFailingProvider(t *testing.T) (*world, *failingProvider) {
	t.Helper()
	w := newWorld(t, testPolicy(), cpu4(byZone{"a": 3}))
	failing := &failingProvider{}
	w.wrap = func(p provider.Interface) provider.Interface {
		failing.Interface = p
		return failing
	}
	w.start()
	return w, failing
}

func TestTheFeedHasTheErrorOfAList(t *testing.T) {
	const want = "the provider cannot list the machines: connection refused"
	w, p := withFailingProvider(t)
	p.list = errors.New("connection refused")
	w.demand("east", nodes(0, 2, false))
	w.advance(2 * time.Second)
	if feed := w.feed("east"); feed.ProviderError != "" || len(feed.Verdicts) > 0 {
		t.Errorf("while the provider may be starting, the feed is %v", feed)
	}
	w.advance(20 * time.Second)
	feed := w.feed("east")
	if feed.PrivateProviderError != want || len(feed.Verdicts) != 1 {
		t.Fatalf("before the first list, the feed is %v", feed)
	}
	if v := feed.Verdicts[0]; v.Reason != feed.ProviderError || !strings.HasPrefix(v.Reason, "the provider cannot list") || v.Short != 2 || !v.Stalled {
		t.Errorf("before the first list, the verdict is %v", v)
	}

	p.list = nil
	w.advance(time.Minute)
	w.want("east", states{machine.Active: 2})
	if feed := w.feed("east"); feed.ProviderError != "" || feed.Verdicts[0].Short > 0 || feed.Verdicts[0].Stalled {
		t.Errorf("after a list, the feed is %v", feed)
	}

	p.list = errors.New("first\n" + strings.Repeat("ä\xff", 5000) + "\nlast")
	w.advance(2 * time.Minute)
	text := w.feed("east").PrivateProviderError
	if !strings.Contains(text, ": first ä") || !strings.HasSuffix(text, "ä last") || len(text) > 512 || !utf8.ValidString(text) {
		t.Errorf("a long error of a later list is shown as %q", text)
	}
}

func TestTheFeedHasTheErrorOfATermination(t *testing.T) {
	const cause = "the BMC refuses the password"
	for name, fail := range map[string]func(*failingProvider){
		"the call fails":                     func(p *failingProvider) { p.terminate = errors.New(cause) },
		"the list says that it failed later": func(p *failingProvider) { p.terminateLater = cause },
	} {
		t.Run(name, func(t *testing.T) {
			w, p := withFailingProvider(t)
			w.demand("east", nodes(0, 1, false))
			w.advance(time.Minute)
			id := w.existing()[0]
			fail(p)
			w.demand("east")
			w.advance(10 * time.Minute)
			for range 60 { // the alert needs the metric without a break
				w.advance(time.Second)
				feed := w.feed("east")
				if feed.PrivateProviderError != "the provider cannot terminate machine "+id+": "+cause || len(feed.Staying) != 1 {
					t.Fatalf("the feed is %v", feed)
				}
				if s := feed.Staying[0]; s.Id != id || s.Reason != "TerminationFails" || s.Message != providerevent.Withheld {
					t.Fatalf("the machine stays because of %v", s)
				}
				if n := w.engine().Status("east").FailedTerminations; n != 1 {
					t.Fatalf("the metric counts %d machines, want 1", n)
				}
			}
			*p = failingProvider{Interface: p.Interface}
			w.advance(2 * time.Minute)
			w.want("east", states{})
			if feed := w.feed("east"); feed.ProviderError != "" || len(feed.Staying) > 0 {
				t.Errorf("after the termination, the feed is %v", feed)
			}
		})
	}
}
