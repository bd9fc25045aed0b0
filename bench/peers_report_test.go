package bench

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
)

// peerColumn is a column of the table. Its values are medians over the rounds.
type peerColumn struct {
	title, format string
	// metric is the name under which the ratio to Karpenter's value is reported, if not empty.
	metric string
	value  func(peerResult) float64
}

var (
	boundColumn = peerColumn{"all bound", "%.0f s", "time", func(r peerResult) float64 { return r.seconds }}
	nodesColumn = peerColumn{"nodes", "%.0f", "", func(r peerResult) float64 { return float64(r.bound.Nodes) }}
	priceColumn = peerColumn{"$/h", "%.2f", "price", func(r peerResult) float64 { return r.bound.Price }}
)

var burstColumns = []peerColumn{
	boundColumn,
	{"as planned", "%.1f%%", "", peerResult.planned},
	nodesColumn,
	priceColumn,
	{"$/h in the next minute", "%.2f", "settled-price", func(r peerResult) float64 { return r.settledPrice }},
	{"$/h without waste", "%.2f", "", func(r peerResult) float64 { return r.least }},
	{"nodes launched", "%.0f", "", func(r peerResult) float64 { return float64(r.settled.Launched) }},
	{"evictions", "%.0f", "", func(r peerResult) float64 { return float64(r.settled.Moves) }},
	{"CPU", "%.0f s", "cpu", peerResult.cpuSum},
}

var scaleDownColumns = []peerColumn{
	{"$/h after five minutes", "%.2f", "scaledown-price", func(r peerResult) float64 { return r.after.Price }},
	{"mean $/h until then", "%.2f", "scaledown-mean-price", func(r peerResult) float64 { return r.afterPrice }},
	{"$/h without waste", "%.2f", "", func(r peerResult) float64 { return r.afterLeast }},
	{"nodes launched", "%.0f", "", func(r peerResult) float64 { return float64(r.after.Launched) }},
	{"evictions", "%.0f", "", func(r peerResult) float64 { return float64(r.after.Moves) }},
	{"of one pod, at most", "%.0f", "", func(r peerResult) float64 { return float64(r.after.MaxMoves) }},
	{"longest pending", "%.0f s", "", func(r peerResult) float64 { return r.after.LongestPending.Seconds() }},
	{"pending at the end", "%.0f", "", func(r peerResult) float64 { return float64(r.after.Pending) }},
}

func (p *peers) columns() []peerColumn {
	if !p.scaleDown {
		return burstColumns
	}
	return slices.Concat(burstColumns, scaleDownColumns)
}

// summary returns a line about one round.
func (p *peers) summary(r peerResult) string {
	var parts []string
	if r.bound.Pending > 0 {
		parts = append(parts, fmt.Sprintf("%d pending after %s", r.bound.Pending, phaseLimit))
	}
	for _, c := range p.columns() {
		if text := c.text(c.value(r)); text != "" {
			parts = append(parts, c.title+" "+text)
		}
	}
	for _, program := range slices.Sorted(maps.Keys(r.cpu)) {
		parts = append(parts, fmt.Sprintf("%s %.1f s", program, r.cpu[program]))
	}
	return strings.Join(parts, ", ")
}

// report prints the table, and reports the ratios to Karpenter's values.
func (p *peers) report(b *testing.B, pods int, sides []string, results map[string][]peerResult) {
	b.Helper()
	printTable(fmt.Sprint(pods, " pods"), burstColumns, sides, results)
	if p.scaleDown {
		printTable(fmt.Sprint(deletedPercent, "% of them deleted"), scaleDownColumns, sides, results)
	}
	reportRatios(b, p.columns(), sides, results)
}

func reportRatios(b *testing.B, columns []peerColumn, sides []string, results map[string][]peerResult) {
	for _, side := range sides {
		for _, c := range columns {
			if c.metric != "" && side != "karpenter" && len(results["karpenter"]) > 0 {
				b.ReportMetric(c.median(results[side])/c.median(results["karpenter"]), side+"-"+c.metric+"-ratio")
			}
		}
	}
}

// checkRatio fails the benchmark if a side did not bind all pods, or if its figure exceeds a part of Karpenter's. There is nothing to compare
// with if Karpenter has not run, or did not bind all pods.
func checkRatio(b *testing.B, side string, c peerColumn, most float64, results map[string][]peerResult) {
	b.Helper()
	const rounding = 1e-9 // of sums of prices
	finished := func(side string) bool {
		return len(results[side]) > 0 && !math.IsInf(boundColumn.median(results[side]), 1)
	}
	switch {
	case len(results[side]) == 0:
	case !finished(side):
		b.Errorf("%s, %s: pods stayed pending", side, c.title)
	case finished("karpenter"):
		if own, theirs := c.median(results[side]), c.median(results["karpenter"]); own > most*theirs+rounding {
			b.Errorf("%s, %s: %.2f, want at most %g of Karpenter's %.2f", side, c.title, own, most, theirs)
		}
	}
}

func printTable(title string, columns []peerColumn, sides []string, results map[string][]peerResult) {
	head := "| " + title + " |"
	rule := "|---|"
	for _, c := range columns {
		head = head + " " + c.title + " |"
		rule += "---|"
	}
	fmt.Printf("\n%s\n%s\n", head, rule)
	for _, side := range sides {
		fmt.Printf("| %s |", side)
		for _, c := range columns {
			fmt.Printf(" %s |", c.text(c.median(results[side])))
		}
		fmt.Println()
	}
	fmt.Println()
}

func (c peerColumn) median(results []peerResult) float64 {
	var values []float64
	for _, r := range results {
		values = append(values, c.value(r))
	}
	return median(values)
}

func (c peerColumn) text(value float64) string {
	switch {
	case math.IsInf(value, 1):
		return "never"
	case math.IsNaN(value):
		return ""
	}
	return fmt.Sprintf(c.format, value)
}
