// Package watches reconnects watches soon after an outage of the API server, and reports how current the informers' caches are.
//
// When client-go's reflector cannot connect, it backs off for up to a minute, and informers have no option for that. Here, an HTTP transport
// retries each watch request every second or two until an API server responds. The reflector gets all responses, also errors, and backs off as
// usual.
//
// Start reading at Retry.
package watches

import (
	"errors"
	"net"
	"net/http"
	"sync"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
)

// period is the shortest delay between two attempts. With jitter, it is up to twice as long.
const period = time.Second

// Watches has the state of the watches of a client configuration. It is safe for concurrent use.
type Watches struct {
	clock clock.Clock

	mu sync.Mutex
	// closed has the watches that are not connected, by URL path, with the time of the disconnect.
	closed map[string]time.Time
}

// Retry makes clients with this config, or a copy of it, retry watch requests until an API server responds or the context ends.
func Retry(config *rest.Config) *Watches {
	w := &Watches{clock: clock.RealClock{}, closed: map[string]time.Time{}}
	config.Wrap(w.wrap)
	return w
}

// CurrentAt returns the time up to which the caches are current: now, or the earliest disconnect of a watch that is not connected. If the
// network drops packets, client-go's health check detects that only after 45 seconds.
func (w *Watches) CurrentAt() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := w.clock.Now()
	for _, since := range w.closed {
		if since.Before(at) {
			at = since
		}
	}
	return at
}

func (w *Watches) wrap(next http.RoundTripper) http.RoundTripper {
	return &transport{watches: w, next: next}
}

type transport struct {
	watches *Watches
	next    http.RoundTripper
}

var _ utilnet.RoundTripperWrapper = &transport{}

// WrappedRoundTripper implements utilnet.RoundTripperWrapper.
func (t *transport) WrappedRoundTripper() http.RoundTripper { return t.next }

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Query().Get("watch") != "true" {
		return t.next.RoundTrip(r)
	}
	w := t.watches
	ctx := r.Context()
	w.requested(r.URL.Path)
	for verbosity := 0; ; verbosity = 2 {
		response, err := t.next.RoundTrip(r)
		switch {
		case ctx.Err() != nil,
			err == nil && (response.StatusCode == http.StatusOK || response.StatusCode == http.StatusNotFound):
			w.connected(r.URL.Path) // a resource that does not exist has no changes
			return response, err
		case !unreachable(err):
			return response, err
		}
		klog.FromContext(ctx).V(verbosity).Info("Cannot connect to the API server; trying again", "watch", r.URL.Path, "err", err)
		select {
		case <-ctx.Done():
		case <-w.clock.After(wait.Jitter(period, 1)):
		}
	}
}

func (w *Watches) requested(path string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, known := w.closed[path]; !known {
		w.closed[path] = w.clock.Now()
	}
}

func (w *Watches) connected(path string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.closed, path)
}

// unreachable reports whether err is a network error. Others, like an invalid certificate, are not retried here.
func unreachable(err error) bool {
	var operation *net.OpError
	return errors.As(err, &operation) || utilnet.IsProbableEOF(err) || utilnet.IsTimeout(err) ||
		utilnet.IsHTTP2ConnectionLost(err)
}
