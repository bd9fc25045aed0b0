package v1alpha1

import (
	"path/filepath"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

var _ Configuration = &CoordinatorConfiguration{}

// Kind implements Configuration.
func (c *CoordinatorConfiguration) Kind() string { return "CoordinatorConfiguration" }

// Default implements Configuration.
func (c *CoordinatorConfiguration) Default() {
	c.setDefaults()

	setPointer(&c.Webhook.Enabled, true)
	setDefault(&c.Webhook.BindAddress, ":9443")
	setDefault(&c.Webhook.CertFile, "/etc/drover-tls/tls.crt")
	setDefault(&c.Webhook.KeyFile, "/etc/drover-tls/tls.key")

	setPointer(&c.Backfill.Enabled, true)
	setDefault(&c.Backfill.QPS, 100)
	setDefault(&c.Backfill.Burst, 200)
	setDuration(&c.Backfill.AuditPeriod, time.Hour)
}

// Validate implements Configuration. The defaults have to be set.
func (c *CoordinatorConfiguration) Validate() field.ErrorList {
	backfill := field.NewPath("backfill")
	return slices.Concat(
		c.validate(),
		c.Webhook.validate(field.NewPath("webhook")),
		writeLimits(backfill, c.Backfill.QPS, c.Backfill.Burst),
		atLeast(backfill.Child("auditPeriod"), c.Backfill.AuditPeriod, time.Minute))
}

func (c *LabelWebhookConfig) validate(path *field.Path) field.ErrorList {
	errs := hostPort(path.Child("bindAddress"), c.BindAddress)
	if !filepath.IsAbs(c.CertFile) {
		errs = append(errs, field.Invalid(path.Child("certFile"), c.CertFile, "must be an absolute path"))
	}
	if filepath.Dir(c.KeyFile) != filepath.Dir(c.CertFile) {
		errs = append(errs, field.Invalid(path.Child("keyFile"), c.KeyFile, "must be in the directory of certFile"))
	}
	if c.Address != "" {
		errs = append(errs, hostPort(path.Child("address"), c.Address)...)
	}
	return errs
}
