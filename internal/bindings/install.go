package bindings

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	schedulerconfig "k8s.io/kubernetes/cmd/kube-scheduler/app/config"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/backend/queue"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/utils/clock"
)

// Install adds the ledger and the webhook to a scheduler that does not run yet. Without a certificate directory it does nothing.
func Install(ctx context.Context, o Options, config *schedulerconfig.CompletedConfig, sched *scheduler.Scheduler) error {
	if o.certDir == "" {
		return nil
	}
	if err := RegisterMetrics(legacyregistry.Registerer()); err != nil {
		return fmt.Errorf("registering the metrics of bindings: %w", err)
	}
	unlimited := rest.CopyConfig(config.KubeConfig)
	unlimited.QPS = -1 // the webhook has no time to wait behind the scheduler's requests
	client, err := kubernetes.NewForConfig(unlimited)
	if err != nil {
		return fmt.Errorf("creating the webhook's client: %w", err)
	}
	core := config.InformerFactory.Core().V1()
	a := newArbiter(core.Pods().Lister(), core.Nodes().Lister(), client.CoreV1(), clock.RealClock{})
	handler, err := core.Pods().Informer().AddEventHandler(a.podHandler())
	if err != nil {
		return fmt.Errorf("watching pods: %w", err)
	}
	if err := checkOwnBindings(config.Client, a); err != nil {
		return err
	}
	sched.FailureHandler = withHolds(sched.FailureHandler, a)

	s := &server{options: o, client: client, pods: a.pods, webhook: &webhook{arbiter: a, path: "/" + strings.ToLower(rand.Text())}}
	sched.SchedulingQueue = &leaderQueue{SchedulingQueue: sched.SchedulingQueue, lead: func() {
		if cache.WaitForCacheSync(ctx.Done(), handler.HasSynced) {
			go wait.UntilWithContext(ctx, a.dropOld, time.Minute)
			s.run(klog.NewContext(ctx, klog.LoggerWithName(klog.FromContext(ctx), "BindingWebhook")))
		}
	}}
	return nil
}

// checkOwnBindings changes the client in place, because the profiles already have it.
func checkOwnBindings(client kubernetes.Interface, a *arbiter) error {
	core, ok := client.CoreV1().RESTClient().(*rest.RESTClient)
	if !ok {
		return fmt.Errorf("checking the scheduler's bindings: its client is a %T", client.CoreV1().RESTClient())
	}
	httpClient := *core.Client // the other API groups share it
	httpClient.Transport = &ownBindings{arbiter: a, next: cmp.Or(httpClient.Transport, http.DefaultTransport)}
	core.Client = &httpClient
	return nil
}

// withHolds tells the arbiter about nominations before they are written. A victim can be gone before the pod's status shows one.
func withHolds(next scheduler.FailureHandlerFn, a *arbiter) scheduler.FailureHandlerFn {
	return func(ctx context.Context, profile framework.Framework, info *framework.QueuedPodInfo, status *fwk.Status,
		nomination *fwk.NominatingInfo, start time.Time,
	) {
		if nomination.Mode() == fwk.ModeOverride {
			a.setNomination(info.Pod, nomination.NominatedNodeName)
		} else if info.Attempts <= 1 { // an earlier leader may have preempted for the pod
			a.setNomination(info.Pod, info.Pod.Status.NominatedNodeName)
		}
		next(ctx, profile, info, status, nomination, start)
	}
}

// leaderQueue calls lead when the scheduler starts its queue, which it does when it has become the leader. kube-scheduler has no callback
// for that. A scheduler that stops leading exits.
type leaderQueue struct {
	queue.SchedulingQueue
	lead func()
}

// Run implements queue.SchedulingQueue.
func (q *leaderQueue) Run(logger klog.Logger) {
	q.SchedulingQueue.Run(logger)
	go q.lead()
}
