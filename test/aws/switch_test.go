package aws

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/machines"
)

// coscheduling are the values with which drover-scheduler schedules gangs. EKS does not have the PodGroups of Kubernetes.
var coscheduling = []string{
	"scheduler.config.profiles[0].schedulerName=drover-scheduler",
	"scheduler.config.profiles[0].plugins.multiPoint.enabled[0].name=Coscheduling",
	"scheduler.config.profiles[0].plugins.multiPoint.enabled[1].name=PlannedNodes",
	"scheduler.config.profiles[0].plugins.queueSort.disabled[0].name=PrioritySort",
	"scheduler.config.profiles[0].plugins.postFilter.enabled[0].name=CapacityRequest",
}

// ordinaryWorkload is a Deployment, and the NodePool in which it has to run.
type ordinaryWorkload struct {
	pool     string
	replicas int
	pod      *builders.PodBuilder
}

// ordinaryWorkloads returns waves of workloads. No pod fits on a node that is launched for another workload of its wave.
func ordinaryWorkloads() [][]ordinaryWorkload {
	const gpu, family = "nvidia.com/gpu", "karpenter.k8s.aws/instance-family"
	return [][]ordinaryWorkload{{
		{"general", 2, app("family", "cpu", "1500m").NodeSelector(family, "c6g")},
		{"general", 1, app("team", "cpu", "1500m").NodeSelector("example.com/team", "search").NodeSelector(family, "t4g")},
		{"general", 1, app("on-demand", "cpu", "1500m").NodeSelector(capacityTypeLabel, "on-demand").NodeSelector("beta.kubernetes.io/instance-type", "t3.large")},
		{"reserved", 3, app("pool", "cpu", "3").NodeSelector(poolLabel, "reserved")},
		{"gpu", 1, app("gpu-model", gpu, "1", "ephemeral-storage", "200Gi").NodeSelector("karpenter.k8s.aws/instance-gpu-name", "t4").Tolerates(gpu, "")},
		{"gpu", 3, app("gang", gpu, "4", "vpc.amazonaws.com/efa", "1").PodGroup("gang").Scheduler("drover-scheduler").Tolerates(gpu, "").
			PodAffinity(corev1.LabelTopologyZone, "app", "gang")},
	}, {
		{"general", 1, app("volume", "cpu", "1500m").Claim("new")},
		{"general", 1, app("old-volume", "cpu", "1500m").Claim("old")},
		{"general", 1, app("security-group", "cpu", "1500m", "vpc.amazonaws.com/pod-eni", "1").NodeSelector("topology.k8s.aws/zone-id", "usw2-az1")},
	}, {
		{"general", 6, app("spread", "cpu", "1500m").Spread(corev1.LabelTopologyZone, 1, corev1.DoNotSchedule)},
	}, {
		{"general", 3, app("scratch", "cpu", "1", "ephemeral-storage", "10Gi")},
	}}
}

func TestATeamSwitchesAndKeepsItsNodePools(t *testing.T) {
	t.Parallel()
	t.Run("in waves", func(t *testing.T) { switchWith(newBench(t), true, ordinaryWorkloads()...) })
	// kube-scheduler may bind a pod to a node that was launched for another one, and leave its own node empty.
	t.Run("at once", func(t *testing.T) { switchWith(newBench(t), false, slices.Concat(ordinaryWorkloads()...)) })
	t.Run("at once with drover-scheduler", func(t *testing.T) {
		b := newBench(t)
		all := slices.Concat(ordinaryWorkloads()...)
		if b.onlyKubeScheduler {
			t.Skip("the cluster is too old for it")
		}
		for _, w := range all {
			w.pod.Scheduler("drover-scheduler")
		}
		switchWith(b, true, all)
	})
}

// switchWith takes three NodePools over, and runs the workloads. asPlanned: each pod has to run in its NodePool, and each node has to get a pod.
func switchWith(b *bench, asPlanned bool, waves ...[]ordinaryWorkload) {
	t := b.t
	b.changeEC2(func(e *machines.EC2) {
		e.Reservations = []machines.Reservation{{ID: "cr-1", Type: "m5.xlarge", Zone: zoneB, Count: 2}}
	})
	plugins, err := controlplane.ModuleDir(b.root, "sigs.k8s.io/scheduler-plugins")
	b.check(err)
	b.kubectl("apply", "-f", "test/aws/testdata/nodepools.yaml", "-f", filepath.Join(plugins, "config/crd/bases/scheduling.x-k8s.io_podgroups.yaml"))
	b.kubectl("wait", "--for=condition=Ready", "--timeout="+waitTimeout.String(), "nodepools", "--all")
	b.apply(zonalVolume("new", corev1.LabelTopologyZone, zoneB), zonalVolume("old", "topology.ebs.csi.aws.com/zone", zoneC), `
apiVersion: scheduling.x-k8s.io/v1alpha1
kind: PodGroup
metadata: {name: gang}
spec: {minMember: 3}`, `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      tolerations: [{key: nvidia.com/gpu, operator: Exists}]
      containers: [{name: agent, image: agent, resources: {requests: {cpu: 100m}}}]`)
	earlier := runUnderKarpenter(b)
	// The autoscaler's own claim would take a volume that is still free.
	b.kubectl("wait", "--for=jsonpath={.status.phase}=Bound", "--timeout="+waitTimeout.String(), "persistentvolumeclaims", "--all")

	b.install(coscheduling...)
	b.takeOver("general", "gpu", "reserved")
	used := map[string]bool{earlier.Spec.NodeName: true}
	for _, wave := range waves {
		b.deployBeforeNodesBoot(wave)
		for _, w := range wave {
			for _, pod := range b.awaitRunning(w.pod.Obj().Name, w.replicas) {
				used[pod.Spec.NodeName] = true
				if pool := b.node(pod.Spec.NodeName).Labels[poolLabel]; asPlanned && pool != w.pool {
					t.Errorf("%s runs in the NodePool %q, want %q", pod.Name, pool, w.pool)
				}
				if a := pod.Spec.Affinity; a != nil && a.NodeAffinity != nil {
					t.Errorf("%s was given a node affinity: %v", pod.Name, a.NodeAffinity)
				}
			}
		}
	}

	if now := b.awaitRunning("earlier", 1)[0]; now.UID != earlier.UID {
		t.Errorf("%s has run before the installation, and was replaced by %s", earlier.Name, now.Name)
	}
	reserved := 0
	for _, l := range b.launches() {
		if asPlanned && l.Error == "" && (!used[l.Node] || l.Terminated) {
			t.Errorf("no pod has needed %s", l)
		}
		if l.Reservation != "" {
			reserved++
		}
	}
	if reserved != 2 {
		t.Errorf("%d instances are in the reservation, want 2", reserved)
	}
	for _, claim := range b.list("karpenter.sh/v1", "NodeClaim") {
		// Only Karpenter lets the API server generate the name.
		if claim.GetGenerateName() != "" && claim.GetName() != b.launchOf(earlier.Spec.NodeName).NodeClaim {
			t.Errorf("Karpenter has planned the NodeClaim %s", claim.GetName())
		}
	}
	if warnings := b.kubectl("get", "events", "--field-selector=involvedObject.kind=NodePool,type=Warning"); warnings != "" {
		t.Errorf("the NodePools have warnings:\n%s", warnings)
	}
	for replica := range b.karpenter.Metrics {
		log, err := os.ReadFile(b.group.LogFile(replica))
		b.check(err)
		if line := regexp.MustCompile(`.*NodePool.* not found.*`).Find(log); line != nil {
			t.Errorf("%s misses the NodePool of a node: %s", replica, line)
		}
	}
	b.awaitRunning("agent", len(b.instances()))
}

// runUnderKarpenter runs a pod before Drover is installed. The bench's Karpenter turns the operator Gt into Gte, which older CRDs refuse.
func runUnderKarpenter(b *bench) corev1.Pod {
	if os.Getenv("DROVER_KARPENTER_CRDS") != "" {
		const patch = `[{"op": "replace", "path": "/spec/template/spec/requirements/2/operator", "value": %q}]`
		b.kubectl("patch", "nodepool", "general", "--type=json", "-p", fmt.Sprintf(patch, "NotIn"))
		defer b.kubectl("patch", "nodepool", "general", "--type=json", "-p", fmt.Sprintf(patch, "Gt"))
	}
	b.deploy(1, app("earlier", "cpu", "1500m"))
	return b.awaitRunning("earlier", 1)[0]
}

// deployBeforeNodesBoot deploys workloads, and lets their nodes boot once the cluster has the plans. An instance of the fake would boot
// at once, which no real one does. A scheduler that sees a Node before its plan may bind any pod there.
func (b *bench) deployBeforeNodesBoot(workloads []ordinaryWorkload) {
	b.t.Helper()
	b.changeEC2(func(e *machines.EC2) { e.HoldBoots = true })
	pods := 0
	for _, w := range workloads {
		b.deploy(w.replicas, w.pod)
		pods += w.replicas
	}
	b.eventually(fmt.Sprintf("launched machines have places for %d pods", pods), func() error {
		var upcoming fleetv1alpha1.UpcomingNodeList
		b.check(b.client.List(b.t.Context(), &upcoming))
		places := 0
		for _, un := range upcoming.Items {
			for _, n := range un.Spec.Plan {
				if un.Status.ProviderID != "" && un.Status.NodeRef == nil {
					places += int(n)
				}
			}
		}
		return unless(places >= pods, "they have %d", places)
	})
	b.changeEC2(func(e *machines.EC2) { e.HoldBoots = false })
}

// zonalVolume returns a claim and its volume in YAML.
func zonalVolume(name, zoneKey, zone string) string {
	return fmt.Sprintf(`
apiVersion: v1
kind: PersistentVolume
metadata: {name: %[1]s}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  csi: {driver: ebs.csi.aws.com, volumeHandle: vol-%[1]s}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [%[2]s]}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %[1]s}
spec: {volumeName: %[1]s, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}`, name, in(zoneKey, zone))
}
