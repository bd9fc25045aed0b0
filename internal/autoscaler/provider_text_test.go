package autoscaler

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

const secret = "MADE-UP-TOKEN"

// forTenants returns a feed without the fields that managers keep in Drover's namespace. It is all that a manager without these fields sees.
func forTenants(feed *fleetpb.FeedState) string {
	feed = proto.CloneOf(feed)
	feed.PrivateProviderError = ""
	for _, m := range feed.Machines {
		m.PrivateMessage = ""
	}
	return feed.String()
}

// providerFaults are the ways in which a provider's own text reaches the engine.
var providerFaults = map[string]struct {
	happen func(*world, *failingProvider)
	// onlyLogged is true if no feed has the text.
	onlyLogged bool
}{
	"a list fails after a start": {happen: func(w *world, p *failingProvider) {
		p.list = errors.New(secret)
		w.start()
		w.demand("east", nodes(0, 2, false))
	}},
	"a launch call fails": {happen: func(w *world, p *failingProvider) {
		p.launch = errors.New(secret + " " + machine.LaunchFailed + secret)
		w.demand("east", nodes(0, 2, false))
	}},
	"the provider does not know the cluster": {onlyLogged: true, happen: func(w *world, p *failingProvider) {
		p.launch = fmt.Errorf("%s: %w", secret, provider.ErrUnknownCluster)
		w.demand("east", nodes(0, 2, false))
	}},
	"a launch fails, and the autoscaler restarts": {happen: func(w *world, _ *failingProvider) {
		w.cloud.Fail = func(provider.Request) string { return secret }
		w.demand("east", nodes(0, 2, false))
		w.advance(2 * time.Second)
		w.start()
	}},
	"a quota is used up": {happen: func(w *world, _ *failingProvider) {
		w.cloud.Events = func(provider.Event) int { return 0 }
		w.demand("east", nodes(0, 2, false))
		w.advance(time.Second)
		id := w.cloud.Launched()[1]
		w.cloud.Vanish(id)
		w.runner.Event(provider.Event{Type: provider.LaunchFailed, Ref: provider.Ref{Cluster: "east", ID: id}, Message: secret, Quota: &provider.Quota{}})
	}},
	"a machine belongs to a failed group": {onlyLogged: true, happen: func(w *world, _ *failingProvider) {
		w.operator("east").surveys = true
		w.operator("east").slow = true
		id := w.existing()[0]
		w.editList(func(i *provider.Instance) {
			if i.ID == id {
				i.Outdated = machine.GroupFailed + secret
			}
		})
	}},
	"a termination call fails": {happen: func(w *world, p *failingProvider) {
		p.terminate = errors.New(secret)
		w.demand("east")
	}},
	"a termination fails later": {happen: func(w *world, p *failingProvider) {
		p.terminateLater = secret
		w.demand("east")
	}},
}

// feedsAfter returns the feed of the cluster east in each second after a fault, and the log.
func feedsAfter(t *testing.T, happen func(*world, *failingProvider), otherClusters ...string) (feeds []*fleetpb.FeedState, log string) {
	t.Helper()
	w, p := withFailingProvider(t)
	for _, id := range otherClusters {
		w.demand(id)
	}
	w.demand("east", nodes(0, 1, false))
	w.advance(time.Minute)
	happen(w, p)
	for range 240 {
		w.advance(time.Second)
		feeds = append(feeds, w.feed("east"))
	}
	return feeds, strings.Join(w.notes, "\n")
}

func TestOnlyAdministratorsReadTheProvidersText(t *testing.T) {
	for name, fault := range providerFaults {
		t.Run(name, func(t *testing.T) {
			feeds, log := feedsAfter(t, fault.happen)
			var administratorsRead, tenantsAreTold bool
			for _, feed := range feeds {
				public := forTenants(feed)
				if strings.Contains(public, secret) {
					t.Fatalf("tenants can read the text: %s", public)
				}
				administratorsRead = administratorsRead || strings.Contains(feed.String(), secret)
				isUnknown := strings.Contains(public, provider.ErrUnknownCluster.Error())
				tenantsAreTold = tenantsAreTold || isUnknown || strings.Contains(public, providerevent.Withheld)
			}
			if !tenantsAreTold {
				t.Error("no feed tells tenants that the provider fails")
			}
			if administratorsRead == fault.onlyLogged {
				t.Errorf("a private field has the text: %t", administratorsRead)
			}
			if !strings.Contains(log, secret) {
				t.Errorf("the log lacks the text:\n%s", log)
			}
		})
	}
}

func TestNoClusterOfAFleetGetsTheProvidersText(t *testing.T) {
	for name, fault := range providerFaults {
		t.Run(name, func(t *testing.T) {
			feeds, log := feedsAfter(t, fault.happen, "west")
			for _, feed := range feeds {
				if strings.Contains(feed.String(), secret) {
					t.Fatalf("the feed has the text: %v", feed)
				}
			}
			if !strings.Contains(log, secret) {
				t.Errorf("the log lacks the text:\n%s", log)
			}
		})
	}
}

func TestTheFeedNamesAnIgnoredFileUntilItIsValid(t *testing.T) {
	const ignored = "it ignores its changed offerings file, and uses the last valid one: "
	w := newWorld(t, testPolicy(), cpu4(byZone{"a": 3}))
	want := func(text string) {
		t.Helper()
		if got := w.feed("east").IgnoredFiles; got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	}
	w.demand("east")
	w.runner.SetFileError(engine.OfferingsFile, errors.New("offerings[0].name: H100"))
	want(ignored + "offerings[0].name: H100")
	w.demand("west") // the error may name other clusters
	want(ignored + "its log has the error")
	w.runner.SetFileError(engine.OfferingsFile, nil)
	want("")
}
