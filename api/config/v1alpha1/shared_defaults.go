package v1alpha1

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// Defaults that other packages use.
const (
	DefaultBackstopDelay     = 5 * time.Second
	DefaultDrainDeadline     = 15 * time.Minute
	DefaultEvictionRetry     = 5 * time.Second
	DefaultReservationTime   = time.Minute
	DefaultTemplateFreshness = 10 * time.Minute
	// DefaultTrustDomain is the trust domain of the certificates that drover-certificates and cert-manager issue.
	DefaultTrustDomain = "drover"

	defaultLeaveTimeout = 10 * time.Second
)

func setDefault[T comparable](value *T, fallback T) {
	var zero T
	if *value == zero {
		*value = fallback
	}
}

func setPointer[T any](value **T, fallback T) {
	if *value == nil {
		*value = &fallback
	}
}

func setDuration(value **metav1.Duration, fallback time.Duration) {
	setPointer(value, metav1.Duration{Duration: fallback})
}

func (c *ComponentConfig) setDefaults() {
	setDefault(&c.Namespace, fleetv1alpha1.SystemNamespace)
	setDefault(&c.MetricsBindAddress, ":8443")
	setDefault(&c.HealthProbeBindAddress, ":8081")
	setPointer(&c.LeaderElection.LeaderElect, true)
	setDuration(&c.LeaderElection.LeaseDuration, 15*time.Second)
	setDuration(&c.LeaderElection.RenewDeadline, 10*time.Second)
	setDuration(&c.LeaderElection.RetryPeriod, 2*time.Second)
}

func (c *ComponentConfig) validate() field.ErrorList {
	return slices.Concat(
		check(field.NewPath("namespace"), c.Namespace, validation.IsDNS1123Label),
		bindAddress(field.NewPath("metricsBindAddress"), c.MetricsBindAddress),
		validateProfiling(c.EnableProfiling, c.MetricsBindAddress),
		bindAddress(field.NewPath("healthProbeBindAddress"), c.HealthProbeBindAddress),
		c.LeaderElection.validate(field.NewPath("leaderElection")))
}

func validateProfiling(enabled bool, metricsBindAddress string) field.ErrorList {
	if enabled && metricsBindAddress == "0" {
		return field.ErrorList{field.Invalid(field.NewPath("enableProfiling"), enabled, `needs the server of the metrics, but metricsBindAddress is "0"`)}
	}
	return nil
}

func (c *LeaderElectionConfig) validate(path *field.Path) field.ErrorList {
	return slices.Concat(
		atLeast(path.Child("retryPeriod"), c.RetryPeriod, 100*time.Millisecond),
		above(path.Child("renewDeadline"), c.RenewDeadline, "retryPeriod", c.RetryPeriod),
		above(path.Child("leaseDuration"), c.LeaseDuration, "renewDeadline", c.RenewDeadline))
}

func (c *TracingConfig) validate() (errs field.ErrorList) {
	path := field.NewPath("tracing")
	if c != nil && c.Endpoint != nil {
		errs = hostPort(path.Child("endpoint"), *c.Endpoint)
	}
	if c != nil && c.SamplingRatePerMillion != nil {
		errs = append(errs, between(path.Child("samplingRatePerMillion"), *c.SamplingRatePerMillion, 0, 1_000_000)...)
	}
	return errs
}

// validate does not read the files: they may be written later.
func (t *ClientTLS) validate(path *field.Path) (errs field.ErrorList) {
	if t.CertFile == "" && t.KeyFile != "" {
		errs = append(errs, field.Required(path.Child("certFile"), "keyFile is set"))
	}
	if t.KeyFile == "" && t.CertFile != "" {
		errs = append(errs, field.Required(path.Child("keyFile"), "certFile is set"))
	}
	if t.Insecure && *t != (ClientTLS{Insecure: true}) {
		errs = append(errs, field.Invalid(path.Child("insecure"), true, "excludes every other field"))
	}
	return errs
}

func (t *ServerTLS) validate(path *field.Path) (errs field.ErrorList) {
	if t.Insecure {
		for _, f := range []struct{ name, value string }{
			{name: "certFile", value: t.CertFile},
			{name: "keyFile", value: t.KeyFile},
			{name: "clientCAFile", value: t.ClientCAFile},
			{name: "trustDomain", value: t.TrustDomain},
		} {
			if f.value != "" {
				errs = append(errs, field.Invalid(path.Child(f.name), f.value, "must be empty with insecure: true"))
			}
		}
		return errs
	}
	return slices.Concat(
		required(path.Child("certFile"), t.CertFile, "a server needs a certificate, or insecure: true"),
		required(path.Child("keyFile"), t.KeyFile, "a server needs its certificate's key, or insecure: true"),
		required(path.Child("clientCAFile"), t.ClientCAFile, "without client certificates any caller could act as any cluster: "+
			"set it to the authority of the managers' certificates, and set autoscaler.tls.certFile and keyFile of each manager"),
		check(path.Child("trustDomain"), t.TrustDomain, validation.IsDNS1123Subdomain))
}

// check validates a value with a function of Kubernetes, such as validation.IsDNS1123Label.
func check(path *field.Path, value string, validate func(string) []string) (errs field.ErrorList) {
	for _, msg := range validate(value) {
		errs = append(errs, field.Invalid(path, value, msg))
	}
	return errs
}

// checkRequired is check for a field that must not be empty.
func checkRequired(path *field.Path, value, detail string, validate func(string) []string) field.ErrorList {
	if value == "" {
		return field.ErrorList{field.Required(path, detail)}
	}
	return check(path, value, validate)
}

func checkEach(path *field.Path, values []string, validate func(string) []string) (errs field.ErrorList) {
	for i, value := range values {
		errs = append(errs, check(path.Index(i), value, validate)...)
	}
	return errs
}

// checkLabels validates labels of nodes.
func checkLabels(path *field.Path, labels map[string]string) (errs field.ErrorList) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		for _, msg := range append(validation.IsQualifiedName(key), validation.IsValidLabelValue(labels[key])...) {
			errs = append(errs, field.Invalid(path.Key(key), labels[key], msg))
		}
	}
	return errs
}

func required(path *field.Path, value, detail string) field.ErrorList {
	if value != "" {
		return nil
	}
	return field.ErrorList{field.Required(path, detail)}
}

// bindAddress accepts host:port, and "0" for a server that is turned off.
func bindAddress(path *field.Path, address string) field.ErrorList {
	if address == "0" {
		return nil
	}
	return hostPort(path, address)
}

func hostPort(path *field.Path, address string) field.ErrorList {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return field.ErrorList{field.Invalid(path, address, "must be host:port: "+err.Error())}
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return field.ErrorList{field.Invalid(path, address, "the port must be a number from 0 to 65535")}
	}
	return nil
}

func between(path *field.Path, value, least, most int32) field.ErrorList {
	if value >= least && value <= most {
		return nil
	}
	return field.ErrorList{field.Invalid(path, value, fmt.Sprintf("must be at least %d and at most %d", least, most))}
}

// writeLimits validates the limits of a client's writes per second.
func writeLimits(path *field.Path, qps float64, burst int32) field.ErrorList {
	return append(writesPerSecond(path.Child("qps"), qps), between(path.Child("burst"), burst, 1, 100_000)...)
}

func writesPerSecond(path *field.Path, qps float64) field.ErrorList {
	if qps > 0 && qps <= 10_000 {
		return nil
	}
	return field.ErrorList{field.Invalid(path, qps, "must be above 0 and at most 10000")}
}

func notNegative(path *field.Path, values map[string]float64) (errs field.ErrorList) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if values[name] < 0 {
			errs = append(errs, field.Invalid(path.Child(name), values[name], "must not be negative"))
		}
	}
	return errs
}

// fraction accepts 0 to 1, and not NaN.
func fraction(path *field.Path, value float64) field.ErrorList {
	if value >= 0 && value <= 1 {
		return nil
	}
	return field.ErrorList{field.Invalid(path, value, "must be between 0 and 1")}
}

// The functions below accept a duration that is nil.

func atLeast(path *field.Path, d *metav1.Duration, least time.Duration) field.ErrorList {
	if d == nil || d.Duration >= least {
		return nil
	}
	return field.ErrorList{field.Invalid(path, d.Duration.String(), "must be at least "+least.String())}
}

func positive(path *field.Path, d *metav1.Duration) field.ErrorList {
	if d == nil || d.Duration > 0 {
		return nil
	}
	return field.ErrorList{field.Invalid(path, d.Duration.String(), "must be positive")}
}

// notBelow and above compare d with the duration in the field other.
func notBelow(path *field.Path, d *metav1.Duration, other string, bound *metav1.Duration) field.ErrorList {
	if d == nil || bound == nil || d.Duration >= bound.Duration {
		return nil
	}
	return field.ErrorList{field.Invalid(path, d.Duration.String(), fmt.Sprintf("must not be below %s (%s)", other, bound.Duration))}
}

func above(path *field.Path, d *metav1.Duration, other string, bound *metav1.Duration) field.ErrorList {
	if d == nil || bound == nil || d.Duration > bound.Duration {
		return nil
	}
	return field.ErrorList{field.Invalid(path, d.Duration.String(), fmt.Sprintf("must be above %s (%s)", other, bound.Duration))}
}
