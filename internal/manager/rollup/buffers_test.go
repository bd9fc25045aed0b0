package rollup

import (
	"math"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
)

// installAutoscalingCRDs installs the CRDs of CapacityBuffers and CapacityQuotas for one test.
func installAutoscalingCRDs(t *testing.T) {
	t.Helper()
	crds := envtest.CRDInstallOptions{Paths: []string{"testdata/autoscaling.yaml"}, ErrorIfPathMissing: true, MaxTime: waitLimit}
	if _, err := envtest.InstallCRDs(apiServer, crds); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := envtest.UninstallCRDs(apiServer, crds); err != nil {
			t.Error(err)
		}
	})
}

// twoCores has limits without requests: the API server sets these for pods, but not for templates.
func twoCores() corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "web"}}, Spec: corev1.PodSpec{
		Containers: []corev1.Container{{Name: "c", Image: "pause", Resources: corev1.ResourceRequirements{Limits: builders.Resources("cpu", "2")}}}}}
}

func podTemplate(name string) *corev1.PodTemplate {
	return &corev1.PodTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Template: twoCores()}
}

func capacityBuffer(name string, spec autoscalingv1beta1.CapacityBufferSpec) *autoscalingv1beta1.CapacityBuffer {
	return &autoscalingv1beta1.CapacityBuffer{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Spec: spec}
}

// headroom returns the headroom in the last roll-up: replicas by cores.
func (s *fakeAutoscaler) headroom() map[string]int32 {
	out := map[string]int32{}
	for _, need := range s.lastRollup().GetNeeds() {
		if need.Headroom > 0 && need.Headroom == need.Count && need.Pending == 0 && need.Priority == math.MinInt32 {
			out[need.Resources["cpu"]] += need.Headroom
		}
	}
	return out
}

// wantCondition waits for a condition of a buffer with part in its message.
func wantCondition(t *testing.T, c client.Client, buffer, condition string, status metav1.ConditionStatus, part string) (
	found autoscalingv1beta1.CapacityBufferStatus) {
	t.Helper()
	eventually(t, func() error {
		var cb autoscalingv1beta1.CapacityBuffer
		if err := c.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: buffer}, &cb); err != nil {
			return err
		}
		found = cb.Status
		got := meta.FindStatusCondition(cb.Status.Conditions, condition)
		return is(got != nil && got.Status == status && strings.Contains(got.Message, part), "%s has condition %+v, want %s %s with %q",
			buffer, got, condition, status, part)
	})
	return found
}

func TestACapacityBufferBecomesHeadroom(t *testing.T) {
	c := api(t)
	installAutoscalingCRDs(t)
	labels := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
	web := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"},
		Spec: appsv1.DeploymentSpec{Replicas: ptr.To[int32](10), Selector: labels, Template: twoCores()}}
	fixed := capacityBuffer("fixed", autoscalingv1beta1.CapacityBufferSpec{Replicas: ptr.To[int32](3),
		PodTemplateRef: &autoscalingv1beta1.LocalObjectRef{Name: "two-cores"}})
	create(t, c, web, podTemplate("two-cores"), fixed,
		capacityBuffer("part", autoscalingv1beta1.CapacityBufferSpec{Percentage: ptr.To[int32](20),
			ScalableRef: &autoscalingv1beta1.ScalableRef{APIGroup: "apps", Kind: "Deployment", Name: "web"}}),
		capacityBuffer("lost", autoscalingv1beta1.CapacityBufferSpec{Replicas: ptr.To[int32](1),
			PodTemplateRef: &autoscalingv1beta1.LocalObjectRef{Name: "nowhere"}}),
		capacityBuffer("odd", autoscalingv1beta1.CapacityBufferSpec{Replicas: ptr.To[int32](1),
			ScalableRef: &autoscalingv1beta1.ScalableRef{APIGroup: "apps", Kind: "DaemonSet", Name: "web"}}),
		capacityBuffer("huge", autoscalingv1beta1.CapacityBufferSpec{Replicas: ptr.To[int32](2_000_000),
			PodTemplateRef: &autoscalingv1beta1.LocalObjectRef{Name: "two-cores"}}),
		capacityBuffer("standby", autoscalingv1beta1.CapacityBufferSpec{Replicas: ptr.To[int32](7), ProvisioningStrategy: ptr.To("buffer.gke.io/standby-capacity"),
			PodTemplateRef: &autoscalingv1beta1.LocalObjectRef{Name: "two-cores"}}))
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())

	// The first roll-up is complete.
	eventually(t, func() error { return is(autoscaler.rollupCount() > 0, "no roll-up yet") })
	autoscaler.mu.Lock()
	first := autoscaler.rollups[0]
	autoscaler.mu.Unlock()
	if len(first.Needs) != 1 || first.Needs[0].Headroom != 5 || autoscaler.headroom()["2"] != 5 {
		t.Fatalf("the first roll-up is %v, want headroom for 5 pods of 2 cores", first)
	}
	status := wantCondition(t, c, "fixed", autoscalingv1beta1.ConditionReadyForProvisioning, metav1.ConditionTrue, "")
	if *status.Replicas != 3 || status.PodTemplateRef.Name != "two-cores" || *status.ProvisioningStrategy != autoscalingv1beta1.ActiveCapacity {
		t.Errorf("the status is %+v", status)
	}
	ready := autoscalingv1beta1.ConditionReadyForProvisioning
	wantCondition(t, c, "lost", ready, metav1.ConditionFalse, `spec.podTemplateRef.name: "nowhere"`)
	wantCondition(t, c, "odd", ready, metav1.ConditionFalse, `spec.scalableRef.kind: "DaemonSet"`)
	wantCondition(t, c, "huge", ready, metav1.ConditionFalse, "spec.replicas: 2000000")

	say := func(state, reason string) {
		autoscaler.sendState(&fleetpb.FeedState{Verdicts: []*fleetpb.Verdict{{NeedId: first.Needs[0].Id, State: state, Reason: reason}}})
	}
	say("InFlight", "nodes are on their way")
	wantCondition(t, c, "part", autoscalingv1beta1.ConditionProvisioning, metav1.ConditionTrue, "nodes are on their way")
	say("Short", "limit reached: cpu 8 of CapacityQuota all")
	wantCondition(t, c, "fixed", autoscalingv1beta1.ConditionProvisioning, metav1.ConditionFalse, "CapacityQuota all")

	if err := c.Delete(t.Context(), fixed); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error { return is(autoscaler.headroom()["2"] == 2, "headroom is %v", autoscaler.headroom()) })
	if err := c.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "standby"}, fixed); err != nil || len(fixed.Status.Conditions) > 0 {
		t.Errorf("a buffer of another controller has the status %+v, %v", fixed.Status, err)
	}
}

func TestCapacityQuotasAreSentWithTheirUsage(t *testing.T) {
	c := api(t)
	installAutoscalingCRDs(t)
	node := func(name, machine, has, usable string) *corev1.Node {
		b := builders.Node(name).Label("team", "a").Ready()
		if machine != "" {
			b.Machine(machine)
		}
		n := b.Obj()
		n.Status.Capacity = builders.Resources("cpu", has)
		n.Status.Allocatable = builders.Resources("cpu", usable)
		return n
	}
	quota := func(name string, selector *metav1.LabelSelector) *autoscalingv1beta1.CapacityQuota {
		return &autoscalingv1beta1.CapacityQuota{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: autoscalingv1beta1.CapacityQuotaSpec{
			Selector: selector, Limits: autoscalingv1beta1.CapacityQuotaAmounts{Resources: builders.Resources("cpu", "100", "nodes", "9")}}}
	}
	create(t, c, node("own", "", "8", "7"), node("machine", "m-1", "16", "15"),
		quota("team-a", &metav1.LabelSelector{MatchLabels: map[string]string{"team": "a"}}),
		quota("wrong", &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "team", Operator: "Near"}}}))
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	eventually(t, func() error { return is(autoscaler.rollupCount() > 0, "no roll-up yet") })
	autoscaler.mu.Lock()
	sent := autoscaler.rollups[0].Quotas
	autoscaler.mu.Unlock()
	if len(sent) != 2 || sent[0].Name != "team-a" || sent[0].Limits["cpu"] != "100" || sent[0].Used["cpu"] != "9" || sent[0].Used["nodes"] != "1" {
		t.Errorf("the first roll-up has the quotas %v, want team-a with 9 cores and one node used beside the autoscaler's", sent)
	}
	if wrong := sent[len(sent)-1]; !stopsLaunches(wrong, "wrong is invalid") || len(wrong.Requirements) > 0 {
		t.Errorf("the quota with an invalid selector is sent as %v, want it to stop all launches", wrong)
	}
	for name, want := range map[string]struct{ used, message string }{"team-a": {used: "24"}, "wrong": {message: `spec.selector: "Near"`}} {
		eventually(t, func() error {
			var cq autoscalingv1beta1.CapacityQuota
			if err := c.Get(t.Context(), client.ObjectKey{Name: name}, &cq); err != nil {
				return err
			}
			used := ""
			if cq.Status.Used != nil {
				used = cq.Status.Used.Resources.Cpu().String()
			}
			condition := meta.FindStatusCondition(cq.Status.Conditions, autoscalingv1beta1.ConditionReconciled)
			return is(condition != nil && used == want.used && strings.Contains(condition.Message, want.message), "%s has the status %+v", name, cq.Status)
		})
	}
}

// The manager finds CRDs that are installed after its start.
func TestBuffersCountOnceTheirCRDIsInstalled(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	clock := clocktesting.NewFakeClock(time.Now())
	startManager(t, conn, testConfig(), func(o *Options) { o.Clock = clock })
	eventually(t, func() error {
		clock.Step(time.Second)
		return is(autoscaler.rollupCount() > 0, "no roll-up without the CRD")
	})
	installAutoscalingCRDs(t)
	create(t, c, podTemplate("late"), capacityBuffer("late", autoscalingv1beta1.CapacityBufferSpec{Replicas: ptr.To[int32](4),
		PodTemplateRef: &autoscalingv1beta1.LocalObjectRef{Name: "late"}}))
	eventually(t, func() error {
		clock.Step(time.Second)
		return is(autoscaler.headroom()["2"] == 4, "headroom is %v", autoscaler.headroom())
	})
}
