package dispatcher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/dispatch"
	"github.com/drover-sh/drover/internal/kueue/messages"
)

// longestTTL is the autoscaler's limit for a reservation.
const longestTTL = 24 * time.Hour

// pass decides about all workloads of the MultiKueue manager at once, so that no stock and no room is given twice.
type pass struct {
	decider    dispatch.Dispatcher
	client     client.Reader
	autoscaler fleetpb.FleetDispatchClient
	clock      clock.PassiveClock
	writer     writer

	// asked is when the clusters were last described, and reserved whether they may have reservations.
	asked    time.Time
	reserved bool
	// describeFailures has the last error for each cluster that the autoscaler does not describe, so that it is logged once.
	describeFailures map[string]string
}

func (p *pass) run(ctx context.Context) (computed time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute) // a cache that cannot list a kind waits for ever
	defer cancel()
	now := p.clock.Now()
	jobs, inactive, err := p.read(ctx, now)
	if err != nil {
		return idlePeriod, err
	}
	// Workers report only while the dispatcher asks, so it also asks without work.
	if !p.reserved && !slices.ContainsFunc(jobs, (*dispatch.Job).Waits) && now.Sub(p.asked) < idlePeriod {
		return p.clock.Since(now), nil
	}
	views := p.describe(ctx, inactive)
	p.asked = now
	now = p.clock.Now()
	releases, decisions := p.decider.Decide(now, jobs, views)
	computed = p.clock.Since(now)

	var errs []error
	for _, r := range releases {
		if _, err := p.autoscaler.Release(ctx, &fleetpb.ReleaseRequest{ClusterId: r.Cluster, Id: r.ID}); err != nil {
			errs = append(errs, fmt.Errorf("releasing the reservation %s in cluster %s: %w", r.ID, r.Cluster, err))
		}
	}
	for _, d := range decisions {
		// The views are old after many writes, and the next pass goes on with new ones.
		if p.clock.Since(now) > computed+idlePeriod {
			break
		}
		if err := p.reserve(ctx, d); status.Code(err) == codes.ResourceExhausted {
			continue // a cluster has used the stock since it was described
		} else if err != nil {
			errs = append(errs, fmt.Errorf("reserving stock in cluster %s: %w", d.Cluster, err))
			d.Start = ""
			d.Reason = dispatch.ReasonWorkersAway
			d.Lines = []string{messages.ClusterLine(d.Cluster, "", "the stock cannot be reserved: "+forTenants(err))}
		}
		errs = append(errs, p.writer.write(ctx, d, now))
	}
	return computed, errors.Join(errs...)
}

func (p *pass) reserve(ctx context.Context, d dispatch.Decision) error {
	if d.Reserve == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	p.reserved = true
	// It outlasts the time-out, so that it ends by itself only if the dispatcher is gone.
	ttl := min(p.decider.StartTimeout+time.Minute, longestTTL)
	_, err := p.autoscaler.Reserve(ctx, &fleetpb.ReserveRequest{ClusterId: d.Cluster, Reservation: d.Reserve, Keep: d.Keep, Ttl: durationpb.New(ttl)})
	return err
}

// read returns the jobs, and for each cluster of a MultiKueue check why Kueue has no connection to it.
func (p *pass) read(ctx context.Context, now time.Time) (jobs []*dispatch.Job, inactive map[string]string, err error) {
	var (
		workloads kueue.WorkloadList
		checks    kueue.AdmissionCheckList
		configs   kueue.MultiKueueConfigList
		clusters  kueue.MultiKueueClusterList
		queues    kueue.ClusterQueueList
	)
	if err := booking.List(ctx, p.client, []client.ObjectList{&workloads, &checks, &configs, &clusters, &queues}); err != nil {
		return nil, nil, err
	}
	ofCheck := map[string][]string{}
	inactive = map[string]string{}
	for i := range checks.Items {
		spec := &checks.Items[i].Spec
		j := slices.IndexFunc(configs.Items, func(c kueue.MultiKueueConfig) bool { return spec.Parameters != nil && c.Name == spec.Parameters.Name })
		if spec.ControllerName != kueue.MultiKueueControllerName || j < 0 {
			continue // Kueue reports a missing configuration
		}
		ofCheck[checks.Items[i].Name] = configs.Items[j].Spec.Clusters
		for _, name := range configs.Items[j].Spec.Clusters {
			inactive[name] = "there is no such MultiKueueCluster"
		}
	}
	for i := range clusters.Items {
		name := clusters.Items[i].Name
		if _, used := inactive[name]; !used {
			continue
		}
		switch c := apimeta.FindStatusCondition(clusters.Items[i].Status.Conditions, kueue.MultiKueueClusterActive); {
		case c == nil:
			inactive[name] = "it has not connected yet"
		case c.Status == metav1.ConditionTrue:
			inactive[name] = ""
		default:
			inactive[name] = cmp.Or(c.Message, c.Reason)
		}
	}
	jobs = dispatch.Jobs(p.writer.newest(workloads.Items), ofCheck, now)
	dispatch.MarkStrict(jobs, queues.Items)
	return jobs, inactive, nil
}

// describe asks the autoscaler about all clusters at the same time.
func (p *pass) describe(ctx context.Context, inactive map[string]string) map[string]dispatch.View {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	names := slices.Collect(maps.Keys(inactive))
	answers := make([]dispatch.View, len(names))
	errs := make([]error, len(names))
	var calls sync.WaitGroup
	for i, name := range names {
		calls.Go(func() {
			view, err := p.autoscaler.Describe(ctx, &fleetpb.DescribeRequest{ClusterId: name})
			answers[i] = (dispatch.View{ClusterView: view, Inactive: inactive[name]})
			errs[i] = err
		})
	}
	calls.Wait()
	views := map[string]dispatch.View{}
	failures := map[string]string{}
	p.reserved = false
	for i, name := range names {
		if errs[i] != nil {
			answers[i].Err = errors.New(forTenants(errs[i]))
			failures[name] = errs[i].Error()
			if failures[name] != p.describeFailures[name] {
				ctrl.LoggerFrom(ctx).Error(errs[i], "The autoscaler does not describe a cluster", "cluster", name)
			}
		}
		views[name] = answers[i]
		p.reserved = p.reserved || len(answers[i].GetReservations()) > 0
	}
	p.describeFailures = failures
	return views
}

// forTenants describes a failed call for the events of workloads. It quotes only an answer about the dispatcher's own reservations. Other errors
// may have an address, or quote the autoscaler's store.
func forTenants(err error) string {
	answer := status.Convert(err)
	if answer.Code() == codes.FailedPrecondition {
		return answer.Message()
	}
	return answer.Code().String() + "; an administrator finds the error in the dispatcher's log"
}
