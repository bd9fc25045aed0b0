package load

import (
	"reflect"
	"testing"
	"time"
)

func TestTenTimesAClusterHasTenTimesItsNodesServicesAndPods(t *testing.T) {
	countKinds := func(times int) map[string]int {
		counts := map[string]int{}
		for _, object := range Cluster(1, Scale{Nodes: 20, Times: times}, NodeGroups, time.Time{}) {
			counts[reflect.TypeOf(object).Elem().Name()]++
		}
		return counts
	}
	usual := countKinds(1)
	large := countKinds(10)
	for _, kind := range []string{"Node", "Deployment", "Pod"} {
		if usual[kind] == 0 || large[kind] != 10*usual[kind] {
			t.Errorf("%s: the usual cluster has %d, and the large one %d", kind, usual[kind], large[kind])
		}
	}
}
