package provisioning

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"

	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// templates are the pod templates of a request's pod sets, with their priorities. They are not in the cache.
type templates struct {
	specs []corev1.PodTemplateSpec
	// missing is the first object that does not exist. With it or with err, there are no specs.
	missing string
	err     error
	// used: the decision of this pass rests on them, so the next reads them again.
	used bool
}

// templatesOf returns those that an earlier pass has read and not used, or else reads them.
func (c *Class) templatesOf(ctx context.Context, pr *autoscalingv1.ProvisioningRequest) templates {
	if specs := c.unused[pr.UID]; specs != nil {
		return templates{specs: specs}
	}
	return c.readTemplates(ctx, pr)
}

// usedOldTemplates reports whether the decision about a request rests on templates of an earlier pass that have changed since.
func (c *Class) usedOldTemplates(ctx context.Context, e *entry) bool {
	old := c.unused[e.pr.UID]
	return e.templates.used && old != nil && !equality.Semantic.DeepEqual(old, c.readTemplates(ctx, e.pr).specs)
}

func (c *Class) readTemplates(ctx context.Context, pr *autoscalingv1.ProvisioningRequest) (out templates) {
	for i, set := range pr.Spec.PodSets {
		field := fmt.Sprintf("spec.podSets[%d].podTemplateRef.name", i)
		key := types.NamespacedName{Namespace: pr.Namespace, Name: set.PodTemplateRef.Name}
		var t corev1.PodTemplate
		if err := c.Live.Get(ctx, key, &t); apierrors.IsNotFound(err) {
			return templates{missing: fmt.Sprintf("%s: there is no PodTemplate %s", field, key)}
		} else if err != nil {
			return templates{err: fmt.Errorf("reading PodTemplate %s: %w", key, err)}
		}
		if class := t.Template.Spec.PriorityClassName; t.Template.Spec.Priority == nil && class != "" {
			var pc schedulingv1.PriorityClass
			if err := c.Live.Get(ctx, types.NamespacedName{Name: class}, &pc); apierrors.IsNotFound(err) {
				return templates{missing: fmt.Sprintf("%s: PodTemplate %s has priorityClassName %q, which does not exist", field, key, class)}
			} else if err != nil {
				return templates{err: fmt.Errorf("reading PriorityClass %s: %w", class, err)}
			}
			t.Template.Spec.Priority = &pc.Value
		}
		out.specs = append(out.specs, t.Template)
	}
	return out
}

// useTemplates gives the pod sets of a request what its templates need. It returns the first object that does not exist.
func (p *pass) useTemplates(e *entry) (missing string, err error) {
	t := e.templates
	e.templates = templates{used: true}
	if t.missing != "" || t.err != nil {
		return t.missing, t.err
	}
	pods := make([]*corev1.Pod, len(t.specs))
	for i := range pods {
		pods[i] = demand.PodOf(e.pr.Namespace, &t.specs[i], p.Devices)
	}
	e.SetTemplates(pods)
	if e.observed.verdict.Together {
		e.PreferTogether()
	}
	for i, pod := range pods {
		set := &e.PodSets[i]
		set.Profile = booking.ReferencesOf(p.class.Client).Apply(set.Profile, pod.Namespace, podsets.CommonSpec(e.workload, &pod.Spec, set.Count))
	}
	return "", nil
}
