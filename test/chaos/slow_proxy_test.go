package chaos

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/test/chaos/recording"
)

// A slowProxy forwards requests to the API server, and delays the watches of Parents and Children, like an API server with a slow
// watch cache. A list with resourceVersion "0" returns even older data, as from another API server. Everything else is forwarded
// at once.
type slowProxy struct {
	listener net.Listener
	store    *store

	mu    sync.Mutex
	delay time.Duration
}

func newSlowProxy(t *testing.T, target *url.URL, ca []byte, cert, key string, s *store) *slowProxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		t.Fatal("no CA certificate of the API server")
	}
	l := &slowProxy{listener: listener, store: s}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	server := &http.Server{
		ErrorLog: log.New(io.Discard, "", 0),
		Handler: &httputil.ReverseProxy{
			Transport:     transport,
			FlushInterval: -1, // forward each event at once
			ErrorLog:      log.New(io.Discard, "", 0),
			Rewrite: func(r *httputil.ProxyRequest) {
				r.SetURL(target)
				l.useOldVersion(r.Out)
			},
			ModifyResponse: l.delayWatch,
			// Close the connection if the API server does not answer.
			ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
		},
	}
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = server.ServeTLS(listener, cert, key)
	}()
	t.Cleanup(func() {
		server.Close()
		<-served
		transport.CloseIdleConnections()
	})
	return l
}

func (l *slowProxy) address() string { return l.listener.Addr().String() }

// setDelay sets the delay of future events.
func (l *slowProxy) setDelay(delay time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.delay = delay
}

func (l *slowProxy) currentDelay() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.delay
}

func (l *slowProxy) delayWatch(r *http.Response) error {
	if watches(r.Request) && ofGroup(r.Request) {
		r.Body = newDelayedBody(r.Body, l.currentDelay)
	}
	return nil
}

// useOldVersion changes a list from the watch cache so that it returns data from before the last Lease. It then misses the last
// writes of a member that has crashed since.
func (l *slowProxy) useOldVersion(r *http.Request) {
	q := r.URL.Query()
	lag := l.currentDelay()
	if lag == 0 || q.Get("resourceVersion") != "0" || watches(r) || !ofGroup(r) {
		return
	}
	if revision := l.store.revisionAt(recording.Now() - lag - 2*leaseDuration); revision > 0 {
		q.Set("resourceVersion", strconv.FormatInt(revision, 10))
		q.Set("resourceVersionMatch", "Exact")
		r.URL.RawQuery = q.Encode()
	}
}

func watches(r *http.Request) bool {
	q := r.URL.Query().Get("watch")
	return q == "true" || q == "1"
}

func ofGroup(r *http.Request) bool {
	return strings.Contains(r.URL.Path, "/"+v1alpha1.GroupVersion.Group+"/")
}

// delayedBody returns each part of a body after a delay.
type delayedBody struct {
	body   io.ReadCloser
	chunks chan chunk
	closed chan struct{}
	once   sync.Once
	rest   []byte
	err    error
}

type chunk struct {
	bytes []byte
	due   time.Time
	err   error
}

func newDelayedBody(body io.ReadCloser, lag func() time.Duration) *delayedBody {
	b := &delayedBody{body: body, chunks: make(chan chunk, 4096), closed: make(chan struct{})}
	go func() {
		for {
			buffer := make([]byte, 16<<10)
			n, err := body.Read(buffer)
			select {
			case b.chunks <- chunk{buffer[:n], time.Now().Add(lag()), err}:
			case <-b.closed:
				return
			}
			if err != nil {
				return
			}
		}
	}()
	return b
}

// Read implements io.Reader.
func (b *delayedBody) Read(p []byte) (int, error) {
	for len(b.rest) == 0 {
		if b.err != nil {
			return 0, b.err
		}
		select {
		case c := <-b.chunks:
			wait := time.NewTimer(time.Until(c.due))
			select {
			case <-wait.C:
			case <-b.closed:
				wait.Stop()
				return 0, errClosed
			}
			b.rest = c.bytes
			b.err = c.err
		case <-b.closed:
			return 0, errClosed
		}
	}
	n := copy(p, b.rest)
	b.rest = b.rest[n:]
	return n, nil
}

// Close implements io.Closer.
func (b *delayedBody) Close() error {
	b.once.Do(func() { close(b.closed) })
	return b.body.Close()
}

var errClosed = errors.New("the watch is closed")
