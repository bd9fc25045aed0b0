package adoption

import (
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"testing"
	"time"

	"k8s.io/client-go/rest"
)

// startLateProxy starts a proxy of the API server that delays the watches of Pods, as a busy watch cache does. It forwards all other
// responses at once. Its clients have to bring their own token.
func startLateProxy(t testing.TB, config *rest.Config, delay time.Duration) *httptest.Server {
	t.Helper()
	target, err := url.Parse(config.Host)
	if err != nil {
		t.Fatal(err)
	}
	transport, err := rest.TransportFor(rest.AnonymousClientConfig(config))
	if err != nil {
		t.Fatal(err)
	}
	silent := log.New(io.Discard, "", 0) // replicas are killed during their requests
	server := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Transport:     transport,
		FlushInterval: -1, // forward each event at once
		ErrorLog:      silent,
		Rewrite:       func(r *httputil.ProxyRequest) { r.SetURL(target) },
		ModifyResponse: func(r *http.Response) error {
			if path.Base(r.Request.URL.Path) == "pods" && r.Request.URL.Query().Has("watch") {
				r.Body = delayed(r.Request.Context(), r.Body, delay)
			}
			return nil
		},
	})
	server.EnableHTTP2 = true
	server.Config.ErrorLog = silent
	server.StartTLS()
	t.Cleanup(func() {
		_ = server.Config.Close() // Close would wait for the watches of running replicas
		server.Close()
	})
	return server
}

// A chunk is the result of one Read, and the time at which it is passed on.
type chunk struct {
	data []byte
	err  error
	due  time.Time
}

// delayed returns a body that has each part of the given one after a delay. It reads until ctx ends.
func delayed(ctx context.Context, body io.ReadCloser, delay time.Duration) io.ReadCloser {
	chunks := make(chan chunk, 4096)
	go func() {
		defer close(chunks)
		defer body.Close()
		for {
			buffer := make([]byte, 16<<10)
			n, err := body.Read(buffer)
			select {
			case chunks <- chunk{data: buffer[:n], err: err, due: time.Now().Add(delay)}:
			case <-ctx.Done():
				return
			}
			if err != nil {
				return
			}
		}
	}()
	late, writer := io.Pipe()
	go func() { writer.CloseWithError(passOn(chunks, writer)) }()
	return late
}

// passOn writes each chunk when it is due.
func passOn(chunks <-chan chunk, w io.Writer) error {
	for c := range chunks {
		<-time.After(time.Until(c.due))
		if _, err := w.Write(c.data); err != nil {
			return err
		}
		if c.err != nil {
			return c.err
		}
	}
	return nil
}
