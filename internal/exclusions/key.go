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
type key [sha256.Size]byte

// identity are the labels and annotations by which a controller numbers its pods.
var identity = []string{appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel, batchv1.JobCompletionIndexAnnotation}

// tokenVolume begins the random name of the volume with a pod's ServiceAccount token.
const tokenVolume = "kube-api-access-"

// keyOf hashes all that a filter may read of a pod, except what differs between the pods of one template. The ID of the profile would not
// do, as it has neither labels nor annotations.
func keyOf(pod *corev1.Pod) key {
	p := corev1.Pod{Spec: pod.Spec, ObjectMeta: metav1.ObjectMeta{
		Namespace: pod.Namespace, OwnerReferences: pod.OwnerReferences, Labels: anonymous(pod.Labels), Annotations: anonymous(pod.Annotations),
	}}
	p.Spec.Hostname = ""
	p.Spec.Volumes = slices.DeleteFunc(slices.Clone(p.Spec.Volumes), func(v corev1.Volume) bool { return strings.HasPrefix(v.Name, tokenVolume) })
	p.Spec.Containers, p.Spec.InitContainers = withoutMounts(p.Spec.Containers), withoutMounts(p.Spec.InitContainers)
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
