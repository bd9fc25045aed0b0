// Package link is a TCP proxy that simulates network partitions: while it is cut, it drops all data and closes no connection. Start reading at
// Link.
package link

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"
)

const dialTimeout = 5 * time.Second

// A Link forwards each connection to the first target that accepts it.
type Link struct {
	listener net.Listener
	targets  []string

	mu    sync.Mutex
	cut   bool
	conns map[net.Conn]bool
}

// New listens on a free port of the loopback interface. A target is host:port.
func New(targets ...string) (*Link, error) { return Listen("127.0.0.1:0", targets...) }

// Listen is New for a given address.
func Listen(address string, targets ...string) (*Link, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("link to %v: %w", targets, err)
	}
	l := &Link{listener: listener, targets: targets, conns: make(map[net.Conn]bool)}
	go l.serve()
	return l, nil
}

// Address is the host:port on which the link listens.
func (l *Link) Address() string { return l.listener.Addr().String() }

// Close stops listening and closes all connections.
func (l *Link) Close() {
	l.listener.Close()
	l.Heal()
}

// Cut drops all further data. New connections are closed at once.
func (l *Link) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = true
}

// Heal accepts new connections, and closes the old ones, which have lost data.
func (l *Link) Heal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = false
	for c := range l.conns {
		c.Close()
	}
}

func (l *Link) serve() {
	for {
		c, err := l.listener.Accept()
		if err != nil {
			return
		}
		go l.forward(c)
	}
}

func (l *Link) forward(down net.Conn) {
	defer down.Close()
	if !l.add(down) {
		return
	}
	defer l.remove(down)
	up := l.dial()
	if up == nil {
		return
	}
	defer up.Close()
	if !l.add(up) {
		return
	}
	defer l.remove(up)
	var wait sync.WaitGroup
	wait.Go(func() { l.copy(up, down) })
	l.copy(down, up)
	wait.Wait()
}

func (l *Link) dial() net.Conn {
	for _, target := range l.targets {
		if c, err := net.DialTimeout("tcp", target, dialTimeout); err == nil {
			return c
		}
	}
	return nil
}

// copy copies data until one side closes its connection.
func (l *Link) copy(to, from net.Conn) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		if n > 0 && !l.isCut() {
			if _, writeErr := to.Write(buffer[:n]); writeErr != nil {
				err = writeErr
			}
		}
		if err != nil {
			if errors.Is(err, io.EOF) && l.isCut() {
				return // Heal closes the other side
			}
			to.Close()
			from.Close()
			return
		}
	}
}

func (l *Link) isCut() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cut
}

func (l *Link) add(c net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.cut {
		l.conns[c] = true
	}
	return !l.cut
}

func (l *Link) remove(c net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
}
