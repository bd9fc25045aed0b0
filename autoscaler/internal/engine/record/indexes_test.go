package record

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
)

func TestIndexesKeepTheirMeaningAndOtherMachinesKeepTheirForm(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var machines []*machine.Machine
	add := func() {
		m := &machine.Machine{}
		m.ID, m.Offering = fmt.Sprint(random.Uint64()), fmt.Sprint(random.IntN(100))
		m.Labels = map[string]string{"type": m.Offering}
		m.SetNodeLabels(map[string]string{"rack": fmt.Sprint(random.IntN(100))})
		machines = slices.Insert(machines, random.IntN(len(machines)+1), m)
	}
	for range manyMachines + 20 {
		add()
	}
	var x Indexes
	last := map[string]Machine{}
	for round := range 300 {
		add()
		gone := random.IntN(len(machines))
		machines = slices.Delete(machines, gone, gone+1)
		changed := machines[random.IntN(len(machines))]
		changed.SetNodeLabels(map[string]string{"rack": fmt.Sprint(round)})
		for _, m := range machines {
			m.Cost = float64(round)
		}
		r := &Record{Version: recordVersion}
		x.SetMachines(r, machines)
		for i, m := range machines {
			stored := r.Machines[i]
			got := RestoreMachine(time.Time{}, r, stored)
			if !reflect.DeepEqual(got.Request, m.Request) || !reflect.DeepEqual(got.NodeLabels, m.NodeLabels) || got.Cost != m.Cost {
				t.Fatalf("round %d: restored %+v, want %+v", round, got, m)
			}
			if before, known := last[m.ID]; known && m != changed && !SameMachine(&before, &stored) {
				t.Fatalf("round %d: %+v has become %+v", round, before, stored)
			}
			last[m.ID] = stored
		}
		if most := len(machines) + 2; len(r.Shapes) > most || len(r.NodeLabels) > most {
			t.Fatalf("round %d: %d shapes and %d labels, want at most %d", round, len(r.Shapes), len(r.NodeLabels), most)
		}
		Recycle(r)
	}
	for _, m := range machines {
		m.SetNodeLabels(nil)
	}
	r := &Record{}
	x.SetMachines(r, machines)
	if got := LowestVersion(r); got != 1 {
		t.Errorf("without labels of Nodes, the record has version %d and the labels %q", got, r.NodeLabels)
	}
}

// A field that is not compared would not be saved when it changes. The fixture has a value in every field.
func TestEveryFieldIsCompared(t *testing.T) {
	data, err := os.ReadFile(fmt.Sprintf("../../../../test/stored/testdata/version-%d/record.json", recordVersion))
	if err != nil {
		t.Fatal(err)
	}
	var a, b Record
	for _, r := range []*Record{&a, &b} {
		if err := json.Unmarshal(data, r); err != nil {
			t.Fatal(err)
		}
	}
	same := func() bool {
		return SameShape(&a.Shapes[0], &b.Shapes[0]) && SameMachine(&a.Machines[0], &b.Machines[0])
	}
	if !same() {
		t.Fatal("equal records differ")
	}
	check := func(path string) {
		if same() {
			t.Errorf("%s is not compared", path)
		}
	}
	clearEachField("Shape", reflect.ValueOf(&b.Shapes[0]).Elem(), check)
	clearEachField("Machine", reflect.ValueOf(&b.Machines[0]).Elem(), check)
}

// clearEachField calls check while one field at a time has its zero value.
func clearEachField(path string, v reflect.Value, check func(path string)) {
	switch {
	case v.Kind() == reflect.Slice:
		clearEachField(path, v.Index(0), check)
	case v.Kind() == reflect.Struct && v.Type() != reflect.TypeFor[time.Time]():
		for i := range v.NumField() {
			clearEachField(path+"."+v.Type().Field(i).Name, v.Field(i), check)
		}
	default:
		before := reflect.ValueOf(v.Interface())
		v.SetZero()
		check(path)
		v.Set(before)
	}
}
