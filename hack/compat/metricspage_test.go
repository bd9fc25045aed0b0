package main

import (
	"reflect"
	"strings"
	"testing"
)

func TestMetricsAreFoundWithoutCompiling(t *testing.T) {
	r := newRepository(t)
	want, err := readMetrics(newTree(r.dir, ""))
	if err != nil || len(want) == 0 {
		t.Fatalf("metrics %v, error %v", want, err)
	}
	all, err := loadWithoutCompiling(r.dir, metricLibraries)
	if err != nil {
		t.Fatal(err)
	}
	got, err := metricsIn(all)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("metrics %v, error %v, want %v", got, err, want)
	}
}

func TestMetricsPage(t *testing.T) {
	for _, c := range []struct {
		name   string
		metric metric
		want   string // a part of the page, or of the error
	}{
		{"drover_kueue_wait_seconds", metric{kind: "histogram", labels: []string{"a", "b"}, help: "Wait."}, "| histogram | `a`, `b` | Wait. |\n"},
		{"drover_watchgroup_members", metric{help: "A | B."}, "| `drover_watchgroup_members` | gauge |  | A \\| B. |\n"},
		{"drover_watchgroup_joins_total", metric{help: "Joins."}, "| counter |"},
		{"drover_kueue_promises", metric{}, "metric drover_kueue_promises: it has no help text"},
		{"drover_new_rows", metric{help: "Rows."}, "metric drover_new_rows: no entry of metricSections"},
	} {
		got, err := metricsPage(map[string]metric{c.name: c.metric})
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: no %q in:\n%s", c.name, c.want, got)
		}
	}
}
