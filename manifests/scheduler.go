// Package manifests makes files of the Helm chart available to programs, which run without the repository. It is beside the chart and
// not under internal, because go:embed reads only files below its package, and Helm would package a Go file inside the chart.
//
// Start reading at SchedulerConfig.
package manifests

import _ "embed"

//go:embed chart/config/scheduler.yaml
var schedulerConfig string

// SchedulerConfig returns the KubeSchedulerConfiguration that the chart installs by default.
func SchedulerConfig() []byte { return []byte(schedulerConfig) }
