package v1alpha1

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

var _ Configuration = &ManagerConfiguration{}

// Kind implements Configuration.
func (c *ManagerConfiguration) Kind() string { return "ManagerConfiguration" }

// Default implements Configuration.
func (c *ManagerConfiguration) Default() {
	c.setDefaults()

	setDuration(&c.Autoscaler.BackoffBase, 500*time.Millisecond)
	setDuration(&c.Autoscaler.BackoffMax, 30*time.Second)

	setDuration(&c.RollUp.Debounce, 200*time.Millisecond)
	setDuration(&c.RollUp.BurstDelay, 5*time.Second)
	setDuration(&c.RollUp.Period, 10*time.Second)
	setDuration(&c.RollUp.Timeout, 5*time.Second)
	setDefault(&c.RollUp.AcknowledgeConcurrency, 16)

	setDefault(&c.Reclaim.MaxConcurrentDrains, 10)
	setDuration(&c.Reclaim.SettleTime, 2*time.Second)
	setDuration(&c.Reclaim.EvictionRetry, DefaultEvictionRetry)
	setDuration(&c.Reclaim.DrainDeadline, DefaultDrainDeadline)
	setDuration(&c.Reclaim.RetryPeriod, 15*time.Second)
	setPointer(&c.Reclaim.DeletionCostQPS, 10)

	if c.Nominations.SchedulerNames == nil {
		c.Nominations.SchedulerNames = []string{corev1.DefaultSchedulerName}
	}
	setDefault(&c.Nominations.QPS, 200)

	setPointer(&c.Backstop.Enabled, true)
	setDefault(&c.Backstop.QPS, 200)
	setDefault(&c.Backstop.Burst, 400)
	setDuration(&c.Backstop.Delay, DefaultBackstopDelay)

	setDuration(&c.Kueue.ProvisionTimeout, 15*time.Minute)
	setDuration(&c.Kueue.BookingTTL, 10*time.Minute) // as in cluster-autoscaler
	setDuration(&c.Kueue.Dispatcher.CollectAfter, 15*time.Minute)
	setDuration(&c.Kueue.Dispatcher.StartTimeout, 15*time.Minute)

	setDefault(&c.Sharding.WatchGroup, "drover-manager")
	setDefault(&c.Sharding.Namespace, c.Namespace)
	setDuration(&c.Sharding.LeaveTimeout, defaultLeaveTimeout)
}

// Validate implements Configuration. The defaults have to be set.
func (c *ManagerConfiguration) Validate() field.ErrorList {
	return slices.Concat(
		c.validate(),
		c.validateConnection(),
		c.RollUp.validate(field.NewPath("rollUp")),
		c.Reclaim.validate(field.NewPath("reclaim")),
		c.Nominations.validate(field.NewPath("nominations")),
		c.Backstop.validate(field.NewPath("backstop")),
		c.Kueue.validate(field.NewPath("kueue")),
		c.Tracing.validate(),
		c.Sharding.validate(field.NewPath("sharding")))
}

// validateConnection checks the fields that need an autoscaler.
func (c *ManagerConfiguration) validateConnection() (errs field.ErrorList) {
	if !c.Kueue.Standalone {
		return slices.Concat(
			checkRequired(field.NewPath("clusterID"), c.ClusterID, "the cluster's name in the fleet", validation.IsDNS1123Subdomain),
			c.Autoscaler.validate(field.NewPath("autoscaler")))
	}
	const why = " with kueue.standalone, which uses no autoscaler"
	if c.Autoscaler.Address != "" {
		errs = append(errs, field.Invalid(field.NewPath("autoscaler", "address"), c.Autoscaler.Address, "must be empty"+why))
	}
	if c.Kueue.Dispatcher.Enabled {
		errs = append(errs, field.Invalid(field.NewPath("kueue", "dispatcher", "enabled"), true, "must be false"+why))
	}
	if c.NodePoolFallback {
		errs = append(errs, field.Invalid(field.NewPath("nodePoolFallback"), true, "must be false"+why))
	}
	return errs
}

func (c *AutoscalerClient) validate(path *field.Path) field.ErrorList {
	return slices.Concat(
		required(path.Child("address"), c.Address, "a gRPC target, for example autoscaler.fleet-system.svc:9443"),
		c.TLS.validate(path.Child("tls")),
		atLeast(path.Child("backoffBase"), c.BackoffBase, time.Millisecond),
		notBelow(path.Child("backoffMax"), c.BackoffMax, "backoffBase", c.BackoffBase))
}

func (c *RollUpConfig) validate(path *field.Path) field.ErrorList {
	return slices.Concat(
		atLeast(path.Child("debounce"), c.Debounce, 0),
		atLeast(path.Child("burstDelay"), c.BurstDelay, 0),
		atLeast(path.Child("period"), c.Period, 100*time.Millisecond),
		atLeast(path.Child("timeout"), c.Timeout, 10*time.Millisecond),
		between(path.Child("acknowledgeConcurrency"), c.AcknowledgeConcurrency, 1, 256))
}

func (c *ReclaimConfig) validate(path *field.Path) field.ErrorList {
	return slices.Concat(
		between(path.Child("maxConcurrentDrains"), c.MaxConcurrentDrains, 1, 1000),
		atLeast(path.Child("settleTime"), c.SettleTime, 0),
		atLeast(path.Child("evictionRetry"), c.EvictionRetry, 10*time.Millisecond),
		atLeast(path.Child("drainDeadline"), c.DrainDeadline, time.Second),
		atLeast(path.Child("retryPeriod"), c.RetryPeriod, 10*time.Millisecond),
		writesPerSecondOrNone(path.Child("deletionCostQPS"), c.DeletionCostQPS))
}

// writesPerSecondOrNone is writesPerSecond for writes that 0 turns off.
func writesPerSecondOrNone(path *field.Path, qps *float64) field.ErrorList {
	if qps == nil || (*qps >= 0 && *qps <= 10_000) {
		return nil
	}
	return field.ErrorList{field.Invalid(path, *qps, "must be between 0 and 10000")}
}

func (c *NominationConfig) validate(path *field.Path) field.ErrorList {
	return append(schedulerNames(path.Child("schedulerNames"), c.SchedulerNames), writesPerSecond(path.Child("qps"), c.QPS)...)
}

func schedulerNames(path *field.Path, names []string) (errs field.ErrorList) {
	for i, name := range names {
		errs = append(errs, required(path.Index(i), name, "a pod's spec.schedulerName")...)
	}
	return errs
}

func (c *BackstopConfig) validate(path *field.Path) field.ErrorList {
	return slices.Concat(
		schedulerNames(path.Child("schedulerNames"), c.SchedulerNames),
		checkEach(path.Child("namespaces"), c.Namespaces, validation.IsDNS1123Label),
		writeLimits(path, c.QPS, c.Burst),
		atLeast(path.Child("delay"), c.Delay, 0))
}

func (c *KueueConfig) validate(path *field.Path) field.ErrorList {
	d := &c.Dispatcher
	dispatcher := path.Child("dispatcher")
	errs := slices.Concat(
		atLeast(path.Child("provisionTimeout"), c.ProvisionTimeout, time.Second),
		atLeast(path.Child("bookingTTL"), c.BookingTTL, time.Second),
		d.TLS.validate(dispatcher.Child("tls")),
		atLeast(dispatcher.Child("collectAfter"), d.CollectAfter, 0),
		atLeast(dispatcher.Child("startTimeout"), d.StartTimeout, time.Second))
	if c.Standalone && !c.Enabled {
		errs = append(errs, field.Invalid(path.Child("standalone"), true, "requires kueue.enabled"))
	}
	if d.Enabled && !c.Enabled {
		errs = append(errs, field.Invalid(dispatcher.Child("enabled"), true, "requires kueue.enabled"))
	}
	return errs
}

func (c *ShardingConfig) validate(path *field.Path) field.ErrorList {
	return slices.Concat(
		check(path.Child("watchGroup"), c.WatchGroup, validation.IsDNS1123Label),
		check(path.Child("namespace"), c.Namespace, validation.IsDNS1123Label),
		atLeast(path.Child("leaveTimeout"), c.LeaveTimeout, time.Second))
}
