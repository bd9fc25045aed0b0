package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
)

// TestKueueStandalone runs the manager of kueue.standalone with its rendered configuration and roles. The fleet fails the test if the API
// server refuses a request.
func TestKueueStandalone(t *testing.T) {
	all := startStandalone(t)

	t.Run("the check admits what fits on Ready nodes, and waiting jobs are counted", func(t *testing.T) {
		k := all.in(t, "standalone-check")
		k.fixedNodes(2)
		k.hint(k.ns, 9) // left over from an installation with an autoscaler
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{Mode: fleetv1alpha1.CapacityCheckProvision, Timeout: of(time.Second), BackoffBase: of(10 * time.Minute)},
			"64", k.ns)
		k.job("first", 1, "8", withoutScheduler, limitedTo(time.Hour))
		k.untilPodsRun(1)
		var check kueue.AdmissionCheck
		if err := k.client.Get(t.Context(), client.ObjectKey{Name: k.ns}, &check); err != nil {
			t.Fatal(err)
		}
		if active := apimeta.FindStatusCondition(check.Status.Conditions, kueue.AdmissionCheckActive); active.Reason != "Active" {
			t.Errorf("the check has the condition %+v, want the reason Active", active)
		}

		k.job("gang", 2, "8", withoutScheduler)
		k.untilMetric(fmt.Sprintf(`drover_kueue_backlog_workloads{cluster_queue=%q,state="BackOff"}`, k.ns), 1)
		expectParts(t, []string{"status"}, k.ns+"/queue", "(job/gang)")
		k.kubectl("create", "role", "reader", "--verb=list", "--resource=workloads.kueue.x-k8s.io")
		k.kubectl("create", "rolebinding", "reader", "--role=reader", "--user=reader")
		expectParts(t, []string{"queue", "-n", k.ns, "--as=reader"}, "job/first", "ends within ", "job/gang", "2 pods, 16 nvidia.com/gpu", "BackOff",
			"Ready nodes have room for only 1 pod")

		k.remove("first")
		k.untilAdmitted("gang")
		k.untilPodsRun(2)
		var requests fleetv1alpha1.CapacityRequestList
		if failure := list(t.Context(), &requests); failure != "" || len(requests.Items) > 0 {
			t.Errorf("got %d CapacityRequests, want none. %s", len(requests.Items), failure)
		}
	})

	t.Run("a gang is shown its start, and a short job backfills", func(t *testing.T) {
		k := all.in(t, "standalone-backfill")
		k.fixedNodes(2)
		k.queueWith(func(queue *kueue.ClusterQueue) {
			queue.Annotations = map[string]string{"fleet.lucy.sh/backfill": "true"}
			queue.Spec.QueueingStrategy = kueue.StrictFIFO
		}, fleetv1alpha1.CapacityCheckConfigSpec{Mode: fleetv1alpha1.CapacityCheckProvision}, "16", k.ns)
		k.job("first", 1, "8", withoutScheduler, limitedTo(time.Hour))
		k.untilPodsRun(1)
		k.job("gang", 2, "8", withoutScheduler, limitedTo(time.Hour))
		expectParts(t, []string{"queue", "-n", k.ns}, "starts within ")
		k.job("short", 1, "8", withoutScheduler, limitedTo(time.Minute))
		k.untilAdmitted("short")
	})

	t.Run("the quota follows the nodes", func(t *testing.T) {
		k := all.in(t, "standalone-quota")
		k.fixedNodes(2)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "64", k.ns)
		k.kubectl("annotate", "clusterqueue", k.ns, "fleet.lucy.sh/quota-follows-stock=true")
		k.kubectl("wait", "clusterqueue", k.ns, "--timeout=1m", "--for=jsonpath={.spec.resourceGroups[0].flavors[0].resources[0].nominalQuota}=16")
	})
}

// startStandalone starts Kueue, kube-scheduler and the manager. The suite has installed the whole chart, so the account and the roles of this
// manager get other names.
func startStandalone(t *testing.T) *kueueCluster {
	t.Helper()
	scheme := kueuemanager.Scheme()
	if err := fleetv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	c, err := client.New(env.cp.Config(), client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	runKueue(t)
	objects := build(t, "kueue-standalone")
	kinds := []string{"ServiceAccount", "ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"}
	var rights strings.Builder
	for _, u := range objects {
		if !slices.Contains(kinds, u.GetKind()) || !strings.HasPrefix(u.GetName(), "drover-manager") {
			continue
		}
		object, err := json.Marshal(u)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&rights, "---\n%s\n", strings.ReplaceAll(string(object), `"name":"drover-manager`, `"name":"drover-standalone`))
	}
	mustApply(t, rights.String())
	t.Cleanup(func() { // after the fleet has stopped
		ctx, cancel := cleanupContext()
		defer cancel()
		if out, err := kubectlWithInput(ctx, rights.String(), "delete", "-f", "-"); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	f := startFleet(t, fleetOptions{kubeScheduler: true, without: []string{"autoscaler", "manager", "scheduler"}})

	config := &configv1alpha1.ManagerConfiguration{}
	shippedConfig(t, objects, "manager.yaml", config)
	config.HealthProbeBindAddress = address(f.port())
	config.MetricsBindAddress = address(f.port())
	f.args["manager"] = []string{"--config=" + f.writeYAML("manager.yaml", config), "--kubeconfig=" + f.kubeconfig("standalone")}
	f.ready["manager"] = "http://" + config.HealthProbeBindAddress + "/readyz"
	f.metrics["manager"] = "https://" + config.MetricsBindAddress + "/metrics"
	f.start("manager")
	return &kueueCluster{t: t, fleet: f, client: c}
}

// fixedNodes creates nodes with eight GPUs, whose instance type is the name of the namespace.
func (k *kueueCluster) fixedNodes(count int) {
	k.t.Helper()
	for i := range count {
		node := staticNode(k.t, fmt.Sprintf("%s-%d", k.ns, i), "nvidia.com/gpu", "8")
		k.kubectl("label", "node", node.Name, corev1.LabelInstanceTypeStable+"="+k.ns)
	}
}

func (k *kueueCluster) untilMetric(series string, want float64) {
	k.t.Helper()
	token := scraperToken(k.t)
	eventually(k.t, fmt.Sprint(series, " is ", want), func(ctx context.Context) (bool, string) {
		got, found, err := k.fleet.metric(ctx, "manager", token, series)
		return found && got == want, fmt.Sprint(got, found, err)
	})
}
