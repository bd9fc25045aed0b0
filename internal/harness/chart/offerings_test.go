package chart

import (
	"cmp"
	"strings"
	"testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// A file that Helm lets through would be ignored by a running autoscaler, and would stop its next start.
func TestHelmAndTheAutoscalerAgreeOnOfferings(t *testing.T) {
	const (
		size   = `allocatable: {cpu: 4}, `
		zone   = `domains: [{name: a, stock: 1}], `
		valid  = `name: a, ` + size + zone
		device = valid + `devices: [{driver: gpu.example.com, `
	)
	// field is a part of Helm's error. It is empty for a valid offering.
	for _, c := range []struct{ offering, field string }{
		{valid + `cost: 0, instanceType: m6i.large, labels: {example.com/a: b, c: ""}, taints: [{key: a, effect: NoExecute}], clusters: [a.b]`, ""},
		{`name: a, allocatable: {cpu: 500m, memory: 0.5Gi}, stockUnknown: true, domains: [{name: a/b, hiddenStock: 0}, {name: "a b", labels: {}}]`, ""},
		{`name: a, resources: {cpu: "4"}, taints: ["a.b/c=d:NoSchedule", "e:NoExecute"], domains: [{zone: a, rack: b, count: 1}, {zone: a}]`, ""},
		{device + `sharedCounters: [{name: s, counters: {m: {value: 1}}}], devices: [{name: g, attributes: {v: {version: 1.2.3}}, ` +
			`consumesCounters: [{counterSet: s, counters: {m: {value: 1}}}]}]}]`, ""},
		{valid + `prepaid: true, endsAt: "2027-03-01T10:00:00.5+01:00"`, ""},

		{`name: H100, ` + size + zone, "/0/name"},
		{valid + `}, {` + valid, `offerings[1].name: "a": must be unique`},
		{`name: a, ` + zone, "allocatable"},
		{`name: a, allocatable: {cpu: 0}, ` + zone, "/allocatable/cpu"},
		{`name: a, allocatable: {memory: 0Gi}, ` + zone, "/allocatable/memory"},
		{`name: a, allocatable: {cpu: "-1"}, ` + zone, "/allocatable/cpu"},
		{valid + `prepaid: true, endsAt: "2027-03-01T10:00:00"`, "endsAt"},
		{valid + `prepaid: true, endsAt: "2027-02-30T10:00:00Z"`, "endsAt"},
		{valid + `cost: -1`, "/cost"},
		{valid + `instanceType: a b`, "/instanceType"},
		{valid + `provisioningTime: -1s`, "/provisioningTime"},
		{valid + `labels: {a b: c}`, "'a b'"},
		{valid + `labels: {a: b/c}`, "/labels/a"},
		{valid + `clusters: [East]`, "/clusters/0"},
		{valid + `taints: [{key: a}]`, "effect"},
		{valid + `taints: [{key: a b, effect: NoSchedule}]`, "/taints/0/key"},
		{valid + `taints: ["a:NoSchedule"]`, "must have either allocatable"},
		{`name: a, ` + size, "domains"},
		{`name: a, ` + size + `domains: []`, "/domains"},
		{`name: a, ` + size + `domains: [{stock: 1}]`, "/domains/0"},
		{`name: a, ` + size + `domains: [{name: a}, {name: a}]`, "domains[1].name"},
		{`name: a, ` + size + `domains: [{name: a/b/c}]`, "domains[0].name"},
		{`name: a, ` + size + `domains: [{name: a, stock: -1}]`, "/domains/0/stock"},
		{`name: a, ` + size + `domains: [{name: a, hiddenStock: 1}]`, "requires stockUnknown"},
		{`name: a, ` + size + `domains: [{zone: a, count: 0}]`, "must have either allocatable"},
		{`name: a, resources: {cpu: 1}, domains: [{zone: a}, {zone: a}]`, "domains[1].name"},
		{`name: a, resources: {cpu: 1}, domains: [{zone: a}], taints: ["a b:NoSchedule"]`, "/taints/0"},
		{device + `devices: []}]`, "/devices/0/devices"},
		{device + `count: 9000, devices: [{name: g}]}]`, "at most 8192"},
		{device + `devices: [{name: g}, {name: g}]}]`, "devices[1].name"},
		{device + `devices: [{name: g, attributes: {a: {int: 1, bool: true}}}]}]`, "/attributes/a"},
		{device + `devices: [{name: g, attributes: {a: {version: v1}}}]}]`, "/attributes/a/version"},
		{device + `devices: [{name: g, capacity: {m: {value: -1Gi}}}]}]`, "/capacity/m/value"},
		{device + `devices: [{name: g, consumesCounters: [{counterSet: s}]}]}]`, "counterSet"},
		{device + `sharedCounters: [{name: s}], devices: [{name: g, consumesCounters: [{counterSet: s, counters: {m: {value: 1}}}]}]}]`, "counters"},
	} {
		t.Run(cmp.Or(c.field, "valid"), func(t *testing.T) {
			offerings := "offerings: [{" + c.offering + "}]"
			ofProgram := configv1alpha1.Decode([]byte("apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\n"+offerings), &configv1alpha1.OfferingList{})
			_, ofHelm := Render(t.Context(), "", "--values", writeFile(t, t.TempDir(), "values.yaml", "autoscaler:\n  "+offerings))
			isValid := c.field == ""
			if (ofProgram == nil) != isValid || (ofHelm == nil) != isValid || !strings.Contains(message(ofHelm), c.field) {
				t.Errorf("%s\nerror of the autoscaler: %v\nerror of Helm: %v\nwant %q", offerings, ofProgram, ofHelm, c.field)
			}
		})
	}
}
