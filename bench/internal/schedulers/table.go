package schedulers

import (
	"fmt"
	"slices"
	"strings"
)

// Row has the results of one shape: for each side, one for each round.
type Row struct {
	Shape   string
	Results map[SideName][]Result
}

// Millis returns the median CPU time for a pod, in milliseconds.
func (r Row) Millis(side SideName) float64 {
	return r.median(side, func(each Result) float64 { return 1000 * each.CPU.Seconds() / float64(each.Pods) })
}

// Ratio returns Drover's CPU time divided by that of another side.
func (r Row) Ratio(side SideName) float64 { return r.Millis(Drover) / r.Millis(side) }

// RatioRange returns the least and the greatest ratio of a single round.
func (r Row) RatioRange(side SideName) (least, greatest float64) {
	var ratios []float64
	for i, other := range r.Results[side] {
		ratios = append(ratios, r.Results[Drover][i].CPU.Seconds()/other.CPU.Seconds())
	}
	return slices.Min(ratios), slices.Max(ratios)
}

func (r Row) podsPerSecond(side SideName) float64 {
	return r.median(side, func(each Result) float64 { return float64(each.Pods) / each.Clock.Seconds() })
}

func (r Row) nodes(side SideName) float64 {
	return r.median(side, func(each Result) float64 { return float64(each.Nodes) })
}

func (r Row) median(side SideName, valueOf func(Result) float64) float64 {
	var values []float64
	for _, result := range r.Results[side] {
		values = append(values, valueOf(result))
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// Sides returns the sides that have results, with Drover first.
func (r Row) Sides() []SideName {
	return slices.DeleteFunc([]SideName{Drover, Default, Tuned, Earlier}, func(side SideName) bool { return len(r.Results[side]) == 0 })
}

// Table returns the rows as Markdown, for docs/benchmarks.md. It needs at least one.
func Table(rows []Row) string {
	sides := rows[0].Sides()
	peers := sides[1:]
	eachSide := func(format func(SideName) string) string {
		var parts []string
		for _, side := range sides {
			parts = append(parts, format(side))
		}
		return strings.Join(parts, " / ")
	}
	header := []string{"shape"}
	for _, peer := range peers {
		header = append(header, "ratio to "+string(peer))
	}
	header = append(header, "CPU ms per pod: "+eachSide(func(side SideName) string { return string(side) }), "pods a second", "nodes that got pods")

	var table strings.Builder
	addLine := func(cells []string) { fmt.Fprintln(&table, "|", strings.Join(cells, " | "), "|") }
	addLine(header)
	fmt.Fprintln(&table, strings.Repeat("|---", len(header))+"|")
	for _, row := range rows {
		cells := []string{"`" + row.Shape + "`"}
		for _, peer := range peers {
			cells = append(cells, fmt.Sprintf("%.2f", row.Ratio(peer)))
		}
		figures := func(format string, valueOf func(SideName) float64) string {
			return eachSide(func(side SideName) string { return fmt.Sprintf(format, valueOf(side)) })
		}
		addLine(append(cells, figures("%.2f", row.Millis), figures("%.0f", row.podsPerSecond), figures("%.0f", row.nodes)))
	}
	return table.String()
}
