package controlplane

import (
	_ "embed"
	"fmt"
	"strings"
	"time"
)

const (
	// KWOKAnnotation with KWOKAnnotationValue selects the Nodes whose kubelets kwok simulates.
	KWOKAnnotation = "kwok.x-k8s.io/node"
	// KWOKAnnotationValue is the value of KWOKAnnotation.
	KWOKAnnotationValue = "fake"

	// RunForAnnotation is the time after which a pod succeeds, as a Go duration. Without it a pod runs until it is deleted.
	RunForAnnotation = "playground.drover.sh/run-for"
	// StartForAnnotation is the time from the binding of a pod until it is Ready, as a Go duration. Without it a pod is Ready at once.
	StartForAnnotation = "playground.drover.sh/start-for"
	// StopForAnnotation is the time for which a deleted pod is terminating, as a Go duration. Without it a pod is gone at once.
	StopForAnnotation = "playground.drover.sh/stop-for"
)

// stagesYAML configures kwok. With kwok's own stages, pods of Jobs would succeed at once.
//
//go:embed stages.yaml
var stagesYAML string

func stagesWith(nodeReadyAfter time.Duration) []byte {
	return []byte(strings.Replace(stagesYAML, "$NODE_READY_AFTER", fmt.Sprint(nodeReadyAfter.Milliseconds()), 1))
}
