package watchgroup

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/sharding"
)

const (
	// checkPeriod is how often the backfill checks whether a resource has labelled objects.
	checkPeriod = 10 * time.Second
	// maxAuditErrors is how many errors of an audit are logged.
	maxAuditErrors = 10
	// pageSize is how many objects one request returns.
	pageSize = 500
)

// An audit is the result of the last check of all labelled objects of a resource. It replaces labels by which no
// member finds the object, as the watch for unlabelled objects does not deliver these.
type audit struct {
	scheme   scheme
	listed   bool // false: the list failed
	finished time.Time
	failures int // in a row
	invalid  state
}

// due reports whether it is time for another audit. After a failure the next one comes sooner, but with back-off: an audit lists all
// objects, and a single one may have failed it.
func (a audit) due(s scheme, now time.Time, period time.Duration) bool {
	if a.failures > 0 {
		period = backoff.Doubled(backfillPeriod, min(a.failures, 10), period)
	}
	return !reflect.DeepEqual(a.scheme, s) || now.Sub(a.finished) >= period
}

// runAudits audits each resource when the backfill starts, when its scheme changes, as with the first member of a group, and once in
// AuditPeriod.
func (b *Backfill) runAudits(ctx context.Context) {
	ticks := time.NewTicker(backfillPeriod)
	defer ticks.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks.C:
		}
		b.mu.Lock()
		feeds := b.feeds
		b.mu.Unlock()
		for _, f := range feeds {
			if !f.informer.HasSynced() {
				continue
			}
			if err := errors.Join(b.checkLabelled(ctx, f), b.auditIfDue(ctx, f)); err != nil && ctx.Err() == nil {
				log.FromContext(ctx).Error(err, "Auditing labels", "resource", f.resource.String())
			}
		}
	}
}

// checkLabelled records whether the resource has labelled objects.
func (b *Backfill) checkLabelled(ctx context.Context, f *feed) error {
	if time.Since(f.checked) < checkPeriod {
		return nil
	}
	f.checked = time.Now()
	list, err := b.Metadata.Resource(f.mapping.Resource).List(ctx, metav1.ListOptions{LabelSelector: sharding.LabelVirtualNode, Limit: 1})
	if err != nil {
		return fmt.Errorf("listing %s: %w", f.resource, err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	f.labelled = len(list.Items) > 0
	return nil
}

func (b *Backfill) auditIfDue(ctx context.Context, f *feed) error {
	all, _ := b.current(f.resource)
	s, ok := all[f.resource]
	if !ok || !f.audit.due(s, time.Now(), b.AuditPeriod) {
		return nil
	}
	next, err := b.auditLabels(ctx, f)
	if err != nil {
		next.failures = f.audit.failures + 1
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	f.audit = next
	return err
}

// auditLabels replaces invalid labels. Valid labels stay, even if the object does not take part any more: a member may be working on it.
func (b *Backfill) auditLabels(ctx context.Context, f *feed) (audit, error) {
	all, _ := b.current(f.resource)
	a := audit{scheme: all[f.resource]}
	buckets := a.scheme.buckets
	var errs []error
	labelled := metav1.ListOptions{LabelSelector: sharding.LabelVirtualNode}
	err := b.pages(ctx, f.mapping, metav1.NamespaceAll, labelled, func(o *metav1.PartialObjectMetadata) error {
		carried := read(o)
		if _, ok := carried.valid(buckets); ok {
			return nil
		}
		// The last member may have stopped since the audit began.
		if now, _ := b.current(f.resource); now[f.resource].optInFor(o.Namespace) == "" {
			return nil
		}
		vn, err := sharding.ParseVirtualNode(carried.virtualNode, buckets.V)
		want := labelsOf(buckets, vn)
		takes := true
		if err != nil { // otherwise only the bucket is wrong, and the object stays in its Virtual Node
			want, takes, err = b.want(ctx, all, f, o)
		}
		if err == nil && takes {
			log.FromContext(ctx).Info("Replacing invalid labels", "resource", f.resource.String(), "namespace", o.Namespace,
				"name", o.Name, "virtualNode", carried.virtualNode, "bucket", carried.bucket, "want", want.virtualNode)
			err = b.label(ctx, f.mapping, o, want)
		}
		if err != nil {
			a.invalid.add(1, o.CreationTimestamp.Time)
			if a.invalid.pending <= maxAuditErrors {
				errs = append(errs, err)
			}
		}
		return nil
	})
	if more := a.invalid.pending - maxAuditErrors; more > 0 {
		errs = append(errs, fmt.Errorf("and %d more objects", more))
	}
	a.listed = err == nil
	a.finished = time.Now()
	return a, errors.Join(append(errs, err)...)
}

// pages lists objects page by page, and calls do for each.
func (b *Backfill) pages(ctx context.Context, mapping *meta.RESTMapping, namespace string, options metav1.ListOptions,
	do func(*metav1.PartialObjectMetadata) error) error {
	options.Limit = pageSize
	for {
		list, err := b.Metadata.Resource(mapping.Resource).Namespace(namespace).List(ctx, options)
		if err != nil {
			return fmt.Errorf("listing %s: %w", mapping.Resource.GroupResource(), err)
		}
		for i := range list.Items {
			if err := do(&list.Items[i]); err != nil {
				return err
			}
		}
		options.Continue = list.Continue
		if options.Continue == "" {
			return nil
		}
	}
}
