package exclusions

import (
	"crypto/sha256"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// key is equal for pods that share an answer.
type key struct {
	template [sha256.Size]byte
	// profile is the ID of the profile. It differs between the pods of a StatefulSet whose volumes are in different zones.
	profile string
}

// identity are the labels and annotations by which a controller numbers its pods.
var identity = []string{appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel, batchv1.JobCompletionIndexAnnotation}

// tokenVolume begins the random name of the volume with a pod's ServiceAccount token.
const tokenVolume = "kube-api-access-"

// templateOf hashes all that a filter may read of a pod, except what differs between the pods of one template. The ID of the profile alone would
// not do, as it has neither labels nor annotations.
func templateOf(pod *corev1.Pod) [sha256.Size]byte {
	p := corev1.Pod{Spec: pod.Spec, ObjectMeta: metav1.ObjectMeta{
		Namespace: pod.Namespace, OwnerReferences: pod.OwnerReferences, Labels: anonymous(pod.Labels), Annotations: anonymous(pod.Annotations),
	}}
	p.Spec.Hostname = ""
	p.Spec.Volumes = slices.DeleteFunc(slices.Clone(p.Spec.Volumes), func(v corev1.Volume) bool { return strings.HasPrefix(v.Name, tokenVolume) })
	for i, v := range p.Spec.Volumes {
		if claim := v.PersistentVolumeClaim; claim != nil && claim.ClaimName == v.Name+"-"+pod.Name { // from volumeClaimTemplates
			p.Spec.Volumes[i].PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ReadOnly: claim.ReadOnly}
		}
	}
	p.Spec.Containers = withoutMounts(p.Spec.Containers)
	p.Spec.InitContainers = withoutMounts(p.Spec.InitContainers)
	data, err := p.Marshal() // sorts maps
	if err != nil {
		data = []byte(pod.UID) // never: all fields can be encoded
	}
	return sha256.Sum256(data)
}

func anonymous(values map[string]string) map[string]string {
	values = maps.Clone(values)
	for _, name := range identity {
		delete(values, name)
	}
	return values
}

func withoutMounts(containers []corev1.Container) []corev1.Container {
	containers = slices.Clone(containers)
	for i := range containers {
		containers[i].VolumeMounts = nil
	}
	return containers
}
