package assess

import (
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/kueue/internal/workloads"
)

// Reasons of an assessment and of a decision, for metrics, Events and the condition CapacityChosen.
const (
	ReasonCapacityPromised = "CapacityPromised"
	ReasonNodesReady       = "NodesReady"
	ReasonAlreadyRunning   = "AlreadyRunning"
	ReasonNotConcerned     = "NotConcerned"
	ReasonHintsStaleOpen   = "HintsStaleFailOpen"
	ReasonHintsStale       = "HintsStale"
	ReasonNoOffering       = "NoOffering"
	ReasonCapacityShort    = "CapacityShort"
	ReasonNotAtomic        = "NotAtomic"
	ReasonProvisioning     = workloads.ReasonProvisioning
	ReasonPodTooLarge      = "PodTooLarge"

	ReasonLeftToKarpenter = "LeftToKarpenter"
	ReasonLaunchTimeout   = "LaunchTimeout"
	ReasonPreempting      = "Preempting"
	ReasonPodsTerminating = workloads.ReasonPodsTerminating
	reasonVolumeUnusable  = "VolumeUnusable"
	reasonClassMissing    = "DeviceClassMissing"
	ReasonNoDevices       = capacity.ReasonNoOfferingHasDevices
)
