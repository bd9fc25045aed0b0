package mtls

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
)

const (
	// MaxConnections bounds the connections of a cluster. A manager needs one, and two during a reconnect. During a change of the leader,
	// there are two managers.
	MaxConnections = 8
	// MaxCalls bounds the concurrent calls of a cluster, and so the memory for their messages. A manager has four: its feed, a roll-up and
	// two reports.
	MaxCalls = 12
	// maxDispatcherCalls is MaxCalls for a dispatcher, which may ask about many clusters at once.
	maxDispatcherCalls = 64
)

// clients has the open connections and calls by identity.key.
type clients struct {
	mu       sync.Mutex
	clusters map[string]*client
}

type client struct {
	connections []*connection // oldest first
	calls       atomic.Int32
}

type connection struct {
	net.Conn
	raw    net.Conn // without TLS: closing it does not wait for the client
	forget func(*connection)
}

// add adds a connection. If a cluster has more than MaxConnections, its oldest one is closed, as the newest may be that of a new leader.
func (c *clients) add(cluster string, conn, raw net.Conn) (*client, net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	of := c.clusters[cluster]
	if of == nil {
		of = &client{}
		c.clusters[cluster] = of
	}
	added := &connection{Conn: conn, raw: raw, forget: func(closed *connection) { c.remove(cluster, closed) }}
	of.connections = append(of.connections, added)
	if len(of.connections) > MaxConnections {
		_ = of.connections[0].raw.Close()
		of.connections = slices.Delete(of.connections, 0, 1)
	}
	return of, added
}

func (c *clients) remove(cluster string, closed *connection) {
	c.mu.Lock()
	defer c.mu.Unlock()
	of := c.clusters[cluster]
	if of == nil {
		return
	}
	of.connections = slices.DeleteFunc(of.connections, func(o *connection) bool { return o == closed })
	if len(of.connections) == 0 {
		delete(c.clusters, cluster)
	}
}

// Close implements net.Conn.
func (c *connection) Close() error {
	c.forget(c)
	return c.Conn.Close()
}

// LimitCalls is a tap.ServerInHandle that enforces MaxCalls before the message of a call is read.
func LimitCalls(ctx context.Context, _ *tap.Info) (context.Context, error) {
	id, _ := identityIn(ctx)
	if id.client == nil {
		return ctx, nil
	}
	switch open := id.client.calls.Add(1); {
	case id.dispatcher == "" && open > MaxCalls:
		id.client.calls.Add(-1)
		return nil, status.Errorf(codes.ResourceExhausted, "cluster %q has %d calls open, which is the limit", id.cluster, MaxCalls)
	case open > maxDispatcherCalls: // to a dispatcher, RESOURCE_EXHAUSTED means that the stock is too small
		id.client.calls.Add(-1)
		return nil, status.Errorf(codes.Unavailable, "dispatcher %q has %d calls open, which is the limit", id.dispatcher, maxDispatcherCalls)
	}
	context.AfterFunc(ctx, func() { id.client.calls.Add(-1) })
	return ctx, nil
}
