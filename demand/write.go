package demand

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/tracing"
)

// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests,verbs=get;create;update
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create

// write creates or updates the pod's request. extra are requirements that result from other objects. After an error it has to be called again.
func (w *Writer) write(ctx context.Context, pod *corev1.Pod, extra []capacity.Requirement, answer *Answer) (result string, err error) {
	ctx, cancel := context.WithTimeout(ctx, w.opts.Timeout)
	defer cancel()

	profile := w.opts.Describe(pod)
	if len(extra) > 0 && len(profile.Joins) == 0 { // for Joins, each roll-up has the current domains
		profile = profile.WithRequirements(extra...)
	}
	if answer != nil {
		profile.Exclusions = answer.Exclusions
	}
	if node, held := w.hold(pod, profile); held {
		w.opts.Logger.V(4).Info("The pod fits on an upcoming node", "pod", klog.KObj(pod), "upcomingNode", node)
		return ResultHeld, nil
	}
	request := RequestFor(pod, profile)
	tracing.Annotate(ctx, &request.ObjectMeta)
	err = w.opts.Requests.Create(ctx, request)
	switch {
	case err == nil:
		w.opts.Logger.V(2).Info("Created a CapacityRequest", "pod", klog.KObj(pod), "capacityRequest", klog.KObj(request))
		w.opts.Written(request)
		return ResultCreated, nil
	case apierrors.IsAlreadyExists(err):
		return w.verify(ctx, pod, request, answer != nil)
	case exceedsQuota(err):
		// The API server checks the quota first, so the request may exist.
		result, verifyErr := w.verify(ctx, pod, request, answer != nil)
		if apierrors.IsNotFound(verifyErr) {
			return "", w.overQuota(ctx, pod, err)
		}
		return result, verifyErr
	}
	return w.failed(ctx, pod, "creating", request, err)
}

// hold calls Suppressor.Hold, and then Release if the pod was forgotten in between.
func (w *Writer) hold(pod *corev1.Pod, profile capacity.Profile) (node string, held bool) {
	if w.opts.Suppressor == nil {
		return "", false
	}
	node, held = w.opts.Suppressor.Hold(pod.UID, profile) // without the lock, as it can take long
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pods[pod.UID] == nil {
		w.opts.Suppressor.Release(pod.UID)
	}
	return node, held
}

// errOverQuota means that a ResourceQuota does not allow the request.
var errOverQuota = errors.New("the namespace's quota allows no further CapacityRequest")

// exceedsQuota reports whether a ResourceQuota does not allow the object. There is no error reason for that, only the message.
func exceedsQuota(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "exceeded quota")
}

// overQuota writes an event with the API server's message, and returns errOverQuota.
func (w *Writer) overQuota(ctx context.Context, pod *corev1.Pod, refusal error) error {
	now := w.opts.Clock.Now()
	w.mu.Lock()
	maps.DeleteFunc(w.quotaFullUntil, func(_ string, until time.Time) bool { return !now.Before(until) })
	w.quotaFullUntil[pod.Namespace] = now.Add(w.opts.BackoffMax)
	w.mu.Unlock()
	if err := w.warn(ctx, pod, ReasonOverQuota, refusal.Error()); err != nil {
		return err
	}
	return errOverQuota
}

// waitsForQuota reports whether the pod exceeded the quota before, and any pod of the namespace did within BackoffMax. This limits the writes
// if a namespace has thousands of pods above its quota.
func (w *Writer) waitsForQuota(pod *corev1.Pod) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.pods[pod.UID]
	return s != nil && s.warned.Has(ReasonOverQuota) && w.opts.Clock.Now().Before(w.quotaFullUntil[pod.Namespace])
}

// verify updates the existing request, if necessary. answered: this writer knows the exclusions.
func (w *Writer) verify(ctx context.Context, pod *corev1.Pod, want *fleetv1alpha1.CapacityRequest, answered bool) (string, error) {
	have, err := w.opts.Requests.Get(ctx, want.Namespace, want.Name)
	if err != nil {
		return w.failed(ctx, pod, "reading", want, err)
	}
	if uid := have.Labels[fleetv1alpha1.LabelPodUID]; uid != string(pod.UID) {
		w.opts.Logger.Error(nil, "The CapacityRequest with this pod's name belongs to another pod; not changing it",
			"capacityRequest", klog.KObj(have), "pod", klog.KObj(pod), "podUID", pod.UID,
			"label", fleetv1alpha1.LabelPodUID, "labelValue", uid)
		return ResultConflict, nil
	}
	next := have.DeepCopy()
	reviseSpec(&next.Spec, want.Spec)
	if answered {
		next.Spec.Exclusions = want.Spec.Exclusions
	}
	if have.DeletionTimestamp != nil || equality.Semantic.DeepEqual(have.Spec, next.Spec) {
		w.opts.Written(have)
		return ResultExisted, nil
	}
	if err := w.opts.Requests.Update(ctx, next); err != nil {
		return w.failed(ctx, pod, "updating", want, err)
	}
	w.opts.Written(next)
	return ResultUpdated, nil
}

// failed handles an error of a write. It returns an error only if the write has to be repeated.
func (w *Writer) failed(
	ctx context.Context, pod *corev1.Pod, verb string, request *fleetv1alpha1.CapacityRequest, err error,
) (string, error) {
	switch {
	case namespaceGone(err):
		return ResultGone, nil
	case apierrors.IsInvalid(err), apierrors.IsBadRequest(err), apierrors.IsRequestEntityTooLargeError(err):
		w.opts.Logger.Error(err, "The API server rejected the CapacityRequest", "capacityRequest", klog.KObj(request))
		w.warnOfRefusal(ctx, pod, ReasonRequestInvalid, request, err)
		return ResultInvalid, nil
	case apierrors.IsForbidden(err):
		w.warnOfRefusal(ctx, pod, reasonRequestForbidden, request, err)
	}
	return "", fmt.Errorf("%s CapacityRequest %s/%s: %w", verb, request.Namespace, request.Name, err)
}

func (w *Writer) warnOfRefusal(ctx context.Context, pod *corev1.Pod, reason string, request *fleetv1alpha1.CapacityRequest, refusal error) {
	note := fmt.Sprintf("the API server refuses CapacityRequest %s: %v", request.Name, refusal)
	if err := w.warn(ctx, pod, reason, note); err != nil {
		w.opts.Logger.Error(err, "Writing an event", "pod", klog.KObj(pod))
	}
}

// warn writes an event about the pod, once per reason. After an error it has to be called again.
func (w *Writer) warn(ctx context.Context, pod *corev1.Pod, reason, note string) error {
	w.mu.Lock()
	s := w.pods[pod.UID]
	needless := s == nil || s.warned.Has(reason) || s.warned.Len() >= maxWarnings
	w.mu.Unlock()
	if needless {
		return nil
	}
	if w.opts.Events != nil {
		if err := w.wait(ctx, false); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, w.opts.Timeout)
		defer cancel()
		err := w.opts.Events.Warn(ctx, pod, reason, note, w.opts.Clock.Now())
		switch {
		case err == nil, namespaceGone(err):
		case apierrors.IsInvalid(err), apierrors.IsForbidden(err):
			w.opts.Logger.Error(err, "The API server rejected the event", "pod", klog.KObj(pod), "reason", reason)
		default:
			return err
		}
	}
	unhelpable.WithLabelValues(w.opts.Source, reason).Inc()
	w.opts.Logger.V(2).Info("Warned about a pod", "pod", klog.KObj(pod), "reason", reason, "note", note)
	w.mu.Lock()
	defer w.mu.Unlock()
	s.warned.Insert(reason)
	return nil
}

// RequestFor returns the CapacityRequest of a pod with this profile. The pod owns it.
func RequestFor(pod *corev1.Pod, profile capacity.Profile) *fleetv1alpha1.CapacityRequest {
	return &fleetv1alpha1.CapacityRequest{
		TypeMeta: metav1.TypeMeta{APIVersion: fleetv1alpha1.GroupVersion.String(), Kind: "CapacityRequest"},
		ObjectMeta: metav1.ObjectMeta{
			Namespace: pod.Namespace,
			Name:      Name(pod.Name, pod.UID),
			Labels:    map[string]string{fleetv1alpha1.LabelPodUID: string(pod.UID)},
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID,
			}},
		},
		Spec: profile.RequestSpec(),
	}
}

// reviseSpec updates an existing spec. The scheduler plugin and the back-stop may have different permissions, for example for PodGroups or
// volumes. Therefore information from other objects is only added, never removed, so that they do not undo each other's changes.
func reviseSpec(spec *fleetv1alpha1.CapacityRequestSpec, want fleetv1alpha1.CapacityRequestSpec) {
	h := capacity.ProfileOfRequest(spec)
	w := capacity.ProfileOfRequest(&want)
	if !maps.Equal(h.Resources, w.Resources) { // a resize
		spec.Resources = want.Resources
		spec.Devices = want.Devices
	}
	spec.Devices = cmp.Or(want.Devices, spec.Devices)
	if len(w.Tolerations) > len(h.Tolerations) { // tolerations can only be added to a pod
		spec.Tolerations = want.Tolerations
	}
	// These depend on the pod's labels, which can change. A request of an older version lacks their sets.
	spec.TopologySpread = want.TopologySpread
	spec.AntiAffinity = want.AntiAffinity
	spec.Joins = want.Joins
	spec.Avoids = want.Avoids
	if placesMoved(h, w) {
		spec.Requirements = want.Requirements
		spec.Alternatives = want.Alternatives
	}
	switch {
	case spec.Group == nil:
		spec.Group = want.Group
	case want.Group != nil && spec.Group.Name == want.Group.Name:
		spec.Group.MinCount = cmp.Or(want.Group.MinCount, spec.Group.MinCount)
		spec.Group.TopologyKey = cmp.Or(spec.Group.TopologyKey, want.Group.TopologyKey)
	}
}

// placesMoved reports whether the requirements on labels have other values or more keys: a volume was bound in a zone, or the pods of its
// affinity run elsewhere. Fewer keys mean that this writer could not read an object, except for the keys of Joins that the request
// does not have yet: an earlier release has written their domains as requirements.
func placesMoved(have, want capacity.Profile) bool {
	known := keysOf(want)
	if len(have.Joins) == 0 {
		for _, t := range want.Joins {
			known.Insert(t.TopologyKey)
		}
	}
	return known.IsSuperset(keysOf(have)) && !reflect.DeepEqual(have.Sets(), want.Sets())
}

func keysOf(p capacity.Profile) sets.Set[string] {
	keys := sets.New[string]()
	for _, r := range slices.Concat(p.Sets()...) {
		keys.Insert(r.Key)
	}
	return keys
}

// namespaceGone reports whether the namespace was deleted or is terminating.
func namespaceGone(err error) bool {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return false
	}
	details := status.Status().Details
	return apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) ||
		(apierrors.IsNotFound(err) && details != nil && details.Kind == "namespaces")
}
