package simulate

import (
	"strings"
	"testing"
)

func TestAnInvalidFaultNamesItsField(t *testing.T) {
	const head = "until: 1h\nofferings: [{name: m, cost: 1, allocatable: {cpu: '1'}, domains: [{name: a, stock: 1}]}]\nclusters: [{id: c}]\n"
	for event, want := range map[string]string{
		"fault: {kind: flood}":                                  `fault.kind: Unsupported value: "flood"`,
		"fault: {kind: managerDown}":                            `events[0].cluster: Invalid value: ""`,
		"cluster: c, fault: {kind: stateLost}":                  `events[0].cluster: Invalid value: "c"`,
		"fault: {kind: zoneDown, zone: b}":                      `fault.zone: Invalid value: "b"`,
		"fault: {kind: providerFails, count: 2}":                "fault.count: Invalid value: 2",
		"fault: {kind: providerFails, for: -1s}":                `fault.for: Invalid value: "-1s"`,
		"cluster: c, fault: {kind: messagesLate}":               `fault.delay: Invalid value: "0s"`,
		"cluster: c, fault: {kind: messagesLost, percent: 101}": "fault.percent: Invalid value: 101",
	} {
		if _, err := Parse([]byte(head + "events: [{" + event + "}]")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want one with %s", event, err, want)
		}
	}
}
