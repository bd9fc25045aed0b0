package simulate

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/drover-sh/drover/internal/base/terminal"
)

// hoursPerMonth is the number that the large clouds use.
const hoursPerMonth = 730

// Print writes the result as text: the answer, the nodes and pending pods, the figures, and the decisions.
func (r *Result) Print(to io.Writer) {
	terminal.NewPrinter(to).Printf("At the end, Drover would run %s for %.2f an hour. The whole time costs %.2f. %s\n",
		r.describeNodes(), r.CostPerHour, r.CostTotal, r.describePending())
	r.printFigures(to)
	r.printDecisions(to)
}

// PrintPrice is Print for a constant load. It leaves out the decisions, which would push the answer off the screen. The advice is for
// pending pods.
func (r *Result) PrintPrice(to io.Writer, advice string) {
	out := terminal.NewPrinter(to)
	out.Printf("Drover would run %s for %.2f an hour, or %.0f a month. %s\n", r.describeNodes(), r.CostPerHour, r.CostPerHour*hoursPerMonth,
		r.describePending())
	if r.Pending > 0 {
		out.Println("The pending pods are not in that price.", advice)
	}
	r.printFigures(to)
}

func (f *Figures) describeNodes() string {
	if f.Nodes == 1 {
		return "1 node"
	}
	return fmt.Sprintf("%d nodes", f.Nodes)
}

func (f *Figures) describePending() string {
	switch f.Pending {
	case 0:
		return "No pod is pending."
	case 1:
		return "1 pod is pending."
	default:
		return fmt.Sprintf("%d pods are pending.", f.Pending)
	}
}

func (r *Result) printFigures(to io.Writer) {
	r.printLists(terminal.NewPrinter(to))
	r.printTable(to, func(f Figures) []cell {
		return []cell{number("PENDING", f.Pending), number("NODES", f.Nodes), number("EMPTY", f.EmptyNodes), amount("COST/H", f.CostPerHour),
			amount("LOWEST/H", f.BoundPerHour), number("PEAK", f.PeakNodes), number("LAUNCHES", f.Launches), number("FAILED", f.FailedLaunches),
			number("REMOVALS", f.Reclaims), number("EVICTIONS", f.Evictions), amount("TOTAL COST", f.CostTotal),
			{title: "P50 TO BOUND", text: f.TimeToBound.P50}, {title: "MAX", text: f.TimeToBound.Max}}
	})
	r.printTable(to, func(f Figures) []cell {
		return []cell{amount("TOTAL LOWEST", f.BoundTotal), amount("POD DAYS", f.PodDays), number("JOB EVICTIONS", f.EvictionsOfJobs),
			amount("LOST WORK", f.LostWork), {title: "OUTAGE", text: fmt.Sprintf("%.0fs", f.OutageSeconds)},
			number("SHORT-LIVED NODES", f.ShortLivedNodes), number("EXCESS EVICTIONS", f.ExcessEvictions), number("NODES KILLED", f.NodesKilled),
			number("CONCENTRATED", f.ConcentratedWorkloads)}
	})
}

func (r *Result) printLists(out terminal.Printer) {
	for _, counts := range []struct {
		title string
		of    map[string]int
		parts map[string]map[string]int
	}{
		{title: "Nodes by offering", of: r.Offerings, parts: nil},
		{title: "Nodes by zone", of: r.Zones, parts: nil},
		{title: "Pending", of: r.PendingReasons, parts: r.pendingOwners},
	} {
		for i, name := range slices.Sorted(maps.Keys(counts.of)) {
			if i == 0 {
				out.Printf("\n%s:\n", counts.title)
			}
			out.Printf("  %d  %s\n", counts.of[name], name)
			for _, part := range slices.Sorted(maps.Keys(counts.parts[name])) {
				out.Printf("       %d of %s\n", counts.parts[name][part], part)
			}
		}
	}
	for i, node := range slices.Sorted(maps.Keys(r.keptNodes)) {
		if i == 0 {
			out.Printf("\nNodes that stay for a local volume:\n")
		}
		out.Printf("  %s  claim %s\n", node, r.keptNodes[node])
	}
}

// cell is a figure in a table, with the title of its column.
type cell struct{ title, text string }

func number(title string, n int) cell { return cell{title: title, text: fmt.Sprint(n)} }

func amount(title string, x float64) cell { return cell{title: title, text: fmt.Sprintf("%.2f", x)} }

func (c cell) isZero() bool { return !strings.ContainsAny(c.text, "123456789") }

// printTable writes a row for each cluster, and one for all if there are several. It leaves out the columns that are all zero.
func (r *Result) printTable(to io.Writer, cellsOf func(Figures) []cell) {
	names := slices.Sorted(maps.Keys(r.Clusters))
	var rows [][]cell
	for _, id := range names {
		rows = append(rows, cellsOf(r.Clusters[id]))
	}
	all := cellsOf(r.Figures)
	if len(r.Clusters) > 1 {
		names = append(names, "all")
		rows = append(rows, all)
	}
	var shown []int
	for i := range all {
		if slices.ContainsFunc(rows, func(row []cell) bool { return !row[i].isZero() }) {
			shown = append(shown, i)
		}
	}
	if len(shown) == 0 {
		return
	}
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	columns := terminal.NewPrinter(w)
	columns.Printf("\nCLUSTER")
	for _, i := range shown {
		columns.Printf("\t%s", all[i].title)
	}
	for at, row := range rows {
		columns.Printf("\n%s", names[at])
		for _, i := range shown {
			columns.Printf("\t%s", row[i].text)
		}
	}
	columns.Println()
	_ = w.Flush()
}

func (r *Result) printDecisions(to io.Writer) {
	if len(r.Timeline) == 0 {
		return
	}
	terminal.NewPrinter(to).Printf("\nDecisions:\n")
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	columns := terminal.NewPrinter(w)
	for i := 0; i < len(r.Timeline); {
		// Equal decisions for several machines at the same time share a line.
		d := r.Timeline[i]
		n := 1
		for i+n < len(r.Timeline) && r.Timeline[i+n].like(d) {
			n++
		}
		what := d.What
		if n > 1 {
			what = fmt.Sprintf("%s and %d more", what, n-1)
		}
		columns.Printf("  %s\t%s\t%s\t%s\n", d.Time, d.Cluster, what, d.Why)
		i += n
	}
	_ = w.Flush()
}

func (d Decision) like(other Decision) bool {
	state := func(d Decision) string { _, state, _ := strings.Cut(d.What, ": "); return state }
	return d.Time == other.Time && d.Cluster == other.Cluster && d.Why == other.Why && state(d) == state(other)
}
