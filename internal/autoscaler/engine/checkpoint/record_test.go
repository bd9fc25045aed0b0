package checkpoint

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestARecordThatCannotBeReadWholeIsRefused(t *testing.T) {
	const machine = `{"version":1,"cluster":"east","shapes":[{}],"machines":[{"id":"m","state":"Active","allotment":%s}]}`
	for _, test := range []struct {
		name, record string
		want         []string
	}{
		{"later version", `{"version":6,"cluster":"east","machines":{"m":{}}}`, []string{"version: 6", "reads versions 1 to 5"}},
		{"replacement", `{"version":4,"cluster":"east","shapes":[{}],"machines":[{"replacement":{"kind":"Old"}}]}`, []string{`machines[0].replacement.kind: "Old"`}},
		{"label", `{"version":3,"cluster":"east","shapes":[{}],"machines":[{"nodeLabels":[0]}]}`, []string{"machines[0].nodeLabels: 0"}},
		{"reserved count", `{"version":2,"cluster":"east","reservations":[{"machines":[{"count":-1}]}]}`, []string{"reservations[0].machines[0].count: -1"}},
		{"no version", `{"cluster":"east"}`, []string{"version: 0"}},
		{"unknown field", `{"version":1,"cluster":"east","grants":[{"until":1}]}`, []string{"grants[0].until"}},
		{"both forms", fmt.Sprintf(machine, `{"pods":{"a":1},"b":2}`), []string{"machines[0].allotment", `"b":2`}},
		{"unknown field of an allotment", fmt.Sprintf(machine, `{"pods":{},"held":[]}`), []string{"machines[0].allotment", "held"}},
		{"unknown mark", fmt.Sprintf(machine, `{"a":1,"a/empty":1}`), []string{"machines[0].allotment", `key "a/empty"`}},
		{"no number", fmt.Sprintf(machine, `{"a":"many"}`), []string{"machines[0].allotment", "many"}},
	} {
		_, err := Decode("east", []byte(test.record))
		for _, part := range test.want {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s: got the error %v, want one with %s", test.name, err, part)
			}
		}
	}
}

func TestDecodedAssignmentsShareTheIDsOfNeeds(t *testing.T) {
	const stored = `{"id":"%s","shape":0,"state":"Active","since":"2026-01-01T00:00:00Z","allotment":{"pods":{"web":1}}}`
	r, err := Decode("east", fmt.Appendf(nil, `{"version":1,"cluster":"east","shapes":[{"offering":"o","domain":"d"}],"machines":[`+stored+","+stored+"]}", "a", "b"))
	if err != nil {
		t.Fatal(err)
	}
	texts := map[uintptr]int{}
	for _, m := range r.Machines {
		for id := range m.Assignment.Pods {
			texts[reflect.ValueOf(id).Pointer()]++
		}
	}
	if got := slices.Collect(maps.Values(texts)); !slices.Equal(got, []int{2}) {
		t.Errorf("the strings are used %v times, want one that is used twice", got)
	}
}
