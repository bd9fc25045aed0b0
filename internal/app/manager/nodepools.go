package manager

import (
	"k8s.io/client-go/dynamic"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/utils/clock"
	ctrlmanager "sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/drover-sh/drover/internal/cloud/fallback"
)

// setupFallback adds the watchdog for NodePools. Its rights are in the chart's nodepools/fallback.yaml.
func setupFallback(mgr ctrlmanager.Manager, namespace string) error {
	client, err := dynamic.NewForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return err
	}
	leases, err := coordinationclient.NewForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return err
	}
	c := clock.RealClock{}
	return mgr.Add(&fallback.Watchdog{Lease: fallback.NewLease(leases.Leases(namespace), c.Now()), Client: client,
		Recorder: mgr.GetEventRecorder(LeaseName), Clock: c, Log: mgr.GetLogger().WithName("fallback")})
}
