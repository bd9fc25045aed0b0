package scenario

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// CheckProtection returns an error with the field and the value if the annotation do-not-disrupt is invalid. Such a value protects no pod.
func CheckProtection(template *corev1.PodTemplateSpec) error {
	value, set := template.Annotations[eviction.AnnotationDoNotDisrupt]
	_, notDuration := time.ParseDuration(value)
	if !set || value == "true" || value == "false" || notDuration == nil {
		return nil
	}
	return fmt.Errorf(`metadata.annotations[%s]: %.40q: must be "true", or a time in h, m or s, such as 24h`, eviction.AnnotationDoNotDisrupt, value)
}
