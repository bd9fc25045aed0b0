package karpenter

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

// The marks have the form of release b2a0407a. Do not edit them: users have such NodePools.
func TestTheMarksOfANodePoolKeepTheirForm(t *testing.T) {
	takenAt := time.Date(2026, 4, 14, 10, 30, 0, 0, time.UTC)
	stored := &unstructured.Unstructured{Object: map[string]any{
		"metadata": map[string]any{"annotations": map[string]any{"fleet.lucy.sh/taken-over": "2026-04-14T10:30:00Z"}},
		"spec":     map[string]any{"limits": map[string]any{"fleet.lucy.sh/taken-over": "-1"}},
	}}
	if !nodepoollease.Taken(stored) || handedOver(stored, takenAt) || !handedOver(stored, takenAt.Add(handover)) {
		t.Errorf("the NodePool does not count as taken over at %s", takenAt)
	}
	written := &unstructured.Unstructured{}
	if err := block(written, takenAt); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(stored, written); diff != "" {
		t.Errorf("(-stored +written):\n%s", diff)
	}
}
