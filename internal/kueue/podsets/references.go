package podsets

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// References reads the objects that pod templates name, from a cache. Each function may be nil.
type References struct {
	Volumes demand.Volumes
	Runtime func(name string) (*nodev1.RuntimeClass, error)
}

// CommonSpec returns what applies to all pods of a set. A set of plain pods has the spec of the first one, and the others may have other claims.
// wl may be nil.
func CommonSpec(wl *kueue.Workload, spec *corev1.PodSpec, pods int32) *corev1.PodSpec {
	if wl == nil || pods < 2 || len(wl.OwnerReferences) == 0 || !ownedBy(wl, "Pod") {
		return spec
	}
	common := *spec
	common.Volumes = nil
	return &common
}

// ownedBy reports whether all owners of the workload have one of the kinds.
func ownedBy(wl *kueue.Workload, kinds ...string) bool {
	return !slices.ContainsFunc(wl.OwnerReferences, func(o metav1.OwnerReference) bool { return !slices.Contains(kinds, o.Kind) })
}

// Apply returns the profile with what the volumes and the RuntimeClass of a pod require of its node.
func (r References) Apply(p podneeds.Profile, namespace string, spec *corev1.PodSpec) podneeds.Profile {
	p = p.WithVolumes(r.volumes(namespace, spec))
	if r.Runtime == nil || spec.RuntimeClassName == nil {
		return p
	}
	class, err := r.Runtime(*spec.RuntimeClassName)
	if err != nil || class.Scheduling == nil {
		return p
	}
	p.Tolerations = slices.Concat(p.Tolerations, class.Scheduling.Tolerations)
	return Select(p, class.Scheduling.NodeSelector)
}

// volumes returns the volumes that a pod of the spec will have.
func (r References) volumes(namespace string, spec *corev1.PodSpec) (out []podneeds.Volume) {
	for i := range spec.Volumes {
		reader := r.Volumes
		if e := spec.Volumes[i].Ephemeral; e != nil && e.VolumeClaimTemplate != nil {
			reader.Claim = func(string, string) (*corev1.PersistentVolumeClaim, error) {
				return &corev1.PersistentVolumeClaim{ObjectMeta: e.VolumeClaimTemplate.ObjectMeta, Spec: e.VolumeClaimTemplate.Spec}, nil
			}
		}
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace}, Spec: corev1.PodSpec{Volumes: spec.Volumes[i : i+1]}}
		out = append(out, reader.Of(pod)...)
	}
	return out
}

// unusable has the states of a claim in which no pod with it is scheduled.
var unusable = map[podneeds.VolumeState]string{
	podneeds.VolumeNoClaim:     "does not exist",
	podneeds.VolumeUnbound:     "is not bound",
	podneeds.VolumeLost:        "has lost its volume",
	podneeds.VolumeTerminating: "is being deleted",
}

// UnusableVolume returns why a volume keeps pods of the workload from running anywhere; empty if none does.
func (r References) UnusableVolume(wl *kueue.Workload, spec *corev1.PodSpec) string {
	// Other controllers may create claims only when the job starts.
	createsClaims := !ownedBy(wl, "Job", "Pod")
	for _, v := range r.volumes(wl.Namespace, spec) {
		comesLater := v.Ephemeral || (v.State == podneeds.VolumeNoClaim && createsClaims)
		if why := unusable[v.State]; why != "" && !comesLater {
			return fmt.Sprintf("PersistentVolumeClaim %s %s", v.Claim, why)
		}
	}
	return ""
}
