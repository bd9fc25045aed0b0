// Package churn has the load and the measurements of the benchmark in which services scale and roll out, and Jobs come and go. The load is
// a scenario of the simulator, so that real clusters and the simulator get the same. The package has no clock, starts nothing, and does not
// know which autoscaler it measures.
//
// Start reading at Load.
package churn

import (
	"fmt"
	"math"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/services"
	"github.com/drover-sh/drover/bench/internal/workloads"
	"github.com/drover-sh/drover/internal/simulate"
)

const (
	// The numbers of Deployments that follow the load, that always have two or three replicas, and that have one.
	scalingServices = 24
	fixedServices   = 6
	singleServices  = 6
	longJobs        = 6
	// scalePeriod is that of a HorizontalPodAutoscaler. Its delay before a scale-down is shorter here, as the load changes faster.
	scalePeriod    = 15 * time.Second
	scaleDownDelay = time.Minute
	// podStart is the time until a bound pod is Ready, and podStop the time until a deleted one is gone.
	podStart = 5 * time.Second
	podStop  = 5 * time.Second

	clusterID = "churn"
)

// Load is a variant of the load. The variants differ only in the rules of their services.
type Load struct {
	Name string
	// rules are given to the services in turn.
	rules []services.Rule
}

// The variants of the load.
var (
	Plain     = Load{Name: "plain"}
	WithRules = Load{Name: "rules", rules: services.Rules}

	Loads = []Load{Plain, WithRules}
)

// Scenario returns a scenario with one cluster, whose load rises and falls once. A node is Ready nodeStart after its launch.
func (l Load) Scenario(seed uint64, length time.Duration, offerings []configv1alpha1.Offering, nodeStart time.Duration) (*simulate.Scenario, error) {
	cluster := simulate.Cluster{ID: clusterID, Scheduler: "drover",
		Pods: simulate.PodBehaviour{Start: metav1.Duration{Duration: podStart}, Stop: metav1.Duration{Duration: podStop}}}
	g := &generator{Builder: workloads.Builder{Cluster: cluster, Length: length}, random: workloads.NewRandom(seed), rules: l.rules}
	g.daemonSet()
	for i := range scalingServices {
		name := fmt.Sprint("scaling-", i)
		replicas := g.replicas()
		g.service(name, replicas)
		if i%2 == 0 {
			g.Budget(name)
		}
	}
	for i := range fixedServices {
		g.service(fmt.Sprint("fixed-", i), []int{2 + i%2})
	}
	for i := range singleServices {
		g.service(fmt.Sprint("single-", i), []int{1})
	}
	g.jobs()

	scenario, err := g.Scenario()
	if err != nil {
		return nil, err
	}
	scenario.Offerings = offerings
	scenario.Nodes = []simulate.NodeBehaviour{{Register: metav1.Duration{Duration: nodeStart}}}
	return scenario, nil
}

type generator struct {
	workloads.Builder
	random workloads.Random
	rules  []services.Rule
	// services is the number of Deployments so far.
	services int
}

func (g *generator) daemonSet() {
	pods := workloads.Template("logs", 100, 200)
	// Like the agents of real nodes. Without a priority, a pod that is late in a burst finds its node full, and may never run.
	pods.Spec.PriorityClassName = "system-node-critical"
	g.DaemonSet("logs", pods)
}

// service adds a Deployment with these replicas in each scalePeriod. Half of the Deployments are rolled out once.
func (g *generator) service(name string, replicas []int) {
	pods := g.random.ServiceTemplate(name)
	if len(g.rules) > 0 {
		g.rules[g.services%len(g.rules)].Constrain(&pods.Spec, name)
	}
	g.services++
	offset := g.random.Between(0, scalePeriod)
	g.Deployment(name, pods, replicas, scalePeriod, offset)
	if g.random.IntN(2) == 0 {
		g.Rollout(name, g.random.Between(g.Length/20, g.Length))
	}
}

// replicas returns those of a service in each scalePeriod.
func (g *generator) replicas() []int {
	peak := min(80, 3+math.Exp(g.random.Normal(2.6, 0.7)))
	return g.random.Replicas(workloads.Wave{
		Periods: int(g.Length/scalePeriod) + 1, ScaleDownPeriods: int(scaleDownDelay / scalePeriod),
		Low: 0.4 * peak, Peak: peak, PeakAt: g.random.Normal(0.45, 0.07),
	})
}

// jobs adds a short Job every 30 seconds on average, and a few that take a fifth to a half of the run.
func (g *generator) jobs() {
	job := func(name string, at, duration time.Duration, milliCores int) {
		replicas := 1 + g.random.IntN(4)
		pods := workloads.Template(name, milliCores, milliCores*g.random.OneOf(2, 4))
		g.Job(name, pods, replicas, at, duration)
	}
	for i, at := 0, time.Duration(0); at < g.Length; i++ {
		at += g.random.Between(time.Second, time.Minute)
		job(fmt.Sprint("short-", i), at, g.random.Between(20*time.Second, 90*time.Second), g.random.OneOf(500, 1000, 2000))
	}
	for i := range longJobs {
		job(fmt.Sprint("long-", i), g.random.Between(0, g.Length*2/3), g.random.Between(g.Length/5, g.Length/2), g.random.OneOf(2000, 4000))
	}
}
