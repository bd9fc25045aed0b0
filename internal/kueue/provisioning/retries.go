package provisioning

import (
	"context"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/messages"
)

// +kubebuilder:rbac:groups=kueue.x-k8s.io,resources=admissionchecks;provisioningrequestconfigs,verbs=list;watch

// Kueue's defaults for a retryStrategy.
const (
	defaultRetries     = 3
	defaultBackoffBase = 60
	defaultBackoffMax  = 1800
)

// strategyTimeout limits the read of a retryStrategy. Without the right to list a kind, the cache would never answer.
const strategyTimeout = time.Second

// readRetries sets the retries of the requests that Kueue has made. Those that never fail get none.
func (c *Class) readRetries(ctx context.Context, entries []*entry) {
	byCheck := map[string]booking.Retries{}
	for _, e := range entries {
		if e.workload == nil || e.keepsQuota != "" || flavors.Parent(e.workload) != nil {
			continue
		}
		check, attempt := attemptOf(e.pr.Name, e.workload)
		if check == "" {
			continue
		}
		if _, known := byCheck[check]; !known {
			byCheck[check] = c.retriesOf(ctx, check)
		}
		e.retries = byCheck[check]
		e.retries.Made = attempt - 1
	}
}

// awaitsAdmission reports whether Kueue has made the request for a workload that it has not admitted yet.
func (e *entry) awaitsAdmission() bool {
	return e.workload != nil && !meta.IsStatusConditionTrue(e.workload.Status.Conditions, kueue.WorkloadAdmitted)
}

// retriesText names the limit of retries, for the end of a message. It is empty in a first attempt that is not the last.
func retriesText(r booking.Retries) string {
	if r.Check == "" || (r.Made == 0 && r.Limit > 0) {
		return ""
	}
	return messages.RetriesNote(r.Made, r.Limit)
}

// attemptOf reads the name of a request, which Kueue makes of the workload, the check and the number of the attempt. The first attempt is 1.
// check is empty for another name.
func attemptOf(request string, wl *kueue.Workload) (check string, attempt int32) {
	for _, state := range wl.Status.AdmissionChecks {
		number, found := strings.CutPrefix(request, wl.Name+"-"+string(state.Name)+"-")
		if n, err := strconv.ParseInt(number, 10, 32); found && err == nil {
			return string(state.Name), int32(n)
		}
	}
	return "", 0
}

// retriesOf returns the retries of a check. If they cannot be read, it assumes Kueue's defaults, so that no error stops the queues.
func (c *Class) retriesOf(ctx context.Context, check string) booking.Retries {
	ctx, cancel := context.WithTimeout(ctx, strategyTimeout)
	defer cancel()
	config, err := booking.ConfigOf(ctx, c.Client, check)
	if apierrors.IsNotFound(err) {
		return booking.Retries{}
	}
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Cannot read a retryStrategy, and assumes Kueue's default", "admissionCheck", check)
	}
	strategy := ptr.Deref(config.RetryStrategy, kueue.ProvisioningRequestRetryStrategy{})
	limit := ptr.Deref(strategy.BackoffLimitCount, defaultRetries)
	return booking.Retries{
		Check: check, Limit: limit,
		BacksOff:    limit >= defaultRetries, // a lower limit shows that the administrator wants Kueue to give up
		BackoffBase: time.Duration(ptr.Deref(strategy.BackoffBaseSeconds, defaultBackoffBase)) * time.Second,
		BackoffMax:  time.Duration(ptr.Deref(strategy.BackoffMaxSeconds, defaultBackoffMax)) * time.Second,
	}
}
