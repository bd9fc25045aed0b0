package devices

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
)

// TaintedMatch completes a message that no offering has the devices of a pod. It names the first offering that has them, but also a taint
// against the pod, and is empty if there is none. who is "the pod does" or "the pods do".
//
// untolerated returns the name of an offering and such a taint, or nil. hasDevices may be slow, so it is only asked if there is one.
func TaintedMatch[T any](who string, offerings []T, untolerated func(*T) (string, *corev1.Taint), hasDevices func(*T) bool) string {
	for i := range offerings {
		if name, taint := untolerated(&offerings[i]); taint != nil && hasDevices(&offerings[i]) {
			return fmt.Sprintf("; %s has such devices, but %s not tolerate its taint %s", name, who, taint.ToString())
		}
	}
	return ""
}
