package bench

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/churn"
)

// peerSettings override the configuration files of a side. An empty field changes nothing.
type peerSettings struct {
	// nodePoolPatch is a merge patch for the NodePool of bench/karpenter.yaml.
	nodePoolPatch string
	karpenterEnv  []string
	droverPolicy  *configv1alpha1.PolicyConfig
	// managerMetrics is an address on which the manager serves its metrics, without TLS.
	managerMetrics string
}

// thriftyPolicy is that of "Lower the bill" in docs/operations.md.
func thriftyPolicy() *configv1alpha1.PolicyConfig {
	return &configv1alpha1.PolicyConfig{
		ConsolidationDelay: &metav1.Duration{Duration: 10 * time.Second},
		DisruptionBudgets:  budgetOf("100%"),
		EvictionPrice:      new(0.00015), // a hundredth of the default
	}
}

func churnSettings(side churn.Side) peerSettings {
	if side.Settings == churn.Thrifty {
		return peerSettings{
			nodePoolPatch: `{"spec":{"disruption":{"consolidateAfter":"0s","budgets":[{"nodes":"100%"}]}}}`,
			// Otherwise Karpenter launches nodes for soft rules at any price, which Drover does not.
			karpenterEnv: []string{"PREFERENCE_POLICY=Ignore"},
			droverPolicy: thriftyPolicy(),
		}
	}
	return peerSettings{
		// The API server fills in the defaults of the CustomResourceDefinition.
		nodePoolPatch: `{"spec":{"disruption":null}}`,
		// The chart sets secondNode for NodePools.
		droverPolicy: &configv1alpha1.PolicyConfig{SecondNode: side.Name == churn.DroverNodePool},
	}
}

// simulatedPolicy adds the default budget of a NodePool to the policy of a side, as the simulator has no NodePools. Unlike Drover's default
// budget, it also counts empty nodes. A consolidateAfter of 0s and a budget of 100% restrict nothing.
func simulatedPolicy(side churn.Side) configv1alpha1.PolicyConfig {
	policy := *churnSettings(side).droverPolicy
	if side.Name == churn.DroverNodePool && side.Settings == churn.Defaults {
		policy.DisruptionBudgets = budgetOf("10%")
	}
	policy.Default()
	return policy
}

func budgetOf(nodes string) []configv1alpha1.DisruptionBudget {
	return []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromString(nodes)}}
}
