package record

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/model/sharedmap"
)

// These functions are called for each machine at each save, so they do not use reflect.DeepEqual. A test checks that they compare every field.

// SameShape reports whether two shapes are equal.
func SameShape(a, b *Shape) bool {
	return a.Offering == b.Offering && a.Domain == b.Domain && a.Cost == b.Cost && a.Template == b.Template &&
		sharedmap.Equal(a.Labels, b.Labels) && sharedmap.Equal(a.Allocatable, b.Allocatable) && slices.EqualFunc(a.Taints, b.Taints, sameTaint)
}

func sameTaint(a, b corev1.Taint) bool {
	return a.Key == b.Key && a.Value == b.Value && a.Effect == b.Effect && a.TimeAdded.Equal(b.TimeAdded)
}

// SameMachine reports whether two machines are equal.
func SameMachine(a, b *Machine) bool {
	sameTexts := a.ID == b.ID && a.State == b.State && a.ProviderID == b.ProviderID && a.NodeName == b.NodeName && a.Message == b.Message &&
		a.Reclaim == b.Reclaim && a.Replaced == b.Replaced && a.Replacement == b.Replacement && a.Group == b.Group
	sameTimes := a.Since.Equal(b.Since) && a.RequestedAt.Equal(b.RequestedAt) && a.LaunchedAt.Equal(b.LaunchedAt) &&
		a.TurnSince.Equal(b.TurnSince) && a.OutageSince.Equal(b.OutageSince)
	sameFlags := a.Drained == b.Drained && a.Released == b.Released && a.Leaving == b.Leaving && a.Interrupted == b.Interrupted &&
		a.Renewed == b.Renewed && a.Adopted == b.Adopted && a.Retried == b.Retried && a.Found == b.Found && a.Closed == b.Closed
	return sameTexts && sameTimes && sameFlags && a.Shape == b.Shape && slices.Equal(a.NodeLabels, b.NodeLabels) &&
		sharedmap.Equal(a.Learned, b.Learned) && sameAllotment(&a.Allotment, &b.Allotment)
}

func sameAllotment(a, b *plan.Allotment) bool {
	return a.Leaving == b.Leaving && a.Keeps == b.Keeps && slices.Equal(a.Full, b.Full) && sharedmap.Equal(a.Pods, b.Pods)
}
