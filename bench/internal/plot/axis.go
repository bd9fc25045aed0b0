package plot

import "math"

// maxSteps limits the ticks of an axis, so that their labels do not collide.
const maxSteps = 6

// axis has ticks at the multiples of step, from first*step to last*step.
type axis struct {
	step        float64
	first, last int
}

// newAxis returns an axis that includes low and high. Its step is minStep times 1, 2, 5, 10, 20 and so on.
func newAxis(low, high, minStep float64) axis {
	for unit := minStep; ; unit *= 10 {
		for _, step := range []float64{unit, 2 * unit, 5 * unit} {
			first := int(math.Floor(low / step))
			last := int(math.Floor(high/step)) + 1
			if last-first <= maxSteps {
				return axis{step: step, first: first, last: last}
			}
		}
	}
}

func (a axis) ticks() []float64 {
	var ticks []float64
	for i := a.first; i <= a.last; i++ {
		ticks = append(ticks, float64(i)*a.step)
	}
	return ticks
}

// position returns the pixel of a value, if the axis runs between two pixels.
func (a axis) position(value float64, from, to int) int {
	fraction := (value/a.step - float64(a.first)) / float64(a.last-a.first)
	return from + int(math.Round(fraction*float64(to-from)))
}
