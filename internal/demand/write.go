package demand

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/tracing"
)

// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests,verbs=get;create;update
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create

// maxWarnings is the maximum number of events that one pod gets.
const maxWarnings = 8

// errOverQuota means that a ResourceQuota does not allow the request.
var errOverQuota = errors.New("the namespace's quota allows no further CapacityRequest")

// writeRequest creates or updates the pod's request, and returns one of the Result constants. If it returns an error, the caller has to retry.
//
// affinityRequirements restrict the new node to the topology domains that satisfy the pod's affinity. The answer argument is nil if it is
// unknown which new nodes the scheduler's filters reject.
func (w *Writer) writeRequest(
	ctx context.Context, pod *corev1.Pod, affinityRequirements []capacity.Requirement, answer *Answer,
) (result string, err error) {
	ctx, cancel := context.WithTimeout(ctx, w.opts.Timeout)
	defer cancel()

	profile := w.opts.Describe(pod)
	// If profile.Joins describes the pod affinity, affinityRequirements are not needed: each roll-up reports where the selected pods run.
	if len(affinityRequirements) > 0 && len(profile.Joins) == 0 {
		profile = profile.WithRequirements(affinityRequirements...)
	}
	knowsExclusions := answer != nil
	if knowsExclusions {
		profile.Exclusions = answer.Exclusions
	}
	request := RequestFor(pod, profile)
	w.opts.Amend(pod, request)
	tracing.Annotate(ctx, &request.ObjectMeta)
	return w.createOrUpdate(ctx, pod, request, knowsExclusions)
}

// createOrUpdate creates the request. If the request already exists, it calls updateIfNeeded.
func (w *Writer) createOrUpdate(
	ctx context.Context, pod *corev1.Pod, request *fleetv1alpha1.CapacityRequest, knowsExclusions bool,
) (result string, err error) {
	createErr := w.opts.Requests.Create(ctx, request)
	switch {
	case createErr == nil:
		w.opts.Logger.V(2).Info("Created a CapacityRequest", "pod", klog.KObj(pod), "capacityRequest", klog.KObj(request))
		w.opts.Written(request)
		return ResultCreated, nil
	case apierrors.IsAlreadyExists(createErr):
		return w.updateIfNeeded(ctx, pod, request, knowsExclusions)
	case isQuotaExceeded(createErr):
		// The API server checks the quota before it checks the name, so the request may already exist.
		result, err = w.updateIfNeeded(ctx, pod, request, knowsExclusions)
		if apierrors.IsNotFound(err) {
			return "", w.handleQuotaExceeded(ctx, pod, createErr)
		}
		return result, err
	default:
		return w.handleAPIError(ctx, pod, "creating", request, createErr)
	}
}

// updateIfNeeded merges the desired spec into the existing request, and writes the result if the spec has changed. The request keeps its
// exclusions unless knowsExclusions is true.
func (w *Writer) updateIfNeeded(
	ctx context.Context, pod *corev1.Pod, desired *fleetv1alpha1.CapacityRequest, knowsExclusions bool,
) (result string, err error) {
	existing, err := w.opts.Requests.Get(ctx, desired.Namespace, desired.Name)
	if err != nil {
		return w.handleAPIError(ctx, pod, "reading", desired, err)
	}
	if uid := existing.Labels[fleetv1alpha1.LabelPodUID]; uid != string(pod.UID) {
		w.opts.Logger.Error(nil, "The CapacityRequest with this pod's name belongs to another pod; not changing it",
			"capacityRequest", klog.KObj(existing), "pod", klog.KObj(pod), "podUID", pod.UID,
			"label", fleetv1alpha1.LabelPodUID, "labelValue", uid)
		return ResultConflict, nil
	}
	updated := existing.DeepCopy()
	mergeSpec(&updated.Spec, desired.Spec)
	if knowsExclusions {
		updated.Spec.Exclusions = desired.Spec.Exclusions
	}
	if existing.DeletionTimestamp != nil || equality.Semantic.DeepEqual(existing.Spec, updated.Spec) {
		w.opts.Written(existing)
		return ResultExisted, nil
	}
	if err := w.opts.Requests.Update(ctx, updated); err != nil {
		return w.handleAPIError(ctx, pod, "updating", desired, err)
	}
	w.opts.Written(updated)
	return ResultUpdated, nil
}

// handleAPIError handles a failed call to the API server. It returns an error if the call should be retried, and a Result constant otherwise.
// The verb argument, such as "creating", is used in the error message.
func (w *Writer) handleAPIError(
	ctx context.Context, pod *corev1.Pod, verb string, request *fleetv1alpha1.CapacityRequest, err error,
) (string, error) {
	note := fmt.Sprintf("the API server refuses CapacityRequest %s: %v", request.Name, err)
	switch {
	case isNamespaceGone(err):
		return ResultGone, nil
	case apierrors.IsInvalid(err), apierrors.IsBadRequest(err), apierrors.IsRequestEntityTooLargeError(err):
		w.opts.Logger.Error(err, "The API server rejected the CapacityRequest", "capacityRequest", klog.KObj(request))
		w.warnOrLog(ctx, pod, ReasonRequestInvalid, note)
		return ResultInvalid, nil
	case apierrors.IsForbidden(err):
		w.warnOrLog(ctx, pod, reasonRequestForbidden, note)
	}
	return "", fmt.Errorf("%s CapacityRequest %s/%s: %w", verb, request.Namespace, request.Name, err)
}

// handleQuotaExceeded records that the quota of the pod's namespace is full, and writes an event with the API server's message. It returns
// errOverQuota, or the error from writing the event.
func (w *Writer) handleQuotaExceeded(ctx context.Context, pod *corev1.Pod, quotaErr error) error {
	now := w.opts.Clock.Now()
	hasExpired := func(_ string, until time.Time) bool { return !now.Before(until) }
	w.mu.Lock()
	maps.DeleteFunc(w.quotaFullUntil, hasExpired)
	w.quotaFullUntil[pod.Namespace] = now.Add(w.opts.BackoffMax)
	w.mu.Unlock()
	if err := w.warnOnce(ctx, pod, ReasonOverQuota, quotaErr.Error()); err != nil {
		return err
	}
	return errOverQuota
}

// isWaitingForQuota reports whether the Writer should requeue the pod without trying to write its request. That is the case if the
// ResourceQuota has rejected this request before, and has rejected any request in the namespace within the last BackoffMax. This saves
// many writes when thousands of requests in a namespace exceed the quota.
func (w *Writer) isWaitingForQuota(pod *corev1.Pod) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	state := w.pods[pod.UID]
	exceededBefore := state != nil && state.warnedReasons.Has(ReasonOverQuota)
	return exceededBefore && w.opts.Clock.Now().Before(w.quotaFullUntil[pod.Namespace])
}

// warnOrLog writes a warning event like warnOnce does, but logs any error instead of returning it.
func (w *Writer) warnOrLog(ctx context.Context, pod *corev1.Pod, reason, note string) {
	if err := w.warnOnce(ctx, pod, reason, note); err != nil {
		w.opts.Logger.Error(err, "Writing an event", "pod", klog.KObj(pod))
	}
}

// warnOnce writes a warning event about the pod, unless the pod already has an event with this reason. If it returns an error, the caller
// can retry. Each warning says why the pod cannot expect a node.
func (w *Writer) warnOnce(ctx context.Context, pod *corev1.Pod, reason, note string) error {
	w.opts.Hindered(pod)
	w.mu.Lock()
	state := w.pods[pod.UID]
	needsWarning := state != nil && state.needsWarning(reason)
	w.mu.Unlock()
	if !needsWarning {
		return nil
	}
	if err := w.writeEvent(ctx, pod, reason, note); err != nil {
		return err
	}
	unhelpablePodsTotal.WithLabelValues(w.opts.Source, reason).Inc()
	w.opts.Logger.V(2).Info("Warned about a pod", "pod", klog.KObj(pod), "reason", reason, "note", note)
	w.mu.Lock()
	defer w.mu.Unlock()
	state.warnedReasons.Insert(reason)
	return nil
}

// needsWarning reports whether to write an event with this reason. A pod gets one event per reason, and at most maxWarnings in total.
func (s *podState) needsWarning(reason string) bool {
	return !s.warnedReasons.Has(reason) && s.warnedReasons.Len() < maxWarnings
}

// writeEvent waits for the rate limit and writes an event, if Options.Events is set. It returns an error only if a retry could succeed.
func (w *Writer) writeEvent(ctx context.Context, pod *corev1.Pod, reason, note string) error {
	if w.opts.Events == nil {
		return nil
	}
	if err := w.waitForRateLimit(ctx, false); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, w.opts.Timeout)
	defer cancel()
	err := w.opts.Events.Warn(ctx, pod, reason, note, w.opts.Clock.Now())
	switch {
	case err == nil, isNamespaceGone(err):
		return nil
	case apierrors.IsInvalid(err), apierrors.IsForbidden(err):
		w.opts.Logger.Error(err, "The API server rejected the event", "pod", klog.KObj(pod), "reason", reason)
		return nil
	default:
		return err
	}
}

// isQuotaExceeded reports whether a ResourceQuota has rejected the object. It checks the message, because the API has no status reason for this.
func isQuotaExceeded(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "exceeded quota")
}

// isNamespaceGone reports whether the error says that the namespace is terminating or was deleted.
func isNamespaceGone(err error) bool {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return false
	}
	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return true
	}
	details := status.Status().Details
	isAboutNamespace := details != nil && details.Kind == "namespaces"
	return isAboutNamespace && apierrors.IsNotFound(err)
}
