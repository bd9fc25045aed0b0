package v1alpha1

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestDeprecatedConstantsAreTheDefaults(t *testing.T) {
	a := &CapacityRequestArgs{}
	c := &CoordinatorConfiguration{}
	m := &ManagerConfiguration{}
	v := &VNAffinityArgs{Objects: &VNAffinityObjects{Mode: ObjectsInDomains}}
	for _, config := range []interface{ Default() }{a, c, m, v} {
		config.Default()
	}
	for name, pair := range map[string][2]any{
		"CapacityRequestArgsKind":          {CapacityRequestArgsKind, a.Kind()},
		"CoordinatorConfigurationKind":     {CoordinatorConfigurationKind, c.Kind()},
		"ManagerConfigurationKind":         {ManagerConfigurationKind, m.Kind()},
		"VNAffinityArgsKind":               {VNAffinityArgsKind, v.Kind()},
		"DefaultWriterQPS":                 {DefaultWriterQPS, a.QPS},
		"DefaultWriterBurst":               {DefaultWriterBurst, a.Burst},
		"DefaultCapacityNamespace":         {DefaultCapacityNamespace, a.CapacityNamespace},
		"DefaultRewritePeriod":             {DefaultRewritePeriod, a.RewritePeriod.Duration},
		"DefaultWriterShutdownGracePeriod": {DefaultWriterShutdownGracePeriod, a.ShutdownGracePeriod.Duration},
		"DefaultWebhookAddress":            {DefaultWebhookAddress, c.Webhook.BindAddress},
		"DefaultWebhookCert":               {DefaultWebhookCert, c.Webhook.CertFile},
		"DefaultWebhookKey":                {DefaultWebhookKey, c.Webhook.KeyFile},
		"DefaultBackfillQPS":               {DefaultBackfillQPS, c.Backfill.QPS},
		"DefaultBackfillBurst":             {DefaultBackfillBurst, c.Backfill.Burst},
		"DefaultAuditPeriod":               {DefaultAuditPeriod, c.Backfill.AuditPeriod.Duration},
		"DefaultManagerNamespace":          {DefaultManagerNamespace, m.Namespace},
		"DefaultManagerMetricsAddress":     {DefaultManagerMetricsAddress, m.MetricsBindAddress},
		"DefaultManagerProbeAddress":       {DefaultManagerProbeAddress, m.HealthProbeBindAddress},
		"DefaultAutoscalerBackoffBase":     {DefaultAutoscalerBackoffBase, m.Autoscaler.BackoffBase.Duration},
		"DefaultAutoscalerBackoffMax":      {DefaultAutoscalerBackoffMax, m.Autoscaler.BackoffMax.Duration},
		"DefaultRollUpDebounce":            {DefaultRollUpDebounce, m.RollUp.Debounce.Duration},
		"DefaultRollUpPeriod":              {DefaultRollUpPeriod, m.RollUp.Period.Duration},
		"DefaultRollUpTimeout":             {DefaultRollUpTimeout, m.RollUp.Timeout.Duration},
		"DefaultAcknowledgeConcurrency":    {DefaultAcknowledgeConcurrency, m.RollUp.AcknowledgeConcurrency},
		"DefaultMaxConcurrentDrains":       {DefaultMaxConcurrentDrains, m.Reclaim.MaxConcurrentDrains},
		"DefaultReclaimSettleTime":         {DefaultReclaimSettleTime, m.Reclaim.SettleTime.Duration},
		"DefaultReclaimRetryPeriod":        {DefaultReclaimRetryPeriod, m.Reclaim.RetryPeriod.Duration},
		"DefaultBackstopQPS":               {DefaultBackstopQPS, m.Backstop.QPS},
		"DefaultBackstopBurst":             {DefaultBackstopBurst, m.Backstop.Burst},
		"DefaultProvisionTimeout":          {DefaultProvisionTimeout, m.Kueue.ProvisionTimeout.Duration},
		"DefaultBookingTTL":                {DefaultBookingTTL, m.Kueue.BookingTTL.Duration},
		"DefaultManagerWatchGroup":         {DefaultManagerWatchGroup, m.Sharding.WatchGroup},
		"DefaultLeaveTimeout":              {DefaultLeaveTimeout, m.Sharding.LeaveTimeout.Duration},
		"DefaultLeaseDuration":             {DefaultLeaseDuration, m.LeaderElection.LeaseDuration.Duration},
		"DefaultRenewDeadline":             {DefaultRenewDeadline, m.LeaderElection.RenewDeadline.Duration},
		"DefaultRetryPeriod":               {DefaultRetryPeriod, m.LeaderElection.RetryPeriod.Duration},
		"DefaultObjectsVirtualNodes":       {DefaultObjectsVirtualNodes, v.Objects.VirtualNodes},
		"DefaultLoadFactor":                {DefaultLoadFactor, v.Objects.LoadFactor},
		"DefaultMinLoad":                   {DefaultMinLoad, *v.Objects.MinLoad},
	} {
		if constant, field := fmt.Sprint(pair[0]), fmt.Sprint(pair[1]); constant != field {
			t.Errorf("%s is %s, but the default is %s", name, constant, field)
		}
	}
}

func TestDeprecatedParseTaint(t *testing.T) {
	for text, want := range map[string]corev1.Taint{
		"spot=true:NoSchedule":      {Key: "spot", Value: "true", Effect: corev1.TaintEffectNoSchedule},
		"example.com/gpu:NoExecute": {Key: "example.com/gpu", Effect: corev1.TaintEffectNoExecute},
	} {
		if got, err := ParseTaint(text); got != want || err != nil {
			t.Errorf("%s: %v, %v, want %v", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"spot=true": "key=value:Effect", "=true:NoSchedule": "name part", "a=b c:NoSchedule": "valid label", "spot:Never": "effect must be",
	} {
		if _, err := ParseTaint(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want one with %q", text, err, want)
		}
	}
}
