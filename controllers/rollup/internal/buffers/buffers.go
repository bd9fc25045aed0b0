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
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"

	autoscalingv1beta1 "github.com/drover-sh/drover/api/autoscaling/v1beta1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/controllers/rollup/internal/connection"
	"github.com/drover-sh/drover/controllers/rollup/internal/control"
	"github.com/drover-sh/drover/controllers/rollup/internal/sending"
	poddemand "github.com/drover-sh/drover/demand"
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
)

// buffers adds the CapacityBuffers to the roll-up as headroom, and writes their status.
type buffers struct {
	optionalController
	client client.Client
	live   client.Reader // for workloads, which are not cached
	demand *sending.Demand
	state  func() *connection.State
	known  map[types.NamespacedName]*buffer
}

// buffer is a resolved CapacityBuffer.
type buffer struct {
	need     string // the id of its need; empty if err is set
	template *corev1.PodTemplate
	replicas int32
	// quota is the name of the ResourceQuota that limits the replicas, if any.
	quota string
	err   error
}

// Setup adds the controllers.
func Setup(env control.Env, feed *connection.Feed, demand *sending.Demand) error {
	if err := setupQuotas(env, demand); err != nil || env.Config.Demand == capacity.DemandRequestsOnly {
		return err // buffers are not supported in this mode, as bound pods do not count
	}
	b := &buffers{optionalController: optionalController{keys: control.NewKeys("capacitybuffer")}, client: env.GetClient(), live: env.GetAPIReader(),
		demand: demand, state: feed.Current}
	demand.Await(b.synced.Load)
	feed.OnChange(func(c connection.Change) {
		if !maps.Equal(c.Verdicts, c.Before.Verdicts) {
			b.keys.Enqueue(verdictKey)
		}
	})
	return b.add(env, env.Clock, &autoscalingv1beta1.CapacityBuffer{}, func(with *builder.Builder) *builder.Builder {
		all := control.OnEvents(func(client.Object) { b.keys.Enqueue(control.PassKey) })
		return with.Watches(&autoscalingv1beta1.CapacityBuffer{}, all).Watches(&corev1.PodTemplate{}, all)
	}, b)
}

// Reconcile implements reconcile.Reconciler.
func (b *buffers) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var list autoscalingv1beta1.CapacityBufferList
	err := b.client.List(ctx, &list)
	if err != nil {
		return ctrl.Result{}, fmt.Errorf("reading CapacityBuffers: %w", err)
	}
	if req.Name == control.PassKey {
		err = b.count(ctx, list.Items)
		b.synced.Store(true)
	}
	again := len(list.Items) > 0 && req.Name == control.PassKey
	for i := range list.Items {
		cb := &list.Items[i]
		if known := b.known[client.ObjectKeyFromObject(cb)]; known != nil && b.leads.Load() {
			err = errors.Join(err, b.writeStatus(ctx, cb, known))
		}
	}
	if err != nil || !again {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: workloadPeriod}, nil
}

// count updates the headroom of the roll-up. A buffer whose template cannot be read at the moment keeps its headroom.
func (b *buffers) count(ctx context.Context, list []autoscalingv1beta1.CapacityBuffer) error {
	quotas, err := remainingQuotas(ctx, b.client)
	if err != nil {
		return err
	}
	last := b.known
	b.known = map[types.NamespacedName]*buffer{}
	profiles := map[types.NamespacedName]capacity.Profile{}
	slices.SortFunc(list, func(a, b autoscalingv1beta1.CapacityBuffer) int { // a fixed order, so that the same buffers get the remaining quota each time
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	for i := range list {
		cb, key := &list[i], client.ObjectKeyFromObject(&list[i])
		if cmp.Or(ptr.Deref(cb.Spec.ProvisioningStrategy, ""), autoscalingv1beta1.ActiveCapacity) != autoscalingv1beta1.ActiveCapacity {
			continue // for another controller
		}
		template, scaled, readErr := b.templateOf(ctx, cb)
		if invalid := (*capacity.FieldError)(nil); readErr != nil && !errors.As(readErr, &invalid) {
			err = errors.Join(err, readErr)
			if last[key] != nil {
				b.known[key] = last[key]
				continue
			}
		}
		known := &buffer{template: template, err: readErr}
		b.known[key] = known
		if readErr != nil {
			continue
		}
		if len(template.Template.Spec.ResourceClaims) > 0 {
			known.err = errors.New("the pod template has resourceClaims, which are not supported here: request an extended resource instead")
			continue
		}
		profile := capacity.ProfileOfPod(poddemand.PodOf(cb.Namespace, &template.Template, poddemand.Devices{}))
		if known.replicas, known.err = replicasOf(&cb.Spec, scaled, profile.Resources); known.err != nil {
			continue
		}
		known.replicas, known.quota = withinQuotas(quotas[cb.Namespace], profile.Resources, known.replicas)
		profiles[key] = profile
	}
	b.demand.Use(func(rollup *capacity.Rollup) {
		for key := range last {
			if known := b.known[key]; known == nil || known.err != nil {
				rollup.DeleteHeadroom(key)
			}
		}
		for i := range list {
			key := client.ObjectKeyFromObject(&list[i])
			if profile, valid := profiles[key]; valid {
				known := b.known[key]
				known.need, known.err = rollup.UpsertHeadroom(key, profile, known.replicas)
			}
		}
	})
	return err
}

// templateOf returns the template of the buffer's pods, and the number of replicas of the workload that it refers to. If the buffer is invalid,
// the error is a *capacity.FieldError.
func (b *buffers) templateOf(ctx context.Context, cb *autoscalingv1beta1.CapacityBuffer) (t *corev1.PodTemplate, scaled *int32, err error) {
	t = &corev1.PodTemplate{}
	read := func(reader client.Reader, field, name string, object client.Object) error {
		err := reader.Get(ctx, client.ObjectKey{Namespace: cb.Namespace, Name: name}, object)
		if apierrors.IsNotFound(err) {
			return &capacity.FieldError{Field: field, Problem: fmt.Sprintf("%q: there is no such object in the namespace", name)}
		}
		if err != nil {
			return fmt.Errorf("reading %T %s/%s: %w", object, cb.Namespace, name, err)
		}
		return nil
	}
	ref := cb.Spec.ScalableRef
	if ref == nil {
		if cb.Spec.PodTemplateRef == nil {
			return nil, nil, &capacity.FieldError{Field: "podTemplateRef", Problem: "must be set, or scalableRef"}
		}
		return t, nil, read(b.client, "podTemplateRef.name", cb.Spec.PodTemplateRef.Name, t)
	}
	const field = "scalableRef.name"
	switch ref.APIGroup + "/" + ref.Kind {
	case "apps/Deployment":
		var o appsv1.Deployment
		err = read(b.live, field, ref.Name, &o)
		t.Template, scaled = o.Spec.Template, o.Spec.Replicas
	case "apps/ReplicaSet":
		var o appsv1.ReplicaSet
		err = read(b.live, field, ref.Name, &o)
		t.Template, scaled = o.Spec.Template, o.Spec.Replicas
	case "apps/StatefulSet":
		var o appsv1.StatefulSet
		err = read(b.live, field, ref.Name, &o)
		t.Template, scaled = o.Spec.Template, o.Spec.Replicas
	default:
		err = &capacity.FieldError{Field: "scalableRef.kind",
			Problem: fmt.Sprintf("%q of group %q: must be Deployment, ReplicaSet or StatefulSet of group \"apps\"", ref.Kind, ref.APIGroup)}
	}
	return t, scaled, err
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
	limits, limited := capacity.ResourcesOf(spec.Limits), false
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
		return 0, &capacity.FieldError{Field: "limits", Problem: "the pods request none of these resources"}
	case replicas < 0:
		return 0, &capacity.FieldError{Field: "replicas", Problem: "must be set, or limits, or percentage with scalableRef"}
	}
	return int32(min(replicas, math.MaxInt32)), nil
}

func (b *buffers) writeStatus(ctx context.Context, cb *autoscalingv1beta1.CapacityBuffer, known *buffer) error {
	before, status := cb.DeepCopy(), &cb.Status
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
	if apiequality.Semantic.DeepEqual(before.Status, cb.Status) {
		return nil
	}
	if err := b.client.Status().Patch(ctx, cb, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("writing the status of CapacityBuffer %s/%s: %w", cb.Namespace, cb.Name, err)
	}
	return nil
}
