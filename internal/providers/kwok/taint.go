package kwok

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

// missingTaint returns the taint of simulated nodes if all offerings have it, and taints does not. A Node or a stored request can be older
// than that taint.
func (p *Provider) missingTaint(taints []corev1.Taint) (taint corev1.Taint, missing bool) {
	if slices.ContainsFunc(taints, simulated.IsTaint) {
		return corev1.Taint{}, false
	}
	offerings := p.catalogue.Offerings()
	for i := range offerings {
		at := slices.IndexFunc(offerings[i].Taints, simulated.IsTaint)
		if at < 0 {
			return corev1.Taint{}, false
		}
		taint = offerings[i].Taints[at]
	}
	return taint, len(offerings) > 0
}

// taint adds the missing taint to a machine's Node. The pods that are there stay.
func (p *Provider) taint(ctx context.Context, c *cluster, m *machine, ref provider.Ref) error {
	if err := p.patchTaint(ctx, c, ref); err != nil {
		return fmt.Errorf("tainting node %s in cluster %q: %w", nodeName(ref), c.id, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	m.lacksTaint = false
	c.queue.Add(ref)
	return nil
}

func (p *Provider) patchTaint(ctx context.Context, c *cluster, ref provider.Ref) error {
	ctx, cancel := context.WithTimeout(ctx, p.options.CallTimeout)
	defer cancel()
	n, err := c.find(ctx, ref)
	if err != nil || n == nil {
		return err
	}
	taint, missing := p.missingTaint(n.Spec.Taints)
	if !missing {
		return nil
	}
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"resourceVersion": n.ResourceVersion}, // the patch replaces all taints
		"spec":     map[string]any{"taints": append(n.Spec.Taints, taint)},
	})
	if err != nil {
		return err
	}
	_, err = c.client.CoreV1().Nodes().Patch(ctx, n.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	return err
}
