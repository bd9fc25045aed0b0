package provisioning

import (
	"path/filepath"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/controlplane"
)

func TestTheClassUsesCRDsThatAreInstalledLater(t *testing.T) {
	useClusterWithOnlyDroversCRDs(t)
	w := newWorld(t, Options{})

	if err := installProvisioningRequestCRD(); err != nil {
		t.Fatal(err)
	}
	w.provision("plain", 1, gpus("4"))
	w.hasCondition("plain", autoscalingv1.Accepted, yes, ReasonAccepted)

	// The class looks for the Workload of a request only if it knows that Kueue is installed. This Workload does not exist, so it has no quota.
	w.create(w.template("owned", gpus("4")))
	owned := request("owned", 1)
	owned.Namespace = w.ns
	owned.UID = ""
	owned.Spec.PodSets[0].PodTemplateRef.Name = "owned"
	owned.OwnerReferences = []metav1.OwnerReference{
		{APIVersion: kueue.SchemeGroupVersion.String(), Kind: "Workload", Name: "absent", UID: "absent", Controller: new(true)},
	}
	w.create(owned)
	w.hasCondition("owned", autoscalingv1.Accepted, yes, ReasonAccepted)
	if err := cluster.InstallSchemalessCRDs(apiextensionsv1.NamespaceScoped, kueue.SchemeGroupVersion.WithKind("Workload")); err != nil {
		t.Fatal(err)
	}
	if err := cluster.InstallSchemalessCRDs(apiextensionsv1.ClusterScoped, kueue.SchemeGroupVersion.WithKind("ClusterQueue")); err != nil {
		t.Fatal(err)
	}
	w.create(&kueue.Workload{ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: "starts-a-pass"}})
	w.hasCondition("owned", autoscalingv1.Provisioned, no, ReasonNoQuota)
}

// useClusterWithOnlyDroversCRDs replaces the shared cluster until the test ends. The new cluster has no garbage collector.
func useClusterWithOnlyDroversCRDs(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	own, err := controlplane.Start(t.Context(), controlplane.Options{
		Dir: t.TempDir(), CRDPaths: []string{filepath.Join("..", "..", "manifests", "chart", "crd")},
	})
	if err != nil {
		t.Fatal(err)
	}
	shared := cluster
	cluster = own
	t.Cleanup(func() {
		cluster = shared
		if err := own.Stop(); err != nil {
			t.Error(err)
		}
	})
}
