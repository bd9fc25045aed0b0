// Package buffers adds the CapacityBuffers and CapacityQuotas of Cluster Autoscaler's API to the cluster's demand, and writes their status.
// It never keeps the manager from running without them. Start reading at buffers, then quotas.
package buffers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/optionalapi/apiwait"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	poddemand "github.com/drover-sh/drover/internal/demand"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/manager/publisher"
	"github.com/drover-sh/drover/internal/plan"
)

// +kubebuilder:rbac:groups=autoscaling.x-k8s.io,resources=capacitybuffers,verbs=list;watch
// +kubebuilder:rbac:groups=autoscaling.x-k8s.io,resources=capacitybuffers/status,verbs=patch
// +kubebuilder:rbac:groups="",resources=podtemplates,verbs=list;watch
// +kubebuilder:rbac:groups=apps,resources=deployments;replicasets;statefulsets,verbs=get

const (
	// verdictKey is for a pass that only updates the status with the autoscaler's verdicts.
	verdictKey = "verdicts"
	// workloadPeriod is how often the workloads that buffers refer to are read, and the ResourceQuotas.
	workloadPeriod = 30 * time.Second
	// crdPeriod is how often the manager looks for the CRD while it is not installed, or cannot be listed.
	crdPeriod = time.Minute
	// listPatience is how long a manager that starts waits for the buffers. Without them, a roll-up could cause the removal of machines.
	listPatience = 30 * time.Second
	// listRetry is the pause after a list that has failed.
	listRetry = 2 * time.Second
)

// buffers adds the CapacityBuffers to the roll-up as headroom, and writes their status.
type buffers struct {
	optional
	state func() *fleetclient.State
	known map[types.NamespacedName]*buffer
}

// buffer is a resolved CapacityBuffer.
type buffer struct {
	need     string // the id of its need; empty if err is set
	template *corev1.PodTemplate
	pod      *corev1.Pod
	replicas int32
	// quota is the name of the ResourceQuota that limits the replicas, if any.
	quota string
	err   error
}

// Setup adds the controllers.
func Setup(env operator.Env, feed *fleetclient.Feed, demand *publisher.Demand) error {
	b := &buffers{optional: optional{Env: env, demand: demand, kind: "CapacityBuffer"}, state: feed.Current}
	feed.OnChange(func(c fleetclient.Change) {
		if !maps.Equal(c.Verdicts, c.Before.Verdicts) {
			b.keys.Enqueue(verdictKey)
		}
	})
	return errors.Join(setupQuotas(env, demand), b.prepare(), b.startWhenListable())
}

// startWhenListable arranges for the controller to start when its kind can be listed.
func (b *buffers) startWhenListable() error {
	firstFailure := sync.OnceValue(b.Clock.Now)
	waiter := apiwait.Waiter{
		Kinds:     []schema.GroupVersionKind{b.object().GroupVersionKind()},
		OnFailure: func(err error) time.Duration { return b.handleListError(err, firstFailure) },
		Clock:     b.Clock,
	}
	pass := operator.OnEvents(func(client.Object) { b.keys.Enqueue(operator.PassKey) })
	return waiter.SetUpWhenListable(b.Manager, func(mgr ctrl.Manager) error {
		return b.controller(mgr).Watches(b.object(), pass).Watches(&corev1.PodTemplate{}, pass).Complete(b)
	})
}

// handleListError returns the pause before the buffers are listed again. It lets the roll-up go ahead without them if the kind is not served,
// or if listing it has been failing for listPatience.
func (b *buffers) handleListError(err error, firstFailure func() time.Time) time.Duration {
	if !meta.IsNoMatchError(err) {
		if b.Clock.Since(firstFailure()) < listPatience {
			return listRetry
		}
		b.GetLogger().Error(err, "The demand is sent without the CapacityBuffers, until they can be listed")
	}
	b.settled.Store(true)
	return crdPeriod
}

// Reconcile implements reconcile.Reconciler.
func (b *buffers) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var objects unstructured.UnstructuredList
	objects.SetGroupVersionKind(autoscalingv1beta1.GroupVersion.WithKind(b.kind + "List"))
	err := b.GetCache().List(ctx, &objects)
	if err != nil {
		return ctrl.Result{}, fmt.Errorf("reading CapacityBuffers: %w", err)
	}
	list, invalid := decodeList[autoscalingv1beta1.CapacityBuffer](&objects, []string{"spec", "limits"})
	if req.Name == operator.PassKey {
		err = b.count(ctx, list, invalid)
		b.settled.Store(true)
	}
	for i := range list {
		if known := b.known[client.ObjectKeyFromObject(&list[i])]; known != nil {
			err = errors.Join(err, b.writeStatus(ctx, &list[i], known))
		}
	}
	if err != nil || len(list) == 0 || req.Name != operator.PassKey {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: workloadPeriod}, nil
}

// count updates the headroom of the roll-up. A buffer whose template cannot be read at the moment keeps its headroom.
func (b *buffers) count(ctx context.Context, list []autoscalingv1beta1.CapacityBuffer, undecoded map[types.UID]error) error {
	quotas, err := remainingQuotas(ctx, b.GetClient())
	if err != nil {
		return err
	}
	last := b.known
	b.known = map[types.NamespacedName]*buffer{}
	for i := range list {
		cb := &list[i]
		key := client.ObjectKeyFromObject(&list[i])
		if cmp.Or(ptr.Deref(cb.Spec.ProvisioningStrategy, ""), autoscalingv1beta1.ActiveCapacity) != autoscalingv1beta1.ActiveCapacity {
			continue // for another controller
		}
		template, scaled, readErr := b.templateOf(ctx, cb)
		known := &buffer{template: template, err: cmp.Or(undecoded[cb.UID], readErr)}
		if _, invalid := errors.AsType[*podneeds.FieldError](readErr); readErr != nil && !invalid {
			err = errors.Join(err, readErr)
			known = cmp.Or(last[key], known)
		} else if known.err == nil {
			known.err = known.resolve(cb, scaled, quotas[cb.Namespace])
		}
		b.known[key] = known
	}
	b.demand.Use(func(rollup *podneeds.Rollup) {
		for key := range last {
			if known := b.known[key]; known == nil || known.err != nil {
				rollup.DeleteHeadroom(key)
			}
		}
		for i := range list {
			key := client.ObjectKeyFromObject(&list[i])
			if known := b.known[key]; known != nil && known.err == nil {
				known.need, known.err = rollup.UpsertHeadroom(key, known.pod, known.replicas)
			}
		}
	})
	return err
}

// resolve sets the pod and the replicas from the template, and subtracts the replicas from the quotas.
func (b *buffer) resolve(cb *autoscalingv1beta1.CapacityBuffer, scaled *int32, quotas []remainingQuota) error {
	if len(b.template.Template.Spec.ResourceClaims) > 0 {
		return errors.New("the pod template has resourceClaims, which are not supported here: request an extended resource instead")
	}
	b.pod = poddemand.PodOf(cb.Namespace, &b.template.Template, poddemand.Devices{})
	resources := podneeds.RequestsOf(&b.pod.Spec)
	wanted, err := replicasOf(&cb.Spec, scaled, resources)
	b.replicas, b.quota = withinQuotas(quotas, resources, wanted)
	return err
}

// templateOf returns the template of the buffer's pods, and the number of replicas of the workload that it refers to. If the buffer is invalid,
// the error is a *podneeds.FieldError.
func (b *buffers) templateOf(ctx context.Context, cb *autoscalingv1beta1.CapacityBuffer) (t *corev1.PodTemplate, scaled *int32, err error) {
	t = &corev1.PodTemplate{}
	read := func(reader client.Reader, field, name string, object client.Object) error {
		err := reader.Get(ctx, client.ObjectKey{Namespace: cb.Namespace, Name: name}, object)
		if apierrors.IsNotFound(err) {
			return &podneeds.FieldError{Field: field, Problem: fmt.Sprintf("%q: there is no such object in the namespace", name)}
		}
		if err != nil {
			return fmt.Errorf("reading %s %q of CapacityBuffer %s/%s: %w", field, name, cb.Namespace, cb.Name, err)
		}
		return nil
	}
	ref := cb.Spec.ScalableRef
	if ref == nil {
		if cb.Spec.PodTemplateRef == nil {
			return nil, nil, &podneeds.FieldError{Field: "podTemplateRef", Problem: "must be set, or scalableRef"}
		}
		return t, nil, read(b.GetClient(), "podTemplateRef.name", cb.Spec.PodTemplateRef.Name, t)
	}
	if ref.APIGroup != "apps" || !slices.Contains([]string{"Deployment", "ReplicaSet", "StatefulSet"}, ref.Kind) {
		return nil, nil, &podneeds.FieldError{Field: "scalableRef.kind",
			Problem: fmt.Sprintf("%q of group %q: must be Deployment, ReplicaSet or StatefulSet of group \"apps\"", ref.Kind, ref.APIGroup)}
	}
	workload := &unstructured.Unstructured{}
	workload.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind(ref.Kind))
	var common appsv1.ReplicaSet // all three kinds have its template and replicas
	if err = read(b.GetAPIReader(), "scalableRef.name", ref.Name, workload); err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(workload.Object, &common)
	}
	return &corev1.PodTemplate{Template: common.Spec.Template}, common.Spec.Replicas, err
}

// replicasOf returns the number of pods in a buffer.
func replicasOf(spec *autoscalingv1beta1.CapacityBufferSpec, scaled *int32, requests capacity.Resources) (int32, error) {
	replicas := int64(-1)
	if spec.Replicas != nil {
		replicas = int64(max(*spec.Replicas, 0))
	}
	if spec.Percentage != nil && scaled != nil {
		replicas = max(replicas, (int64(max(*spec.Percentage, 0))*int64(max(*scaled, 0))+99)/100)
	}
	limits := capacity.ResourcesOf(spec.Limits)
	limited := false
	for name := range spec.Limits {
		if request := requests[name]; request > 0 {
			if fit := limits[name] / request; replicas < 0 || fit < replicas {
				replicas = fit
			}
			limited = true
		}
	}
	switch {
	case len(spec.Limits) > 0 && !limited:
		return 0, &podneeds.FieldError{Field: "limits", Problem: "the pods request none of these resources"}
	case replicas < 0:
		return 0, &podneeds.FieldError{Field: "replicas", Problem: "must be set, or limits, or percentage with scalableRef"}
	}
	return int32(min(replicas, math.MaxInt32)), nil
}

func (b *buffers) writeStatus(ctx context.Context, cb *autoscalingv1beta1.CapacityBuffer, known *buffer) error {
	before := cb.DeepCopy()
	status := &cb.Status
	set := func(kind string, is bool, reason, message string) {
		c := metav1.Condition{Type: kind, Status: metav1.ConditionFalse, Reason: reason, Message: message,
			ObservedGeneration: cb.Generation}
		if is {
			c.Status = metav1.ConditionTrue
		}
		meta.SetStatusCondition(&status.Conditions, c)
	}
	*status = autoscalingv1beta1.CapacityBufferStatus{Conditions: status.Conditions, ProvisioningStrategy: ptr.To(autoscalingv1beta1.ActiveCapacity)}
	if known.err != nil {
		set(autoscalingv1beta1.ConditionReadyForProvisioning, false, "Invalid", specProblem(known.err))
		set(autoscalingv1beta1.ConditionProvisioning, false, "NotReadyForProvisioning", "")
	} else {
		status.Replicas = &known.replicas
		if known.template.Name != "" {
			status.PodTemplateRef = &autoscalingv1beta1.LocalObjectRef{Name: known.template.Name}
			status.PodTemplateGeneration = &known.template.Generation
		}
		set(autoscalingv1beta1.ConditionReadyForProvisioning, true, "Resolved", "")
		limit := ""
		if known.quota != "" {
			limit = fmt.Sprintf("ResourceQuota %s allows no more replicas", known.quota)
		}
		set(autoscalingv1beta1.ConditionLimitedByQuotas, known.quota != "", "ResourceQuotasAllocated", limit)
		state := b.state()
		if known.replicas == 0 {
			set(autoscalingv1beta1.ConditionProvisioning, false, "BufferIsEmpty", "The buffer has no replicas")
		} else if state != nil && state.Verdicts[known.need].State != "" {
			v := state.Verdicts[known.need]
			set(autoscalingv1beta1.ConditionProvisioning, v.State != plan.VerdictShort, string(v.State), v.Reason)
		}
	}
	return b.patchStatus(ctx, before, cb)
}
