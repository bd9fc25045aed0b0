package rollups

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

func rowOf(id string, count int32) *fleetpb.CapacityNeed {
	return &fleetpb.CapacityNeed{Id: id, Count: count, Resources: map[string]string{"cpu": "1"}}
}

func rollUpOf(rows ...*fleetpb.CapacityNeed) *fleetpb.ClusterCapacityNeeds {
	return &fleetpb.ClusterCapacityNeeds{ClusterId: "east", Session: "s", Needs: rows}
}

// follow checks that RollUpAfter has the result of RollUpFromProto.
func follow(t *testing.T, last *RollUp, in *fleetpb.ClusterCapacityNeeds) (*RollUp, error) {
	t.Helper()
	got, err := RollUpAfter(last, in)
	want, wantErr := RollUpFromProto(in)
	if fmt.Sprint(err) != fmt.Sprint(wantErr) || !reflect.DeepEqual(got, want) {
		t.Fatalf("the result or the error %v differs from that of a complete conversion, whose error is %v", err, wantErr)
	}
	return got, err
}

func TestChangedRowsAreConvertedLikeAllOfThem(t *testing.T) {
	a := rowOf("a", 1)
	b := rowOf("b", 1)
	c := rowOf("c", 1)
	for name, rows := range map[string][]*fleetpb.CapacityNeed{
		"no change":                {a, b, c},
		"a row has changed":        {a, rowOf("b", 2), c},
		"a row is new":             {rowOf("d", 1), a, b, c},
		"a row is gone":            {a, c},
		"the order has changed":    {c, a, b},
		"a row is repeated":        {a, b, b, c},
		"a new row has a kept ID":  {a, rowOf("a", 2), c},
		"two new rows share an ID": {a, rowOf("b", 2), rowOf("b", 3), c},
		"a row is invalid":         {a, rowOf("b", -1), c},
		"no row is left":           nil,
	} {
		t.Run(name, func(t *testing.T) {
			last, err := follow(t, nil, rollUpOf(a, b, c))
			if err != nil {
				t.Fatal(err)
			}
			_, _ = follow(t, last, rollUpOf(rows...))
		})
	}
}

func TestChangesCannotAddUpToMoreThanTheLimitOfRows(t *testing.T) {
	var rows []*fleetpb.CapacityNeed
	var last *RollUp
	for round, size := range []int{6000, 10_240, 5000, 10_240, 10_241} {
		rows = slices.Clone(rows[max(0, len(rows)-size):])
		for len(rows) < size {
			rows = append(rows, rowOf(fmt.Sprint(round, "-", len(rows)), 1))
		}
		var err error
		last, err = follow(t, last, rollUpOf(rows...))
		if refused := err != nil; refused != (size > 10_240) {
			t.Fatalf("%d rows: got the error %v", size, err)
		}
	}
}
