package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

const metricsIntro = `# Metrics

<!-- Do not edit: make generate writes this page from the definitions in the Go source. -->

Each program serves its metrics at ` + "`/metrics`" + `, beside the metrics of its libraries, such as kube-scheduler and controller-runtime.
A metric with labels can be missing until it has a value. [Operations](operations.md#watch-it) shows how to scrape them,
and [alerts](alerts.md) what to do about them.
`

// metricSection is a part of the page: the metrics whose names have a prefix.
type metricSection struct{ prefix, title, intro string }

var metricSections = []metricSection{
	{prefix: "drover_build_", title: "Version", intro: "All programs serve this metric."},
	{prefix: "drover_demand_", title: "CapacityRequests", intro: "The scheduler and the manager's back-stop serve these metrics."},
	{prefix: "drover_bindings_", title: "Bindings", intro: "The scheduler's leader serves these metrics, unless its webhook is turned off."},
	{prefix: "drover_rollup_", title: "Manager", intro: "The manager sends the demand report, reads the autoscaler's status stream, and drains nodes."},
	{prefix: "drover_autoscaler_", title: "Autoscaler", intro: "A standby has no metrics of clusters."},
	{prefix: "drover_nodepool_", title: "NodePools", intro: "The manager and the autoscaler serve this metric."},
	{prefix: "drover_kueue_", title: "Kueue", intro: "The manager serves these metrics. Sum them over its replicas, as only one decides."},
	{prefix: "drover_watchgroup_", title: "Coordinator", intro: "The labels `namespace` and `group` name a WatchGroup."},
	{prefix: "drover_sharded_", title: "Members", intro: "Each member of a sharded controller serves these metrics."},
}

// writeMetricsPage writes the reference of the metrics that the source in root defines.
func writeMetricsPage(root, file string) error {
	all, err := loadWithoutCompiling(root, metricLibraries)
	if err != nil {
		return err
	}
	metrics, err := metricsIn(all)
	if err != nil {
		return err
	}
	page, err := metricsPage(metrics)
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(page), 0o644)
}

func metricsPage(metrics map[string]metric) (string, error) {
	rows := make([]string, len(metricSections))
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		m := metrics[name]
		section := slices.IndexFunc(metricSections, func(s metricSection) bool { return strings.HasPrefix(name, s.prefix) })
		if section < 0 {
			return "", fmt.Errorf("metric %s: no entry of metricSections has its prefix", name)
		}
		if m.help == "" {
			return "", fmt.Errorf("metric %s: it has no help text", name)
		}
		rows[section] += metricRow(name, m)
	}
	page := metricsIntro
	for i, section := range metricSections {
		if rows[i] != "" {
			page += fmt.Sprintf("\n## %s\n\n%s\n\n| metric | type | labels | meaning |\n|---|---|---|---|\n%s", section.title, section.intro, rows[i])
		}
	}
	return page, nil
}

func metricRow(name string, m metric) string {
	kind := m.kind
	switch { // the source does not show the kind of a Desc, but Prometheus' convention for names does
	case kind == "" && strings.HasSuffix(name, "_total"):
		kind = "counter"
	case kind == "":
		kind = "gauge"
	}
	var labels []string
	for _, label := range m.labels {
		labels = append(labels, "`"+label+"`")
	}
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, kind, strings.Join(labels, ", "), strings.ReplaceAll(m.help, "|", `\|`))
}
