package watchgroup

import (
	"os"
	"strings"
	"testing"
)

func TestDeprecatedPolicyNameIsThatOfTheChart(t *testing.T) {
	policy, err := os.ReadFile("../../manifests/chart/coordinator/policy.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(policy), "  name: "+PolicyName+"\n") {
		t.Errorf("the chart has no policy %s", PolicyName)
	}
}
