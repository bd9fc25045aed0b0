package publisher

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/drover-sh/drover/internal/manager/operator"
)

// withReader is a manager that can only read.
type withReader struct {
	manager.Manager
	reader client.Reader
}

func (m withReader) GetAPIReader() client.Reader { return m.reader }

func TestARefusedSenderStopsIfItsLeaseHasALaterLeader(t *testing.T) {
	config := testConfig()
	config.Namespace = "fleet-system"
	config.LeaderElection.LeaderElect = new(true)
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: config.Namespace, Name: operator.LeaseName, UID: "lease"}}
	lease.Spec.LeaseTransitions = new(int32(4))
	api := fake.NewClientBuilder().WithObjects(lease).Build()
	s := &sender{env: operator.Env{Manager: withReader{reader: api}, Config: config}}
	s.term = s.readTerm(t.Context())
	if s.term.GetLeaseUid() != "lease" || s.term.GetTransitions() != 4 {
		t.Fatalf("the term is %v", s.term)
	}
	refusal := status.Error(codes.FailedPrecondition, "another manager is served")
	if s.isSuperseded(t.Context(), refusal) {
		t.Error("the leader stops")
	}
	lease.Spec.LeaseTransitions = new(int32(5))
	if err := api.Update(t.Context(), lease); err != nil {
		t.Fatal(err)
	}
	if !s.isSuperseded(t.Context(), refusal) {
		t.Error("the former leader goes on")
	}
}
