package plot

import (
	"bytes"
	"errors"
	"fmt"
	"html"
	"slices"

	"github.com/drover-sh/drover/bench/internal/churn"
)

// Sizes in pixels. The edges are those of the grid within a panel.
const (
	panelWidth  = 330
	legendWidth = 170
	height      = 300
	left        = 72
	right       = 310
	top         = 40
	bottom      = 244
	lineHeight  = 22
)

const style = `<style>
text{font-family:system-ui,sans-serif;font-size:13px;fill:#1f2328}
.page{fill:#fff}
.grid{stroke:#d1d9e0}
.karpenter{fill:#bc4c00;stroke:#bc4c00}
.drover{fill:#0969da;stroke:#0969da}
.defaults{fill-opacity:0;stroke-width:1.5}
.thrifty{fill-opacity:.75}
@media (prefers-color-scheme:dark){
text{fill:#f0f6fc}
.page{fill:#0d1117}
.grid{stroke:#3d444d}
.karpenter{fill:#f0883e;stroke:#f0883e}
.drover{fill:#4493f8;stroke:#4493f8}
}
</style>`

// shapes has a path for each side, relative to its point.
var shapes = map[string]string{
	churn.Karpenter:         "m-5 -5h10v10h-10z",
	churn.KarpenterBalanced: "m0 -7l6 11h-12z",
	churn.Drover:            "m-5 0a5 5 0 0 0 10 0a5 5 0 0 0 -10 0z",
	churn.DroverNodePool:    "m0 -7l7 7l-7 7l-7 -7z",
}

// SVG draws a panel for each run. The names of the sides are in a legend, as labels beside close points would collide.
func SVG(runs []Run) ([]byte, error) {
	if err := validate(runs); err != nil {
		return nil, err
	}
	var d drawing
	width := len(runs)*panelWidth + legendWidth
	d.addf(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %[1]d %[2]d" width="%[1]d" height="%[2]d" role="img">`, width, height)
	d.addf("<title>The bill and the evictions of Drover and Karpenter in the churn</title>\n%s", style)
	d.addf(`<rect class="page" width="%d" height="%d"/>`, width, height)
	for i, run := range runs {
		d.addf(`<g transform="translate(%d)">`, i*panelWidth)
		d.panel(run)
		d.addf("</g>")
	}
	d.legend(len(runs)*panelWidth, runs)
	d.addf("</svg>")
	return d.Bytes(), nil
}

func validate(runs []Run) error {
	if len(runs) == 0 {
		return errors.New("there are no runs")
	}
	for _, run := range runs {
		if len(run.Points) == 0 {
			return fmt.Errorf("load %q has no sides", run.Load)
		}
		for _, p := range run.Points {
			if _, known := shapes[p.Side.Name]; !known {
				return fmt.Errorf("load %q: the plot has no shape for the side %q", run.Load, p.Side.Name)
			}
		}
	}
	return nil
}

type drawing struct{ bytes.Buffer }

func (d *drawing) addf(format string, args ...any) {
	fmt.Fprintf(&d.Buffer, format+"\n", args...)
}

func (d *drawing) text(x, y int, anchor, text string) {
	d.addf(`<text x="%d" y="%d" text-anchor="%s">%s</text>`, x, y, anchor, html.EscapeString(text))
}

func (d *drawing) marker(x, y int, side churn.Side) {
	colour := churn.Karpenter
	if side.IsDrover() {
		colour = churn.Drover
	}
	d.addf(`<path class="%s %s" d="M%d %d%s"/>`, colour, side.Settings, x, y, shapes[side.Name])
}

func (d *drawing) panel(run Run) {
	var evictions, bills []float64
	for _, p := range run.Points {
		evictions = append(evictions, float64(p.Evictions))
		bills = append(bills, p.Bill)
	}
	x := newAxis(0, slices.Max(evictions), 1)
	y := newAxis(slices.Min(bills), slices.Max(bills), 0.01)
	d.text((left+right)/2, top-16, "middle", "churn/"+run.Load)
	d.text((left+right)/2, bottom+2*lineHeight, "middle", "evictions")
	d.addf(`<text transform="translate(20 %d) rotate(-90)" text-anchor="middle">bill for %g minutes ($)</text>`, (top+bottom)/2, run.Minutes)
	d.grid(x, y)
	for i, p := range run.Points {
		d.marker(x.position(evictions[i], left, right), y.position(bills[i], bottom, top), p.Side)
	}
}

func (d *drawing) grid(evictions, bills axis) {
	for _, tick := range evictions.ticks() {
		x := evictions.position(tick, left, right)
		d.addf(`<path class="grid" d="M%d %dV%d"/>`, x, top, bottom)
		d.text(x, bottom+lineHeight, "middle", fmt.Sprintf("%.0f", tick))
	}
	for _, tick := range bills.ticks() {
		y := bills.position(tick, bottom, top)
		d.addf(`<path class="grid" d="M%d %dH%d"/>`, left, y, right)
		d.text(left-10, y+4, "end", fmt.Sprintf("%.2f", tick))
	}
}

func (d *drawing) legend(x int, runs []Run) {
	y := top + 4
	for _, settings := range []churn.Settings{churn.Defaults, churn.Thrifty} {
		sides := sidesWith(settings, runs)
		if len(sides) == 0 {
			continue
		}
		d.text(x+4, y, "start", string(settings))
		for _, side := range sides {
			y += lineHeight
			d.marker(x+12, y-4, side)
			d.text(x+26, y, "start", side.Name)
		}
		y += 2 * lineHeight
	}
}

func sidesWith(settings churn.Settings, runs []Run) []churn.Side {
	var sides []churn.Side
	for _, run := range runs {
		for _, p := range run.Points {
			if p.Side.Settings == settings && !slices.Contains(sides, p.Side) {
				sides = append(sides, p.Side)
			}
		}
	}
	return sides
}
