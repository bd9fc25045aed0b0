package kubectl

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/terminal"
)

// report is the result of a command.
type report interface {
	// print writes it as text.
	print(out terminal.Printer)
}

// formats are the values of --output.
var formats = []string{"json", "yaml"}

// write prints a report in the format of --output.
func write(out io.Writer, r report, format string) error {
	var data []byte
	var err error
	switch format {
	case "json":
		data, err = json.MarshalIndent(r, "", "  ")
		data = append(terminal.JSON(data), '\n')
	case "yaml":
		data, err = terminal.MarshalYAML(r)
	default:
		r.print(terminal.NewPrinter(out))
		return nil
	}
	if err != nil {
		return err
	}
	_, err = out.Write(data)
	return err
}

// table writes rows in columns. Tabs separate the cells.
func table(out terminal.Printer, title string, rows []terminal.Text) {
	out.Println(title)
	printColumns(out, "  ", rows)
	out.Println()
}

// printColumns aligns the cells of the rows, which tabs separate.
func printColumns(out terminal.Printer, indent string, rows []terminal.Text) {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		terminal.NewPrinter(w).Printf("%s%s\n", indent, row)
	}
	_ = w.Flush()
	for line := range strings.Lines(text.String()) {
		out.Println(strings.TrimRight(line, " \n"))
	}
}

// maxRows of a table in the text output.
const maxRows = 10

// shorten keeps the heading and at most so many rows, and adds the number of the others.
func shorten(rows []terminal.Text, most int) []terminal.Text {
	if more := len(rows) - 1 - most; more > 0 {
		return append(rows[:most+1], terminal.Sprintf("and %d more", more))
	}
	return rows
}

// firstOf returns the first names, and the number of the others.
func firstOf(names []string, most int) string {
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// otherRequests are those of resources other than CPU and memory.
func otherRequests(requests map[string]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		if name != string(corev1.ResourceCPU) && name != string(corev1.ResourceMemory) {
			parts = append(parts, requests[name]+" "+name)
		}
	}
	return strings.Join(parts, ", ")
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func (p *Plan) print(out terminal.Printer) {
	rows := []terminal.Text{"PODS\tCPU\tMEMORY\tOTHER\tWORKLOADS"}
	for _, n := range p.Needs {
		rows = append(rows, terminal.Sprintf("%d\t%s\t%s\t%s\t%s", n.Pods, orDash(n.Requests["cpu"]), orDash(n.Requests["memory"]),
			orDash(otherRequests(n.Requests)), firstOf(n.Workloads, 3)))
	}
	if len(p.Needs) > 0 {
		table(out, "What the pods need, each:", shorten(rows, maxRows))
	}
	table(out, "What runs now:", p.Now.rows())
	table(out, "What Drover would run instead:", p.Drover.rows())
	if p.SpotAsOnDemand != nil {
		table(out, "What it would run if spot nodes cost as much as on-demand (not part of the saving):", p.SpotAsOnDemand.rows())
	}
	if len(p.Unplaced) > 0 {
		rows = []terminal.Text{"PODS\tWORKLOADS\tREASON"}
		for _, u := range p.Unplaced {
			rows = append(rows, terminal.Sprintf("%d\t%s\t%s", u.Pods, firstOf(u.Workloads, 3), u.Reason))
		}
		table(out, "Pods for which there would be no node:", shorten(rows, maxRows))
	}
	p.printBlockers(out)
	out.Println(p.summary())
	for _, note := range p.Notes {
		out.Println("- " + note)
	}
	p.printFurther(out)
	p.printDifferences(out)
	out.Printf("\nPrices are approximate: %s. Use --prices for others.\n", p.Prices)
}

// printFurther shows the costs that an installation alone does not reach.
func (p *Plan) printFurther(out terminal.Printer) {
	var lines []string
	if p.WithoutBlockers != nil && p.WithoutBlockers.Total.CostPerHour < p.Drover.Total.CostPerHour {
		lines = append(lines, fmt.Sprintf("- If you allow the moves above, the planned cost is %.2f.", p.WithoutBlockers.Total.CostPerHour))
	}
	if p.Repacked != nil {
		lines = append(lines, fmt.Sprintf("- If all pods that may move started again on new nodes, the planned cost would be %.2f.", p.Repacked.Total.CostPerHour))
	}
	if len(lines) > 0 {
		out.Printf("\nWhat Drover would not save by itself:\n")
	}
	for _, line := range lines {
		out.Println(line)
	}
}

func (p *Plan) printDifferences(out terminal.Printer) {
	if len(p.Differences) > 0 {
		out.Printf("\nWhat differs from Karpenter:\n")
	}
	for _, d := range p.Differences {
		kind := "NodePool"
		if len(d.NodePools) > 1 {
			kind = "NodePools"
		}
		out.Printf("- %s %s: %s\n", kind, firstOf(d.NodePools, 3), d.Message)
	}
}

func (p *Plan) printBlockers(out terminal.Printer) {
	if len(p.Blockers) == 0 {
		return
	}
	var rows []terminal.Text
	for _, b := range p.Blockers[:min(len(p.Blockers), maxRows)] {
		rows = append(rows, terminal.Sprintf("%s\t%s", count(len(b.Nodes), "node", "nodes"), b.text()), terminal.Sprintf("\t%s", b.Remedy))
	}
	if more := len(p.Blockers) - maxRows; more > 0 {
		rows = append(rows, terminal.Sprintf("and %d more", more))
	}
	table(out, "What keeps nodes:", rows)
}

func (b *Blocker) text() string {
	switch len(b.Pods) {
	case 0:
		return fmt.Sprintf("%s: %s.", firstOf(b.Nodes, 3), b.Reason)
	case 1:
		return fmt.Sprintf("Pod %s %s.", b.Pods[0], b.Reason)
	}
	return fmt.Sprintf("Each of the pods %s %s.", firstOf(b.Pods, 3), b.Reason)
}

func (f *Fleet) rows() []terminal.Text {
	rows := []terminal.Text{"NODES\tINSTANCE TYPE\tCPU\tMEMORY\tCOST/H"}
	row := func(name string, g *NodeGroup) {
		cost := "-"
		kept := ""
		if g.CostPerHour > 0 {
			cost = fmt.Sprintf("%.2f", g.CostPerHour)
		}
		if g.Kept != "" {
			kept = "stays: " + g.Kept
		}
		rows = append(rows, terminal.Sprintf("%d\t%s\t%.0f%%\t%.0f%%\t%s\t%s", g.Nodes, name, 100*g.CPU, 100*g.Memory, cost, kept))
	}
	for i := range f.Nodes {
		g := &f.Nodes[i]
		name := g.InstanceType
		if g.NodePool != "" {
			name += fmt.Sprintf(" (%s, %s)", g.NodePool, g.CapacityType)
		}
		row(name, g)
	}
	row("in total", &f.Total)
	return rows
}

// hoursPerMonth is the number that the large clouds use.
const hoursPerMonth = 730

func (p *Plan) summary() string {
	now := p.Now.Total
	then := p.Drover.Total
	text := "Drover would run " + count(then.Nodes, "node", "nodes")
	if then.Nodes == now.Nodes {
		text += ", as many as now"
	} else {
		text += fmt.Sprintf(" instead of %d", now.Nodes)
	}
	expected := then.CostPerHour
	if p.SavingPerHour > 0 {
		expected = now.CostPerHour - p.SavingPerHour
	}
	switch {
	case now.CostPerHour > 0 && p.SavingPerHour <= 0 && fmt.Sprintf("%.2f", expected) == fmt.Sprintf("%.2f", now.CostPerHour):
		text += fmt.Sprintf(", for the same %.2f an hour", expected)
	case now.CostPerHour > 0:
		text += fmt.Sprintf(", for %.2f an hour instead of %.2f", expected, now.CostPerHour)
	case then.CostPerHour > 0:
		text += fmt.Sprintf(", for %.2f an hour", expected)
	}
	if saved := p.SavingPerHour; saved > 0 {
		text += fmt.Sprintf(": %.0f%% less, or %.0f a month", 100*saved/now.CostPerHour, hoursPerMonth*saved)
	}
	if planned := fmt.Sprintf("%.2f", then.CostPerHour); planned != fmt.Sprintf("%.2f", expected) {
		text += ". That cost is the planned " + planned + " plus a margin for where the scheduler puts the pods"
	}
	if p.Waiting > 0 {
		text += fmt.Sprintf(". %s no node now would have one", count(int(p.Waiting), "pod that has", "pods that have"))
	}
	var unplaced int32
	for _, u := range p.Unplaced {
		unplaced += u.Pods
	}
	if unplaced > 0 && p.SavingPerHour > 0 {
		text += fmt.Sprintf(". The cost leaves out %s without a node", count(int(unplaced), "pod", "pods"))
	}
	if p.SameTypes != nil && then.CostPerHour < now.CostPerHour {
		text += fmt.Sprintf(". With only the instance types that run now, the planned cost is %.2f", p.SameTypes.Total.CostPerHour)
		if more := p.Waiting - p.SameTypes.Waiting; more > 0 {
			text += fmt.Sprintf(", and %s would wait", count(int(more), "more pod", "more pods"))
		}
	}
	return text + "."
}
