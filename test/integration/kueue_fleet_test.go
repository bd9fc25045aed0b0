package integration

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	rpc "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
)

// TestKueueOnTheFleet tests Kueue and the admission check together with the scheduler and the autoscaler.
func TestKueueOnTheFleet(t *testing.T) {
	all := startKueueWithout(t)
	onFleet := func(j *batchv1.Job) { j.Spec.Template.Spec.SchedulerName = "drover-scheduler" }

	// The check reserves nodes, the pods request them, and the reservation ends when AvailableCapacity has fallen by these nodes.
	t.Run("a reservation ends when its nodes are launched", func(t *testing.T) {
		k := all.in(t, "kueue-fleet-hint")
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "512", "gpu-8")
		k.job("train", 4, "8", onFleet)
		k.untilAdmitted("train")
		k.untilPodsRun(4)
		expectNodeCount(t, 4)
		k.promises("gpu-8", 0)
	})

	// The autoscaler launches the nodes before Kueue admits the workload. The pods take over the requests, so that no node is
	// launched twice.
	t.Run("nodes are provisioned before admission", func(t *testing.T) {
		k := all.in(t, "kueue-fleet-provision")
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{Mode: fleetv1alpha1.CapacityCheckProvision, CheckPeriod: of(time.Second)}, "512", "gpu-8")
		k.job("train", 3, "8", onFleet)
		k.untilAdmitted("train")
		k.untilPodsRun(3)
		eventually(t, "only three nodes are left", func(ctx context.Context) (bool, string) {
			found, failure := nodes(ctx)
			return failure == "" && len(found) == 3, fmt.Sprintf("%d nodes %s", len(found), failure)
		})
	})

	t.Run("after the time-out, requests are deleted and quota is released", func(t *testing.T) {
		k := all.in(t, "kueue-fleet-late")
		k.fleet.setOfferings(t, strings.NewReplacer("stock: 52", "stock: 0", "stock: 64", "stock: 0").Replace(defaultOfferings))
		waitAvailable(t, "gpu-8", 0)
		waitQuiet(t) // the autoscaler may have replaced nodes that the last case has deleted
		seen := record(t)
		config := shortTimeouts()
		config.Mode = fleetv1alpha1.CapacityCheckProvision
		k.queue(config, "512", "gpu-8")
		k.job("late", 2, "8", onFleet)
		eventually(t, "two requests were written and deleted in each attempt, and no workload has quota", func(ctx context.Context) (bool, string) {
			var left fleetv1alpha1.CapacityRequestList
			if failure := list(ctx, &left, client.InNamespace(k.ns)); failure != "" {
				return false, failure
			}
			wls, err := k.workloads(ctx)
			seen.mu.Lock()
			defer seen.mu.Unlock()
			written := len(seen.requests[""])
			// The workload is queued again within two seconds, so a poll may miss the time after its first attempt.
			return err == nil && written > 0 && written%2 == 0 && len(left.Items) == 0 && !is(wls["late"], kueue.WorkloadQuotaReserved),
				fmt.Sprintf("%d written, %d left%s", written, len(left.Items), summary(wls))
		})
	})

	t.Run("a ProvisioningRequest gets nodes in one rack", func(t *testing.T) { all.in(t, "kueue-topology").scalesUpIntoOneRack() })

	t.Run("the quotas of a ClusterQueue and a Cohort follow the stock", func(t *testing.T) {
		k := all.in(t, "kueue-fleet-quota")
		k.fleet.setOfferings(t, strings.NewReplacer("stock: 52", "stock: 0", "stock: 64", "stock: 0").Replace(defaultOfferings))
		k.queueWith(func(cq *kueue.ClusterQueue) { cq.Annotations = map[string]string{followsAnnotation: "true"} },
			fleetv1alpha1.CapacityCheckConfigSpec{}, "512", "gpu-8")
		cohort := k.addFollowingCohort("gpu-8", 4)
		k.awaitQuota(&kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: k.ns}}, 0, true)
		k.awaitQuota(cohort, 0, true)
	})

	// The autoscaler wants the report of a worker only when it has accepted a call of the dispatcher about it.
	t.Run("with the chart's value, the dispatcher asks for a worker's report", func(t *testing.T) {
		k := all.in(t, "kueue-dispatcher")
		f := all.fleet
		var err error
		if f.chart, err = chart.Render(t.Context(), "kueue.dispatcher=true", withKWOK); err != nil {
			t.Fatal(err)
		}
		f.configureAutoscaler(nil)
		f.configureManager("manager", func(c *configv1alpha1.ManagerConfiguration) {
			tls := &c.Kueue.Dispatcher.TLS
			certs := certDirOf("dispatcher-" + ownCluster)
			tls.CAFile = filepath.Join(certs, "ca.crt")
			tls.CertFile = filepath.Join(certs, "tls.crt")
			tls.KeyFile = filepath.Join(certs, "tls.key")
		})
		f.kill("autoscaler")
		f.kill("manager")
		k.create(&kueue.MultiKueueConfig{ObjectMeta: metav1.ObjectMeta{Name: k.ns}, Spec: kueue.MultiKueueConfigSpec{Clusters: []string{ownCluster}}})
		k.create(&kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: k.ns}, Spec: kueue.AdmissionCheckSpec{
			ControllerName: kueue.MultiKueueControllerName,
			Parameters:     &kueue.AdmissionCheckParametersReference{APIGroup: kueue.SchemeGroupVersion.Group, Kind: "MultiKueueConfig", Name: k.ns},
		}})
		worker := rpc.NewFleetDispatchClient(f.dial(t, ownCluster))
		eventually(t, "the autoscaler wants the report", func(ctx context.Context) (bool, string) {
			ack, err := worker.ReportRoom(ctx, &rpc.RoomReport{ClusterId: ownCluster})
			return ack.GetWanted(), fmt.Sprint(err)
		})
	})

	t.Run("the manager has no unused permissions", func(t *testing.T) {
		used := usedRights(t)
		const role = "drover-manager-kueue"
		objects := build(t, "kueue")
		expectUsed(t, role, used["drover-manager"], grantedTo(t, role, kindOf[rbacv1.ClusterRole](t, objects, "ClusterRole"),
			kindOf[rbacv1.Role](t, objects, "Role")))
	})
}

func (k *kueueCluster) untilPodsRun(n int) {
	k.t.Helper()
	eventually(k.t, fmt.Sprintf("%d pods run", n), func(ctx context.Context) (bool, string) {
		wls, err := k.workloads(ctx)
		if err != nil {
			return false, err.Error()
		}
		var jobs batchv1.JobList
		if err := k.client.List(ctx, &jobs); err != nil {
			return false, err.Error()
		}
		active := 0
		ready := 0
		for _, j := range jobs.Items {
			if j.Namespace == k.ns && j.Status.Ready != nil {
				active += int(j.Status.Active)
				ready += int(*j.Status.Ready)
			}
		}
		return ready == n, fmt.Sprintf("%d of %d pods are ready%s", ready, active, summary(wls))
	})
}

func expectNodeCount(t *testing.T, n int) {
	t.Helper()
	found, failure := nodes(t.Context())
	if failure != "" || len(found) != n {
		t.Errorf("there are %d nodes, expected %d %s", len(found), n, failure)
	}
}
