package simulate

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

func TestTheLimitsAreForTheWholeScenario(t *testing.T) {
	const template = "template: {spec: {containers: [{name: c}]}}"
	create := func(at, cluster, name, rest string) string {
		return fmt.Sprintf("{at: %s, cluster: %s, create: {name: %s, replicas: 100000, %s, %s}},", at, cluster, name, template, rest)
	}
	const two = "{id: a}, {id: b}"
	const job = "kind: Job, duration: 10m"
	const nodes = "staticNodes: [{count: 15000, allocatable: {cpu: '1'}}]"
	const atATime = "the scenario has more than the limit of 150000 pods at a time"
	first := create("0s", "a", "w", "")
	for name, c := range map[string]struct{ clusters, events, want string }{
		"two clusters":          {two, first + create("0s", "b", "w", ""), "events[1].create.replicas: Invalid value: 100000: " + atATime},
		"a scale-up":            {two, first + "{cluster: a, create: {name: x, " + template + "}}, {cluster: a, scale: {name: x, replicas: 60000}}", atATime},
		"headroom":              {"{id: a, headroom: [{name: h, replicas: 60000, " + template + "}]}", first, atATime},
		"after a deletion":      {two, first + "{cluster: a, delete: {name: w}}," + create("1m", "b", "w", ""), ""},
		"two Jobs at a time":    {two, create("0s", "a", "w", job) + create("9m", "a", "x", job), atATime},
		"one Job after another": {two, create("0s", "a", "w", job) + create("10m", "a", "x", job), ""},
		"rollouts":              {two, first + strings.Repeat("{cluster: a, rollout: {name: w}},", 10), "limit of 1000000 pods in all"},
		"static nodes":          {"{id: a, " + nodes + "}, {id: b, " + nodes + "}", "", "limit of 20000 unmanaged nodes"},
		"devices": {"{id: a, staticNodes: [{count: 1, allocatable: {example.com/gpu: 2G}}], objects: [{apiVersion: resource.k8s.io/v1, " +
			"kind: DeviceClass, metadata: {name: gpu}, spec: {extendedResourceName: example.com/gpu}}]}", "", "limit of 8192 devices"},
		"clusters": {strings.Repeat("{id: a},", 1001), "", "must have at most 1000 items"},
	} {
		_, err := Parse(fmt.Appendf(nil, "{until: 1h, offerings: [{name: m, allocatable: {cpu: '2'}, domains: [{name: a, stock: 1}]}], "+
			"clusters: [%s], events: [%s]}", c.clusters, c.events))
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got the error %.300v, want %q", name, err, c.want)
		}
	}
}

func TestTinyDurationsOfThePolicyAreRefused(t *testing.T) {
	parse := func(policy string) error {
		_, err := Parse(fmt.Appendf(nil, "{until: 1h, policy: {%s}, offerings: [{name: m, allocatable: {cpu: '2'}, domains: [{name: a, stock: 1}]}], "+
			"clusters: [{id: a}]}", policy))
		return err
	}
	for format, fields := range map[string]reflect.Type{
		"%s: 1ns":                reflect.TypeFor[configv1alpha1.PolicyConfig](),
		"replacement: {%s: 1ns}": reflect.TypeFor[configv1alpha1.Replacement](),
	} {
		for _, f := range reflect.VisibleFields(fields) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if f.Type != reflect.TypeFor[*metav1.Duration]() || name == "passDebounce" {
				continue
			}
			want := name + `: Invalid value: "1ns": is below the simulation's limit of 1s`
			if err := parse(fmt.Sprintf(format, name)); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
	if err := parse("settleTime: 1s, consolidationDelay: 0s, passDebounce: 1ns"); err != nil {
		t.Error(err)
	}
}
