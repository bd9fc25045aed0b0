package autoscaler

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// spotInZones returns a spot offering in the zones a and b. The second costs a tenth more.
func spotInZones(name string, cores int64, cost float64) provider.Offering {
	o := offering(name, cores, 1.1*cost, map[string]int32{"a": 99, "b": 99})
	o.Spot = true
	o.Interchangeable = "spot"
	o.Labels["sold"] = "spot"
	o.Domains[0].Cost = cost
	return o
}

func inZone(zone string, need podneeds.Need) podneeds.Need {
	need.Profile.Requirements = labelIs(corev1.LabelTopologyZone, zone)
	need.ID = need.Profile.ID()
	return need
}

func TestAMachineTakesOnTheZoneThatWasLaunched(t *testing.T) {
	for _, byEvent := range []bool{true, false} {
		w := newWorld(t, testPolicy(), spotInZones("m", 8, 10))
		w.cloud.Latency = time.Hour
		e := w.edit()
		in := w.lastInput()
		w.operator("east").joins = func(string) bool { return false }
		anywhere := cpuNeed(4, 1)
		w.demand("east", anywhere)
		w.advance(2 * time.Second)
		// This pod is planned on the machine before its zone is known.
		w.demand("east", anywhere, inZone("a", cpuNeed(3, 1)))
		w.advance(2 * time.Second)
		if len(in.Machines) != 1 || in.Machines[0].Domain != "a" {
			t.Fatalf("the machines are %+v, want one in zone a", in.Machines)
		}
		first := provider.Ref{Cluster: "east", ID: in.Machines[0].ID}
		e.instance = func(i *provider.Instance) bool {
			if i.Ref == first {
				i.Launched = true
				i.Domain = "b"
			}
			return true
		}
		if byEvent {
			w.runner.Event(provider.Event{Type: provider.Launched, Ref: first, Domain: "b"})
		} else {
			w.inventoryChanged()
		}
		w.advance(5 * time.Second)
		in = w.lastInput() // the record outlasts a restart
		w.send("east")
		w.advance(5 * time.Second)
		var got []string
		for _, m := range in.Machines {
			got = append(got, fmt.Sprintf("%s %s %.0f", m.Domain, m.Labels[corev1.LabelTopologyZone], m.Cost))
		}
		slices.Sort(got)
		if want := []string{"a a 10", "b b 11"}; !slices.Equal(got, want) {
			t.Errorf("by event %t: the domains, zones and costs are %q, want %q", byEvent, got, want)
		}
		if domains := w.engine().Stock()[0].Domains; domains[0].Available != 98 || domains[1].Available != 98 {
			t.Errorf("by event %t: the stock is %+v, want 98 in each zone", byEvent, domains)
		}
	}
}

func TestALaunchCountsAgainstTheQuotaOfEachZoneThatItMayGet(t *testing.T) {
	w := newWorld(t, testPolicy(), spotInZones("m", 8, 1))
	w.cloud.Latency = time.Hour
	w.operator("east").quotas = []podneeds.Quota{{Name: "b", Requirements: labelIs(corev1.LabelTopologyZone, "b"), Limits: capacity.Resources{"nodes": 1}}}
	in := w.lastInput()
	w.demand("east", cpuNeed(8, 1))
	w.advance(2 * time.Second)
	w.demand("east", cpuNeed(8, 1), inZone("b", cpuNeed(7, 1)))
	w.advance(5 * time.Second)
	if got := w.feed("east").Machines; len(got) != 1 || in.Limits[0].Left != 0 {
		t.Errorf("the machines are %v and the limits %+v, want one machine that may use up the quota", got, in.Limits)
	}
}

func TestRefusedSpotIsNotTriedPoolByPool(t *testing.T) {
	for name, c := range map[string]struct {
		types int
		quota *provider.Quota
	}{
		"all offered pools are sold out": {types: 15},
		"the account may not use spot":   {types: 90, quota: &provider.Quota{Requirements: labelIs("sold", "spot"), RefusedFor: 3 * time.Minute}},
	} {
		t.Run(name, func(t *testing.T) {
			offerings := []provider.Offering{offering("on-demand", 16, 99, map[string]int32{"a": 9})}
			for i := range c.types {
				offerings = append(offerings, spotInZones(fmt.Sprint("spot-", i), int64(200-i), 1+float64(i)/10))
			}
			w := newWorld(t, testPolicy(), offerings...)
			w.cloud.Provider().Connect(func(e provider.Event) {
				e.Quota = c.quota
				w.runner.Event(e)
			})
			refused := 0
			w.cloud.Fail = func(r provider.Request) string {
				if !strings.HasPrefix(r.Offering, "spot") {
					return ""
				}
				refused++
				return "refused"
			}
			w.demand("east", cpuNeed(16, 1))
			w.advance(10 * time.Second)
			if got := w.cloud.Machines(); refused != 1 || len(got) != 1 {
				t.Errorf("%d refusals and the machines %v, want one refusal and then a machine on demand", refused, got)
			}
		})
	}
}

func TestADeviceIsAwaitedOnlyOnceAPodRequestsIt(t *testing.T) {
	const gpu = "nvidia.com/gpu"
	o := offering("m", 8, 1, map[string]int32{"a": 9})
	o.Allocatable[gpu] = 1
	plain := cpuNeed(4, 1)
	training := cpuNeed(3, 1)
	training.Profile.Resources[gpu] = 1
	training.ID = training.Profile.ID()
	w := newWorld(t, testPolicy(), o)
	w.operator("east").joins = func(string) bool { return false }
	for _, step := range []struct {
		name    string
		needs   []podneeds.Need
		awaited bool
	}{
		{"no pod requests it", []podneeds.Need{plain}, false},
		{"a pod requests it", []podneeds.Need{plain, training}, true},
		{"that pod may come again", []podneeds.Need{plain}, true},
	} {
		w.demand("east", step.needs...)
		w.advance(2 * time.Second)
		w.wantLaunches(1)
		feed := w.feed("east")
		if _, awaited := feed.Shapes[feed.Machines[0].Shape].Resources[gpu]; awaited != step.awaited {
			t.Errorf("%s: the shape is %v", step.name, feed.Shapes[feed.Machines[0].Shape])
		}
	}
	if request := w.cloud.Machines()[0]; request.Allocatable[gpu] != 1 || !slices.Equal(request.Unrequested, []corev1.ResourceName{gpu}) {
		t.Errorf("the request is %+v, want an unrequested GPU", request)
	}
}
