// Package nodepoollease lets Karpenter launch nodes again while Drover cannot. The autoscaler renews a Lease for as long as it stores the manager's
// roll-ups and follows the NodePools, and the manager finds no unserved pods. Both programs read the Lease, and either one removes Drover's
// limit from the NodePools when it expires. The package sets no limit. Start reading at Lease, and at Watchdog for the manager.
//
// There is one Lease because the programs could undo each other's changes if each judged the other. It also covers unserved pods, as healthy
// programs alone do not show that pods get nodes. A lack of stock does not count, as Karpenter would get no machine either. A missing
// CapacityRequest does not count, as one namespace can cause that.
package nodepoollease

import (
	"context"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/base/backoff"
)

const (
	// LeaseName is the name of the Lease in the manager's namespace.
	LeaseName = "drover-nodepools"
	// DefaultAfter is the duration of a Lease that does not state one.
	DefaultAfter = time.Minute
	// annotationGivenBack has the time at which an uninstallation last asked for all NodePools.
	annotationGivenBack = "fleet.lucy.sh/given-back"
	// annotationUnserved describes pods that wait without a verdict. The Lease is not renewed while it is set.
	annotationUnserved = "fleet.lucy.sh/unserved"
	// givenBackFor is longer than the hooks of an uninstallation take.
	givenBackFor = 10 * time.Minute
	// calmAfter is how long Drover has to work until earlier failures no longer count.
	calmAfter = time.Hour
	// maxDoublings bounds how often a wait is doubled.
	maxDoublings = 4
)

// Leases is the part of client-go's client for Leases that the package uses.
type Leases interface {
	Get(ctx context.Context, name string, opts metav1.GetOptions) (*coordinationv1.Lease, error)
	Create(ctx context.Context, lease *coordinationv1.Lease, opts metav1.CreateOptions) (*coordinationv1.Lease, error)
	Update(ctx context.Context, lease *coordinationv1.Lease, opts metav1.UpdateOptions) (*coordinationv1.Lease, error)
}

// Lease is one process's view of the Lease. It is not safe for concurrent use.
type Lease struct {
	client Leases
	// object has no name while the Lease does not exist.
	object coordinationv1.Lease
	read   bool
	// renewedAt and givenBackAt are when these changes were seen, as the clocks of the processes may differ.
	renewedAt, givenBackAt time.Time
}

// NewLease returns a view that has not been read. A Lease that is missing or unreadable counts as renewed now.
func NewLease(client Leases, now time.Time) *Lease {
	return &Lease{client: client, renewedAt: now}
}

// Read updates the view.
func (l *Lease) Read(ctx context.Context, now time.Time) error {
	object, err := l.client.Get(ctx, LeaseName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		object = &coordinationv1.Lease{}
		err = nil
	}
	if err != nil {
		return fmt.Errorf("reading the Lease %s: %w", LeaseName, err)
	}
	l.observe(object, now)
	return nil
}

func (l *Lease) observe(object *coordinationv1.Lease, now time.Time) {
	switch renewed := object.Spec.RenewTime; {
	case renewed == nil || renewed.Equal(l.object.Spec.RenewTime):
	case !l.read && renewed.Time.Before(now): // otherwise a process that keeps restarting would never see an expiry
		l.renewedAt = renewed.Time
	default:
		l.renewedAt = now
	}
	if at := object.Annotations[annotationGivenBack]; l.read && at != "" && at != l.object.Annotations[annotationGivenBack] {
		l.givenBackAt = now
	}
	l.object = *object
	l.read = true
}

// Renew extends the Lease by a duration. After an expiry, it acquires the Lease again.
func (l *Lease) Renew(ctx context.Context, now time.Time, duration time.Duration) error {
	next := l.object.DeepCopy()
	spec := &next.Spec
	spec.RenewTime = new(metav1.NewMicroTime(now))
	spec.LeaseDurationSeconds = new(int32(duration.Seconds()))
	spec.HolderIdentity = new("drover-autoscaler")
	if spec.AcquireTime == nil || l.Expired(now) {
		expiries := ptr.Deref(spec.LeaseTransitions, -1) + 1
		if l.heldFor() >= calmAfter {
			expiries = 1
		}
		spec.AcquireTime = spec.RenewTime
		spec.LeaseTransitions = &expiries
	}
	return l.write(ctx, next, now)
}

// GiveBack asks the autoscalers to take no NodePool over.
func (l *Lease) GiveBack(ctx context.Context, now time.Time) error {
	if err := l.Read(ctx, now); err != nil {
		return err
	}
	return l.annotate(ctx, now, annotationGivenBack, now.UTC().Format(time.RFC3339))
}

// Reinstall withdraws GiveBack from the autoscalers that have started after it. An uninstallation stops the manager, so one that starts calls this.
func (l *Lease) Reinstall(ctx context.Context, now time.Time) error {
	return l.annotate(ctx, now, annotationGivenBack, "")
}

// SetUnserved describes pods that Drover does not serve; an empty text means that there are none. It adds no description to a Lease that has
// expired for another reason.
func (l *Lease) SetUnserved(ctx context.Context, now time.Time, text string) error {
	if text != "" && (!l.exists() || l.Expired(now)) {
		return nil
	}
	return l.annotate(ctx, now, annotationUnserved, text)
}

// Unserved returns the text of SetUnserved. While there is one, the Lease must not be renewed.
func (l *Lease) Unserved() string { return l.object.Annotations[annotationUnserved] }

// annotate removes the annotation if the value is empty.
func (l *Lease) annotate(ctx context.Context, now time.Time, key, value string) error {
	if l.object.Annotations[key] == value {
		return nil
	}
	next := l.object.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, key, value)
	if value == "" {
		delete(next.Annotations, key)
	}
	return l.write(ctx, next, now)
}

func (l *Lease) write(ctx context.Context, next *coordinationv1.Lease, now time.Time) (err error) {
	if next.Name == "" {
		next.Name = LeaseName
		next, err = l.client.Create(ctx, next, metav1.CreateOptions{})
	} else {
		next, err = l.client.Update(ctx, next, metav1.UpdateOptions{})
	}
	if err != nil {
		return fmt.Errorf("writing the Lease %s: %w", LeaseName, err)
	}
	l.observe(next, now)
	return nil
}

func (l *Lease) exists() bool { return l.object.Name != "" }

func (l *Lease) duration() time.Duration {
	if seconds := l.object.Spec.LeaseDurationSeconds; seconds != nil {
		return time.Duration(*seconds) * time.Second
	}
	return DefaultAfter
}

func (l *Lease) heldFor() time.Duration {
	spec := &l.object.Spec
	if spec.AcquireTime == nil || spec.RenewTime == nil {
		return 0
	}
	return spec.RenewTime.Sub(spec.AcquireTime.Time)
}

// Expired reports whether Karpenter has to launch the nodes.
func (l *Lease) Expired(now time.Time) bool { return now.Sub(l.renewedAt) >= l.duration() }

// Steady reports whether Drover has worked for long enough since the last expiry to block Karpenter again.
func (l *Lease) Steady() bool {
	return l.heldFor() >= wait(l.duration(), int(ptr.Deref(l.object.Spec.LeaseTransitions, 0)))
}

// GivenBack reports whether another process has called GiveBack lately.
func (l *Lease) GivenBack(now time.Time) bool {
	stated, err := time.Parse(time.RFC3339, l.object.Annotations[annotationGivenBack])
	return now.Sub(l.givenBackAt) < givenBackFor || (err == nil && now.Sub(stated).Abs() < givenBackFor)
}

// wait returns how long Drover waits after so many failures in a row.
func wait(first time.Duration, failures int) time.Duration {
	if failures <= 0 {
		return 0
	}
	return backoff.Doubled(first, min(failures-1, maxDoublings), backoff.NoLimit)
}
