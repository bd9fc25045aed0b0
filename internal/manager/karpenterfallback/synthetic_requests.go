package karpenterfallback

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/preemption"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/pending"
	"github.com/drover-sh/drover/internal/demand/read"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
)

const (
	// syntheticPrefix is in no name of an object. It sorts last, so the roll-up prefers a pod's real request.
	syntheticPrefix = "~"
	// judgedFor is how long the judgement of a pod is kept, as the objects that it depends on may change.
	judgedFor = time.Minute
	// requestCount is the resource in a ResourceQuota for the number of CapacityRequests.
	requestCount = corev1.ResourceName("count/capacityrequests." + fleetv1alpha1.GroupName)
)

// treatment is what happens to a pod that a new node would help, and that has no CapacityRequest.
type treatment string

const (
	counted   treatment = "counted"
	overQuota treatment = "over_quota"
	excluded  treatment = "excluded"
)

// unrequested is an unschedulable pod without a CapacityRequest.
type unrequested struct {
	pod      client.ObjectKey
	judgedAt time.Time
	// synthetic is nil if no new node would help.
	synthetic *fleetv1alpha1.CapacityRequest
	treatment treatment
}

// syntheticRequests gives the roll-up the CapacityRequests that the API server should have and does not. They exist only in memory.
type syntheticRequests struct {
	cache     client.Reader
	config    *configv1alpha1.ManagerConfiguration
	judge     *demand.Judge
	useRollup func(func(*podneeds.Rollup))
	metric    *prometheus.GaugeVec

	pods map[types.UID]unrequested
}

func newSyntheticRequests(env operator.Env, cache client.Reader, feed func() *fleetclient.State, useRollup func(func(*podneeds.Rollup))) *syntheticRequests {
	judge := read.Judge(cache, env.Config.Namespace)
	judge.Clock = env.Clock
	judge.Templates = offeringsOf(feed)
	return &syntheticRequests{cache: cache, config: env.Config, judge: judge, useRollup: useRollup, metric: env.Metrics.PodsWithoutRequest}
}

// offeringsOf reads the offerings from the feed, as what refuses requests may refuse AvailableCapacity, too.
func offeringsOf(feed func() *fleetclient.State) func() []*fleetv1alpha1.AvailableCapacity {
	var (
		last       *fleetclient.State
		all        []*fleetv1alpha1.AvailableCapacity
		generation int64
	)
	return func() []*fleetv1alpha1.AvailableCapacity {
		if state := feed(); state != last {
			last = state
			all = nil
			generation++
			for name, spec := range state.Offerings {
				meta := metav1.ObjectMeta{Name: name, UID: types.UID(name), Generation: generation} // the judge converts each version once
				all = append(all, &fleetv1alpha1.AvailableCapacity{ObjectMeta: meta, Spec: *spec})
			}
		}
		return all
	}
}

// update adds and removes synthetic requests. It reports whether a pod is left out because the back-stop serves no pod of kube-scheduler.
func (s *syntheticRequests) update(ctx context.Context) (ignored bool, err error) {
	pods, err := s.withoutRequest(ctx)
	if err != nil {
		return false, err
	}
	room, err := s.roomInQuotas(ctx)
	if err != nil {
		return false, err
	}
	backstop := s.config.Backstop
	enabled := ptr.Deref(backstop.Enabled, true)
	servesKubeScheduler := enabled && pending.Includes(backstop.SchedulerNames, corev1.DefaultSchedulerName)
	next := s.ofBoundPods(ctx)
	counts := map[treatment]int{}
	for _, u := range next {
		room.take(u.pod.Namespace)
	}
	for _, pod := range pods {
		u := s.judged(pod)
		switch {
		case u.synthetic == nil:
		case !enabled || !pending.Selected(backstop, pod):
			u.treatment = excluded
			ignored = ignored || (!servesKubeScheduler && pod.Spec.SchedulerName == corev1.DefaultSchedulerName)
		case room.take(pod.Namespace):
			u.treatment = counted
		default:
			u.treatment = overQuota
		}
		next[pod.UID] = u
		counts[u.treatment]++
	}
	s.replace(next)
	operator.SetCounts(s.metric, counts, counted, overQuota, excluded)
	return ignored, nil
}

// withoutRequest returns the pods whose request is overdue, the oldest first.
func (s *syntheticRequests) withoutRequest(ctx context.Context) ([]*corev1.Pod, error) {
	pods, err := operator.PodsOn(ctx, s.cache, operator.NoNode)
	pods = slices.DeleteFunc(pods, func(pod *corev1.Pod) bool {
		c := pending.Unschedulable(pod)
		if c == nil || s.judge.Clock.Since(c.LastTransitionTime.Time) < s.config.Backstop.Delay.Duration+patience {
			return true
		}
		if s.judge.Clock.Since(s.waitEnd(ctx, pod)) < patience {
			return true
		}
		key := client.ObjectKey{Namespace: pod.Namespace, Name: demand.Name(pod.Name, pod.UID)}
		return s.cache.Get(ctx, key, &fleetv1alpha1.CapacityRequest{}, client.UnsafeDisableDeepCopy) == nil
	})
	slices.SortFunc(pods, func(a, b *corev1.Pod) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.UID, b.UID))
	})
	return pods, err
}

// waitEnd returns until when the back-stop writes no request for the pod because its victims are stopping. It may be zero.
func (s *syntheticRequests) waitEnd(ctx context.Context, pod *corev1.Pod) time.Time {
	if pod.Status.NominatedNodeName == "" {
		return time.Time{}
	}
	others, _ := operator.PodsOn(ctx, s.cache, pod.Status.NominatedNodeName) // after an error, the pod does not wait
	return preemption.WaitEnd(pod, others)
}

// ofBoundPods returns the synthetic requests of the pods that have got a node. Like requests, they last as long as their pods, which so stay in their rows.
func (s *syntheticRequests) ofBoundPods(ctx context.Context) map[types.UID]unrequested {
	bound := map[types.UID]unrequested{}
	for uid, u := range s.pods {
		var pod corev1.Pod
		err := s.cache.Get(ctx, u.pod, &pod, client.UnsafeDisableDeepCopy)
		if u.treatment == counted && err == nil && pod.UID == uid && pod.Spec.NodeName != "" {
			bound[uid] = u
		}
	}
	return bound
}

// judged returns the pod with the request that the back-stop would write.
func (s *syntheticRequests) judged(pod *corev1.Pod) unrequested {
	now := s.judge.Clock.Now()
	if last := s.pods[pod.UID]; now.Sub(last.judgedAt) < judgedFor {
		return last
	}
	u := unrequested{pod: client.ObjectKeyFromObject(pod), judgedAt: now}
	decision := s.judge.Decide(pod, podneeds.RejectionsOfMessage(pending.Unschedulable(pod).Message))
	if !decision.Request || decision.Silent {
		return u
	}
	profile := s.judge.Profile(pod)
	if len(decision.ExtraRequirements) > 0 && len(profile.Joins) == 0 {
		profile = profile.WithRequirements(decision.ExtraRequirements...)
	}
	u.synthetic = demand.RequestFor(pod, profile)
	u.synthetic.Name = syntheticPrefix + u.synthetic.Name
	return u
}

// replace applies the differences to the roll-up.
func (s *syntheticRequests) replace(next map[types.UID]unrequested) {
	s.useRollup(func(r *podneeds.Rollup) {
		for uid, u := range s.pods {
			if u.treatment == counted && next[uid].treatment != counted {
				r.DeleteRequest(client.ObjectKeyFromObject(u.synthetic))
			}
		}
		for uid, u := range next {
			if u.treatment == counted && u != s.pods[uid] {
				_ = r.UpsertRequest(u.synthetic) // the roll-up reports an invalid pod itself
			}
		}
	})
	s.pods = next
	if next == nil {
		s.metric.Reset()
	}
}

// quotaRoom has the number of further requests that each namespace may have. Namespaces without a limit are missing.
type quotaRoom map[string]int64

// take uses up the room for one request, and reports whether there was any.
func (q quotaRoom) take(namespace string) bool {
	room, limited := q[namespace]
	if limited {
		q[namespace]--
	}
	return !limited || room > 0
}

func (s *syntheticRequests) roomInQuotas(ctx context.Context) (quotaRoom, error) {
	var quotas corev1.ResourceQuotaList
	if err := s.cache.List(ctx, &quotas, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing ResourceQuotas: %w", err)
	}
	all := quotaRoom{}
	for _, quota := range read.Pointers(quotas.Items) {
		hard, limits := quota.Spec.Hard[requestCount]
		used := quota.Status.Used[requestCount]
		room := hard.Value() - used.Value()
		if least, limited := all[quota.Namespace]; limits && (!limited || room < least) {
			all[quota.Namespace] = room
		}
	}
	return all, nil
}
