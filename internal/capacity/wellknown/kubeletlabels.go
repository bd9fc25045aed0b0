package wellknown

import (
	"slices"
	"strings"

	kubeletapis "k8s.io/kubelet/pkg/apis"
)

// RefusedByKubelet returns the sorted keys with which a kubelet does not start if they are in --node-labels.
func RefusedByKubelet(labels map[string]string) (keys []string) {
	for key := range labels {
		if reserved(key) && !kubeletapis.IsKubeletLabel(key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func reserved(key string) bool {
	prefix, _, prefixed := strings.Cut(key, "/")
	return prefixed && (strings.HasSuffix("."+prefix, ".kubernetes.io") || strings.HasSuffix("."+prefix, ".k8s.io"))
}
