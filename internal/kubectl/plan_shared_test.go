package kubectl

import (
	"reflect"
	"testing"

	"github.com/drover-sh/drover/internal/base/inputs"
)

func TestPlansShareTheirRollUpsAndKeepTheirResults(t *testing.T) {
	objects := []string{yamlNode("a", ""), yamlNode("b", ""), yamlNode("c", ""), yamlPod("protected", "a", "ReplicaSet", doNotDisrupt, ""),
		yamlPod("w-1", "b", "ReplicaSet", "", ""), yamlPod("w-2", "c", "ReplicaSet", "", ""), yamlPod("w-3", "", "ReplicaSet", "", "schedulerName: typo")}
	list, err := readPrices("aws", inputs.Reader{})
	if err != nil {
		t.Fatal(err)
	}
	newCluster := func() *plannedCluster { return newPlannedCluster(objectsOf(t, objects...), now, nil) }
	shared := newCluster()
	blocked := newBlockerSearch(shared.objects, nil, now).blockers()
	for _, step := range []struct {
		name    string
		prices  *prices
		blocked blockers
		rollUps int
	}{
		{name: "the first plan", prices: list, blocked: blocked, rollUps: 2},
		{name: "other instance types", prices: list.typesOf(shared.nodes), blocked: blocked, rollUps: 2},
		{name: "no blockers", prices: list, rollUps: 3},
		{name: "the first plan again", prices: list, blocked: blocked, rollUps: 3},
	} {
		got := planFrom(shared, step.prices, step.blocked)
		if want := planFrom(newCluster(), step.prices, step.blocked); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", step.name, got, want)
		}
		if len(shared.counts) != step.rollUps {
			t.Errorf("%s: there are %d roll-ups, want %d", step.name, len(shared.counts), step.rollUps)
		}
	}
}
