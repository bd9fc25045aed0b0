package scope

import (
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// Policy has the settings of the engine; the fields are those of configv1alpha1.PolicyConfig.
type Policy struct {
	DryRun, DisableReclaim  bool
	Preemption              bool
	ConsolidationDelay      time.Duration
	MaxReclaimsPerMinute    int32
	DisruptionBudgets       []configv1alpha1.DisruptionBudget
	Limits                  []configv1alpha1.Limit
	Shares                  []configv1alpha1.Share
	NodeCostPerHour         *float64
	EvictionPrice           *float64
	PreferenceShare         float64
	SecondNode              bool
	CollapseHold            time.Duration
	CollapseFraction        float64
	RegistrationDeadline    time.Duration
	SettleTime              time.Duration
	SilentAfter             time.Duration
	PassDebounce            time.Duration
	BackoffBase, BackoffMax time.Duration
	FailedRetention         time.Duration
	KeptBackoff             time.Duration
	SurveyPeriod            time.Duration
	// MaxReplacements, ExpireAfter and UnreadyAfter are those of Replacement.
	MaxReplacements           intstr.IntOrString
	ExpireAfter, UnreadyAfter time.Duration
}

// ShareOf returns a cluster's entry in Policy.Shares, with defaults.
func (s *Shared) ShareOf(cluster string) (share configv1alpha1.Share) {
	for _, each := range s.Policy.Shares {
		if each.Cluster == cluster {
			share = each
		}
	}
	if share.Weight <= 0 {
		share.Weight = 1
	}
	return share
}

// FleetPriority returns what a priority of the cluster counts when it competes with other clusters.
func (s *Scope) FleetPriority(priority int32) int32 {
	return min(priority, ptr.Deref(s.ShareOf(s.ID).MaxPriority, priority))
}

// PolicyFrom converts a configuration, and sets defaults for missing fields.
func PolicyFrom(c configv1alpha1.PolicyConfig) Policy {
	c.Default()
	return Policy{
		DryRun: c.DryRun, DisableReclaim: c.DisableReclaim, Preemption: c.Preemption, ConsolidationDelay: c.ConsolidationDelay.Duration,
		MaxReclaimsPerMinute: c.MaxReclaimsPerMinute, DisruptionBudgets: c.DisruptionBudgets, Limits: c.Limits, Shares: c.Shares,
		NodeCostPerHour: c.NodeCostPerHour, EvictionPrice: c.EvictionPrice, PreferenceShare: *c.PreferenceShare, SecondNode: c.SecondNode,
		CollapseHold: c.CollapseHold.Duration, CollapseFraction: c.CollapseFraction,
		RegistrationDeadline: c.RegistrationDeadline.Duration, SettleTime: c.SettleTime.Duration,
		SilentAfter: c.SilentAfter.Duration, PassDebounce: c.PassDebounce.Duration,
		BackoffBase: c.LaunchBackoffBase.Duration, BackoffMax: c.LaunchBackoffMax.Duration,
		FailedRetention: c.FailedRetention.Duration, KeptBackoff: c.KeptBackoff.Duration,
		SurveyPeriod: c.SurveyPeriod.Duration, MaxReplacements: *c.Replacement.MaxNodes,
		ExpireAfter: c.Replacement.ExpireAfter.Duration, UnreadyAfter: c.Replacement.UnreadyAfter.Duration,
	}
}
