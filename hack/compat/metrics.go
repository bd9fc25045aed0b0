package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// metric is the definition of a metric, without its name.
type metric struct {
	kind   string // empty for a Desc, whose collector chooses the kind
	labels []string
	help   string
}

func compareMetrics(released, current *tree) ([]change, error) {
	before, now, err := both(released, current, readMetrics)
	if err != nil {
		return nil, err
	}
	if len(before) == 0 {
		return nil, errors.New("the release has no metric")
	}
	var changes []change
	for name, was := range before {
		is, ok := now[name]
		if !ok {
			changes = append(changes, change{name: name, what: "removed"})
			continue
		}
		if was.kind != is.kind && was.kind != "" && is.kind != "" {
			changes = append(changes, change{name: name, what: "type " + changed(was.kind, is.kind)})
		}
		for _, label := range was.labels {
			if !slices.Contains(is.labels, label) {
				changes = append(changes, change{name: name, what: "label " + label + " removed"})
			}
		}
	}
	return changes, nil
}

// metricLibraries are the packages with the functions that define a metric.
var metricLibraries = []string{
	"github.com/prometheus/client_golang/prometheus", "github.com/prometheus/client_golang/prometheus/promauto", "k8s.io/component-base/metrics",
}

// constructor matches the full names of the functions that define a metric.
var constructor = regexp.MustCompile(`^\(?(?:` + strings.Join(metricLibraries, "|") + `)` +
	`(?:\.Factory\))?\.New(?:Desc|(Counter|Gauge|Histogram|Summary|Untyped)(Vec|Func)?)$`)

func readMetrics(t *tree) (map[string]metric, error) {
	all, err := t.packages()
	if err != nil {
		return nil, err
	}
	return metricsIn(all)
}

// metricsIn finds the metrics in the source. A running program would show only those that have a value.
func metricsIn(all map[string]*packages.Package) (map[string]metric, error) {
	s := newSource(all)
	metrics := map[string]metric{}
	var errs []error
	for callee, calls := range s.calls {
		function, ok := callee.(*types.Func)
		if !ok {
			continue
		}
		match := constructor.FindStringSubmatch(function.FullName())
		if match == nil {
			continue
		}
		for _, call := range calls {
			err := s.each(bindings{}, func(e *evaluation) {
				name, labels, help := e.metric(call, match[1] == "", match[2] == "Vec")
				if e.complete() {
					metrics[name] = metric{kind: strings.ToLower(match[1]), labels: labels, help: help}
				}
			})
			if err != nil {
				errs = append(errs, fmt.Errorf("cannot read the name, the labels or the help of a metric; make them of constants: %w", err))
			}
		}
	}
	return metrics, errors.Join(errs...)
}

// metric evaluates the call of a constructor.
func (e *evaluation) metric(call *ast.CallExpr, isDesc, isVec bool) (name string, labels []string, help string) {
	if isDesc {
		return e.text(call.Args[0]), append(e.texts(call.Args[2]), e.keys(call.Args[3])...), e.text(call.Args[1])
	}
	options := call.Args[0]
	labels = e.keys(e.field(options, "ConstLabels"))
	if isVec {
		labels = append(labels, e.texts(call.Args[1])...)
	}
	name = e.fullName(e.field(options, "Namespace"), e.field(options, "Subsystem"), e.field(options, "Name"))
	return name, labels, e.text(e.field(options, "Help"))
}

// fullName does what prometheus.BuildFQName does.
func (e *evaluation) fullName(parts ...ast.Expr) string {
	var texts []string
	for _, part := range parts {
		if text := e.text(part); text != "" {
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, "_")
}
