package checkpoint

import (
	"hash/maphash"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/maputil"
)

// These functions are called for each machine at each save, so they do not use reflect.DeepEqual. A test checks that they compare every field.

// SameShape reports whether two shapes are equal.
func SameShape(a, b *Shape) bool {
	return a.Offering == b.Offering && a.Domain == b.Domain && a.Cost == b.Cost && a.Template == b.Template &&
		maputil.Equal(a.Labels, b.Labels) && maputil.Equal(a.Allocatable, b.Allocatable) && slices.EqualFunc(a.Taints, b.Taints, sameTaint)
}

func sameTaint(a, b corev1.Taint) bool {
	return a.Key == b.Key && a.Value == b.Value && a.Effect == b.Effect && a.TimeAdded.Equal(b.TimeAdded)
}

// Fingerprint shows whether a Machine has changed, in a tenth of its memory. It shares the maps, and has a hash of the other fields.
type Fingerprint struct {
	sum     uint64
	pods    map[string]int32
	learned capacity.Resources
}

// seed is random. As only fingerprints of the same machine are compared, one change in 2^64 is missed.
var seed = maphash.MakeSeed()

// FingerprintOf returns the fingerprint of a machine.
func FingerprintOf(m *Machine) Fingerprint {
	var h maphash.Hash
	h.SetSeed(seed)
	writeTexts(&h, m.ID, string(m.State), m.ProviderID, m.NodeName, m.Message, m.Reclaim, m.Replaced, string(m.Replacement.Kind), m.Replacement.Detail, m.Group)
	writeTexts(&h, m.Assignment.Full...)
	maphash.WriteComparable(&h, [...]int64{m.Since.UnixNano(), m.RequestedAt.UnixNano(), m.LaunchedAt.UnixNano(), m.TurnSince.UnixNano(),
		m.OutageSince.UnixNano()})
	maphash.WriteComparable(&h, [...]bool{m.Drained, m.Released, m.Leaving, m.Interrupted, m.Renewed, m.Adopted, m.Retried, m.Found, m.Closed,
		m.Assignment.Leaving})
	maphash.WriteComparable(&h, [...]int{m.Shape, int(m.Assignment.TargetUsage), len(m.NodeLabels)})
	for _, label := range m.NodeLabels {
		maphash.WriteComparable(&h, label)
	}
	return Fingerprint{sum: h.Sum64(), pods: m.Assignment.Pods, learned: m.Learned}
}

// writeTexts ends each text with a byte that UTF-8 does not have.
func writeTexts(h *maphash.Hash, texts ...string) {
	for _, text := range texts {
		_, _ = h.WriteString(text)
		_ = h.WriteByte(0xff)
	}
}

// Same reports whether two machines are equal.
func (f Fingerprint) Same(o Fingerprint) bool {
	return f.sum == o.sum && maputil.Equal(f.pods, o.pods) && maputil.Equal(f.learned, o.learned)
}
