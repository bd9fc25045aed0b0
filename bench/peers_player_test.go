package bench

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/simulate"
)

// player does to a real cluster what a scenario does to a simulated one.
type player struct {
	client    kubernetes.Interface
	scheduler string
	cluster   simulate.Cluster
}

// createObjects creates the objects that the cluster has from the start.
func (p player) createObjects(ctx context.Context) error {
	for i, data := range p.cluster.Objects {
		object, _, err := scheme.Codecs.UniversalDeserializer().Decode(data, nil, nil)
		switch o := object.(type) {
		case nil:
		case *appsv1.DaemonSet:
			o.Spec.Template.Spec.SchedulerName = p.scheduler
			_, err = p.client.AppsV1().DaemonSets(namespace).Create(ctx, o, metav1.CreateOptions{})
		case *policyv1.PodDisruptionBudget:
			_, err = p.client.PolicyV1().PodDisruptionBudgets(namespace).Create(ctx, o, metav1.CreateOptions{})
		default:
			err = fmt.Errorf("a %T is not supported", o)
		}
		if err != nil {
			return fmt.Errorf("creating objects[%d]: %w", i, err)
		}
	}
	return nil
}

func (p player) play(ctx context.Context, e *simulate.Event) error {
	switch {
	case e.Create != nil:
		return p.create(ctx, e.Create)
	case e.Scale != nil:
		return p.patch(ctx, e.Scale.Name, fmt.Sprintf(`{"spec":{"replicas":%d}}`, e.Scale.Replicas))
	case e.Rollout != nil:
		return p.patch(ctx, e.Rollout.Name, fmt.Sprintf(`{"spec":{"template":{"metadata":{"annotations":{"rolled-out-at":"%s"}}}}}`, e.At.Duration))
	}
	return errors.New("only create, scale and rollout are supported")
}

func (p player) patch(ctx context.Context, deployment, patch string) error {
	_, err := p.client.AppsV1().Deployments(namespace).Patch(ctx, deployment, types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	return err
}

func (p player) create(ctx context.Context, w *simulate.Workload) (err error) {
	meta := metav1.ObjectMeta{Name: w.Name}
	replicas := ptr.To(int32(w.Replicas))
	template := *w.Template.DeepCopy()
	template.Spec.SchedulerName = p.scheduler
	metav1.SetMetaDataAnnotation(&template.ObjectMeta, controlplane.StartForAnnotation, p.cluster.Pods.Start.Duration.String())
	metav1.SetMetaDataAnnotation(&template.ObjectMeta, controlplane.StopForAnnotation, p.cluster.Pods.Stop.Duration.String())
	if w.Kind != "Job" {
		_, err = p.client.AppsV1().Deployments(namespace).Create(ctx, &appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{
			Replicas: replicas, Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template,
		}}, metav1.CreateOptions{})
		return err
	}
	template.Annotations[controlplane.RunForAnnotation] = w.Duration.Duration.String()
	template.Spec.RestartPolicy = corev1.RestartPolicyNever
	// A Job that gave up after evictions would lower the bill of the side that evicted it.
	const retries = 1000
	_, err = p.client.BatchV1().Jobs(namespace).Create(ctx, &batchv1.Job{ObjectMeta: meta, Spec: batchv1.JobSpec{
		Parallelism: replicas, Completions: replicas, BackoffLimit: ptr.To[int32](retries), Template: template,
	}}, metav1.CreateOptions{})
	return err
}
