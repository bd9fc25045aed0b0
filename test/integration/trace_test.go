package integration

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"

	collectorpb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
)

// collector receives OpenTelemetry traces.
type collector struct {
	collectorpb.UnimplementedTraceServiceServer
	mu    sync.Mutex
	spans []*tracepb.Span
}

func (c *collector) Export(_ context.Context, in *collectorpb.ExportTraceServiceRequest) (*collectorpb.ExportTraceServiceResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, resource := range in.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			c.spans = append(c.spans, scope.Spans...)
		}
	}
	return &collectorpb.ExportTraceServiceResponse{}, nil
}

// names returns the sorted spans of a trace, and a trace to which one of them links.
func (c *collector) names(trace []byte) (names []string, linked []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.spans {
		if string(s.TraceId) == string(trace) {
			names = append(names, s.Name)
			for _, l := range s.Links {
				linked = l.TraceId
			}
		}
	}
	slices.Sort(names)
	return names, linked
}

func (c *collector) traceOf(name string) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.spans {
		if s.Name == name {
			return s.TraceId
		}
	}
	return nil
}

// The trace of a pod links to that of the roll-up, which includes spans of the autoscaler.
func TestAPodIsTracedFromItsFailureToItsNode(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &collector{}
	server := grpc.NewServer()
	collectorpb.RegisterTraceServiceServer(server, c)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)

	startFleet(t, fleetOptions{values: fmt.Sprintf("tracing.endpoint=%s,tracing.samplingRatePerMillion=1000000", listener.Addr())})
	ns := namespace(t, "trace")
	staticNode(t, "small", "cpu", "1") // without a node, the back-stop would write the requests
	pod(t, ns, "web", requests("cpu", "10"))
	waitRunning(t, ns, "web", 1)

	ofPod := []string{"Send roll-up", "Wait for capacity", "Write CapacityRequest"}
	ofRollUp := []string{"Launch machine", "Plan", "Send roll-up", "fleet.lucy.sh.v1alpha1.RollUpChanges/ApplyDelta"}
	// The pod may be in the manager's first roll-up, which is complete.
	ofFirst := []string{"Launch machine", "Plan", "Send roll-up", "fleet.lucy.sh.v1alpha1.InfrastructureAutoscaler/UpdateClusterNeeds"}
	eventually(t, "both traces are complete", func(context.Context) (bool, string) {
		names, rollUp := c.names(c.traceOf("Wait for capacity"))
		more, _ := c.names(rollUp)
		return slices.Equal(names, ofPod) && (slices.Equal(more, ofRollUp) || slices.Equal(more, ofFirst)), fmt.Sprint(names, more)
	})
}
