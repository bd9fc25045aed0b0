package watchgroup

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/sharding"
)

// idleLease returns the Lease of a member that does no work.
func (e *everything) idleLease() *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{
		Namespace: e.namespace, Name: lbv1alpha1.MemberName(e.group.Name, "idle"),
		Labels: map[string]string{lbv1alpha1.LabelWatchGroup: e.group.Name},
	}}
}

// addMember gives the group a member that only holds its Lease, until stopMember.
func (e *everything) addMember() {
	e.t.Helper()
	lease := e.idleLease()
	lease.Spec = coordinationv1.LeaseSpec{HolderIdentity: new(string(uuid.NewUUID())), LeaseDurationSeconds: new(int32(3600))}
	if err := e.c.Create(e.t.Context(), lease); err != nil {
		e.t.Fatal(err)
	}
}

func (e *everything) stopMember() {
	e.t.Helper()
	release := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"holderIdentity":""}}`))
	if err := e.c.Patch(e.t.Context(), e.idleLease(), release); err != nil {
		e.t.Fatal(err)
	}
}

// otherGroup creates another group in the test's namespace.
func (e *everything) otherGroup(name string, resources ...lbv1alpha1.Resource) *everything {
	e.t.Helper()
	other := *e
	other.group = &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: e.namespace, Name: name},
		Spec: lbv1alpha1.WatchGroupSpec{VirtualNodes: 100, Resources: resources}}
	if err := e.c.Create(e.t.Context(), other.group); err != nil {
		e.t.Fatal(err)
	}
	return &other
}

// hasReason waits until a condition of the group has the reason.
func (e *everything) hasReason(condition, reason string) {
	e.t.Helper()
	eventually(e.t, condition+" has the reason "+reason, func() string {
		if c := meta.FindStatusCondition(e.status().Conditions, condition); c == nil || c.Reason != reason {
			return fmt.Sprint(c)
		}
		return ""
	})
}

// webhookLabels waits until a parent that opts in is created with labels, or without.
func (e *everything) webhookLabels(want bool) {
	e.t.Helper()
	eventually(e.t, fmt.Sprint("the webhook labels: ", want), func() string {
		o := e.object(parentKind, "dry-run", optIn)
		if err := e.c.Create(e.t.Context(), o, client.DryRunAll); err != nil {
			return err.Error()
		}
		if got := read(o) != (labels{}); got != want {
			return fmt.Sprint("it has the labels ", read(o))
		}
		return ""
	})
}

func (e *everything) labelledInOrder(first, second *unstructured.Unstructured) {
	e.t.Helper()
	e.labelled(first, second)
	if !older(first.GetResourceVersion(), second.GetResourceVersion()) {
		e.t.Errorf("%s is labelled after %s", first.GetName(), second.GetName())
	}
}

// A second group has a member, and covers another namespace. Its status shows when the backfill and the audit have seen all parents.
func TestNothingIsLabelledBeforeTheFirstMember(t *testing.T) {
	c, ns := api(t)
	early := &everything{t: t, c: c, namespace: ns}
	invalid := early.object(parentKind, "invalid", optIn)
	invalid.SetLabels(map[string]string{sharding.LabelVirtualNode: "7", sharding.LabelBucket: "8"})
	early.create(invalid)
	e := deploy(t, all, nil)
	parent := e.create(e.object(parentKind, "parent", optIn))
	child := e.create(e.object(childKind, "child", nil, parent))
	e.hasReason(lbv1alpha1.ConditionUnowned, lbv1alpha1.ReasonWaitingForFirstMember)
	e.hasReason(lbv1alpha1.ConditionUnlabelled, lbv1alpha1.ReasonNoMembers)
	for _, alerting := range []string{"unowned_seconds", "oldest_unlabelled_seconds"} {
		if got := e.gauge("drover_watchgroup_" + alerting); got != 0 {
			t.Errorf("%s is %v while the group waits", alerting, got)
		}
	}
	working := e.otherGroup("working", lbv1alpha1.Resource{Group: "example.com", Resource: "parents"})
	before := working.group.DeepCopy()
	working.group.Spec.Namespaces = []string{"elsewhere"}
	if err := c.Patch(t.Context(), working.group, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	working.addMember()
	working.hasReason(lbv1alpha1.ConditionUnlabelled, lbv1alpha1.ReasonAllLabelled)
	e.unlabelled(parent, child)
	if isValid(read(early.get(invalid))) {
		t.Error("the audit has written labels")
	}

	e.addMember()
	e.labelledInOrder(child, parent)
	e.webhookLabels(true)
	e.hasReason(lbv1alpha1.ConditionUnlabelled, lbv1alpha1.ReasonAllLabelled)
	if !isValid(read(early.get(invalid))) {
		t.Errorf("the audit has left the labels %v", read(invalid))
	}
}

func TestObjectsFromATimeWithoutMembersAreLabelledAfterwards(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	e.hasReason(lbv1alpha1.ConditionUnlabelled, lbv1alpha1.ReasonAllLabelled)
	old := e.create(e.object(parentKind, "old", optIn))
	e.stopMember()
	e.hasReason(lbv1alpha1.ConditionUnowned, lbv1alpha1.ReasonNoMembers)
	e.webhookLabels(false)
	parent := e.create(e.object(parentKind, "parent", optIn))
	child := e.create(e.object(childKind, "child", nil, parent))
	childOfOld := e.create(e.object(childKind, "child-of-old", nil, old))
	if read(childOfOld) != (labels{}) {
		t.Errorf("the child of a labelled parent is created with %v", read(childOfOld))
	}
	eventually(t, "the Lease is deleted", func() string {
		if err := e.c.Get(t.Context(), client.ObjectKeyFromObject(e.idleLease()), e.idleLease()); err == nil {
			return "not yet"
		}
		return ""
	})
	e.hasReason(lbv1alpha1.ConditionUnowned, lbv1alpha1.ReasonNoMembers)
	if got := e.gauge("drover_watchgroup_unowned_seconds"); got <= 0 {
		t.Errorf("unowned_seconds is %v after the last member has stopped", got)
	}
	e.unlabelled(parent, child, childOfOld)

	e.addMember()
	e.labelledInOrder(child, parent)
	e.labelled(childOfOld)
	e.wantLabels(childOfOld, e.key(parentKind, "old"))
}

// The replica reads the Leases itself. No status is written here.
func TestAReplicaThatDoesNotLeadFollowsTheMembers(t *testing.T) {
	e := deploy(t, Options{Webhook: true}, nil)
	e.addMember()
	e.webhookLabels(true)
	e.stopMember()
	e.webhookLabels(false)
}

// A child that another group labels gets the Virtual Node that its parent will get.
func TestOnlyGroupsWithAMemberSelectObjectsOfASharedResource(t *testing.T) {
	c, ns := api(t)
	e := &everything{t: t, c: c, namespace: ns}
	e.group = newGroup(t, c, ns, func(s *lbv1alpha1.WatchGroupSpec) {
		family(s)
		setOptIn(s, lbv1alpha1.OptInAll)
	})
	parent := e.create(e.object(parentKind, "parent", map[string]string{sharding.AnnotationHashKey: "k"}))
	child := e.create(e.object(childKind, "child", nil, parent))
	shared := e.create(e.object(childKind, "shared", optIn, parent))
	e.otherGroup("other", lbv1alpha1.Resource{Group: "example.com", Resource: "children", OptIn: lbv1alpha1.OptInAnnotated}).addMember()
	e.process = start(t, apiServer, Options{Backfill: true})
	e.labelled(shared)
	e.unlabelled(parent, child)

	e.addMember()
	e.labelled(parent, child)
	for _, o := range []*unstructured.Unstructured{parent, child, shared} {
		e.wantLabels(o, "k")
	}
}

func TestTheWaitForTheFirstMemberIsNoTimeWithoutAnOwner(t *testing.T) {
	group := &lbv1alpha1.WatchGroup{}
	created := metav1.NewTime(time.Now().Add(-time.Hour))
	group.Status.Conditions = []metav1.Condition{{Type: lbv1alpha1.ConditionUnowned, Status: metav1.ConditionTrue,
		Reason: lbv1alpha1.ReasonWaitingForFirstMember, LastTransitionTime: created}}
	v := &view{members: map[string]*memberView{"a": {state: sharding.MemberState{Session: "1"}}}}
	reportUnowned(group, &group.Status, v, summarize(v, 100))
	if c := group.Status.Conditions[0]; c.Reason != lbv1alpha1.ReasonHandoff || !c.LastTransitionTime.After(created.Time) {
		t.Errorf("with the first member, the condition is %v", c)
	}
}

func TestARefusedGroupCountsItsMembers(t *testing.T) {
	c, ns := api(t)
	e := &everything{t: t, c: c, namespace: ns, group: newGroup(t, c, ns, func(s *lbv1alpha1.WatchGroupSpec) { s.VirtualNodes = 10 })}
	start(t, apiServer, coordinate)
	e.hasReason(lbv1alpha1.ConditionAccepted, lbv1alpha1.ReasonAccepted)
	refused := e.otherGroup("refused", lbv1alpha1.Resource{Resource: "configmaps"})
	refused.hasReason(lbv1alpha1.ConditionAccepted, lbv1alpha1.ReasonConflict)
	counts := func(want int32) {
		t.Helper()
		eventually(t, fmt.Sprint(want, " members"), func() string {
			if got := refused.status().Members; got != want {
				return fmt.Sprint(got)
			}
			return ""
		})
	}
	refused.addMember()
	counts(1)
	refused.stopMember()
	counts(0)
}

// These are the commands of the guide for the way back.
func TestKubectlRemovesTheLabelsOfADeletedGroup(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	parent := e.create(e.object(parentKind, "parent", optIn))
	child := e.create(e.object(childKind, "child", nil, parent))
	e.labelled(parent, child)
	path, err := controlplane.Binary("kubectl")
	if err != nil {
		t.Fatal(err)
	}
	kubectl := func(command string) {
		t.Helper()
		args := append([]string{"--kubeconfig", plane.Kubeconfig()}, strings.Fields(command)...)
		if out, err := exec.CommandContext(t.Context(), path, args...).CombinedOutput(); err != nil {
			t.Fatalf("kubectl %s: %v\n%s", command, err, out)
		}
	}
	e.stopMember()
	kubectl("delete watchgroup -n " + e.namespace + " " + e.group.Name)
	kubectl("delete clusterrole test-family")
	eventually(t, "the policies do not protect the labels", func() string {
		if got, err := e.bring(t.Context()); got == (labels{}) {
			return fmt.Sprint("not yet: ", err)
		}
		return ""
	})
	kubectl("label parents,children -A -l loadbalance.k8s.io/vn loadbalance.k8s.io/vn- loadbalance.k8s.io/vn-bucket-")
	e.unlabelled(parent, child)
}
