// Package day generates and simulates a working day, from 03:00 to 03:00. Services follow a daily wave and are rolled out in office hours,
// beside CronJobs and CI Jobs. The load is made up, not fitted to a trace. The package starts no cluster.
//
// Start reading at Scenario.
package day

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/bench/internal/services"
	"github.com/drover-sh/drover/bench/internal/workloads"
	"github.com/drover-sh/drover/internal/simulate"
)

const (
	length = 24 * time.Hour
	// Times of day.
	start        = 3 * time.Hour
	officeOpens  = 9 * time.Hour
	officeCloses = 18 * time.Hour

	// The numbers of Deployments that follow the load, and that always have two or three replicas. The others have one.
	scalingServices, fixedServices = 30, 20
	ciJobs                         = 80
	scalePeriod                    = 5 * time.Minute
)

// serviceKind is a rule, with the highest peak of replicas for it. Rules that need many nodes have a lower one.
type serviceKind struct {
	rule    services.Rule
	maxPeak float64
}

// peakByHost is maxPeak for the rules that need a node for each pod.
const peakByHost = 10

// serviceKinds has an entry for each of the 60 services.
var serviceKinds = slices.Concat(
	slices.Repeat([]serviceKind{{rule: services.NoRule, maxPeak: 50}}, 21),
	slices.Repeat([]serviceKind{{rule: services.SoftAntiAffinity, maxPeak: 50}}, 15),
	slices.Repeat([]serviceKind{{rule: services.SoftSpread, maxPeak: 50}}, 9),
	slices.Repeat([]serviceKind{{rule: services.ZoneSpread, maxPeak: 50}}, 6),
	slices.Repeat([]serviceKind{{rule: services.AntiAffinity, maxPeak: peakByHost}}, 6),
	slices.Repeat([]serviceKind{{rule: services.ZoneAndHostSpread, maxPeak: peakByHost}}, 3),
)

var cronJobs = []struct {
	period, duration time.Duration
	pods, milliCores int
}{
	{period: 15 * time.Minute, duration: time.Minute, pods: 1, milliCores: 250},
	{period: time.Hour, duration: 5 * time.Minute, pods: 1, milliCores: 1000},
	{period: time.Hour, duration: 3 * time.Minute, pods: 2, milliCores: 2000},
	{period: 6 * time.Hour, duration: 30 * time.Minute, pods: 4, milliCores: 2000},
}

// Scenario returns a day with the default policy. Its load depends only on the seed and the shape.
func Scenario(seed uint64, shape Shape, scheduler Scheduler) (*simulate.Scenario, error) {
	cluster := simulate.Cluster{ID: "day", Scheduler: scheduler.simulatedAs, Pods: simulate.PodBehaviour{Start: seconds(15), Stop: seconds(15)}}
	cluster.StaticNodes = shape.staticNodes()
	g := &generator{shape: shape, Builder: workloads.Builder{Cluster: cluster, Length: length}, random: workloads.NewRandom(seed)}
	g.DaemonSet("network", workloads.Template("network", 125, 128))
	g.DaemonSet("logs", workloads.Template("logs", 100, 256))
	g.DaemonSet("metrics", workloads.Template("metrics", 75, 216))
	for i, kind := range g.random.Perm(len(serviceKinds)) {
		if shape.keeps(i) {
			g.service(i, serviceKinds[kind])
		}
	}
	g.cronJobs()
	g.ciJobs()

	scenario, err := g.Scenario()
	if err != nil {
		return nil, err
	}
	scenario.Seed = seed
	scenario.Offerings = offerings()
	scenario.Nodes = []simulate.NodeBehaviour{{Launch: seconds(5), Register: seconds(55)}}
	// Only Parse sets the defaults and validates.
	file, err := json.Marshal(scenario)
	if err != nil {
		return nil, fmt.Errorf("encoding the scenario: %w", err)
	}
	return simulate.Parse(file)
}

func seconds(n int) metav1.Duration { return metav1.Duration{Duration: time.Duration(n) * time.Second} }

type generator struct {
	workloads.Builder
	random workloads.Random
	shape  Shape
}

func (g *generator) service(i int, kind serviceKind) {
	name := fmt.Sprint("service-", i)
	pods := g.random.ServiceTemplate(name)
	kind.rule.Constrain(&pods.Spec, name)
	replicas := g.replicas(i, kind)
	if g.shape.tinyPods {
		makeTiny(&pods.Spec, replicas, kind)
	}
	offset := g.multipleOf(15*time.Second, scalePeriod)
	g.Deployment(name, pods, replicas, scalePeriod, offset)
	for range g.random.OneOf(0, 0, 1, 2, 3, 4) {
		g.Rollout(name, g.officeTime())
	}
	if replicas[0] > 1 && i%2 == 1 {
		g.Budget(name)
	}
}

// replicas returns those of a service in each scalePeriod.
func (g *generator) replicas(i int, kind serviceKind) []int {
	if i >= scalingServices+fixedServices {
		return []int{1}
	}
	if i >= scalingServices {
		return []int{g.random.OneOf(2, 3)}
	}
	peak := min(kind.maxPeak, 3+math.Exp(g.random.Normal(2.1, 0.7)))
	peakHour := g.random.Normal(14.5, 1.5)
	replicas := g.random.Replicas(workloads.Wave{
		Periods: int(length / scalePeriod), ScaleDownPeriods: 1,
		Low: 0.3 * peak, Peak: peak, PeakAt: (peakHour - start.Hours()) / length.Hours(),
	})
	// A scale-up in the last period could leave pods pending at the end.
	return replicas[:len(replicas)-1]
}

func (g *generator) cronJobs() {
	const step = 5 * time.Minute
	for i, job := range cronJobs {
		if g.shape.oneIn > 1 && job.milliCores > 1000 {
			continue // a small cluster has only the small ones
		}
		name := fmt.Sprint("cron-", i)
		pods := workloads.Template(name, job.milliCores, 4*job.milliCores)
		first := step + g.multipleOf(step, job.period-step)
		for at := first; at < length; at += job.period {
			g.Job(fmt.Sprintf("%s-%.0f", name, at.Minutes()), pods, job.pods, at, job.duration)
		}
	}
}

func (g *generator) ciJobs() {
	for i := range ciJobs / g.shape.oneIn {
		milliCores := g.random.OneOf(1000, 2000, 2000, 4000)
		pods := workloads.Template("ci", milliCores, 2*milliCores)
		replicas := g.random.OneOf(1, 1, 2, 4)
		duration := time.Duration(math.Exp(g.random.Normal(6.1, 0.7))) * time.Second
		g.Job(fmt.Sprint("ci-", i), pods, replicas, g.officeTime(), min(duration, time.Hour))
	}
}

func (g *generator) officeTime() time.Duration {
	return g.random.Between(officeOpens, officeCloses) - start
}

// multipleOf returns a random multiple of step that is less than limit.
func (g *generator) multipleOf(step, limit time.Duration) time.Duration {
	return step * time.Duration(g.random.IntN(int(limit/step)))
}
