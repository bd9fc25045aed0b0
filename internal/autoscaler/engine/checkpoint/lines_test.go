package checkpoint

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/plan"
)

const inLines = `{
"version": 2,
"cluster": "east"
,"shapes":[
{"offering":"small","domain":"a"},
{"offering":"large","domain":"b"}
]
,"machines":[
{"id":"m1","shape":0,"state":"Active","allotment":{"pods":{"a":1,"b":20},"keeps":1}},
{"id":"m\u0032","shape":1,"state":"Active","allotment":{"pods":{"a,}":1,"\u003c":0}}},
{"id":"m3","shape":1,"state":"Failed"},
{"id":"m4","shape":1,"state":"Failed","released":true}
]
}
`

func TestLinesAreReadLikeJSONWhicheverByteIsWrong(t *testing.T) {
	if _, ok := decodeLines([]byte(inLines)); !ok {
		t.Fatal("the record is not read by lines")
	}
	for i := range len(inLines) {
		for _, wrong := range []string{"", "a", "0", "-", " ", ",", ":", `"`, `\`, "}", "\n", "\xff", "9999999999"} {
			data := []byte(inLines[:i] + wrong + inLines[i+1:])
			want := &Record{}
			err := want.UnmarshalJSON(data)
			if got, ok := decodeLines(data); ok && (err != nil || !reflect.DeepEqual(got, want)) {
				t.Fatalf("%s\ngot %+v\nwant %+v, %v", data, got, want, err)
			}
		}
	}
}

func TestAMachineIsEncodedLikeJSON(t *testing.T) {
	for _, pods := range []map[string]int32{nil, {"a": 1}, {"b": 10, "a": -1, "": 0}, {"<": 1, `"`: 2, "é": 3}} {
		m := &Machine{ID: "m", Message: podsStart, Assignment: plan.Assignment{Pods: pods, TargetUsage: 1}}
		want, _ := json.Marshal(m)
		if got, err := EncodeMachine(m); err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}

func TestASummaryCountsTheMachinesThatUseStock(t *testing.T) {
	want := &Summary{Cluster: "east", Machines: []string{"m1", "m2", "m3", "m4"},
		Used: map[inventory.Pool]int32{{Offering: "small", Domain: "a"}: 1, {Offering: "large", Domain: "b"}: 2}}
	if got := Summarize("east", []byte(inLines)); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for edit := range slices.Chunk([]string{`"version": 2`, `"version": 99`, `"east"`, `"west"`, `"shape":0`, `"shape":2`,
		`"east"`, `"east","reservations":[{}]`}, 2) {
		if got := Summarize("east", bytes.Replace([]byte(inLines), []byte(edit[0]), []byte(edit[1]), 1)); got != nil {
			t.Errorf("a record with %s has a summary", edit[1])
		}
	}
}
