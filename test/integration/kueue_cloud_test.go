package integration

import (
	"context"
	"fmt"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// No offering is atomic. Each case has its own, so that none waits until the nodes of another are reclaimed.
const cloudOfferings = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: plenty, allocatable: &gpus {cpu: "96", memory: 1000Gi, nvidia.com/gpu: "8"}, cost: 30, stockUnknown: true, domains: [{name: zone-a}]}
- {name: scarce, allocatable: *gpus, cost: 30, stockUnknown: true, domains: [{name: zone-a, hiddenStock: 2}]}
- {name: known, allocatable: *gpus, cost: 30, domains: [{name: zone-a, stock: 4}]}
- {name: racks, allocatable: *gpus, cost: 30, domains: [{name: zone-a/rack-1, stock: 2}, {name: zone-a/rack-2, stock: 2}]}
`

// TestKueueLaunchesFirst tests workloads whose nodes are not certain, with Kueue, the scheduler and the autoscaler.
func TestKueueLaunchesFirst(t *testing.T) {
	// The cases count on empty nodes. The autoscaler would reclaim them after the delay, also those of a partial launch whose requests stand.
	all := startKueueWith(t, fleetOptions{offerings: cloudOfferings, autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.ConsolidationDelay = of(time.Hour)
	}})
	waitAvailable(t, "known", 4)
	onFleet := func(j *batchv1.Job) { j.Spec.Template.Spec.SchedulerName = "drover-scheduler" }
	// Without a PodGroup object the label does not hold the pods back, but Drover sees a gang.
	gang := func(j *batchv1.Job) { j.Spec.Template.Labels = map[string]string{eviction.LabelPodGroup: j.Name} }
	// in is like kueueCluster.in, but leaves hints and nodes to the autoscaler.
	in := func(t *testing.T, flavor string, config fleetv1alpha1.CapacityCheckConfigSpec) *kueueCluster {
		k := &kueueCluster{t: t, fleet: all.fleet, client: all.client, ns: "kueue-launch-" + flavor}
		k.queue(config, "512", flavor)
		return k
	}
	for _, flavor := range []string{"plenty", "scarce", "known", "racks"} {
		namespace(t, "kueue-launch-"+flavor)
	}
	t.Cleanup(func() {
		for _, flavor := range []string{"scarce", "known", "racks"} {
			ctx, cancel := cleanupContext()
			defer cancel()
			for _, o := range []client.Object{&batchv1.Job{}, &kueue.Workload{}} {
				if err := all.client.DeleteAllOf(ctx, o, client.InNamespace("kueue-launch-"+flavor), client.PropagationPolicy(metav1.DeletePropagationBackground)); err != nil {
					t.Error(err)
				}
			}
		}
		(&kueueCluster{t: t, client: all.client, ns: "kueue-launch-plenty"}).clean()
	})

	t.Run("on an unknown stock a gang is admitted when all its nodes are Ready", func(t *testing.T) {
		k := in(t, "plenty", fleetv1alpha1.CapacityCheckConfigSpec{})
		k.job("train", 3, "8", onFleet, gang)
		k.untilAdmitted("train")
		k.untilEvent("Provisioning", "the stock of plenty is unknown")
		k.untilReason("train", "NodesReady")
		k.untilRequests("Pod", 3)
		k.untilPodsRun(3)
		expectNodeCount(t, 3)
	})

	t.Run("a partial launch is returned, also after a restart and a missing configuration", func(t *testing.T) {
		config := fleetv1alpha1.CapacityCheckConfigSpec{Timeout: of(0), LaunchTimeout: of(time.Hour), BackoffBase: of(30 * time.Minute)}
		k := in(t, "scarce", config)
		k.job("train", 3, "8", onFleet, gang)
		k.untilMessage("train", "Ready nodes have room for 2 of 3 pods")
		k.untilEvent("CapacityShort", "no machine is left to launch")
		if err := k.client.Delete(t.Context(), &fleetv1alpha1.CapacityCheckConfig{ObjectMeta: metav1.ObjectMeta{Name: k.ns}}); err != nil {
			t.Fatal(err)
		}
		k.fleet.kill("manager")
		k.untilReason("train", "BadParametersRef")
		k.untilRequests("Workload", 3)
		config.LaunchTimeout = of(time.Second)
		k.create(&fleetv1alpha1.CapacityCheckConfig{ObjectMeta: metav1.ObjectMeta{Name: k.ns}, Spec: config})
		k.untilEvent("LaunchTimeout", "its launch has timed out with Ready nodes for 2 of 3 pods")
		k.untilRequests("Workload", 0)
		eventually(t, "the quota is released until the back-off is over", func(ctx context.Context) (bool, string) {
			wls, err := k.workloads(ctx)
			return err == nil && backsOff(wls["train"]), summary(wls)
		})
	})

	t.Run("a gang collects idle nodes and the last of the stock", func(t *testing.T) {
		k := in(t, "known", fleetv1alpha1.CapacityCheckConfigSpec{CollectAfter: of(time.Second), Timeout: of(3 * time.Second), BackoffBase: of(time.Second), BackoffMax: of(time.Second)})
		k.job("first", 1, "8", onFleet)
		k.job("second", 1, "8", onFleet)
		k.untilPodsRun(2)
		k.job("gang", 4, "8", onFleet, gang)
		k.untilReason("gang", "Collecting")
		k.remove("first")
		k.job("small", 1, "8", onFleet)
		k.untilEvent("these nodes are held for a gang that has waited longer", "released its quota")
		k.untilReason("gang", "Collecting")
		k.remove("second")
		k.untilAdmitted("gang")
		k.untilPodsRun(4)
		waitAvailable(t, "known", 0)
	})

	t.Run("a gang for which no rack has the stock gets no node", func(t *testing.T) {
		k := in(t, "racks", fleetv1alpha1.CapacityCheckConfigSpec{})
		k.job("train", 3, "8", onFleet, func(j *batchv1.Job) {
			j.Spec.Template.Labels = map[string]string{"job": j.Name}
			j.Spec.Template.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{
				RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
					TopologyKey: fleetv1alpha1.LabelRack, LabelSelector: &metav1.LabelSelector{MatchLabels: j.Spec.Template.Labels},
				}},
			}}
		})
		k.untilMessage("train", "the autoscaler launches no more nodes for it")
		k.untilReason("train", "CapacityShort")
		waitAvailable(t, "racks", 4)
	})
}

// untilReason waits for a reason of the condition CapacityChosen.
func (k *kueueCluster) untilReason(job, reason string) {
	k.t.Helper()
	eventually(k.t, fmt.Sprintf("%s has the reason %s", job, reason), func(ctx context.Context) (bool, string) {
		wls, err := k.workloads(ctx)
		cond := apimeta.FindStatusCondition(orEmpty(wls[job]).Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
		return err == nil && ptr.Deref(cond, metav1.Condition{}).Reason == reason, fmt.Sprintf("%+v%s", cond, summary(wls))
	})
}
