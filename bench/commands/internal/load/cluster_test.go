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

func TestTenTimesAScenarioHasTenTimesItsPodsCoresRulesAndChanges(t *testing.T) {
	totalsOf := func(times int) map[string]int64 {
		scenario, err := Scenario(3, 20, times, 1)
		if err != nil {
			t.Fatal(err)
		}
		totals := map[string]int64{}
		for _, event := range scenario.Events {
			if event.Create == nil {
				totals["changes"]++
				continue
			}
			pod := &event.Create.Template.Spec
			totals["pods"] += int64(event.Create.Replicas)
			totals["cores"] += int64(event.Create.Replicas) * pod.Containers[0].Resources.Requests.Cpu().MilliValue()
			if pod.Affinity != nil || len(pod.TopologySpreadConstraints) > 0 {
				totals["rules"]++
			}
		}
		return totals
	}
	usual := totalsOf(1)
	large := totalsOf(10)
	for _, name := range []string{"pods", "cores", "rules", "changes"} {
		if usual[name] == 0 || large[name] != 10*usual[name] {
			t.Errorf("%s: the usual scenario has %d, and the large one %d", name, usual[name], large[name])
		}
	}
}
