// Package podsetslice reads the slices of a pod set from Kueue's annotations, and finds the slice of a pod. A slice is a fixed number of pods
// that have to share one domain, such as each Job of a JobSet in a rack. The package does no I/O and places no pods. Start reading at SlicesOf.
package podsetslice

import (
	"encoding/json"
	"slices"
	"strconv"
)

// Labels and annotations that other projects define. They are copied because capacity, which uses this package, must not import those projects.
const (
	annotationSliceKey    = "kueue.x-k8s.io/podset-slice-required-topology"
	annotationSliceSize   = "kueue.x-k8s.io/podset-slice-size"
	annotationConstraints = "kueue.x-k8s.io/podset-slice-required-topology-constraints"

	labelJobIndex = "jobset.sigs.k8s.io/job-index"
	labelJobCount = "jobset.sigs.k8s.io/replicatedjob-replicas"
)

// indexLabels have the number of a pod: in a pod group of Kueue, a Job, a job of Kubeflow and a StatefulSet.
var indexLabels = []string{
	"kueue.x-k8s.io/pod-group-pod-index", "batch.kubernetes.io/job-completion-index", "training.kubeflow.org/replica-index",
	"apps.kubernetes.io/pod-index",
}

// Slice requires that each Size consecutive pods run in one domain of the node label Key.
type Slice struct {
	Key  string `json:"topology"`
	Size int32  `json:"size"`
}

// SlicesOf returns the layers of slices that the annotations of a pod or its template require, the largest first. It returns none for
// invalid annotations: Kueue's webhooks refuse them, and name the field.
func SlicesOf(annotations map[string]string) []Slice {
	var layers []Slice
	if text, is := annotations[annotationConstraints]; is {
		if json.Unmarshal([]byte(text), &layers) != nil {
			return nil
		}
	} else if key := annotations[annotationSliceKey]; key != "" {
		size, _ := number(annotations[annotationSliceSize])
		layers = []Slice{{Key: key, Size: size}}
	}
	return Valid(layers)
}

// Valid returns the layers if each has a key and a size, and otherwise none.
func Valid(layers []Slice) []Slice {
	if slices.ContainsFunc(layers, func(s Slice) bool { return s.Key == "" || s.Size < 1 }) {
		return nil
	}
	return layers
}

// Index returns the number of a pod in its Job or other controller, and the number of that Job in a JobSet, which is 0 for other pods.
// known is false if the pod has no number.
func Index(labels map[string]string) (job, pod int32, known bool) {
	job, _ = number(labels[labelJobIndex])
	for _, label := range indexLabels {
		pod, known = number(labels[label])
		if known {
			break
		}
	}
	return job, pod, known
}

// Rank returns the position of a pod in a pod set of count pods, as Kueue computes it. Slices consist of pods with consecutive ranks.
func Rank(labels map[string]string, count int32) (rank int32, known bool) {
	job, pod, known := Index(labels)
	jobs, _ := number(labels[labelJobCount])
	inJob := count / max(jobs, 1)
	if !known || pod >= inJob || job >= max(jobs, 1) {
		return 0, false
	}
	return job*inJob + pod, true
}

func number(text string) (int32, bool) {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, false
	}
	return int32(n), true
}
