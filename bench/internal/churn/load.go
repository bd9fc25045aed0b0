// Package churn has the load and the measurements of the benchmark in which services scale and roll out, and Jobs come and go. The load is
// a scenario of the simulator, so that real clusters and the simulator get the same. The package has no clock, starts nothing, and does not
// know which autoscaler it measures.
//
// Start reading at Load.
package churn

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/simulate"
	"github.com/drover-sh/drover/bench/internal/services"
)

const (
	// The numbers of Deployments that follow the load, that always have two or three replicas, and that have one.
	scalingServices, fixedServices, singleServices = 24, 6, 6
	longJobs                                       = 6
	// scalePeriod is that of a HorizontalPodAutoscaler. Its delay before a scale-down is shorter here, as the load changes faster.
	scalePeriod, scaleDownDelay = 15 * time.Second, time.Minute
	// podStart is the time until a bound pod is Ready, and podStop the time until a deleted one is gone.
	podStart, podStop = 5 * time.Second, 5 * time.Second

	clusterID = "churn"
	// appLabel has the name of a pod's workload.
	appLabel = "app"
)

// Load is a variant of the load. The variants differ only in the rules of their services.
type Load struct {
	Name string
	// rules are given to the services in turn.
	rules []services.Rule
	// maxBillRatio is the most that Drover may pay, as a part of the lower bill of Karpenter.
	maxBillRatio float64
}

// The variants of the load.
var (
	Plain     = Load{Name: "plain", maxBillRatio: 0.97}
	WithRules = Load{Name: "rules", rules: services.Rules, maxBillRatio: 0.92}

	Loads = []Load{Plain, WithRules}
)

// Scenario returns a scenario with one cluster, whose load rises and falls once. A node is Ready nodeStart after its launch.
func (l Load) Scenario(seed uint64, length time.Duration, offerings []configv1alpha1.Offering, nodeStart time.Duration) (*simulate.Scenario, error) {
	g := &generator{random: rand.New(rand.NewPCG(seed, 0)), length: length, rules: l.rules}
	g.daemonSet()
	for i := range scalingServices {
		name := fmt.Sprint("scaling-", i)
		replicas := g.replicas()
		g.service(name, replicas)
		if i%2 == 0 {
			g.budget(name)
		}
	}
	for i := range fixedServices {
		g.service(fmt.Sprint("fixed-", i), []int{2 + i%2})
	}
	for i := range singleServices {
		g.service(fmt.Sprint("single-", i), []int{1})
	}
	g.jobs()
	slices.SortStableFunc(g.events, func(a, b simulate.Event) int { return cmp.Compare(a.At.Duration, b.At.Duration) })

	cluster := simulate.Cluster{ID: clusterID, Scheduler: "drover",
		Pods: simulate.PodBehaviour{Start: metav1.Duration{Duration: podStart}, Stop: metav1.Duration{Duration: podStop}}}
	for _, object := range g.objects {
		data, err := json.Marshal(object)
		if err != nil {
			return nil, fmt.Errorf("encoding a %T: %w", object, err)
		}
		cluster.Objects = append(cluster.Objects, data)
	}
	return &simulate.Scenario{
		Until: metav1.Duration{Duration: length}, Offerings: offerings, Clusters: []simulate.Cluster{cluster}, Events: g.events,
		Nodes: []simulate.NodeBehaviour{{Register: metav1.Duration{Duration: nodeStart}}},
	}, nil
}

type generator struct {
	random *rand.Rand
	length time.Duration
	rules  []services.Rule
	// services is the number of Deployments so far.
	services int
	objects  []any
	events   []simulate.Event
}

func (g *generator) add(at time.Duration, e simulate.Event) {
	if at < g.length {
		e.At.Duration, e.Cluster = at, clusterID
		g.events = append(g.events, e)
	}
}

func (g *generator) oneOf(values ...int) int { return values[g.random.IntN(len(values))] }

// between returns a random time in whole seconds.
func (g *generator) between(from, to time.Duration) time.Duration {
	return (from + time.Duration(g.random.Float64()*float64(to-from))).Round(time.Second)
}

func (g *generator) daemonSet() {
	pods := template("logs", 100, 200)
	// Like the agents of real nodes. Without a priority, a pod that is late in a burst finds its node full, and may never run.
	pods.Spec.PriorityClassName = "system-node-critical"
	pods.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	g.objects = append(g.objects, &appsv1.DaemonSet{
		TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "DaemonSet"}, ObjectMeta: metav1.ObjectMeta{Name: "logs"},
		Spec: appsv1.DaemonSetSpec{Selector: selector("logs"), Template: pods},
	})
}

func (g *generator) budget(name string) {
	g.objects = append(g.objects, &policyv1.PodDisruptionBudget{
		TypeMeta: metav1.TypeMeta{APIVersion: "policy/v1", Kind: "PodDisruptionBudget"}, ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: policyv1.PodDisruptionBudgetSpec{Selector: selector(name), MaxUnavailable: ptr.To(intstr.FromString("25%"))},
	})
}

// service adds a Deployment with these replicas in each scalePeriod. Half of the Deployments are rolled out once.
func (g *generator) service(name string, replicas []int) {
	milliCores := g.oneOf(100, 250, 250, 500, 500, 1000, 1000, 2000)
	pods := template(name, milliCores, milliCores*g.oneOf(1, 2, 2, 4, 4, 8))
	if len(g.rules) > 0 {
		g.rules[g.services%len(g.rules)].Constrain(&pods.Spec, name)
	}
	g.services++
	g.add(0, simulate.Event{Create: &simulate.Workload{Name: name, Replicas: replicas[0], Template: pods}})
	offset := g.between(0, scalePeriod)
	for i := 1; i < len(replicas); i++ {
		if replicas[i] != replicas[i-1] {
			g.add(time.Duration(i)*scalePeriod+offset, simulate.Event{Scale: &simulate.Scale{Name: name, Replicas: replicas[i]}})
		}
	}
	if g.random.IntN(2) == 0 {
		g.add(g.between(g.length/20, g.length), simulate.Event{Rollout: &simulate.Name{Name: name}})
	}
}

// replicas returns those of a service in each scalePeriod. Its load is a wave with noise, between 40% and 100% of its peak. Like a
// HorizontalPodAutoscaler, it ignores changes of less than 10%.
func (g *generator) replicas() []int {
	const window = int(scaleDownDelay / scalePeriod)
	peak, peakAt := min(80, 3+math.Exp(2.6+0.7*g.random.NormFloat64())), 0.45+0.07*g.random.NormFloat64()
	steps := int(g.length/scalePeriod) + 1
	wanted, replicas := make([]int, steps), make([]int, steps)
	noise, current := 0.0, 1
	for i := range steps {
		noise = 0.9*noise + 0.04*g.random.NormFloat64()
		load := peak * (0.7 + 0.3*math.Cos(2*math.Pi*(float64(i)/float64(steps)-peakAt))) * math.Exp(noise)
		if wanted[i] = current; i == 0 || math.Abs(load/float64(current)-1) > 0.1 {
			wanted[i] = max(2, int(math.Ceil(load)))
		}
		current = max(wanted[i], min(current, slices.Max(wanted[max(0, i-window):i+1])))
		replicas[i] = current
	}
	return replicas
}

// jobs adds a short Job every 30 seconds on average, and a few that take a fifth to a half of the run.
func (g *generator) jobs() {
	job := func(name string, at, duration time.Duration, milliCores int) {
		g.add(at, simulate.Event{Create: &simulate.Workload{Name: name, Kind: "Job", Replicas: 1 + g.random.IntN(4),
			Duration: metav1.Duration{Duration: duration}, Template: template(name, milliCores, milliCores*g.oneOf(2, 4))}})
	}
	for i, at := 0, time.Duration(0); at < g.length; i++ {
		at += g.between(time.Second, time.Minute)
		job(fmt.Sprint("short-", i), at, g.between(20*time.Second, 90*time.Second), g.oneOf(500, 1000, 2000))
	}
	for i := range longJobs {
		job(fmt.Sprint("long-", i), g.between(0, g.length*2/3), g.between(g.length/5, g.length/2), g.oneOf(2000, 4000))
	}
}

func selector(name string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{appLabel: name}}
}

func template(name string, milliCores, mib int) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: selector(name).MatchLabels},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "none", Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{
				corev1.ResourceCPU:    *resource.NewMilliQuantity(int64(milliCores), resource.DecimalSI),
				corev1.ResourceMemory: *resource.NewQuantity(int64(mib)<<20, resource.BinarySI),
			},
		}}}},
	}
}
