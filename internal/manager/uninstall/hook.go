// Package uninstall is the hook that runs before Drover is uninstalled. It refuses while machines, pods, WatchGroups or queues depend on Drover.
// Otherwise it stops Drover's components, and removes what would wait for them: marks, finalizers, back-offs, simulated Nodes and the
// configuration of its webhook. It also deletes the objects that they have derived. It never deletes or removes what a user has made, nor
// the labels that say which machine a Node is. Start reading at Hook.Run.
package uninstall

import (
	"context"
	"errors"
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/providers/karpenter"
)

// The names of the components' workloads and ServiceAccounts. They are also in labelName of their pods, and in managed fields.
const (
	managerName     = "drover-manager"
	autoscalerName  = "drover-autoscaler"
	coordinatorName = "drover-coordinator"
	schedulerName   = "drover-scheduler"
	jobName         = "drover-uninstall"

	labelName = "app.kubernetes.io/name"
)

// annotationForce overrides a refusal. It is set on the Job's ServiceAccount, which is deleted with the release, so that it has no effect
// on the next installation. It is no value of the chart, as Helm does not upgrade a release whose uninstall has begun.
const annotationForce = "drover.sh/force-uninstall"

// ErrRefused is wrapped by the error of a Hook that has changed nothing, because something depends on Drover.
var ErrRefused = errors.New("the uninstall is refused, and Drover keeps running")

// Scheme returns the types that the client of a Hook or a Remover needs.
func Scheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(errors.Join(clientgoscheme.AddToScheme(scheme), kueue.AddToScheme(scheme), lbv1alpha1.AddToScheme(scheme),
		fleetv1alpha1.AddToScheme(scheme)))
	return scheme
}

// Hook is the program of the Job in manifests/chart/workloads/uninstall.yaml.
type Hook struct {
	Remover
	// Kubeconfig is the file of Client; empty in a pod.
	Kubeconfig string
	// Job is the name of the Job in which the hook runs.
	Job string
	// GiveBack is true if the release takes NodePools over.
	GiveBack bool
	// DefaultScheduler is true if the release sends pods to drover-scheduler that do not name it.
	DefaultScheduler bool
}

// Run does nothing unless an uninstall has created the Job. It can be repeated.
func (h *Hook) Run(ctx context.Context) error {
	var job batchv1.Job
	if err := h.Client.Get(ctx, client.ObjectKey{Namespace: h.Namespace, Name: h.Job}, &job); err != nil {
		return fmt.Errorf("reading Job %s/%s: %w", h.Namespace, h.Job, err)
	}
	var account corev1.ServiceAccount
	if err := h.Client.Get(ctx, client.ObjectKey{Namespace: h.Namespace, Name: jobName}, &account); err != nil {
		return fmt.Errorf("reading ServiceAccount %s/%s: %w", h.Namespace, jobName, err)
	}
	if !createdByUninstall(&job, &account) {
		h.Log.Info("Nothing to do: neither Helm nor Argo CD has created this Job, so it is no part of an uninstall")
		return nil
	}
	if account.Annotations[annotationForce] != "true" {
		if err := h.check(ctx, &job); err != nil {
			return err
		}
	}
	return h.cleanUp(ctx)
}

// check returns an error unless nothing depends on Drover.
func (h *Hook) check(ctx context.Context, job *batchv1.Job) error {
	found, err := h.findDependents(ctx)
	if sentences := found.describe(); len(sentences) > 0 {
		err = errors.Join(refusal(sentences, h.Namespace), err)
	} else if err != nil {
		err = fmt.Errorf("cannot tell whether something depends on Drover: %w. %s", err, nextSteps(h.Namespace))
	}
	if err != nil {
		h.record(ctx, job, err.Error())
	}
	return err
}

// record writes a refusal into an event. Only Helm from 3.18 on prints the Job's log, and Argo CD deletes the log with the failed Job.
func (h *Hook) record(ctx context.Context, job *batchv1.Job, message string) {
	now := metav1.NewTime(h.Clock.Now())
	event := &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: job.Namespace, GenerateName: job.Name + "-"},
		InvolvedObject: corev1.ObjectReference{APIVersion: "batch/v1", Kind: "Job", Namespace: job.Namespace, Name: job.Name, UID: job.UID},
		Source:         corev1.EventSource{Component: jobName},
		Type:           corev1.EventTypeWarning, Reason: "UninstallRefused", Message: message,
		FirstTimestamp: now, LastTimestamp: now, Count: 1,
	}
	if err := h.Client.Create(ctx, event); err != nil {
		h.Log.Error(err, "Cannot write the event")
	}
}

// cleanUp goes on after an error, so that a user who then skips the hook loses only the step that has failed.
func (h *Hook) cleanUp(ctx context.Context) error {
	if h.KueueOnly {
		return h.Remover.Run(ctx)
	}
	giveBackErr := h.giveBack(ctx)
	marksErr := h.Remover.Run(ctx) // while the autoscaler runs, which terminates the drained nodes
	nodesErr := h.deleteSimulatedNodes(ctx)
	finalizersErr := h.removeFinalizers(ctx)
	webhookErr := h.deleteWebhookConfiguration(ctx)
	derivedErr := h.deleteDerived(ctx)
	return errors.Join(giveBackErr, marksErr, nodesErr, finalizersErr, webhookErr, derivedErr)
}

func (h *Hook) giveBack(ctx context.Context) error {
	if !h.GiveBack {
		return nil
	}
	autoscaler := serviceaccount.MakeUsername(h.Namespace, autoscalerName)
	if err := karpenter.Uninstall(ctx, h.Kubeconfig, h.Namespace, autoscaler, h.Log); err != nil {
		return fmt.Errorf("giving the NodePools back: %w", err)
	}
	return nil
}

// deleteSimulatedNodes first stops the autoscaler, which would replace them.
func (h *Hook) deleteSimulatedNodes(ctx context.Context) error {
	if _, err := h.stop(ctx, autoscalerName); err != nil {
		return err
	}
	var nodes corev1.NodeList
	if err := h.Client.List(ctx, &nodes); err != nil {
		return fmt.Errorf("listing nodes: %w", err)
	}
	return forEach(ctx, nodes.Items, func(ctx context.Context, node corev1.Node) error {
		if !isSimulated(&node) {
			return nil
		}
		if err := h.Client.Delete(ctx, &node); err != nil {
			return fmt.Errorf("deleting simulated node %s: %w", node.Name, err)
		}
		h.Log.Info("Deleted a simulated node", "node", node.Name)
		return nil
	})
}

// removeFinalizers lets Helm delete the release's WatchGroups, and users their own, when no coordinator runs. It first stops the coordinator,
// which would add the finalizers again.
func (h *Hook) removeFinalizers(ctx context.Context) error {
	if found, err := h.stop(ctx, coordinatorName); err != nil || !found {
		return err
	}
	var objects []runtime.Object
	for _, list := range []client.ObjectList{&lbv1alpha1.WatchGroupList{}, &lbv1alpha1.VirtualNodeSliceList{}} {
		if err := h.Client.List(ctx, list); ignoreAbsentKind(err) != nil {
			return fmt.Errorf("listing %T: %w", list, err)
		}
		items, err := meta.ExtractList(list)
		if err != nil {
			return err
		}
		objects = append(objects, items...)
	}
	return forEach(ctx, objects, func(ctx context.Context, o runtime.Object) error { return h.removeFinalizer(ctx, o.(client.Object)) })
}

func (h *Hook) removeFinalizer(ctx context.Context, o client.Object) error {
	// Members go on writing the status, so a lock would often fail. The chart's policy refuses a patch that drops another finalizer.
	change := client.MergeFrom(o.DeepCopyObject().(client.Object))
	if !controllerutil.RemoveFinalizer(o, lbv1alpha1.Finalizer) {
		return nil
	}
	if err := h.Client.Patch(ctx, o, change); err != nil {
		return fmt.Errorf("removing the finalizer of %T %s: %w", o, client.ObjectKeyFromObject(o), err)
	}
	return nil
}
