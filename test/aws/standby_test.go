package aws

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/machines"
	"github.com/drover-sh/drover/internal/harness/process"
)

// The manager reaches the leader through the standby. The leader is killed while nodes boot, and more pods arrive before the takeover.
func TestTheStandbyTakesOverBeforeKarpenterDoes(t *testing.T) {
	t.Parallel()
	const pool = "web"
	b := newBench(t)
	b.must("helm", "install", "drover", chart.Dir, "--set", nodePoolValues+",autoscaler.replicas=0")
	leader := b.startLeader()
	b.install()
	b.apply(nodePool(pool, "default", in(corev1.LabelInstanceTypeStable, "m5.large")))
	b.takeOver(pool)
	b.changeEC2(func(e *machines.EC2) { e.HoldBoots = true })
	b.deploy(2, alone(pool))
	b.eventually("the leader has launched two nodes", func() error { return unless(len(b.launches()) >= 2, "EC2 has %v", b.launches()) })
	b.wantStandbyMetric("0")

	b.check(leader.Kill())
	b.kubectl("scale", "deployment", pool, "--replicas=3")
	b.eventually("the standby has launched another node", func() error { return unless(len(b.launches()) >= 3, "EC2 has %v", b.launches()) })
	b.wantStandbyMetric("1")
	b.changeEC2(func(e *machines.EC2) { e.HoldBoots = false })
	b.awaitRunning(pool, 3)
	all := b.launches()
	if len(all) != 3 || len(b.instances()) != 3 || b.plannedByKarpenter(all[2]) {
		t.Errorf("got %v, want three running instances from Drover", all)
	}
	if events := b.kubectl("get", "events", "--field-selector=reason=FellBack", "-o=name"); strings.TrimSpace(events) != "" {
		t.Errorf("the NodePool has fallen back: %s", events)
	}
}

// startLeader starts an autoscaler besides the one of the kubelet, and waits until it has the Lease.
func (b *bench) startLeader() *process.Process {
	b.t.Helper()
	const name = "first-autoscaler"
	var deployment appsv1.Deployment
	b.check(b.client.Get(b.t.Context(), client.ObjectKey{Namespace: droverNamespace, Name: "drover-autoscaler"}, &deployment))
	pod := &corev1.Pod{Spec: deployment.Spec.Template.Spec}
	pod.Namespace = droverNamespace
	pod.Name = name
	var spec process.Spec
	b.eventually("its certificate exists", func() (err error) {
		spec, err = (&kubelet{bench: b, dir: b.kubelet.dir}).prepare(b.t.Context(), pod) // another kubelet has other addresses
		return err
	})
	spec.Name = name
	leader, err := b.group.Start(spec)
	b.check(err)
	b.eventually("it leads", func() error {
		holder, err := b.command("", "kubectl", "get", "lease", "-n", droverNamespace, "drover-autoscaler", "-o=jsonpath={.spec.holderIdentity}")
		return unless(strings.HasPrefix(holder, name+"@"), "the holder is %q (%v)", holder, err)
	})
	return leader
}

func (b *bench) wantStandbyMetric(value string) {
	b.t.Helper()
	metrics, err := b.kubelet.get("drover-autoscaler", "metrics", "/metrics")
	b.check(err)
	b.check(unless(strings.Contains(metrics, "\ndrover_autoscaler_leader "+value+"\n"), "drover_autoscaler_leader is not %s", value))
}
