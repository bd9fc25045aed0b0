package day

import (
	"context"
	"fmt"

	"github.com/drover-sh/drover/internal/simulate"
)

// Scheduler places the pods of a day.
type Scheduler struct {
	Name        string
	simulatedAs string
}

// The schedulers with which a day is simulated.
var (
	DroverScheduler = Scheduler{Name: "drover-scheduler", simulatedAs: "drover"}
	KubeScheduler   = Scheduler{Name: "kube-scheduler", simulatedAs: "stock"}

	Schedulers = []Scheduler{DroverScheduler, KubeScheduler}
)

// Simulate runs the day of a seed.
func Simulate(ctx context.Context, seed uint64, shape Shape, scheduler Scheduler) (*simulate.Result, error) {
	return simulateWith(ctx, seed, shape, scheduler, simulate.Options{})
}

func simulateWith(ctx context.Context, seed uint64, shape Shape, scheduler Scheduler, options simulate.Options) (*simulate.Result, error) {
	scenario, err := Scenario(seed, shape, scheduler)
	if err != nil {
		return nil, fmt.Errorf("generating the day of seed %d: %w", seed, err)
	}
	result, err := simulate.RunWithOptions(ctx, scenario, options)
	if err != nil {
		return nil, fmt.Errorf("simulating the day %q of seed %d with %s: %w", shape.Name, seed, scheduler.Name, err)
	}
	return result, nil
}
