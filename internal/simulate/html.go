package simulate

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/simulate/page"
)

// WriteHTML writes the result as one page that needs no other file. It plots cost, nodes, waiting pods and evictions over time. A Result
// that was read from JSON has only the figures, and no plots.
func (r *Result) WriteHTML(out io.Writer, title string) error {
	var clusters []page.Section
	for _, id := range slices.Sorted(maps.Keys(r.Clusters)) {
		clusters = append(clusters, section(id, r.Clusters[id], r.histories[id]))
	}
	if len(clusters) == 1 {
		return page.Write(out, title, clusters[0], nil)
	}
	return page.Write(out, title, section("All clusters", r.Figures, r.history), clusters)
}

func section(name string, f Figures, history *page.History) page.Section {
	const none = "–"
	ratio := none
	if f.BoundTotal > 0 {
		ratio = fmt.Sprintf("%.2f", f.CostTotal/f.BoundTotal)
	}
	return page.Section{Name: name, History: history,
		Figures: []page.Figure{
			{Name: "Total cost", Value: fmt.Sprintf("%.2f", f.CostTotal)},
			{Name: "Lowest possible cost", Value: fmt.Sprintf("%.2f", f.BoundTotal)},
			{Name: "Cost / lowest", Value: ratio},
			{Name: "Most nodes", Value: fmt.Sprint(f.PeakNodes)},
			{Name: "Launches", Value: fmt.Sprint(f.Launches)},
			{Name: "Pending at end", Value: fmt.Sprint(f.Pending)},
			{Name: "Evictions", Value: fmt.Sprint(f.Evictions)},
			{Name: "Job evictions", Value: fmt.Sprint(f.EvictionsOfJobs)},
			{Name: "Lost work", Value: fmt.Sprintf("%.2f", f.LostWork)},
			{Name: "Outage", Value: fmt.Sprintf("%.0fs", f.OutageSeconds)},
			{Name: "Wait, p99", Value: cmp.Or(f.TimeToBound.P99, none)},
			{Name: "Longest wait", Value: cmp.Or(f.TimeToBound.Max, none)},
		},
		Lists: []page.List{
			{Title: "Nodes at the end, by offering", Counts: f.Offerings},
			{Title: "By zone", Counts: f.Zones},
			{Title: "Pending pods at the end", Counts: f.PendingReasons},
		},
	}
}
