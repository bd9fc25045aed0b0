// Package karpenterfallback sees to it that pods get nodes while Karpenter's NodePools are taken over. It follows each unschedulable pod through
// two outcomes, whatever keeps them from happening:
//
//   - The pod is in the roll-up. If it has no CapacityRequest, it gets a synthetic request. One namespace can cause that, so it is no reason for a fallback.
//   - The autoscaler has a verdict for it. Otherwise the NodePools fall back to Karpenter.
//
// The rights are in the chart's manager/fallback.yaml. Start reading at follower.check.
package karpenterfallback

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"k8s.io/client-go/dynamic"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/drover-sh/drover/internal/demand/podgroups"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/manager/publisher"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

// Fallback is the manager's part of the fallback to Karpenter.
type Fallback struct {
	// Conn is the connection that the roll-ups have to use.
	Conn grpc.ClientConnInterface

	env    operator.Env
	leases nodepoollease.Leases
	status *nodepoollease.Status
}

// Setup adds the watchdog to the manager.
func Setup(env operator.Env, conn grpc.ClientConnInterface, registry prometheus.Registerer) (*Fallback, error) {
	pools, err := dynamic.NewForConfigAndClient(env.GetConfig(), env.GetHTTPClient())
	if err != nil {
		return nil, err
	}
	coordination, err := coordinationclient.NewForConfigAndClient(env.GetConfig(), env.GetHTTPClient())
	if err != nil {
		return nil, err
	}
	leases := coordination.Leases(env.Config.Namespace)
	watchdog := &nodepoollease.Watchdog{Lease: nodepoollease.NewLease(leases, env.Clock.Now()), Client: pools,
		Recorder: env.GetEventRecorder("drover-manager"), Clock: env.Clock, Log: env.GetLogger().WithName("fallback")}
	guard := &rightsGuard{ClientConnInterface: conn, client: env.GetClient(), status: &watchdog.Status}
	f := &Fallback{Conn: guard, env: env, leases: leases, status: &watchdog.Status}
	return f, errors.Join(env.Add(watchdog), env.Add(guard), registry.Register(f.status))
}

// FollowPods adds the check of the pods, which runs on the leader.
func (f *Fallback) FollowPods(feed *fleetclient.Feed, demand *publisher.Demand) error {
	groups, err := podgroups.New(f.env.GetConfig())
	if err != nil {
		return err
	}
	synthetic := newSyntheticRequests(f.env, f.env.GetClient(), feed.Current, demand.Use)
	synthetic.judge.Groups = groups
	return f.env.Add(&follower{env: f.env, status: f.status, feed: feed.Current, asked: demand.Asked,
		groups: groups, synthetic: synthetic, lease: nodepoollease.NewLease(f.leases, f.env.Clock.Now())})
}
