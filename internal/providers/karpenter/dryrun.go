package karpenter

import (
	"cmp"
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// A dry run is repeated, as CRDs, admission policies and rights change.
const (
	dryRunPeriod = time.Minute
	dryRunRetry  = 10 * time.Second
)

// dryRun is the API server's last answer to a NodeClaim for a NodePool.
type dryRun struct {
	generation int64
	dueAt      time.Time
	refusal    string
}

// tryClaim repeats the dry run of a NodePool if that is due. It uses the cheapest offering.
func (k *pooled) tryClaim(ctx context.Context, s *poolState, now time.Time) {
	if !s.wanted || len(s.offerings) == 0 || (s.dryRun.generation == s.object.GetGeneration() && now.Before(s.dryRun.dueAt)) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	o := slices.MinFunc(s.offerings, func(a, b provider.Offering) int { return cmp.Compare(a.Cost, b.Cost) })
	request := provider.Request{Labels: labelsIn(&o, o.Domains[0].Name), Allocatable: o.Allocatable}
	meta := metav1.ObjectMeta{Name: nodepool.Name(s.parsed.Name, "dry-run"), Labels: map[string]string{}, Annotations: map[string]string{}}
	spec := s.fromTemplate(request, &meta)
	s.dryRun = dryRun{generation: s.object.GetGeneration(), dueAt: now.Add(dryRunPeriod)}
	if err := k.create(ctx, request, s.parsed.Class, meta, spec, metav1.DryRunAll); err != nil {
		s.dryRun.dueAt = now.Add(dryRunRetry)
		s.dryRun.refusal = "the dry run of a NodeClaim has failed: " + err.Error()
	}
}
