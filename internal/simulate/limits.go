package simulate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/drover-sh/drover/internal/base/decoding"
)

// The limits of a scenario, for all of its clusters together. docs/scenarios.md#limits states them.
const (
	maxUntil       = 31 * 24 * time.Hour
	maxClusters    = 1000
	maxEvents      = 1_000_000
	maxStaticNodes = 20_000
	// maxDevices is for one node. It is the limit that offerings have for their field devices.
	maxDevices = 8192
	// maxPods is the limit at any time. It is what Kubernetes supports in one cluster.
	maxPods = 150_000
	// maxCreatedPods is the limit for the whole run. It also counts the pods of rollouts, and those of DaemonSets on static nodes.
	maxCreatedPods = 1_000_000
	// minPolicyDuration limits the number of steps: the autoscaler may act each time that a duration of its policy has passed.
	minPolicyDuration = time.Second
)

// checkLength is quick, so it comes before all other checks.
func (s *Scenario) checkLength() *field.Error {
	if len(s.Clusters) > maxClusters {
		return field.TooMany(field.NewPath("clusters"), len(s.Clusters), maxClusters)
	}
	if len(s.Events) > maxEvents {
		return field.TooMany(field.NewPath("events"), len(s.Events), maxEvents)
	}
	return nil
}

// checkPolicy limits the durations of a policy with defaults. Zero starts no timer, where the policy allows it. passDebounce has no limit,
// because it only delays a plan that is due anyway.
func (s *Scenario) checkPolicy() (errs field.ErrorList) {
	p := &s.Policy
	durations := map[string]*metav1.Duration{
		"collapseHold":             p.CollapseHold,
		"consolidationDelay":       p.ConsolidationDelay,
		"failedRetention":          p.FailedRetention,
		"keptBackoff":              p.KeptBackoff,
		"launchBackoffBase":        p.LaunchBackoffBase,
		"launchBackoffMax":         p.LaunchBackoffMax,
		"registrationDeadline":     p.RegistrationDeadline,
		"replacement.expireAfter":  p.Replacement.ExpireAfter,
		"replacement.unreadyAfter": p.Replacement.UnreadyAfter,
		"settleTime":               p.SettleTime,
		"silentAfter":              p.SilentAfter,
		"surveyPeriod":             p.SurveyPeriod,
	}
	for _, name := range slices.Sorted(maps.Keys(durations)) {
		if d := durations[name].Duration; d > 0 && d < minPolicyDuration {
			errs = append(errs, field.Invalid(field.NewPath("policy", name), d.String(), "is below the simulation's limit of "+minPolicyDuration.String()))
		}
	}
	return errs
}

// checkDevices limits the amounts of the resources of DeviceClasses, because each unit becomes a device.
func (s *Scenario) checkDevices(resources []corev1.ResourceName) (errs field.ErrorList) {
	check := func(node *field.Path, name corev1.ResourceName, amount resource.Quantity) {
		if amount.CmpInt64(maxDevices) > 0 {
			errs = append(errs, field.Invalid(node.Child("allocatable").Key(string(name)), amount.String(),
				fmt.Sprintf("a node has more than the limit of %d devices", maxDevices)))
		}
	}
	for _, name := range resources {
		for i := range s.Offerings {
			amount, _ := decoding.ParseQuantity(s.Offerings[i].Allocatable[string(name)]) // zero if the offering lacks the resource
			check(field.NewPath("offerings").Index(i), name, amount)
		}
		for i := range s.Clusters {
			for j, nodes := range s.Clusters[i].StaticNodes {
				check(field.NewPath("clusters").Index(i).Child("staticNodes").Index(j), name, nodes.Allocatable[name])
			}
		}
	}
	return errs
}

// totals counts the nodes and pods of a valid scenario, in the order of its events.
type totals struct {
	staticNodes, pods, createdPods int
	// replicas has the pods of each workload.
	replicas map[*Workload]int
	byName   map[[2]string]*Workload
	// jobs are sorted by the earliest time at which they can finish. They count until then.
	jobs []jobEnd
}

type jobEnd struct {
	at  time.Duration
	job *Workload
}

// checkTotals returns an error for the first field with which a valid scenario exceeds a limit.
func (s *Scenario) checkTotals() *field.Error {
	t := &totals{replicas: map[*Workload]int{}, byName: map[[2]string]*Workload{}}
	for i := range s.Clusters {
		if err := t.addCluster(field.NewPath("clusters").Index(i), &s.Clusters[i]); err != nil {
			return err
		}
	}
	for _, i := range s.order() {
		if err := t.addEvent(field.NewPath("events").Index(i), &s.Events[i]); err != nil {
			return err
		}
	}
	return nil
}

func (t *totals) addCluster(path *field.Path, c *Cluster) *field.Error {
	daemonSets := 0
	for _, raw := range c.Objects {
		if typeOf(raw).Kind == "DaemonSet" {
			daemonSets++
		}
	}
	for i, nodes := range c.StaticNodes {
		t.staticNodes += nodes.Count
		t.createdPods += nodes.Count * daemonSets
		if err := t.check(path.Child("staticNodes").Index(i).Child("count"), nodes.Count); err != nil {
			return err
		}
	}
	for i := range c.Headroom {
		room := &c.Headroom[i]
		t.scale(room, room.Replicas)
		if err := t.check(path.Child("headroom").Index(i).Child("replicas"), room.Replicas); err != nil {
			return err
		}
	}
	return nil
}

func (t *totals) addEvent(path *field.Path, e *Event) *field.Error {
	for len(t.jobs) > 0 && t.jobs[0].at <= e.At.Duration {
		t.scale(t.jobs[0].job, 0)
		t.jobs = t.jobs[1:]
	}
	named := func(name string) *Workload { return t.byName[[2]string{e.Cluster, name}] }
	switch {
	case e.Create != nil:
		t.byName[[2]string{e.Cluster, e.Create.Name}] = e.Create
		t.scale(e.Create, e.Create.Replicas)
		if e.Create.Kind == kindJob {
			t.addJob(jobEnd{at: e.At.Duration + min(e.Create.Duration.Duration, maxUntil), job: e.Create})
		}
		return t.check(path.Child("create", "replicas"), e.Create.Replicas)
	case e.Scale != nil:
		t.scale(named(e.Scale.Name), e.Scale.Replicas)
		return t.check(path.Child("scale", "replicas"), e.Scale.Replicas)
	case e.Rollout != nil:
		t.createdPods += t.replicas[named(e.Rollout.Name)]
		return t.check(path.Child("rollout", "name"), e.Rollout.Name)
	case e.Delete != nil:
		t.scale(named(e.Delete.Name), 0)
	}
	return nil
}

func (t *totals) addJob(end jobEnd) {
	i, _ := slices.BinarySearchFunc(t.jobs, end, func(a, b jobEnd) int { return cmp.Compare(a.at, b.at) })
	t.jobs = slices.Insert(t.jobs, i, end)
}

func (t *totals) scale(w *Workload, replicas int) {
	added := replicas - t.replicas[w]
	t.replicas[w] = replicas
	t.pods += added
	t.createdPods += max(added, 0)
}

// check blames a field if a total is above its limit.
func (t *totals) check(path *field.Path, value any) *field.Error {
	switch {
	case t.staticNodes > maxStaticNodes:
		return field.Invalid(path, value, fmt.Sprintf("the scenario has more than the limit of %d unmanaged nodes", maxStaticNodes))
	case t.pods > maxPods:
		return field.Invalid(path, value, fmt.Sprintf("the scenario has more than the limit of %d pods at a time", maxPods))
	case t.createdPods > maxCreatedPods:
		return field.Invalid(path, value, fmt.Sprintf("the scenario creates more than the limit of %d pods in all", maxCreatedPods))
	default:
		return nil
	}
}
