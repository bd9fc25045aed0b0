package v1alpha1

import (
	"errors"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

// Kinds of the configuration files and of the args of plugins.
//
// Deprecated: Use the method Kind of the type.
const (
	CapacityRequestArgsKind      = "CapacityRequestArgs"
	CoordinatorConfigurationKind = "CoordinatorConfiguration"
	ManagerConfigurationKind     = "ManagerConfiguration"
	VNAffinityArgsKind           = "VNAffinityArgs"
)

// Defaults of CapacityRequestArgs.
//
// Deprecated: Call CapacityRequestArgs.Default, and read the field.
const (
	DefaultWriterQPS                 = 200
	DefaultWriterBurst               = 400
	DefaultCapacityNamespace         = "fleet-system"
	DefaultRewritePeriod             = 10 * time.Minute
	DefaultWriterShutdownGracePeriod = 5 * time.Second
)

// Defaults of CoordinatorConfiguration.
//
// Deprecated: Call CoordinatorConfiguration.Default, and read the field.
const (
	DefaultWebhookAddress = ":9443"
	DefaultWebhookCert    = "/etc/drover-tls/tls.crt"
	DefaultWebhookKey     = "/etc/drover-tls/tls.key"
	DefaultBackfillQPS    = 100
	DefaultBackfillBurst  = 200
	DefaultAuditPeriod    = time.Hour
)

// Defaults of ManagerConfiguration.
//
// Deprecated: Call ManagerConfiguration.Default, and read the field.
const (
	DefaultManagerNamespace       = "fleet-system"
	DefaultManagerMetricsAddress  = ":8443"
	DefaultManagerProbeAddress    = ":8081"
	DefaultAutoscalerBackoffBase  = 500 * time.Millisecond
	DefaultAutoscalerBackoffMax   = 30 * time.Second
	DefaultRollUpDebounce         = 200 * time.Millisecond
	DefaultRollUpPeriod           = 10 * time.Second
	DefaultRollUpTimeout          = 5 * time.Second
	DefaultAcknowledgeConcurrency = 16
	DefaultMaxConcurrentDrains    = 10
	DefaultReclaimSettleTime      = 2 * time.Second
	DefaultReclaimRetryPeriod     = 15 * time.Second
	DefaultBackstopQPS            = 200
	DefaultBackstopBurst          = 400
	DefaultProvisionTimeout       = 15 * time.Minute
	DefaultBookingTTL             = 10 * time.Minute
	DefaultManagerWatchGroup      = "drover-manager"
	DefaultLeaveTimeout           = 10 * time.Second
	DefaultLeaseDuration          = 15 * time.Second
	DefaultRenewDeadline          = 10 * time.Second
	DefaultRetryPeriod            = 2 * time.Second
)

// Defaults of VNAffinityArgs.
//
// Deprecated: Call VNAffinityArgs.Default, and read the field.
const (
	DefaultObjectsVirtualNodes = 1000
	DefaultLoadFactor          = 1.25
	DefaultMinLoad             = 10
)

// ParseTaint reads "key=value:Effect" or "key:Effect".
//
// Deprecated: Write a corev1.Taint, which is what Offering.Taints has.
func ParseTaint(text string) (corev1.Taint, error) {
	head, effect, found := strings.Cut(text, ":")
	if !found {
		return corev1.Taint{}, errors.New("must be key=value:Effect or key:Effect")
	}
	key, value, _ := strings.Cut(head, "=")
	if problems := append(validation.IsQualifiedName(key), validation.IsValidLabelValue(value)...); len(problems) > 0 {
		return corev1.Taint{}, errors.New(strings.Join(problems, "; "))
	}
	switch effect := corev1.TaintEffect(effect); effect {
	case corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute:
		return corev1.Taint{Key: key, Value: value, Effect: effect}, nil
	}
	return corev1.Taint{}, errors.New("the effect must be NoSchedule, PreferNoSchedule or NoExecute")
}
