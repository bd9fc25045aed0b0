package grpc

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/utils/ptr"

	pb "github.com/drover-sh/drover/api/rpc/provider/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

func TestAnUnknownStockKeepsItsLimits(t *testing.T) {
	for _, test := range []struct {
		limits []int32
		want   string
	}{
		{[]int32{8, 3}, "true [d0=8 d1=3] [east west]"},
		{[]int32{0, 3}, "true [d1=3] [east west]"},
		{[]int32{0, 0}, "false [d0=0 d1=0] [east west]"},
	} {
		o := small
		o.StockUnknown = true
		o.Clusters = []string{"east", "west"}
		o.Domains = nil
		for i, n := range test.limits {
			o.Domains = append(o.Domains, capacity.Domain{Name: fmt.Sprint("d", i), Available: n})
		}
		read, err := offeringsFrom([]*pb.Offering{offeringTo(o)})
		if err != nil {
			t.Fatal(err)
		}
		var domains []string
		for _, d := range read[0].Domains {
			domains = append(domains, fmt.Sprintf("%s=%d", d.Name, d.Available))
		}
		if got := fmt.Sprint(read[0].StockUnknown, domains, read[0].Clusters); got != test.want {
			t.Errorf("limits %v became %s, want %s", test.limits, got, test.want)
		}
	}
}

func TestAnUnknownStockNeedsNoLimit(t *testing.T) {
	in := offeringTo(small)
	in.StockUnknown = true
	in.Domains[0].Stock = 0
	read, err := offeringsFrom([]*pb.Offering{in})
	if err != nil || read[0].Domains[0].Available < 100_000 {
		t.Errorf("got %v, %v, want an offering without a limit", read, err)
	}
}

func TestAnOfferingForAnInvalidClusterIsLeftOut(t *testing.T) {
	in := offeringTo(small)
	in.Clusters = slices.Concat(in.Clusters, []string{"East"})
	read, err := offeringsFrom([]*pb.Offering{in})
	if want := `offerings[0].clusters[0]: Invalid value: "East"`; len(read) > 0 || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, %v, want the error %s", read, err, want)
	}
}

func TestDevicesAreSentAsJSON(t *testing.T) {
	const text = `[{"driver":"gpu.nvidia.com","count":8,"devices":[{"name":"gpu","attributes":{"type":{"string":"gpu"}},"capacity":{"memory":{"value":"80Gi"}}}]}]`
	in := offeringTo(small)
	in.Devices = text
	read, err := offeringsFrom([]*pb.Offering{in})
	if err != nil || len(read[0].Devices) != 1 || read[0].Devices[0].Count != 8 {
		t.Fatalf("got %v, %v, want one pool for each of 8 GPUs", read, err)
	}
	if got := offeringTo(read[0]).GetDevices(); got != text {
		t.Errorf("a server sends %s, want %s", got, text)
	}
}

func TestInvalidDevicesLoseOnlyTheirOffering(t *testing.T) {
	withMemory := func(value string) string {
		return `[{"driver": "d", "devices": [{"name": "a", "capacity": {"memory": {"value": "` + value + `"}}}]}]`
	}
	for text, want := range map[string]string{
		`- driver: d`:                    `devices: invalid character`,
		`[], "more": 1`:                  `devices: invalid character`,
		`{"driver": "d"}`:                `devices: Invalid value`,
		`[{"drivers": "d"}]`:             `unknown field "devices[0].drivers"`,
		`[{"driver": "d"}]`:              `devices[0].devices: Required value`,
		`[{"driver": "d", "count": ""}]`: `devices[0].count: Invalid value: ""`,
		withMemory("much"):               `devices[0].devices[0].capacity.memory.value: Invalid value: "much"`,
		withMemory("1e999999999"):        `devices: value: "1e999999999"`,
	} {
		bad := offeringTo(small)
		bad.Name = "bad"
		bad.Devices = text
		read, err := offeringsFrom([]*pb.Offering{bad, offeringTo(small)})
		if len(read) != 1 || read[0].Name != small.Name || !strings.Contains(fmt.Sprint(err), "offerings[0]: "+want) {
			t.Errorf("%s: got %d offerings and the error %v, want the other one and %s", text, len(read), err, want)
		}
	}
}

func TestATimeOfZeroForIdleMachinesDiffersFromNone(t *testing.T) {
	for _, keep := range []*time.Duration{nil, new(time.Duration(0)), new(time.Hour)} {
		o := small
		o.KeepIdleFor = keep
		read, err := offeringsFrom([]*pb.Offering{offeringTo(o)})
		if err != nil || !ptr.Equal(read[0].KeepIdleFor, keep) {
			t.Errorf("sent %v, got %+v, %v", keep, read, err)
		}
	}
	negative := small
	negative.KeepIdleFor = new(-time.Minute)
	if _, err := offeringsFrom([]*pb.Offering{offeringTo(negative)}); err == nil || !strings.Contains(err.Error(), `keepIdleFor: Invalid value: "-1m0s"`) {
		t.Errorf("got the error %v, want the field and its value", err)
	}
}

func TestPrepaidMachinesAndTheirEndAreSent(t *testing.T) {
	block := small
	block.Prepaid = true
	block.EndsAt = time.Date(2027, 3, 1, 11, 0, 0, 0, time.UTC)
	plain := offeringTo(small)
	plain.EndsAt = &timestamppb.Timestamp{}
	read, err := offeringsFrom([]*pb.Offering{offeringTo(block), plain})
	if err != nil || !read[0].Prepaid || !read[0].EndsAt.Equal(block.EndsAt) || read[1].Prepaid || !read[1].EndsAt.IsZero() {
		t.Errorf("got %+v, %v", read, err)
	}
}
