package main

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"time"
)

// row is one part at one size.
type row struct {
	part string
	size string
	// other is from the programs of -beside. It is zero if the command has failed there.
	own, other usage
}

// comparison returns the cells about the other build.
func (r *row) comparison() []string {
	if r.other.Peak == 0 {
		return []string{"failed", "", "", ""}
	}
	return []string{seconds(r.other.CPU), mebibytes(r.other.Peak), ratios("%.2f, %.2f", r.own, r.other), fmt.Sprint(bytes.Equal(r.own.output, r.other.output))}
}

// table has the rows of the usual size before those of the large size.
type table struct {
	rows     []row
	hasOther bool
}

func (t *table) rowsOf(part string) (rows []row) {
	for _, r := range t.rows {
		if r.part == part {
			rows = append(rows, r)
		}
	}
	return rows
}

// String returns the table as Markdown.
func (t *table) String() string {
	header := []string{"part", "input", "CPU time", "peak memory", "growth of both"}
	if t.hasOther {
		header = append(header, "CPU time, beside", "peak memory, beside", "ratio of both", "same output")
	}
	var out strings.Builder
	fmt.Fprintf(&out, "| %s |\n|%s\n", strings.Join(header, " | "), strings.Repeat("---|", len(header)))
	for _, part := range partNames() {
		rows := t.rowsOf(part)
		for i, r := range rows {
			growth := ""
			if i > 0 {
				growth = ratios("%.1f, %.1f", r.own, rows[0].own)
			}
			cells := []string{"`" + part + "`", r.size, seconds(r.own.CPU), mebibytes(r.own.Peak), growth}
			if t.hasOther {
				cells = append(cells, r.comparison()...)
			}
			fmt.Fprintf(&out, "| %s |\n", strings.Join(cells, " | "))
		}
	}
	return out.String()
}

// checkGrowth returns an error for each part whose large input costs too much.
func (t *table) checkGrowth() error {
	var errs []error
	for _, part := range partNames() {
		rows := t.rowsOf(part)
		if len(rows) < 2 {
			continue
		}
		usual := rows[0].own
		large := rows[1].own
		if large.CPU > maxGrowth*usual.CPU || large.Peak > maxGrowth*usual.Peak {
			errs = append(errs, fmt.Errorf("%s: %d times the input costs %s; the limit is %d times", part, factor,
				ratios("%.1f times the CPU time and %.1f times the memory", large, usual), maxGrowth))
		}
	}
	return errors.Join(errs...)
}

// ratios formats the ratio of the CPU times, and then the ratio of the peaks.
func ratios(format string, a, b usage) string {
	return fmt.Sprintf(format, a.CPU.Seconds()/b.CPU.Seconds(), float64(a.Peak)/float64(b.Peak))
}

func seconds(d time.Duration) string {
	if d < 10*time.Second {
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

func mebibytes(n int64) string { return fmt.Sprintf("%d MiB", n>>20) }
