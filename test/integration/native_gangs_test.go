package integration

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

const twoRackOfferings = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: cpu-8
  allocatable: {cpu: "8", memory: 32Gi}
  cost: 1
  domains:
  - {name: zone-a/small, stock: 3}
  - {name: zone-a/large, stock: 5}
`

const oneRack = "schedulingConstraints: {topology: [{key: " + fleetv1alpha1.LabelRack + "}]}"

// nativeGang creates a PodGroup of Kubernetes with more fields of its spec, and returns the option for its members.
func nativeGang(t *testing.T, ns, name string, minCount int, fields ...string) podOption {
	t.Helper()
	spec := strings.Join(append(fields, fmt.Sprintf("schedulingPolicy: {gang: {minCount: %d}}", minCount)), ", ")
	group := fmt.Sprintf("apiVersion: %s\nkind: PodGroup\nmetadata: {name: %s}\nspec: {%s}", env.apis.PodGroups, name, spec)
	if out, err := kubectlWithInput(t.Context(), group, "create", "-n", ns, "-f", "-"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return func(s *corev1.PodSpec) { s.SchedulingGroup = &corev1.PodSchedulingGroup{PodGroupName: &name} }
}

// twoOldRacks creates two static nodes in two racks, with room for one member each.
func twoOldRacks(t *testing.T) {
	t.Helper()
	for _, name := range []string{"old-1", "old-2"} {
		staticNode(t, name, "cpu", "8")
		if out, err := kubectl(t.Context(), "label", "node", name, fleetv1alpha1.LabelRack+"="+name); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
}

func expectRack(t *testing.T, pods []corev1.Pod, want string) {
	t.Helper()
	for _, p := range pods {
		var node corev1.Node
		if err := env.client.Get(t.Context(), client.ObjectKey{Name: p.Spec.NodeName}, &node); err != nil {
			t.Fatal(err)
		}
		if got := node.Labels[fleetv1alpha1.LabelRack]; got != want {
			t.Errorf("pod %s runs in rack %s, want %s", p.Name, got, want)
		}
	}
}

func TestNativeGangs(t *testing.T) {
	oneAfterAnother := func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Provider.KWOK.RegisterLatency = &metav1.Duration{Duration: time.Second}
		c.Provider.KWOK.LatencyJitter = 5
		c.Policy.SettleTime = nil // the default, which is more than a gang's back-off
	}
	for name, play := range map[string]func(*testing.T){
		"one rack":                         gangInOneRack,
		"a leader and workers from zero":   gangOfTwoShapes,
		"old and new nodes":                gangOnOldAndNewNodes,
		"beyond the stock":                 gangBeyondTheStock,
		"without its PodGroup or a member": incompleteGang,
		"preemption":                       gangThatPreempts,
		"new nodes instead of lost work":   gangThatSparesAJob,
	} {
		t.Run(name, func(t *testing.T) {
			f := startFleet(t, fleetOptions{nativeGangs: true, offerings: twoRackOfferings, autoscaler: oneAfterAnother})
			play(t)
			if name == "one rack" {
				expectBackOff(t, f)
			}
		})
	}
}

// The back-off is at least a second, and soon ten. Without it, a gang has a thousand attempts.
func expectBackOff(t *testing.T, f *fleet) {
	t.Helper()
	const attempts = `scheduler_schedule_attempts_total{profile="drover-scheduler",result="unschedulable"}`
	n, found, err := f.metric(t.Context(), "scheduler", scraperToken(t), attempts)
	if err != nil || !found || n > 200 {
		t.Errorf("the members had %v failed attempts (metric found: %t, error: %v), want at most 200", n, found, err)
	}
}

func gangInOneRack(t *testing.T) {
	ns := namespace(t, "gang-rack")
	seen := record(t)
	twoOldRacks(t)
	job(t, ns, "train", 4, requests("cpu", "6"), nativeGang(t, ns, "train", 4, oneRack))
	pods := waitRunning(t, ns, "train", 4)
	expectRack(t, pods, "large")
	seen.expectNodes(t, 4)
	if found := warnings(t.Context(), &pods[0]); len(found) > 0 {
		t.Errorf("warnings: %q", found)
	}
}

func gangOfTwoShapes(t *testing.T) {
	ns := namespace(t, "gang-shapes")
	seen := record(t)
	member := nativeGang(t, ns, "train", 4, oneRack)
	job(t, ns, "leader", 1, requests("cpu", "5"), member)
	job(t, ns, "worker", 3, requests("cpu", "6"), member)
	expectRack(t, append(waitRunning(t, ns, "leader", 1), waitRunning(t, ns, "worker", 3)...), "large")
	seen.expectNodes(t, 4)
}

// The stock of eight is enough only with the two static nodes.
func gangOnOldAndNewNodes(t *testing.T) {
	ns := namespace(t, "gang-mixed")
	seen := record(t)
	twoOldRacks(t)
	job(t, ns, "train", 9, requests("cpu", "1"), apart("train"), nativeGang(t, ns, "train", 9))
	waitRunning(t, ns, "train", 9)
	seen.expectNodes(t, 7)
}

// A later pod finds the static nodes free, and the next one gets the only launch.
func gangBeyondTheStock(t *testing.T) {
	ns := namespace(t, "gang-stock")
	seen := record(t)
	twoOldRacks(t)
	job(t, ns, "train", 6, requests("cpu", "6"), nativeGang(t, ns, "train", 6, oneRack))
	eventually(t, "all members have requests", func(ctx context.Context) (bool, string) {
		var found fleetv1alpha1.CapacityRequestList
		failure := list(ctx, &found, client.InNamespace(ns))
		return len(found.Items) == 6, fmt.Sprint(len(found.Items), failure)
	})
	job(t, ns, "later", 3, requests("cpu", "6"))
	waitRunning(t, ns, "later", 3)
	seen.expectNodes(t, 1)
	waitRunning(t, ns, "train", 0)
}

func incompleteGang(t *testing.T) {
	ns := namespace(t, "gang-incomplete")
	why := []string{"why", "first", "-n", ns}
	pod(t, ns, "first", func(s *corev1.PodSpec) { s.SchedulingGroup = &corev1.PodSchedulingGroup{PodGroupName: new("train")} })
	expectParts(t, why, "PodGroup train of scheduling.k8s.io does not exist")
	nativeGang(t, ns, "train", 2)
	expectParts(t, why, "PodGroup train starts with 2 pods, and has 1")
}

func gangThatPreempts(t *testing.T) {
	ns := namespace(t, "gang-preempts")
	twoOldRacks(t)
	class := &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "urgent-gang"}, Value: 1000}
	create(t, class)
	defer remove(t, class)
	replicas(t, ns, "victim", 2, requests("cpu", "6"))
	victim := waitRunning(t, ns, "victim", 2)[0]
	job(t, ns, "train", 2, requests("cpu", "6"), priorityClass(class.Name), nativeGang(t, ns, "train", 2, "priorityClassName: "+class.Name))
	waitRunning(t, ns, "train", 2)
	eventually(t, "a pod is preempted", func(ctx context.Context) (bool, string) {
		err := env.client.Get(ctx, client.ObjectKeyFromObject(&victim), &victim)
		return apierrors.IsNotFound(err), fmt.Sprint(err)
	})
	waitRunning(t, ns, "victim", 2)
	waitNodes(t, 2)
}

func gangThatSparesAJob(t *testing.T) {
	ns := namespace(t, "gang-spares")
	twoOldRacks(t)
	class := newUrgentClass(t, ns)
	job(t, ns, "batch", 2, requests("cpu", "6"))
	batch := waitRunning(t, ns, "batch", 2)
	job(t, ns, "train", 2, requests("cpu", "6"), priorityClass(class), nativeGang(t, ns, "train", 2, "priorityClassName: "+class))
	waitRunning(t, ns, "train", 2)
	expectSpared(t, batch)
	waitNodes(t, 2)
}

// From Kubernetes 1.37 on, each PodGroup preempts as a whole.
func TestNativeGangsThatPreemptAsAWholeSpareAJob(t *testing.T) {
	if !strings.HasSuffix(env.apis.PodGroups, "v1alpha2") {
		t.Skip("TestNativeGangs has this case")
	}
	const gates = "scheduler.featureGates.GangScheduling=true,scheduler.featureGates.WorkloadAwarePreemption=true"
	startFleet(t, fleetOptions{nativeGangs: true, offerings: twoRackOfferings, values: gates})
	gangThatSparesAJob(t)
}

func TestNativeGangsThatAreIgnoredGetAWarning(t *testing.T) {
	type setting struct{ values, gate string }
	cases := map[string]setting{
		"no-podgroups": {"scheduler.featureGates.GenericWorkload=false", "GenericWorkload"},
		"no-topology":  {"scheduler.featureGates.TopologyAwareWorkloadScheduling=false", "TopologyAwareWorkloadScheduling"},
	}
	if strings.HasSuffix(env.apis.PodGroups, "v1alpha2") {
		cases["no-gangs"] = setting{"scheduler.featureGates.GangScheduling=false,scheduler.featureGates.TopologyAwareWorkloadScheduling=false", "GangScheduling"}
	} else if filepath.Dir(program(t, "scheduler")) == filepath.Join(env.root, "bin") { // it is built for 1.36
		cases["old-scheduler"] = setting{"scheduler.version=1.36,scheduler.featureGates.GenericWorkload=true", "GenericWorkload"}
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			ns := namespace(t, name)
			member := nativeGang(t, ns, "train", 2, oneRack)
			startFleet(t, fleetOptions{nativeGangs: true, values: c.values, without: []string{"autoscaler", "manager"}})
			twoOldRacks(t)
			job(t, ns, "train", 2, requests("cpu", "6"), member)
			for _, p := range waitRunning(t, ns, "train", 2) {
				eventually(t, "the warning names the group and the gate", func(ctx context.Context) (bool, string) {
					found := warnings(ctx, &p)
					return slices.ContainsFunc(found, func(note string) bool {
						return strings.Contains(note, "PodGroup train") && strings.Contains(note, c.gate+" is off")
					}), fmt.Sprint(found)
				})
			}
		})
	}
}
