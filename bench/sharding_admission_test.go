package bench

import (
	"context"
	"fmt"
	"path/filepath"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/process"
	"github.com/drover-sh/drover/internal/sharding/watchgroup"
)

// admit installs the webhook of the manifests with another address, and returns its part of the coordinator's configuration.
func (r *shardedRig) admit() string {
	r.b.Helper()
	serving := &envtest.WebhookInstallOptions{}
	if err := serving.PrepWithoutInstalling(); err != nil {
		r.b.Fatal(err)
	}
	r.b.Cleanup(func() { _ = serving.Cleanup() })
	port, err := process.FreePort()
	if err != nil {
		r.b.Fatal(err)
	}
	url := fmt.Sprintf("https://127.0.0.1:%d%s", port, watchgroup.WebhookPath)
	var groups lbv1alpha1.WatchGroupList
	if err := r.client.List(context.Background(), &groups); err != nil {
		r.b.Fatal(err)
	}
	hooks, err := watchgroup.WebhookConfiguration(groups.Items,
		admissionregistrationv1.WebhookClientConfig{URL: &url, CABundle: serving.LocalServingCAData})
	if err != nil {
		r.b.Fatal(err)
	}
	if err := r.client.Create(context.Background(), hooks); err != nil {
		r.b.Fatal(err)
	}
	return fmt.Sprintf("{bindAddress: %q, certFile: %q, keyFile: %q}", fmt.Sprintf("127.0.0.1:%d", port),
		filepath.Join(serving.LocalServingCertDir, "tls.crt"), filepath.Join(serving.LocalServingCertDir, "tls.key"))
}
