package podneeds

import (
	"testing"

	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestTheMessageNamesTheOfferingThatFitsAfterTheSmallestChange(t *testing.T) {
	const toleration = "carries nvidia.com/gpu:NoSchedule (add a toleration)"
	withGPUs := func(count string) *builders.PodBuilder { return waitingPod().Requests("nvidia.com/gpu", count) }
	facts := Facts{Templates: offerings()}
	for _, test := range []classifyCase{
		{"no toleration", withGPUs("1"), facts, ReasonNoOfferingTolerated, "no offering fits the pod; gpu " + toleration},
		{"no toleration, and too many GPUs", withGPUs("9"), facts, ReasonNoOfferingTolerated,
			"gpu " + toleration + ", and has 8 of nvidia.com/gpu where the pod requests 9"},
		{"no toleration, and a misspelt selector", withGPUs("1").NodeSelector("accelerator", "H100"), facts, ReasonNoOfferingMatches,
			"the nearest, gpu, fails accelerator In [H100], and " + toleration},
		{"a selector for nodes without GPUs", withGPUs("1").NodeSelector(zone, "a"), facts, ReasonNoOfferingMatches,
			"no offering fits the pod; the nearest, gpu, fails topology.kubernetes.io/zone In [a]"},
		{"only a tainted offering is large enough", waitingPod().Requests("cpu", "32"), facts, ReasonNoOfferingLargeEnough,
			"general, has 16 of cpu where the pod requests 32; gpu is large enough, but " + toleration},
		{"a misspelt resource", waitingPod().Requests("nvidia.com/gpus", "1"), facts, ReasonNoOfferingLargeEnough,
			"general, has none of nvidia.com/gpus"},
	} {
		t.Run(test.name, func(t *testing.T) { test.check(t, false) })
	}
}

func TestTheMessageNamesOtherOfferingsThatNeedTheSameToleration(t *testing.T) {
	templates := offerings()
	for _, template := range offerings() {
		template.Name += "-2"
		templates = append(templates, template)
	}
	test := classifyCase{"no toleration", waitingPod().Requests("nvidia.com/gpu", "1"), Facts{Templates: templates}, ReasonNoOfferingTolerated,
		"(add a toleration); the same holds for gpu-2"}
	test.check(t, false)
}
