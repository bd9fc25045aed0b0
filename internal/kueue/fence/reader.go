package fence

import (
	"context"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// +kubebuilder:rbac:groups=admissionregistration.k8s.io,resources=mutatingadmissionpolicies,resourceNames=drover-karpenter-fence,verbs=get

const (
	policyName = "drover-karpenter-fence"
	// allNamespaces is a variable that the policy has only with scheduler.defaultFor. Its expression is "true" or "false".
	allNamespaces = "allNamespaces"
	// labelScheduler selects the namespaces for scheduler.defaultFor, and lets a pod opt out.
	labelScheduler = "drover.sh/scheduler"

	// period is how long an answer of the API server is used.
	period = 10 * time.Second
	// timeout limits a read, as a pass waits for it.
	timeout = 2 * time.Second
)

// Reader reads the fence.
type Reader struct {
	// Live reads the policy. A cache would fail in clusters before Kubernetes 1.36, which lack the kind.
	Live client.Reader
	// Cache reads namespaces, and only with scheduler.defaultFor. The role drover-manager allows that.
	Cache client.Reader
	// Namespace is Drover's own.
	Namespace string

	// policy is nil if there is none.
	policy  *admissionregistrationv1.MutatingAdmissionPolicy
	expires time.Time
}

// Read returns the fence of the cluster. After an error, the last answer stays in use. A nil Reader finds no fence.
func (r *Reader) Read(ctx context.Context, now time.Time) Fence {
	if r == nil {
		return Fence{}
	}
	if !now.Before(r.expires) {
		r.expires = now.Add(period)
		r.readPolicy(ctx)
	}
	if r.policy == nil {
		return Fence{}
	}
	variables := r.policy.Spec.Variables
	i := slices.IndexFunc(variables, func(v admissionregistrationv1.Variable) bool { return v.Name == allNamespaces })
	if i < 0 {
		return Fence{Installed: true}
	}
	all := variables[i].Expression == "true"
	return Fence{Installed: true, SetsScheduler: func(namespace string) bool { return r.selects(ctx, namespace, all) }}
}

func (r *Reader) readPolicy(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	policy := &admissionregistrationv1.MutatingAdmissionPolicy{}
	switch err := r.Live.Get(ctx, client.ObjectKey{Name: policyName}, policy); {
	case err == nil:
		r.policy = policy
	case apierrors.IsNotFound(err), apimeta.IsNoMatchError(err):
		r.policy = nil
	default:
		ctrl.LoggerFrom(ctx).Error(err, "Cannot read the admission policy for Karpenter", "policy", policyName, "assumedInstalled", r.policy != nil)
	}
}

// selects reports whether scheduler.defaultFor applies to a namespace. One that cannot be read counts as having no label.
func (r *Reader) selects(ctx context.Context, name string, all bool) bool {
	if name == r.Namespace {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var namespace corev1.Namespace
	if err := r.Cache.Get(ctx, client.ObjectKey{Name: name}, &namespace); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Cannot read the labels of a namespace", "namespace", name)
	}
	if all {
		return !optsOut(namespace.Labels)
	}
	return strings.EqualFold(namespace.Labels[labelScheduler], "true")
}
