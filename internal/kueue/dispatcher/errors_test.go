package dispatcher

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestTenantsDoNotReadTheAddressOfTheAutoscaler(t *testing.T) {
	got := forTenants(status.Error(codes.Unavailable, "dial tcp autoscaler.example.com:443: connection refused"))
	if strings.Contains(got, "example.com") || !strings.HasPrefix(got, "Unavailable") {
		t.Errorf("tenants read %q", got)
	}
}
