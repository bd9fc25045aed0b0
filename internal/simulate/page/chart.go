package page

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// size is the width and the height of a chart's coordinates. The browser stretches them, but not the labels, which are HTML.
const size = 1000

type chart struct {
	Title, Note string
	Shapes      []shape
	X, Y        []tick
}

// shape is a path of SVG. Class is its style, and Name its entry in the legend, if it has one.
type shape struct {
	Class, Name, Path string
}

// tick is a label of an axis, at a percentage of the axis.
type tick struct {
	Percent float64
	Label   string
}

// charts returns the charts of a run.
func (h *History) charts() []chart {
	each := "each " + short(h.step)
	cost := h.levels("Cost per hour", 0.01, "cost", func(in interval) level { return in.cost }, func(in interval) level { return in.bound })
	nodes := h.levels("Nodes", 1, "nodes", func(in interval) level { return in.nodes }, nil)

	waiting := h.series(func(in interval) float64 { return in.waiting.high })
	waits := h.newPlot(1, waiting)
	evictions := h.series(func(in interval) float64 { return float64(in.evictions) })
	ofJobs := h.series(func(in interval) float64 { return float64(in.jobEvictions) })
	evicted := h.newPlot(1, evictions)
	return []chart{cost, nodes,
		waits.chart("Pods waiting for a node", "the most in "+each, shape{Class: "bars waiting", Name: "", Path: waits.bars(waiting)}),
		evicted.chart("Evictions", "in "+each,
			shape{Class: "bars evictions", Name: "", Path: evicted.bars(evictions)}, shape{
				Class: "bars jobs",
				Name:  "of Jobs, by Drover's choice",
				Path:  evicted.bars(ofJobs),
			}),
	}
}

// levels returns a chart with the mean and the range of a value, and the mean of its lower bound, if it has one.
func (h *History) levels(title string, unit float64, name string, value, bound func(interval) level) chart {
	high := h.series(func(in interval) float64 { return value(in).high })
	var bounds []float64
	if bound != nil {
		bounds = h.series(func(in interval) float64 { return bound(in).mean })
	}
	p := h.newPlot(unit, high, bounds)
	shapes := []shape{
		{Class: "band", Name: "lowest to highest", Path: p.band(h.series(func(in interval) float64 { return value(in).low }), high)},
		{Class: "line", Name: name, Path: p.line(h.series(func(in interval) float64 { return value(in).mean }))},
	}
	if bound != nil {
		shapes = append(shapes, shape{Class: "line bound", Name: "lowest possible", Path: p.line(bounds)})
	}
	return p.chart(title, "the mean of each "+short(h.step), shapes...)
}

// plot converts the values of intervals to coordinates.
type plot struct {
	length, step time.Duration
	// The vertical axis has rows of the height row, from 0.
	rows int
	row  float64
}

// newPlot returns a plot that has room for all values. Its rows are at least one unit high, which is a power of ten.
func (h *History) newPlot(unit float64, series ...[]float64) plot {
	const maxRows = 5
	highest := unit
	for _, values := range series {
		for _, v := range values {
			highest = max(highest, v)
		}
	}
	for ; ; unit *= 10 {
		for _, row := range []float64{unit, 2 * unit, 5 * unit} {
			if highest <= maxRows*row {
				return plot{length: h.length, step: h.step, rows: int(math.Ceil(highest / row)), row: row}
			}
		}
	}
}

func (p plot) chart(title, note string, shapes ...shape) chart {
	const maxColumns = 7
	c := chart{Title: title, Note: note, Shapes: shapes}
	for i := range p.rows + 1 {
		c.Y = append(c.Y, tick{Percent: round(100 * float64(i) / float64(p.rows)), Label: amount(float64(i) * p.row)})
	}
	for at, column := time.Duration(0), roundTime(p.length, maxColumns); at <= p.length && p.length > 0; at += column {
		c.X = append(c.X, tick{Percent: round(100 * float64(at) / float64(p.length)), Label: short(at)})
	}
	return c
}

// x returns the left edge of an interval.
func (p plot) x(interval int) float64 {
	return round(size * float64(min(p.length, time.Duration(interval)*p.step)) / float64(p.length))
}

func (p plot) y(value float64) float64 { return round(size - size*value/(float64(p.rows)*p.row)) }

// line returns a path of steps.
func (p plot) line(values []float64) string {
	var path strings.Builder
	p.runs(values, func(from, to int) {
		if from == 0 {
			fmt.Fprintf(&path, "M0 %gH%g", p.y(values[0]), p.x(to))
		} else {
			fmt.Fprintf(&path, "V%gH%g", p.y(values[from]), p.x(to))
		}
	})
	return path.String()
}

// band returns the outline of the area between two lines.
func (p plot) band(low, high []float64) string {
	back := ""
	p.runs(low, func(from, _ int) { back = fmt.Sprintf("V%gH%g", p.y(low[from]), p.x(from)) + back })
	return p.line(high) + back
}

// bars returns a rectangle for each value above 0.
func (p plot) bars(values []float64) string {
	var path strings.Builder
	p.runs(values, func(from, to int) {
		if values[from] > 0 {
			fmt.Fprintf(&path, "M%g %dV%gH%gV%[2]dZ", p.x(from), size, p.y(values[from]), p.x(to))
		}
	})
	return path.String()
}

// runs calls do for each run of intervals with equal values. to is the first interval after the run.
func (plot) runs(values []float64, do func(from, to int)) {
	for from, to := 0, 1; to <= len(values); to++ {
		if to == len(values) || values[to] != values[from] {
			do(from, to)
			from = to
		}
	}
}

func round(v float64) float64 { return math.Round(v*10) / 10 }

// amount writes a round number in few characters.
func amount(v float64) string {
	suffix := ""
	if v >= 1e6 {
		v /= 1e6
		suffix = "M"
	} else if v >= 1e4 {
		v /= 1e3
		suffix = "k"
	}
	return strconv.FormatFloat(v, 'g', 6, 64) + suffix
}

// short writes a time like 1d12h or 90ms: with days, and without the units that are 0.
func short(d time.Duration) string {
	if d == 0 {
		return "0"
	}
	text := ""
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{length: day, name: "d"}, {length: time.Hour, name: "h"}, {length: time.Minute, name: "m"}} {
		if d >= unit.length {
			text = fmt.Sprintf("%s%d%s", text, d/unit.length, unit.name)
			d = d % unit.length
		}
	}
	if d > 0 {
		text += d.String()
	}
	return text
}
