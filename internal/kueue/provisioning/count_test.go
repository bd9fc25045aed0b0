package provisioning

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"

	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

func TestManyBookedNodesAreStored(t *testing.T) {
	for _, n := range []int{0, 1, 20_000} {
		var nodes []string
		for i := range n {
			nodes = append(nodes, fmt.Sprintf("node-%s-%06d", strings.Repeat("x", 40), i))
		}
		details := detailsOf(nodefit.Placement{Nodes: nodes, Domain: "r7"})
		for key, value := range details {
			if len(value) > 32768 {
				t.Errorf("%d nodes: detail %s has %d characters", n, key, len(value))
			}
		}
		if diff := cmp.Diff(nodes, bookedNodes(details)); diff != "" {
			t.Errorf("%d nodes (-want +got):\n%s", n, diff)
		}
		if details[DetailDomain] != "r7" {
			t.Errorf("domain %q", details[DetailDomain])
		}
	}
}

func TestParametersOverrideTheDefaults(t *testing.T) {
	defaults := Terms{ProvisionTimeout: time.Hour, BookingTTL: time.Minute}
	for _, c := range []struct {
		parameters map[string]autoscalingv1.Parameter
		want       Terms
		err        string
	}{
		{nil, defaults, ""},
		{map[string]autoscalingv1.Parameter{"ValidUntilSeconds": "90", "other": "x"}, Terms{90 * time.Second, time.Minute}, ""},
		{map[string]autoscalingv1.Parameter{"BookingSeconds": "5"}, Terms{time.Hour, 5 * time.Second}, ""},
		{map[string]autoscalingv1.Parameter{"BookingSeconds": "-5"}, defaults, `spec.parameters[BookingSeconds]: "-5"`},
		{map[string]autoscalingv1.Parameter{"ValidUntilSeconds": "99999999999999999999"}, defaults, "spec.parameters[ValidUntilSeconds]"},
		{map[string]autoscalingv1.Parameter{"ValidUntilSeconds": "10m"}, defaults, `"10m" is not a number of seconds`},
	} {
		pr := &autoscalingv1.ProvisioningRequest{}
		pr.Spec.Parameters = c.parameters
		got, err := termsOf(pr, defaults)
		if got != c.want {
			t.Errorf("%v: got %+v, want %+v", c.parameters, got, c.want)
		}
		if (err == nil) != (c.err == "") || (err != nil && !strings.Contains(err.Error(), c.err)) {
			t.Errorf("%v: error %v, want %q", c.parameters, err, c.err)
		}
	}
}
