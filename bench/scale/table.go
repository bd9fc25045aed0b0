package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// table is a Markdown table with a sentence above it.
type table struct {
	title string
	rows  [][]string
}

func newTable(title string, header ...string) *table {
	return &table{title: title, rows: [][]string{header}}
}

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

// String implements fmt.Stringer.
func (t *table) String() string {
	var out strings.Builder
	fmt.Fprintf(&out, "%s\n\n", t.title)
	for i, row := range t.rows {
		fmt.Fprintf(&out, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&out, "|%s\n", strings.Repeat("---|", len(row)))
		}
	}
	return out.String()
}

func duration(d time.Duration) string {
	switch {
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.1f ms", 1000*d.Seconds())
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

func seconds(s float64) string { return duration(time.Duration(s * float64(time.Second))) }

func decimalBytes(n float64) string {
	if n < 1e6 {
		return fmt.Sprintf("%.1f kB", n/1e3)
	}
	return fmt.Sprintf("%.2f MB", n/1e6)
}

func mebibytes(n float64) string { return fmt.Sprintf("%.0f MiB", n/(1<<20)) }

// ratio is empty if one of the figures is missing.
func ratio(a, b float64) string {
	if a <= 0 || b <= 0 {
		return ""
	}
	return fmt.Sprintf("%.1f", a/b)
}

// percentiles returns p50 and p99 by nearest rank; nothing without samples.
func percentiles(samples []time.Duration) string {
	if len(samples) == 0 {
		return ""
	}
	sorted := slices.Sorted(slices.Values(samples))
	at := func(share float64) string { return duration(sorted[int(math.Ceil(share*float64(len(sorted))))-1]) }
	return at(0.5) + ", " + at(0.99)
}
