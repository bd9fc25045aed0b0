package watches

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"
)

const podWatch = "https://api/api/v1/pods?watch=true"

var refused = &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}

// apiServer is a RoundTripper that returns the given responses in order.
type apiServer chan answer

type answer struct {
	status int
	err    error
}

func (s apiServer) RoundTrip(*http.Request) (*http.Response, error) {
	a := <-s
	if a.err != nil {
		return nil, a.err
	}
	return &http.Response{StatusCode: a.status, Body: http.NoBody}, nil
}

func newWatches() (*Watches, *clocktesting.FakeClock) {
	clock := clocktesting.NewFakeClock(time.Unix(1_000_000, 0))
	return &Watches{clock: clock, closed: map[string]time.Time{}}, clock
}

// get sends a request in the background, and returns a channel for the result.
func get(t *testing.T, ctx context.Context, through http.RoundTripper, url string) <-chan answer {
	t.Helper()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	result := make(chan answer, 1)
	go func() {
		response, err := through.RoundTrip(r)
		if err != nil {
			result <- answer{err: err}
			return
		}
		_ = response.Body.Close()
		result <- answer{status: response.StatusCode}
	}()
	return result
}

// pauses waits until a request waits for its next attempt.
func pauses(t *testing.T, clock *clocktesting.FakeClock, result <-chan answer) {
	t.Helper()
	for !clock.HasWaiters() {
		select {
		case got := <-result:
			t.Fatalf("the reflector got %+v, and backs off", got)
		case <-time.After(time.Millisecond):
		}
	}
}

// During an outage, a watch is retried after at most two periods, and CurrentAt returns the start of the outage.
func TestAWatchIsRetriedPeriodically(t *testing.T) {
	w, clock := newWatches()
	server := make(apiServer)
	began := clock.Now()
	result := get(t, t.Context(), w.wrap(server), podWatch)
	for range 50 {
		server <- answer{err: refused}
		pauses(t, clock, result)
		if got := w.CurrentAt(); !got.Equal(began) {
			t.Errorf("current at %v, want the beginning of the outage, %v", got, began)
		}
		clock.Step(2 * period)
	}
	server <- answer{status: http.StatusOK}
	if got := <-result; got.err != nil {
		t.Error(got.err)
	}
	if got := w.CurrentAt(); !got.Equal(clock.Now()) {
		t.Errorf("current at %v with an open watch, want now, %v", got, clock.Now())
	}
}

func TestOnlyNetworkErrorsOfWatchesAreRetried(t *testing.T) {
	for _, c := range []struct {
		name    string
		url     string
		answer  answer
		retried bool
		// current: CurrentAt advances.
		current bool
	}{
		{"no connection", podWatch, answer{err: refused}, true, false},
		{"a broken connection", podWatch, answer{err: io.EOF}, true, false},
		{"an overloaded API server", podWatch, answer{status: http.StatusTooManyRequests}, false, false},
		{"a missing permission", podWatch, answer{status: http.StatusForbidden}, false, false},
		{"a resource that does not exist", podWatch, answer{status: http.StatusNotFound}, false, true},
		{"an invalid certificate", podWatch, answer{err: x509.UnknownAuthorityError{}}, false, false},
		{"a read", "https://api/api/v1/pods", answer{err: refused}, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w, clock := newWatches()
			server := make(apiServer, 2)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			result := get(t, ctx, w.wrap(server), c.url)
			server <- c.answer
			if c.retried {
				pauses(t, clock, result)
			} else if got := <-result; got != c.answer {
				t.Errorf("the answer is %+v, want %+v", got, c.answer)
			}
			clock.Step(time.Minute)
			if got := w.CurrentAt().Equal(clock.Now()); got != c.current {
				t.Errorf("current: %v, want %v", got, c.current)
			}
		})
	}
}

// A watch whose context has ended is not retried, and does not affect CurrentAt.
func TestAWatchEndsWithItsContext(t *testing.T) {
	w, clock := newWatches()
	server := make(apiServer, 2)
	ctx, cancel := context.WithCancel(t.Context())
	result := get(t, ctx, w.wrap(server), podWatch)
	server <- answer{err: refused}
	pauses(t, clock, result)
	cancel()
	server <- answer{err: ctx.Err()}
	if got := <-result; !errors.Is(got.err, context.Canceled) {
		t.Errorf("the result is %+v", got)
	}
	clock.Step(time.Minute)
	if got := w.CurrentAt(); !got.Equal(clock.Now()) {
		t.Errorf("current at %v, want now", got)
	}
}
