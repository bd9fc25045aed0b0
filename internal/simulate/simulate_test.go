package simulate

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

func parse(t *testing.T, text string) *Scenario {
	t.Helper()
	scenario, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return scenario
}

// busy returns a scenario in which two clusters use every kind of event, at random but always the same.
func busy() string {
	var b strings.Builder
	b.WriteString(`
seed: 7
until: 90m
offerings:
- {name: spot, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.23, domains: [{name: a, stock: 4}, {name: b, stock: 4}]}
- {name: small, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.19, domains: &zones [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: large, allocatable: {cpu: "16", memory: 32Gi}, cost: 0.68, domains: *zones}
- {name: memory, allocatable: {cpu: "8", memory: 64Gi}, cost: 0.51, domains: *zones}
nodes: [{offering: "", launch: 10s, register: 30s}, {offering: spot, launch: 20s, register: 30s}]
clusters:
- id: east
  scheduler: drover
  pods: {start: 10s, stop: 5s}
  objects: &objects
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w1}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: w1}}}}
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: logs}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m}}}]}}}}
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: proxy}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 50m}}}]}}}}
- {id: west, objects: *objects}
events:
- {at: 31m, restart: autoscaler}
- {at: 50m, offering: large, cost: 0.41}
- {at: 55m, cluster: east, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: logs}, spec: {template: {spec: {containers: [{name: c}]}}}}}
`)
	random := rand.New(rand.NewPCG(1, 2))
	for _, cluster := range []string{"east", "west"} {
		event := func(second int, format string, args ...any) {
			fmt.Fprintf(&b, "- {at: %ds, cluster: %s, %s}\n", second, cluster, fmt.Sprintf(format, args...))
		}
		create := func(second int, name, fields string) {
			// There are few sizes, so that the pods of several workloads share a need.
			event(second, "create: {name: %s, replicas: %d, %s template: {metadata: {labels: {app: %[1]s}}, spec: {containers: "+
				"[{name: c, resources: {requests: {cpu: %[4]dm, memory: %dGi}}}]}}}", name, 1+random.IntN(9), fields, 700<<random.IntN(3), 1+6*random.IntN(2))
		}
		for i := range 8 {
			create(5*i, fmt.Sprint("w", i), []string{"", "", "", "kind: StatefulSet,"}[i%4])
		}
		for second := 60; second < 80*60; second += 15 * random.IntN(12) {
			switch name := fmt.Sprint("w", random.IntN(8)); random.IntN(12) {
			case 0:
				event(second, "rollout: {name: %s}", name)
			case 1:
				event(second, "interrupt: {offering: spot, count: 2, notice: 2m}")
			case 2, 3:
				create(second, fmt.Sprint("job", b.Len()), "kind: Job, duration: 7m,")
			default:
				event(second, "scale: {name: %s, replicas: %d}", name, random.IntN(16))
			}
		}
	}
	return b.String()
}

func TestTheSameScenarioGivesTheSameBytes(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, text := range []string{example, busy()} {
		scenario := parse(t, text)
		var first []string
		for _, threads := range []int{1, 2, 8, 2} {
			runtime.GOMAXPROCS(threads)
			result, err := Run(t.Context(), scenario)
			if err != nil {
				t.Fatal(err)
			}
			if result.Launches == 0 || result.Evictions == 0 || result.Reclaims == 0 {
				t.Fatalf("too little happens: %+v", result.Figures)
			}
			var out strings.Builder
			encoder := json.NewEncoder(&out)
			encoder.SetIndent("", " ")
			result.Print(&out)
			if err := encoder.Encode(result); err != nil {
				t.Fatal(err)
			}
			lines := strings.Split(out.String(), "\n")
			if first == nil {
				first = lines
			}
			for i := range lines { // the last line is the only empty one after the text, so a shorter output differs, too
				if lines[i] != first[i] {
					t.Fatalf("line %d was\n%s\nand with %d threads\n%s", i+1, first[i], threads, lines[i])
				}
			}
		}
	}
}

func TestProgressGrowsToTheEnd(t *testing.T) {
	var steps []time.Duration
	options := Options{Progress: func(d time.Duration) { steps = append(steps, d) }}
	if _, err := RunWithOptions(t.Context(), parse(t, example), options); err != nil {
		t.Fatal(err)
	}
	if !slices.IsSorted(steps) || !slices.Contains(steps, 30*time.Minute) || steps[len(steps)-1] != time.Hour {
		t.Errorf("got %v", steps)
	}
}

func TestFiguresAddUpOverTimeAndClusters(t *testing.T) {
	const pod = `template: {spec: {containers: [{name: c, resources: {requests: {cpu: "6"}}}]}}`
	result, err := Run(t.Context(), parse(t, `
until: 24h
offerings: [{name: cpu, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a, stock: 9}]}]
clusters: [{id: east}, {id: west}]
events:
- {at: 0s, cluster: east, create: {name: web, replicas: 2, `+pod+`}}
- {at: 0s, cluster: west, create: {name: job, kind: Job, duration: 4m, `+pod+`}}
- {at: 12h, offering: cpu, cost: 2}
`))
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		figures Figures
		want    string
	}{
		{result.Clusters["east"], "bound 54.00, 2.000 pod days, 0 short-lived"},
		{result.Clusters["west"], "bound 0.05, 0.003 pod days, 1 short-lived"},
		{result.Figures, "bound 54.05, 2.003 pod days, 1 short-lived"},
	} {
		f := test.figures
		if got := fmt.Sprintf("bound %.2f, %.3f pod days, %d short-lived", f.BoundTotal, f.PodDays, f.ShortLivedNodes); got != test.want {
			t.Errorf("got %s, want %s", got, test.want)
		}
	}
	if east := result.Clusters["east"]; east.CostPerHour != 4 || fmt.Sprintf("%.2f", east.CostTotal) != "72.00" {
		t.Errorf("got %v an hour and %v in total, want 4 and 72", east.CostPerHour, east.CostTotal)
	}
}

func TestAStalledSchedulerBindsNothing(t *testing.T) {
	result, err := Run(t.Context(), parse(t, `
until: 1h
offerings: [{name: cpu, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a, stock: 9}]}]
clusters: [{id: c, staticNodes: [{count: 1, allocatable: {cpu: "8"}}]}]
events:
- {at: 0s, cluster: c, stallScheduler: 330s}
- {at: 10s, cluster: c, stallScheduler: 1s}
- {at: 30s, cluster: c, create: {name: web, template: {spec: {containers: [{name: c}]}}}}
`))
	if err != nil {
		t.Fatal(err)
	}
	if result.TimeToBound.Max != "300s" {
		t.Errorf("the pod has waited %s, want 300s", result.TimeToBound.Max)
	}
}

func TestABoundPodEvensOutASpread(t *testing.T) {
	create := func(name, namespace, zone string, replicas int) string {
		return fmt.Sprintf(`
- {cluster: c, create: {name: %s, namespace: %s, replicas: %d, template: {metadata: {labels: {app: web}}, spec: {nodeSelector: {zone: %s},
    containers: [{name: c}], topologySpreadConstraints: [{topologyKey: zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule,
      nodeAffinityPolicy: Ignore, labelSelector: {matchLabels: {app: web}}}]}}}}`, name, namespace, replicas, zone)
	}
	// The second pod in zone a fits when the pod in zone b is bound, unless that is in another namespace.
	for namespace, pending := range map[string]int{"shop": 0, "other": 1} {
		result, err := Run(t.Context(), parse(t, `
until: 30s
offerings: [{name: cpu, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a, stock: 0}]}]
clusters: [{id: c, staticNodes: [{count: 1, labels: {zone: a}, allocatable: {cpu: "8"}}, {count: 1, labels: {zone: b}, allocatable: {cpu: "8"}}]}]
events:`+create("first", "shop", "a", 2)+create("second", namespace, "b", 1)))
		if err != nil {
			t.Fatal(err)
		}
		if result.Pending != pending {
			t.Errorf("with the last pod in namespace %s, %d are pending, want %d", namespace, result.Pending, pending)
		}
	}
}
