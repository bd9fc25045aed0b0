package grpc

import (
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	"google.golang.org/grpc"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

func TestOnlyTheLogHasTheServersReasonForAnOutdatedMachine(t *testing.T) {
	const secret = "MADE-UP-TOKEN"
	want := map[string]string{"a": withheldReason, "b": withheldReason, "current": "", "member": providerevent.GroupFailed}
	server := &said{}
	for id, reason := range map[string]string{"a": secret, "b": secret, "current": "", "member": providerevent.GroupFailed} {
		server.instances = append(server.instances, provider.Instance{Request: provider.Request{Ref: provider.Ref{Cluster: "east", ID: id}}, Outdated: reason})
	}
	var logged string
	log := funcr.New(func(_, args string) { logged += args }, funcr.Options{})
	p := New(serve(t, func(s grpc.ServiceRegistrar) { Register(s, server) }), log)
	for range 2 {
		instances, err := p.List(t.Context(), "east")
		if err != nil || len(instances) != len(want) {
			t.Fatalf("got %v, %v", instances, err)
		}
		for _, i := range instances {
			if i.Outdated != want[i.ID] {
				t.Errorf("%s: got %q, want %q", i.ID, i.Outdated, want[i.ID])
			}
		}
	}
	if strings.Count(logged, secret) != 1 {
		t.Errorf("want the reason once in the log: %s", logged)
	}
}
