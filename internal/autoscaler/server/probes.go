package server

import (
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/time/rate"
)

// probeServer answers the probes of kubelet. The process is alive from its start, and not ready before setReady.
type probeServer struct {
	ready atomic.Pointer[func() error]
	// stop returns when the address is free.
	stop func()
}

func startProbes(address string, log logr.Logger) (*probeServer, error) {
	p := &probeServer{stop: func() {}}
	p.setReady(func() error { return errors.New("the state is being moved or loaded") })
	if address == "0" {
		return p, nil
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("/healthz", probe(func() error { return nil }, log))
	mux.Handle("/readyz", probe(func() error { return (*p.ready.Load())() }, log))
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = server.Serve(listener) }() // if it fails, so does the liveness probe
	p.stop = func() {
		_ = server.Close()
		_ = listener.Close() // Serve may not have begun
	}
	return p, nil
}

func (p *probeServer) setReady(check func() error) { p.ready.Store(&check) }

// probe answers with the result of check. Probes need no token, and an error may name clusters or the state's bucket, so only the log has it.
func probe(check func() error, log logr.Logger) http.HandlerFunc {
	seldom := rate.Sometimes{Interval: time.Minute}
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := check(); err != nil {
			seldom.Do(func() { log.Info("Not ready", "reason", err) })
			http.Error(w, "not ready: see the log", http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write([]byte("ok\n"))
	}
}
