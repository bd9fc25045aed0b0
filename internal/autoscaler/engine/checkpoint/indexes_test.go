package checkpoint

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

func TestIndexesKeepTheirMeaningAndOtherMachinesKeepTheirForm(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var machines []*machine.Machine
	add := func() {
		m := &machine.Machine{}
		m.ID = fmt.Sprint(random.Uint64())
		m.Offering = fmt.Sprint(random.IntN(100))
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
		r := &Record{Version: Version}
		x.SetMachines(r, machines)
		for i, m := range machines {
			stored := r.Machines[i]
			got := RestoreMachine(time.Time{}, r, stored)
			if !reflect.DeepEqual(got.Request, m.Request) || !reflect.DeepEqual(got.NodeLabels, m.NodeLabels) || got.Cost != m.Cost {
				t.Fatalf("round %d: restored %+v, want %+v", round, got, m)
			}
			if before, known := last[m.ID]; known && m != changed && !FingerprintOf(&before).Same(FingerprintOf(&stored)) {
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
	if len(r.NodeLabels) > 0 {
		t.Errorf("without labels of Nodes, the record has the labels %q", r.NodeLabels)
	}
}
