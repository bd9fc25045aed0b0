package decoding

import "testing"

func TestSeveralObjectsOfAKindAreNamedInThePlural(t *testing.T) {
	counts := map[string]int{"Endpoints": 2, "Gateway": 2, "Job": 9, "NetworkPolicy": 2, "Pod": 1, "StorageClass": 2}
	const want = "2 Endpoints, 2 Gateways, 9 Jobs, 2 NetworkPolicies, 1 Pod, 2 StorageClasses"
	if got := DescribeCounts(counts); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
