package rollup

import (
	"context"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
)

// admit creates an admission policy for a core resource, and waits until it rejects probe.
func admit(t *testing.T, c client.Client, resource string, operation admissionregistrationv1.OperationType, expression string,
	probe func() error) {
	t.Helper()
	name := strings.ReplaceAll(strings.ToLower(t.Name()), "/", "-")
	policy := &admissionregistrationv1.ValidatingAdmissionPolicy{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: admissionregistrationv1.ValidatingAdmissionPolicySpec{
			MatchConstraints: &admissionregistrationv1.MatchResources{
				ResourceRules: []admissionregistrationv1.NamedRuleWithOperations{{
					RuleWithOperations: admissionregistrationv1.RuleWithOperations{
						Operations: []admissionregistrationv1.OperationType{operation},
						Rule: admissionregistrationv1.Rule{
							APIGroups: []string{""}, APIVersions: []string{"*"}, Resources: []string{resource},
						},
					},
				}},
			},
			Validations: []admissionregistrationv1.Validation{{
				Expression: expression, Message: "not allowed by the test", Reason: ptr.To(metav1.StatusReasonForbidden),
			}},
		},
	}
	binding := &admissionregistrationv1.ValidatingAdmissionPolicyBinding{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec{
			PolicyName: name, ValidationActions: []admissionregistrationv1.ValidationAction{admissionregistrationv1.Deny},
		},
	}
	for _, o := range []client.Object{policy, binding} {
		if err := c.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := c.Delete(context.Background(), o); err != nil {
				t.Error(err)
			}
		})
	}
	eventually(t, func() error {
		err := probe()
		return is(apierrors.IsForbidden(err), "the policy is not in force: %v", err)
	})
}

// If an admission policy forbids to evict a pod, its node is not cordoned. Another one is drained instead.
func TestANodeWithAProtectedPodIsKept(t *testing.T) {
	c := api(t)
	create(t, c, managed(0), managed(1), builders.Node("room").Allocatable("cpu", "64", "pods", "110").Ready().Obj())
	dns := builders.Pod(metav1.NamespaceSystem, "dns").Requests("cpu", "1").Owner("ReplicaSet", "dns").Node("node-00").Obj()
	create(t, c, dns, replica("a", "node-00").Obj(),
		replica("b", "node-01").Obj(), replica("c", "node-01").Obj(), replica("d", "node-01").Obj())
	t.Cleanup(func() {
		if err := c.Delete(context.Background(), dns, client.GracePeriodSeconds(0)); err != nil {
			t.Error(err)
		}
	})
	admit(t, c, "pods/eviction", admissionregistrationv1.Create, "request.namespace != 'kube-system'", func() error {
		return c.SubResource("eviction").Create(t.Context(), dns.DeepCopy(), &policyv1.Eviction{}, client.DryRunAll)
	})
	kubelet(t, c)
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(2), Count: 1}}})
	wantReported(t, autoscaler, "m-01", fleetclient.Drained)
	if kept := autoscaler.report("m-00", fleetclient.Kept); !strings.Contains(kept.GetMessage(), "kube-system/dns") ||
		!strings.Contains(kept.GetMessage(), "not allowed by the test") {
		t.Errorf("the report is %v, want one that names the pod and the policy's message", kept)
	}
	if got := podNames(t, c); got != "a dns" {
		t.Errorf("pods are %q, want those of node-00", got)
	}
	if n := mgr.writes.of("PATCH /api/v1/nodes/node-00"); n != 0 {
		t.Errorf("%d writes to the node that is kept", n)
	}
}

// If an admission policy forbids to label a node, the UpcomingNode shows why. It is labelled as soon as that is allowed.
func TestUpcomingNodeShowsWhyItsNodeCannotBeLabelled(t *testing.T) {
	c := api(t)
	unmarked := builders.Node("unmarked").ProviderID("fake://m-1").Ready().Obj()
	create(t, c, unmarked)
	mark := func(opts ...client.PatchOption) error {
		patch := client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"labels":{"a":"b"}}}`))
		return c.Patch(t.Context(), unmarked.DeepCopy(), patch, opts...)
	}
	admit(t, c, "nodes", admissionregistrationv1.Update,
		"object.metadata.name != 'unmarked' || 'fleet.lucy.sh/provisioned' in object.metadata.labels",
		func() error { return mark(client.DryRunAll) })
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-1", "Launched")}})
	eventually(t, func() error {
		var un fleetv1alpha1.UpcomingNode
		err := c.Get(t.Context(), client.ObjectKey{Namespace: fleetv1alpha1.SystemNamespace, Name: "m-1"}, &un)
		return is(strings.Contains(un.Status.Message, "unmarked") && strings.Contains(un.Status.Message, "not allowed by the test"),
			"the message is %q (%v)", un.Status.Message, err)
	})
	if got := autoscaler.reported("m-1"); len(got) != 0 {
		t.Errorf("the machine was reported %v", got)
	}
	before := unmarked.DeepCopy()
	unmarked.Labels[fleetv1alpha1.LabelProvisioned] = "m-1"
	if err := c.Patch(t.Context(), unmarked, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	wantReported(t, autoscaler, "m-1", fleetclient.Ready)
}
