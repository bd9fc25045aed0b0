package comparison_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/harness/comparison"
)

const offering = `{"Price": PRICE, "Requirements": [
	{"key": "karpenter.sh/capacity-type", "operator": "In", "values": ["CAPACITY"]},
	{"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["ZONE"]}]}`

func offer(price, capacity, zone string) string {
	return strings.NewReplacer("PRICE", price, "CAPACITY", capacity, "ZONE", zone).Replace(offering)
}

func instanceType(name, architecture, system string, offerings ...string) string {
	return `{"name": "` + name + `", "architecture": "` + architecture + `", "operatingSystems": ["` + system + `"],
		"resources": {"cpu": "4", "memory": "8Gi", "pods": "64"}, "offerings": [` + strings.Join(offerings, ",") + `]}`
}

func TestReadInstanceTypes(t *testing.T) {
	demand := []string{
		offer("2", "on-demand", "a"), offer("1", "spot", "a"), offer("2", "on-demand", "b"), offer("2", "on-demand", "c"),
	}
	types, err := comparison.ReadInstanceTypes([]byte("["+strings.Join([]string{
		instanceType("good", "amd64", "linux", demand...), instanceType("arm", "arm64", "linux", demand...),
		instanceType("windows", "amd64", "windows", demand...), instanceType("one-zone", "amd64", "linux", demand[0]),
	}, ",")+"]"), "a", "b")
	if err != nil {
		t.Fatal(err)
	}
	if len(types) != 1 || types[0].Name != "good" || types[0].Price != 2 || strings.Join(types[0].Zones, "") != "ab" {
		t.Fatalf("got %+v, want only the type good, for 2, in a and b", types)
	}
	// Drover sells a Node that is as large as Karpenter's.
	o := comparison.Offerings(types)[0]
	if want := map[string]string{"cpu": "3900m", "memory": "8182Mi", "pods": "64"}; !maps.Equal(o.Allocatable, want) {
		t.Errorf("a node has %v, want %v", o.Allocatable, want)
	}
	if o.Cost != 2 || len(o.Domains) != 2 {
		t.Errorf("got the offering %+v, want one for 2 in two zones", o)
	}
}

func TestReadInstanceTypesErrors(t *testing.T) {
	for _, test := range []struct{ name, file, want string }{
		{"no JSON", "x", "reading instance types"},
		{"nothing to buy", "[" + instanceType("arm", "arm64", "linux") + "]", "none of 1 is for linux on amd64"},
		{"two prices", "[" + instanceType("t", "amd64", "linux", offer("1", "on-demand", "a"), offer("2", "on-demand", "b")) + "]",
			"instance type t: costs 2 in zone b and 1 elsewhere"},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := comparison.ReadInstanceTypes([]byte(test.file), "a", "b")
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got error %v, want one with %q", err, test.want)
			}
		})
	}
}
