package assess

import (
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// Reasons of an assessment and of a decision, for metrics, Events and the condition CapacityChosen.
const (
	ReasonCapacityPromised = "CapacityPromised"
	ReasonNodesReady       = "NodesReady"
	ReasonAlreadyRunning   = "AlreadyRunning"
	ReasonNotConcerned     = "NotConcerned"
	ReasonHintsStale       = "HintsStale"
	ReasonNoOffering       = "NoOffering"
	ReasonCapacityShort    = "CapacityShort"
	ReasonNotAtomic        = "NotAtomic"
	ReasonProvisioning     = workloads.ReasonProvisioning
	ReasonPodTooLarge      = messages.ReasonPodTooLarge

	ReasonLeftToKarpenter = "LeftToKarpenter"
	ReasonLaunchTimeout   = "LaunchTimeout"
	ReasonPreempting      = "Preempting"
	ReasonPodsTerminating = workloads.ReasonPodsTerminating
	reasonVolumeUnusable  = "VolumeUnusable"
	reasonPodsMissing     = "PodsMissing"
	reasonClassMissing    = "DeviceClassMissing"
	ReasonNoDevices       = podneeds.ReasonNoOfferingHasDevices
)
