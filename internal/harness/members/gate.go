package members

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"

	"github.com/drover-sh/drover/internal/sharding"
)

// A Gate is the network between a member and the API server. It can be cut, and records requests.
type Gate struct {
	mu  sync.Mutex
	cut chan struct{} // nil while connected; closed after a reconnect
	// queries has the queries of lists and watches of Virtual Nodes; writes has those of writes of the group's kinds.
	queries, writes []url.Values
	fault           func(*http.Request) *http.Response
	bodies          map[io.Closer]bool // of open watches
	// ends counts the calls of EndWatches.
	ends int
}

var groupPath = regexp.MustCompile(`/(configmaps|secrets)(/|$)`)

// Wrap is for rest.Config.Wrap.
func (g *Gate) Wrap(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(r *http.Request) (*http.Response, error) {
		g.mu.Lock()
		cut := g.cut
		fault := g.fault
		ends := g.ends
		q := r.URL.Query()
		sharded := strings.Contains(q.Get("labelSelector"), sharding.LabelVirtualNode) || q.Get("shardSelector") != ""
		if sharded {
			g.queries = append(g.queries, q)
		}
		if r.Method != http.MethodGet && groupPath.MatchString(r.URL.Path) {
			g.writes = append(g.writes, q)
		}
		g.mu.Unlock()
		if cut != nil {
			select {
			case <-cut:
			case <-r.Context().Done():
				return nil, r.Context().Err()
			}
		}
		if sharded && fault != nil {
			if answer := fault(r); answer != nil {
				return answer, nil
			}
		}
		answer, err := next.RoundTrip(r)
		if err == nil && sharded && q.Get("watch") != "" {
			body := &body{ReadCloser: answer.Body, gate: g}
			answer.Body = body
			g.mu.Lock()
			if g.bodies == nil {
				g.bodies = make(map[io.Closer]bool)
			}
			g.bodies[body] = true
			ended := g.ends != ends
			g.mu.Unlock()
			if ended {
				_ = body.Close()
			}
		}
		return answer, err
	})
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

type body struct {
	io.ReadCloser
	gate *Gate
}

func (b *body) Close() error {
	b.gate.mu.Lock()
	delete(b.gate.bodies, b)
	b.gate.mu.Unlock()
	return b.ReadCloser.Close()
}

// Close cuts the network: requests wait.
func (g *Gate) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cut = make(chan struct{})
}

// Open reconnects the network.
func (g *Gate) Open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cut != nil {
		close(g.cut)
		g.cut = nil
	}
}

// Fail makes fault respond to lists and watches of Virtual Nodes. If it returns nil, the API server responds.
func (g *Gate) Fail(fault func(*http.Request) *http.Response) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.fault = fault
}

// EndWatches closes all open watches, and those that are being opened.
func (g *Gate) EndWatches() {
	g.mu.Lock()
	open := g.bodies
	g.bodies = nil
	g.ends++
	g.mu.Unlock()
	for b := range open {
		_ = b.Close()
	}
}

// Status returns the response of an API server that rejects a request.
func Status(r *http.Request, code int, reason string) *http.Response {
	text := fmt.Sprintf(`{"kind":"Status","apiVersion":"v1","status":"Failure","reason":%q,"code":%d}`, reason, code)
	return &http.Response{StatusCode: code, Status: http.StatusText(code), Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Request: r,
		Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(bytes.NewBufferString(text))}
}

// Queries returns the queries of all lists and watches of Virtual Nodes so far.
func (g *Gate) Queries() []url.Values {
	g.mu.Lock()
	defer g.mu.Unlock()
	return append([]url.Values(nil), g.queries...)
}

// Writes returns the queries of the writes of the group's kinds so far.
func (g *Gate) Writes() []url.Values {
	g.mu.Lock()
	defer g.mu.Unlock()
	return append([]url.Values(nil), g.writes...)
}
