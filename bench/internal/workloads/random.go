package workloads

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Random draws the sizes and times of workloads.
type Random struct{ *rand.Rand }

// NewRandom returns a Random whose values depend only on the seed.
func NewRandom(seed uint64) Random { return Random{Rand: rand.New(rand.NewPCG(seed, 0))} }

// OneOf returns one of the values.
func (r Random) OneOf(values ...int) int { return values[r.IntN(len(values))] }

// Between returns a time in whole seconds.
func (r Random) Between(from, to time.Duration) time.Duration {
	return (from + time.Duration(r.Float64()*float64(to-from))).Round(time.Second)
}

// Normal returns a value with a normal distribution.
func (r Random) Normal(mean, deviation float64) float64 { return mean + deviation*r.NormFloat64() }

// ServiceTemplate returns a template with 0.1 to 2 cores, and about 1 to 8 GiB for each core.
func (r Random) ServiceTemplate(name string) corev1.PodTemplateSpec {
	milliCores := r.OneOf(100, 250, 250, 500, 500, 1000, 1000, 2000)
	return Template(name, milliCores, milliCores*r.OneOf(1, 2, 2, 4, 4, 8))
}

// Wave is the load of a service that rises and falls once.
type Wave struct {
	// Periods is its length. A scale-down is delayed by ScaleDownPeriods.
	Periods, ScaleDownPeriods int
	// Low and Peak are numbers of replicas.
	Low, Peak float64
	// PeakAt is the time of the peak, as a fraction of the length.
	PeakAt float64
}

func (w Wave) load(period int) float64 {
	angle := 2 * math.Pi * (float64(period)/float64(w.Periods) - w.PeakAt)
	return w.Low + (w.Peak-w.Low)*(1+math.Cos(angle))/2
}

// Replicas adds noise to a wave, and returns the replicas in each period. Like a HorizontalPodAutoscaler, it ignores changes of less than 10%.
func (r Random) Replicas(w Wave) []int {
	wanted := make([]int, w.Periods)
	replicas := make([]int, w.Periods)
	noise := 0.0
	current := 1
	for i := range w.Periods {
		noise = r.Normal(0.9*noise, 0.04)
		load := w.load(i) * math.Exp(noise)
		wanted[i] = current
		if i == 0 || math.Abs(load/float64(current)-1) > 0.1 {
			wanted[i] = max(2, int(math.Ceil(load)))
		}
		recent := wanted[max(0, i-w.ScaleDownPeriods) : i+1]
		current = max(wanted[i], min(current, slices.Max(recent)))
		replicas[i] = current
	}
	return replicas
}
