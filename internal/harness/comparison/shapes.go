package comparison

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Shape is a type of pod.
type Shape struct {
	Name     string
	Requests corev1.ResourceList
	// share is the number of pods with this shape among 500.
	share int
}

// Shapes are many small pods and a few large ones, with much memory or many cores.
var Shapes = []Shape{
	shape("tiny", "100m", "200Mi", 96), shape("small", "250m", "512Mi", 85), shape("half", "500m", "1Gi", 70),
	shape("half-memory", "500m", "2Gi", 60), shape("one", "1", "2Gi", 50), shape("one-memory", "1", "4Gi", 45),
	shape("two", "2", "4Gi", 30), shape("two-memory", "2", "8Gi", 20), shape("four", "4", "8Gi", 16),
	shape("four-memory", "4", "16Gi", 10), shape("database", "4", "60Gi", 9), shape("build", "15", "28Gi", 9),
}

func shape(name, cpu, memory string, share int) Shape {
	return Shape{Name: name, share: share, Requests: corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse(cpu), corev1.ResourceMemory: resource.MustParse(memory),
	}}
}

// Counts returns the number of pods of each shape. Their sum is pods.
func Counts(pods int) []int {
	counts := make([]int, len(Shapes))
	// Rounding the cumulative sum keeps the total exact.
	sum := 0
	given := 0
	for i, s := range Shapes {
		sum += s.share
		counts[i] = sum*pods/500 - given
		given += counts[i]
	}
	return counts
}

// Requests returns the total requests of the pods.
func Requests(counts []int) corev1.ResourceList {
	cpu := resource.Quantity{}
	memory := resource.Quantity{}
	for i, n := range counts {
		for range n {
			cpu.Add(Shapes[i].Requests[corev1.ResourceCPU])
			memory.Add(Shapes[i].Requests[corev1.ResourceMemory])
		}
	}
	return corev1.ResourceList{corev1.ResourceCPU: cpu, corev1.ResourceMemory: memory}
}
