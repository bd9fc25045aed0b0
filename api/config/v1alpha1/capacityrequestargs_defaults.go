package v1alpha1

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

var _ Configuration = &CapacityRequestArgs{}

// Kind implements Configuration.
func (a *CapacityRequestArgs) Kind() string { return "CapacityRequestArgs" }

// Default implements Configuration.
func (a *CapacityRequestArgs) Default() {
	setDefault(&a.QPS, 200)
	setDefault(&a.Burst, 400)
	setDefault(&a.CapacityNamespace, fleetv1alpha1.SystemNamespace)
	setDuration(&a.TemplateFreshness, DefaultTemplateFreshness)
	setDuration(&a.PreferNewNodeFor, 2*time.Minute)
	setDuration(&a.RewritePeriod, 10*time.Minute)
	setPointer(&a.Events, true)
	setDuration(&a.ShutdownGracePeriod, 5*time.Second)
}

// Validate implements Configuration. The defaults have to be set.
func (a *CapacityRequestArgs) Validate() field.ErrorList {
	return slices.Concat(
		checkEach(field.NewPath("namespaces"), a.Namespaces, validation.IsDNS1123Label),
		writeLimits(nil, a.QPS, a.Burst),
		check(field.NewPath("capacityNamespace"), a.CapacityNamespace, validation.IsDNS1123Label),
		atLeast(field.NewPath("templateFreshness"), a.TemplateFreshness, time.Second),
		atLeast(field.NewPath("preferNewNodeFor"), a.PreferNewNodeFor, 0),
		atLeast(field.NewPath("rewritePeriod"), a.RewritePeriod, time.Second),
		atLeast(field.NewPath("shutdownGracePeriod"), a.ShutdownGracePeriod, 0),
		a.Tracing.validate())
}
