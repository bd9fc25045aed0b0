// Package workloads builds scenarios of the simulator from Deployments, Jobs and DaemonSets. The generated loads of the benchmarks share it.
// It runs nothing.
//
// Start reading at Builder.
package workloads

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/simulate"
)

// Builder collects the objects and events of one cluster. It leaves out events at or after Length.
type Builder struct {
	Cluster simulate.Cluster
	Length  time.Duration

	objects []any
	events  []simulate.Event
}

// DaemonSet adds one that tolerates all taints.
func (b *Builder) DaemonSet(name string, pods corev1.PodTemplateSpec) {
	pods.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	b.objects = append(b.objects, &appsv1.DaemonSet{
		TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "DaemonSet"}, ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: appsv1.DaemonSetSpec{Selector: selector(name), Template: pods},
	})
}

// Budget adds a PodDisruptionBudget of 25% for a Deployment.
func (b *Builder) Budget(name string) {
	b.objects = append(b.objects, &policyv1.PodDisruptionBudget{
		TypeMeta: metav1.TypeMeta{APIVersion: "policy/v1", Kind: "PodDisruptionBudget"}, ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: policyv1.PodDisruptionBudgetSpec{Selector: selector(name), MaxUnavailable: new(intstr.FromString("25%"))},
	})
}

// Deployment adds one that exists from the start. replicas has an entry for each period. A change comes offset after the start of its period.
func (b *Builder) Deployment(name string, pods corev1.PodTemplateSpec, replicas []int, period, offset time.Duration) {
	b.add(0, simulate.Event{Create: &simulate.Workload{Name: name, Replicas: replicas[0], Template: pods}})
	for i := 1; i < len(replicas); i++ {
		if replicas[i] != replicas[i-1] {
			b.add(time.Duration(i)*period+offset, simulate.Event{Scale: &simulate.Scale{Name: name, Replicas: replicas[i]}})
		}
	}
}

// Rollout adds a rolling update of a Deployment.
func (b *Builder) Rollout(name string, at time.Duration) {
	b.add(at, simulate.Event{Rollout: &simulate.Name{Name: name}})
}

// Job adds one whose pods must not be evicted, so that no autoscaler saves money by ending them.
func (b *Builder) Job(name string, pods corev1.PodTemplateSpec, replicas int, at, duration time.Duration) {
	job := &simulate.Workload{Name: name, Kind: "Job", Replicas: replicas, Duration: metav1.Duration{Duration: duration}, Template: pods}
	metav1.SetMetaDataAnnotation(&job.Template.ObjectMeta, eviction.AnnotationDoNotDisrupt, "true")
	b.add(at, simulate.Event{Create: job})
}

func (b *Builder) add(at time.Duration, e simulate.Event) {
	if at >= b.Length {
		return
	}
	e.At.Duration = at
	e.Cluster = b.Cluster.ID
	b.events = append(b.events, e)
}

// Scenario returns the cluster and its events in the order of time. The caller adds the offerings.
func (b *Builder) Scenario() (*simulate.Scenario, error) {
	cluster := b.Cluster
	for _, object := range b.objects {
		data, err := json.Marshal(object)
		if err != nil {
			return nil, fmt.Errorf("encoding a %T: %w", object, err)
		}
		cluster.Objects = append(cluster.Objects, data)
	}
	slices.SortStableFunc(b.events, func(x, y simulate.Event) int { return cmp.Compare(x.At.Duration, y.At.Duration) })
	return &simulate.Scenario{Until: metav1.Duration{Duration: b.Length}, Clusters: []simulate.Cluster{cluster}, Events: b.events}, nil
}
