package integration

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
	"github.com/drover-sh/drover/internal/harness/process"
)

const rayOfferings = `apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: gpu
  labels: {pool: ray}
  allocatable: {cpu: "64", memory: 512Gi, nvidia.com/gpu: "8"}
  cost: 30
  domains: [{name: a, stock: 4}]
- name: cpu
  labels: {pool: ray}
  allocatable: {cpu: "16", memory: 64Gi}
  cost: 1
  stockUnknown: true
  domains: [{name: a}]
`

// TestKubeRay runs a RayJob through the check, with the real operator.
func TestKubeRay(t *testing.T) {
	operator := os.Getenv("DROVER_KUBERAY")
	if operator == "" {
		t.Skip("needs the KubeRay operator: make test-kuberay")
	}
	startKubeRay(t, operator)
	restartKueue(t, "ray", kueuemanager.Options{Frameworks: []string{"ray.io/rayjob", "ray.io/raycluster"}})
	k := startKueueWithout(t).in(t, "kuberay")
	k.fleet.setOfferings(t, rayOfferings)
	k.rayQueue()
	k.kubectl("create", "-f", filepath.Join("testdata", "kinds", "rayjob.yaml"))
	t.Cleanup(k.removeRayJobs)

	s := k.until("the workload is admitted", func(s kindState) bool { return is(s.current(), kueue.WorkloadAdmitted) })
	if checks := s.current().Status.AdmissionChecks; len(checks) != 1 || checks[0].State != kueue.CheckStateReady {
		t.Fatalf("the checks are %+v, want one that is Ready", checks)
	}
	want := map[string]int{"head on cpu": 1, "worker on gpu": 4}
	eventually(t, fmt.Sprintf("the running pods are %v", want), func(ctx context.Context) (bool, string) {
		got, err := k.runningRayPods(ctx)
		if err != nil {
			return false, err.Error()
		}
		return maps.Equal(got, want), fmt.Sprint(got)
	})
}

// startKubeRay installs the CRDs, and runs the operator until the test ends.
func startKubeRay(t *testing.T, operator string) {
	t.Helper()
	module, err := controlplane.ModuleDir(filepath.Join(env.root, "hack", "controlplane", "programs"), "github.com/ray-project/kuberay/ray-operator")
	if err != nil {
		t.Fatal(err)
	}
	crds := envtest.CRDInstallOptions{Paths: []string{filepath.Join(module, "config", "crd", "bases")}, ErrorIfPathMissing: true, MaxTime: time.Minute}
	if _, err := envtest.InstallCRDs(env.cp.Config(), crds); err != nil {
		t.Fatal(err)
	}
	// The operator calls the dashboard by the name of its Service. As its proxy, this server gets these calls, so none leaves the machine.
	dashboard := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Logf("dashboard: %s %s", r.Method, r.URL)
		io.WriteString(w, `{"status": "RUNNING", "stopped": true}`)
	}))
	t.Cleanup(dashboard.Close)
	group, err := process.NewGroup(filepath.Join(env.dir, "kuberay"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := group.Stop(10 * time.Second); err != nil {
			t.Error(err)
		}
	})
	if _, err := group.Start(process.Spec{
		Name: "kuberay",
		Path: operator,
		Args: []string{"--kubeconfig=" + env.cp.Kubeconfig(), "--enable-leader-election=false", "--metrics-addr=0", "--health-probe-bind-address=0"},
		Env:  []string{"HTTP_PROXY=" + dashboard.URL, "http_proxy=" + dashboard.URL, "NO_PROXY=", "no_proxy="},
	}); err != nil {
		t.Fatal(err)
	}
}

// rayQueue creates a queue with one flavor for both offerings.
func (k *kueueCluster) rayQueue() {
	k.t.Helper()
	k.create(&kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: "ray"}, Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{"pool": "ray"}}})
	k.queueWith(func(cq *kueue.ClusterQueue) {
		cq.Spec.ResourceGroups = []kueue.ResourceGroup{{
			CoveredResources: []corev1.ResourceName{corev1.ResourceCPU, "nvidia.com/gpu"},
			Flavors: []kueue.FlavorQuotas{{Name: "ray", Resources: []kueue.ResourceQuota{
				{Name: corev1.ResourceCPU, NominalQuota: resource.MustParse("1000")},
				{Name: "nvidia.com/gpu", NominalQuota: resource.MustParse("32")},
			}}},
		}}
	}, fleetv1alpha1.CapacityCheckConfigSpec{}, "32")
}

// runningRayPods counts the pods that run on launched nodes, by their role and the node's offering.
func (k *kueueCluster) runningRayPods(ctx context.Context) (map[string]int, error) {
	const labelRole = "ray.io/node-type"
	var pods corev1.PodList
	if err := k.client.List(ctx, &pods, client.InNamespace(k.ns), client.HasLabels{labelRole}); err != nil {
		return nil, err
	}
	counts := map[string]int{}
	for _, pod := range pods.Items {
		if pod.Status.Phase != corev1.PodRunning {
			continue
		}
		var node corev1.Node
		if err := k.client.Get(ctx, client.ObjectKey{Name: pod.Spec.NodeName}, &node); err != nil {
			return nil, err
		}
		if node.Labels[fleetv1alpha1.LabelMachine] != "" {
			counts[pod.Labels[labelRole]+" on "+node.Labels[corev1.LabelInstanceTypeStable]]++
		}
	}
	return counts, nil
}

// removeRayJobs also deletes their clusters, as the garbage collector may not know the new kinds yet.
func (k *kueueCluster) removeRayJobs() {
	ctx, cancel := cleanupContext()
	defer cancel()
	for _, kind := range []string{"rayjobs", "rayclusters"} {
		if out, err := kubectl(ctx, "-n", k.ns, "delete", kind, "--all"); err != nil {
			k.t.Errorf("%v\n%s", err, out)
		}
	}
}
