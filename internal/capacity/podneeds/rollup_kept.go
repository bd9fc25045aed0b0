package podneeds

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// localVolumes has the objects from which Rollup.LocalClaims is computed.
type localVolumes struct {
	// volumes has those that may be local, by name.
	volumes map[string]*corev1.PersistentVolume
	// named counts these volumes by their claim.
	named counter[types.NamespacedName]
	// claims has all claims, as a claim may be known before its volume.
	claims map[types.NamespacedName]*corev1.PersistentVolumeClaim
	// result is nil after a change.
	result *eviction.LocalClaims
}

func newLocalVolumes() localVolumes {
	return localVolumes{
		volumes: map[string]*corev1.PersistentVolume{},
		named:   counter[types.NamespacedName]{},
		claims:  map[types.NamespacedName]*corev1.PersistentVolumeClaim{},
	}
}

func claimKeyOf(v *corev1.PersistentVolume) types.NamespacedName {
	return types.NamespacedName{Namespace: v.Spec.ClaimRef.Namespace, Name: v.Spec.ClaimRef.Name}
}

// SetLocalVolume records a PersistentVolume for LocalClaims, and keeps a reference to it. v is nil for a deleted one.
func (r *Rollup) SetLocalVolume(name string, v *corev1.PersistentVolume) {
	local := &r.running.local
	if last := local.volumes[name]; last != nil {
		local.named.add(claimKeyOf(last), -1)
		delete(local.volumes, name)
		r.forgetLocalClaims()
	}
	if v != nil && eviction.MayBeLocal(v) {
		local.named.add(claimKeyOf(v), 1)
		local.volumes[name] = v
		r.forgetLocalClaims()
	}
}

// setLocalClaim records a claim. It is nil if it was deleted.
func (r *Rollup) setLocalClaim(key types.NamespacedName, claim *corev1.PersistentVolumeClaim) {
	local := &r.running.local
	delete(local.claims, key)
	if claim != nil {
		local.claims[key] = claim
	}
	if local.named[key] > 0 {
		r.forgetLocalClaims()
	}
}

func (r *Rollup) forgetLocalClaims() {
	r.running.local.result = nil
	r.version++
}

// LocalClaims returns the claims that keep their nodes.
func (r *Rollup) LocalClaims() eviction.LocalClaims {
	local := &r.running.local
	if local.result == nil {
		cluster := eviction.Cluster{
			Volumes: func() []*corev1.PersistentVolume { return slices.Collect(maps.Values(local.volumes)) },
			Claim: func(namespace, name string) *corev1.PersistentVolumeClaim {
				return local.claims[types.NamespacedName{Namespace: namespace, Name: name}]
			},
		}
		local.result = new(cluster.LocalClaims())
	}
	return *local.result
}

// HasAnnotatedPod reports whether an annotation protects a pod on the node. Pods that are terminating or belong to the node do not count.
func (r *Rollup) HasAnnotatedPod(nodeName string, now time.Time) bool {
	n := r.nodes[nodeName]
	if n == nil {
		return false
	}
	for _, p := range n.pods {
		annotated := p.terms.HasProtectingAnnotation() || now.Before(p.protected)
		if annotated && !p.ofNode && !p.terminal && !p.terminating {
			return true
		}
	}
	return false
}
