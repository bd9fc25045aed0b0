package scenario

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

const (
	assumedProvisioner = "assumed.drover.sh"
	// sharedClass is for the claims that many nodes can mount. They are on network file systems, which belong to no zone.
	sharedClass = "assumed-shared"
)

// claimedVolumes returns the volumes with claims. No other volume decides where a pod can run.
func claimedVolumes(volumes []corev1.Volume) (claimed []corev1.Volume) {
	for _, v := range volumes {
		if v.PersistentVolumeClaim != nil || v.Ephemeral != nil {
			source := corev1.VolumeSource{PersistentVolumeClaim: v.PersistentVolumeClaim, Ephemeral: v.Ephemeral}
			claimed = append(claimed, corev1.Volume{Name: v.Name, VolumeSource: source})
		}
	}
	return claimed
}

func defaultStorageClass(in *Objects) string {
	for _, class := range all[*storagev1.StorageClass](in) {
		if class.Annotations["storageclass.kubernetes.io/is-default-class"] == "true" {
			return class.Name
		}
	}
	return "default"
}

// provideVolumes adds the claims and StorageClasses that a workload needs, and reduces its claim templates.
func (c *converter) provideVolumes(w *workload) {
	spec := &w.Template.Spec
	for i, t := range w.VolumeClaimTemplates {
		w.VolumeClaimTemplates[i] = corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: t.Name}, Spec: c.unbound(&t.Spec)}
		spec.Volumes = slices.DeleteFunc(spec.Volumes, func(v corev1.Volume) bool { return v.Name == t.Name })
	}
	for _, v := range spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			c.provideClaim(w, v.PersistentVolumeClaim.ClaimName)
		} else if t := v.Ephemeral.VolumeClaimTemplate; t != nil {
			*t = corev1.PersistentVolumeClaimTemplate{Spec: c.unbound(&t.Spec)}
		}
	}
}

func (c *converter) provideClaim(w *workload, name string) {
	k := key{kind: "PersistentVolumeClaim", namespace: w.Namespace, name: name}
	claim := find[*corev1.PersistentVolumeClaim](c.Objects, w.Namespace, name)
	if claim == nil {
		c.remarks.add("Missing PersistentVolumeClaims are assumed to exist", w.Namespace+"/"+name)
		mode := corev1.ReadWriteOnce
		if w.Replicas > 1 || w.Kind == kindDaemonSet || c.kept[k] != nil { // several pods use it
			mode = corev1.ReadWriteMany
		}
		claim = &corev1.PersistentVolumeClaim{}
		claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{mode}
		claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	}
	c.keep("v1", k, fields{"spec": c.unbound(&claim.Spec)})
}

// unbound returns a claim that gets a new volume when its first pod has a node.
func (c *converter) unbound(in *corev1.PersistentVolumeClaimSpec) corev1.PersistentVolumeClaimSpec {
	name := cmp.Or(ptr.Deref(in.StorageClassName, ""), c.defaultClasses.storage)
	class := find[*storagev1.StorageClass](c.Objects, "", name)
	if class == nil {
		c.remarks.add("Missing StorageClasses are assumed to provision volumes in any zone", name)
	}
	content := fields{"provisioner": assumedProvisioner, "volumeBindingMode": storagev1.VolumeBindingWaitForFirstConsumer}
	switch {
	case slices.Contains(in.AccessModes, corev1.ReadWriteMany) || slices.Contains(in.AccessModes, corev1.ReadOnlyMany):
		name = sharedClass
		content["parameters"] = fields{"topologyKey": "none"} // no node has this label
	case class == nil:
	case class.Provisioner == "kubernetes.io/no-provisioner":
		c.remarks.add("StorageClasses without a provisioner are assumed to have local volumes on each node", name)
		content["parameters"] = fields{"topologyKey": corev1.LabelHostname}
	default:
		content["provisioner"] = class.Provisioner
		content["allowedTopologies"] = class.AllowedTopologies
	}
	c.keep("storage.k8s.io/v1", key{kind: "StorageClass", name: name}, content)
	return corev1.PersistentVolumeClaimSpec{AccessModes: in.AccessModes, Resources: in.Resources, StorageClassName: &name}
}
