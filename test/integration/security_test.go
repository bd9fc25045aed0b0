package integration

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/simulated"
	retiring "github.com/drover-sh/drover/internal/removal/retire"
)

// as returns a client that impersonates a ServiceAccount. So TestRBAC can distinguish its requests in the audit log from those of
// the programs.
func as(t *testing.T, namespace, account string) client.Client {
	t.Helper()
	config := env.cp.Config()
	config.QPS = -1
	config.Impersonate = rest.ImpersonationConfig{UserName: "system:serviceaccount:" + namespace + ":" + account}
	c, err := client.New(config, client.Options{Scheme: env.client.Scheme()})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// bound creates a ServiceAccount with a ClusterRole in a namespace, and returns a client for it.
func bound(t *testing.T, ns, name, clusterRole string) client.Client {
	t.Helper()
	create(t, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}})
	create(t, &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: clusterRole},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: ns, Name: name}},
	})
	return as(t, ns, name)
}

// quota creates a ResourceQuota and waits until it is in force.
func quota(t *testing.T, ns, name string, hard corev1.ResourceList) *corev1.ResourceQuota {
	t.Helper()
	q := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}, Spec: corev1.ResourceQuotaSpec{Hard: hard}}
	create(t, q)
	waitForQuota(t, q)
	return q
}

func waitForQuota(t *testing.T, q *corev1.ResourceQuota) {
	t.Helper()
	eventually(t, "the quota is in force", func(ctx context.Context) (bool, string) {
		err := env.client.Get(ctx, client.ObjectKeyFromObject(q), q)
		inForce := len(q.Status.Used) == len(q.Spec.Hard)
		for name, limit := range q.Spec.Hard {
			seen := q.Status.Hard[name]
			inForce = inForce && seen.Cmp(limit) == 0
		}
		return err == nil && inForce, fmt.Sprint(q.Status, err)
	})
}

func gpuRequest(ns, name string) *fleetv1alpha1.CapacityRequest {
	return &fleetv1alpha1.CapacityRequest{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name},
		Spec: fleetv1alpha1.CapacityRequestSpec{Resources: fleetv1alpha1.ResourceRequests{
			Requests: fleetv1alpha1.ResourceList{"nvidia.com/gpu": resource.MustParse("8")},
		}},
	}
}

const requestCount = "count/capacityrequests.fleet.lucy.sh"

// A tenant without a quota for GPUs cannot get GPU nodes: neither with pods, nor with requests, which its roles can only read.
func TestSecurityTenantWithoutQuotaGetsNoNodes(t *testing.T) {
	for _, role := range []string{"edit", "admin"} {
		t.Run(role, func(t *testing.T) {
			ns := namespace(t, "tenant-"+role)
			quota(t, ns, "no-gpu", corev1.ResourceList{"requests.nvidia.com/gpu": resource.MustParse("0")})
			tenant := bound(t, ns, "attacker", role)
			eventually(t, "the tenant can read requests", func(ctx context.Context) (bool, string) {
				err := tenant.List(ctx, &fleetv1alpha1.CapacityRequestList{}, client.InNamespace(ns))
				return err == nil, fmt.Sprint(err)
			})
			for i := range 10 {
				if err := tenant.Create(t.Context(), gpuRequest(ns, fmt.Sprint("free-", i))); !apierrors.IsForbidden(err) {
					t.Errorf("creating a request of 8 GPUs: %v, want Forbidden", err)
				}
			}
			existing := gpuRequest(ns, "existing")
			create(t, existing)
			larger := existing.DeepCopy()
			larger.Spec.Resources.Requests["nvidia.com/gpu"] = resource.MustParse("800")
			for verb, err := range map[string]error{
				"update": tenant.Update(t.Context(), larger.DeepCopy()),
				"patch":  tenant.Patch(t.Context(), larger, client.MergeFrom(existing)),
				"delete": tenant.Delete(t.Context(), existing.DeepCopy()),
			} {
				if !apierrors.IsForbidden(err) {
					t.Errorf("%s of a request: %v, want Forbidden", verb, err)
				}
			}
			pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "gpu"},
				Spec: podSpec(requests("nvidia.com/gpu", "8"), tolerateGPU)}
			if err := tenant.Create(t.Context(), pod); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "exceeded quota") {
				t.Errorf("creating a pod of 8 GPUs: %v, want a refusal by the quota", err)
			}
		})
	}
}

// DaemonSets whose pods are rejected by a quota do not change the planned nodes.
func TestSecurityDaemonSetAboveTheQuota(t *testing.T) {
	startFleet(t, fleetOptions{})
	ns := namespace(t, "with-pods")
	attackers := namespace(t, "with-daemons")
	seen := record(t)
	first := replicas(t, ns, "first", 1, requests("cpu", "1"))
	waitRunning(t, ns, "first", 1)

	quota(t, attackers, "nothing", corev1.ResourceList{"requests.cpu": resource.MustParse("0")})
	tenant := bound(t, attackers, "attacker", "edit")
	for _, cpu := range []string{"5", "100000"} {
		labels := map[string]string{"app": "refused-" + cpu}
		d := &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: attackers, Name: "refused-" + cpu}, Spec: appsv1.DaemonSetSpec{
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: podSpec(requests("cpu", cpu))},
		}}
		if err := tenant.Create(t.Context(), d); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the DaemonSet is for a node", func(ctx context.Context) (bool, string) {
			err := env.client.Get(ctx, client.ObjectKeyFromObject(d), d)
			return err == nil && d.Status.DesiredNumberScheduled > 0, fmt.Sprint(d.Status, err)
		})
	}
	more := replicas(t, ns, "more", 47, requests("cpu", "1"))
	waitRunning(t, ns, "more", 47)
	seen.expectNodes(t, 3)
	remove(t, first)
	remove(t, more)
	waitQuiet(t)
}

// An administrator can allow a user to request capacity, up to a quota.
func TestSecurityBuyerHasAQuota(t *testing.T) {
	ns := namespace(t, "buyer")
	quota(t, ns, "capacity", corev1.ResourceList{requestCount: resource.MustParse("2")})
	buyer := bound(t, ns, "buyer", "drover-capacity-buyer")
	for i := range 2 {
		if err := buyer.Create(t.Context(), gpuRequest(ns, fmt.Sprint("bought-", i))); err != nil {
			t.Fatal(err)
		}
	}
	err := buyer.Create(t.Context(), gpuRequest(ns, "third"))
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "exceeded quota: capacity") {
		t.Errorf("the third request: %v, want a refusal by the quota", err)
	}
	if err := buyer.DeleteAllOf(t.Context(), &fleetv1alpha1.CapacityRequest{}, client.InNamespace(ns)); err != nil {
		t.Errorf("deleting a request: %v", err)
	}
}

// A request without a pod has at most priority 0, unless a role allows more, and cannot reserve a zone with anti-affinity.
func TestSecurityBuyerCannotAffectOthers(t *testing.T) {
	const policy = "drover-bought-requests"
	ns := namespace(t, "buyer-first")
	buyer := bound(t, ns, "buyer", "drover-capacity-buyer")
	r := gpuRequest(ns, "bought")
	if err := buyer.Create(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	apart := r.DeepCopy()
	apart.Spec.AntiAffinity = []fleetv1alpha1.AntiAffinity{{TopologyKey: corev1.LabelTopologyZone, Set: "set-of-others"}}
	refused(t, "taking a zone", policy, buyer.Update(t.Context(), apart))
	others := []fleetv1alpha1.PodTerm{{TopologyKey: corev1.LabelTopologyZone, Set: "set-of-others"}}
	avoids := r.DeepCopy()
	joins := r.DeepCopy()
	booked := gpuRequest(ns, "booked")
	avoids.Spec.Avoids = others
	joins.Spec.Joins = others
	booked.Spec.Avoids = others
	booked.Spec.Joins = others
	refused(t, "keeping others from a zone", policy, buyer.Update(t.Context(), avoids))
	refused(t, "joining others", policy, buyer.Update(t.Context(), joins))
	if err := as(t, system, "drover-manager").Create(t.Context(), booked); err != nil {
		t.Errorf("the manager, for pods with such rules: %v", err)
	}
	booked.Labels = map[string]string{"team": "a"}
	if err := buyer.Update(t.Context(), booked); err != nil {
		t.Errorf("labelling a request with such rules: %v", err)
	}
	r.Spec.Priority = math.MaxInt32
	refused(t, "raising the priority of a request", policy, buyer.Update(t.Context(), r.DeepCopy()))
	r.Name = "first"
	r.ResourceVersion = ""
	r.UID = ""
	refused(t, "creating a request with a priority", policy, buyer.Create(t.Context(), r.DeepCopy()))
	if err := as(t, system, "drover-manager").Create(t.Context(), r.DeepCopy()); err != nil {
		t.Errorf("the manager, for a pod with a priority: %v", err)
	}

	create(t, &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "first"}, Rules: []rbacv1.PolicyRule{{
		APIGroups: []string{fleetv1alpha1.GroupVersion.Group}, Resources: []string{"capacityrequests"}, Verbs: []string{"prioritize"}}}})
	create(t, &rbacv1.RoleBinding{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "first"},
		RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: "first"},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: ns, Name: "buyer"}}})
	r.Name = "allowed"
	eventually(t, "the right to prioritize is in force", func(ctx context.Context) (bool, string) {
		err := buyer.Create(ctx, r.DeepCopy())
		return err == nil, fmt.Sprint(err)
	})
}

// If the quota rejects the request of a pod, the pod gets an event. It gets a node when the quota is raised.
func TestSecurityPodAboveTheQuota(t *testing.T) {
	startFleet(t, fleetOptions{})
	ns := namespace(t, "above-quota")
	seen := record(t)
	limit := quota(t, ns, "capacity", corev1.ResourceList{requestCount: resource.MustParse("0")})
	waiting := pod(t, ns, "waiting", requests("nvidia.com/gpu", "8"), tolerateGPU)
	eventually(t, "the pod has its event", func(ctx context.Context) (bool, string) {
		found := warnings(ctx, waiting)
		return len(found) == 1 && strings.Contains(found[0], "exceeded quota: capacity"), fmt.Sprint(found)
	})
	seen.expectNodes(t, 0)

	before := limit.DeepCopy()
	limit.Spec.Hard[requestCount] = resource.MustParse("1")
	if err := env.client.Patch(t.Context(), limit, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	waitRunning(t, ns, "waiting", 1)
	if found := warnings(t.Context(), waiting); len(found) != 1 {
		t.Errorf("the pod has %d events, want 1: %q", len(found), found)
	}
	remove(t, waiting)
	waitQuiet(t)
}

// provisioned returns a node like those of the simulated provider.
func provisioned(name string) *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{
		fleetv1alpha1.LabelProvisioned: name, "pool": "a",
	}, Annotations: map[string]string{"owner": "a"}}, Spec: corev1.NodeSpec{ProviderID: simulated.ProviderID(ownCluster, name)}}
}

// ownNode creates a node that does not belong to Drover.
func ownNode(t *testing.T, name string) *corev1.Node {
	t.Helper()
	n := provisioned(name)
	delete(n.Labels, fleetv1alpha1.LabelProvisioned)
	return created(t, n)
}

func created(t *testing.T, n *corev1.Node) *corev1.Node {
	t.Helper()
	create(t, n)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := client.IgnoreNotFound(env.client.Delete(ctx, n)); err != nil {
			t.Error(err)
		}
	})
	return n
}

// refused fails the test unless the policy rejected the request.
func refused(t *testing.T, what, policy string, err error) {
	t.Helper()
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "'"+policy+"'") {
		t.Errorf("%s: %v, want a rejection by %s", what, err, policy)
	}
}

// The autoscaler's ServiceAccount can create and delete only nodes with its label.
func TestSecurityAutoscalerChangesOnlyItsNodes(t *testing.T) {
	const policy = "drover-autoscaler-nodes"
	autoscaler := as(t, system, "drover-autoscaler")
	static := ownNode(t, "not-the-autoscalers")
	refused(t, "deleting a node of the cluster's own", policy, autoscaler.Delete(t.Context(), static))
	unmarked := provisioned("unmarked")
	unmarked.Labels = nil
	refused(t, "creating a node without the label", policy, autoscaler.Create(t.Context(), unmarked))
	n := provisioned("the-autoscalers")
	if err := autoscaler.Create(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	if err := autoscaler.Delete(t.Context(), n); err != nil {
		t.Error(err)
	}
}

// With kwok, the autoscaler's ServiceAccount can change only simulated nodes, and only by adding their taint.
func TestSecurityKWOKChangesOnlySimulatedNodes(t *testing.T) {
	const policy = "drover-autoscaler-simulated-nodes"
	autoscaler := client.NewDryRunClient(as(t, system, "drover-autoscaler"))
	patch := func(n *corev1.Node, patch string) error {
		return autoscaler.Patch(t.Context(), n.DeepCopy(), client.RawPatch(types.JSONPatchType, []byte("["+patch+"]")))
	}
	const addTaint = `{"op": "add", "path": "/spec/taints/-", "value": {"key": "drover.sh/simulated", "value": "true", "effect": "NoSchedule"}}`
	dedicated := []corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoSchedule}}
	for _, providerID := range []string{"", "metal://rack-1/real", "kwok://real"} {
		n := provisioned("real")
		n.Spec = corev1.NodeSpec{ProviderID: providerID, Taints: dedicated}
		refused(t, "creating the node "+providerID, policy, autoscaler.Create(t.Context(), n.DeepCopy()))
		create(t, n)
		refused(t, "tainting the node "+providerID, policy, patch(n, addTaint))
		refused(t, "deleting the node "+providerID, policy, autoscaler.Delete(t.Context(), n))
		remove(t, n)
	}

	n := provisioned("simulated")
	n.Spec.Taints = dedicated
	created(t, n)
	if err := patch(n, addTaint); err != nil {
		t.Error(err)
	}
	for what, change := range map[string]string{
		"adding another taint": `{"op": "add", "path": "/spec/taints/-", "value": {"key": "other", "effect": "NoExecute"}}`,
		"removing a taint":     `{"op": "remove", "path": "/spec/taints/0"}`,
		"cordoning":            `{"op": "add", "path": "/spec/unschedulable", "value": true}`,
		"removing a label":     `{"op": "remove", "path": "/metadata/labels/pool"}`,
	} {
		refused(t, what, policy, patch(n, change))
	}
}

// The manager's ServiceAccount can change nodes of the autoscaler as needed for a drain, and no other nodes.
func TestSecurityManagerChangesOnlyItsNodes(t *testing.T) {
	const policy = "drover-manager-nodes"
	manager := as(t, system, "drover-manager")
	taint := func(key string) corev1.Taint { return corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule} }
	drain := func(n *corev1.Node) {
		n.Labels[fleetv1alpha1.LabelMachine] = "m-1"
		n.Annotations["fleet.lucy.sh/cordoned-by-reclaim"] = "r-1"
		n.Spec.Unschedulable = true
		n.Spec.Taints = append(n.Spec.Taints, taint(fleetv1alpha1.TaintReclaiming))
	}
	release := func(n *corev1.Node) {
		delete(n.Annotations, "fleet.lucy.sh/cordoned-by-reclaim")
		n.Spec.Unschedulable = false
		n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintReclaiming })
	}
	retire := func(n *corev1.Node) {
		*n = *retiring.NodeWrite{Node: n, Figures: &retiring.Figures{SavingPerHour: 1}}.Result()
	}
	keep := func(n *corev1.Node) { *n = *retiring.NodeWrite{Node: n}.Result() }
	patch := func(n *corev1.Node, change func(*corev1.Node)) error {
		// kube-controller-manager changes the taints, too.
		return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
			if err := env.client.Get(t.Context(), client.ObjectKeyFromObject(n), n); err != nil {
				t.Fatal(err)
			}
			next := n.DeepCopy()
			change(next)
			return manager.Patch(t.Context(), next, client.MergeFromWithOptions(n, client.MergeFromWithOptimisticLock{}))
		})
	}
	static := ownNode(t, "not-the-managers")
	refused(t, "draining a node of the cluster's own", policy, patch(static, drain))
	refused(t, "marking a node of the cluster's own", policy, patch(static, func(n *corev1.Node) {
		n.Labels[fleetv1alpha1.LabelProvisioned] = "m-1"
	}))

	own := provisioned("the-managers")
	own.Spec.ProviderID = "" // only then could it be set
	own.Spec.Taints = []corev1.Taint{taint("dedicated")}
	created(t, own)
	for _, change := range []func(*corev1.Node){retire, drain, release, keep} {
		if err := patch(own, change); err != nil {
			t.Error(err)
		}
	}
	for what, change := range map[string]func(*corev1.Node){
		"removing the provider's label":  func(n *corev1.Node) { delete(n.Labels, fleetv1alpha1.LabelProvisioned) },
		"changing the provider's label":  func(n *corev1.Node) { n.Labels[fleetv1alpha1.LabelProvisioned] = "other" },
		"changing a label":               func(n *corev1.Node) { n.Labels["pool"] = "b" },
		"adding a label":                 func(n *corev1.Node) { n.Labels["node-role.kubernetes.io/control-plane"] = "" },
		"removing an annotation":         func(n *corev1.Node) { delete(n.Annotations, "owner") },
		"removing a taint":               func(n *corev1.Node) { n.Spec.Taints = nil },
		"adding a taint":                 func(n *corev1.Node) { n.Spec.Taints = append(n.Spec.Taints, taint("mine")) },
		"setting the provider's id":      func(n *corev1.Node) { n.Spec.ProviderID = "fake://other" },
		"adding a finalizer":             func(n *corev1.Node) { n.Finalizers = []string{"example.com/hold"} },
		"adding an owner":                func(n *corev1.Node) { n.OwnerReferences = []metav1.OwnerReference{owner()} },
		"evicting its pods by the taint": func(n *corev1.Node) { n.Spec.Taints = append(n.Spec.Taints, noExecute()) },
		"a hard retiring taint":          func(n *corev1.Node) { n.Spec.Taints = append(n.Spec.Taints, taint(fleetv1alpha1.TaintRetiring)) },
	} {
		refused(t, what, policy, patch(own, change))
	}
}

func owner() metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: "v1", Kind: "Namespace", Name: "default", UID: "none"}
}

// The manager's ServiceAccount can delete only nodes of the provider that are not Ready.
func TestSecurityManagerDeletesOnlyItsDeadNodes(t *testing.T) {
	const policy = "drover-manager-node-deletions"
	manager := as(t, system, "drover-manager")
	refused(t, "deleting a node of the cluster's own", policy, manager.Delete(t.Context(), ownNode(t, "not-to-delete")))
	ready := provisioned("ready")
	ready.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	refused(t, "deleting a Ready node", policy, manager.Delete(t.Context(), created(t, ready)))
	if err := manager.Delete(t.Context(), created(t, provisioned("dead"))); err != nil {
		t.Error(err)
	}
}

// noExecute is the manager's taint with an effect that deletes pods without an eviction.
func noExecute() corev1.Taint {
	return corev1.Taint{Key: fleetv1alpha1.TaintReclaiming, Effect: corev1.TaintEffectNoExecute}
}

// The manager's ServiceAccount cannot evict pods from kube-system, unless the namespace allows it.
func TestSecurityManagerEvictsNoSystemPods(t *testing.T) {
	manager := as(t, system, "drover-manager")
	evict := func(ns string) error {
		p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "evicted"}}
		return manager.SubResource("eviction").Create(t.Context(), p, &policyv1.Eviction{ObjectMeta: p.ObjectMeta}, client.DryRunAll)
	}
	ns := namespace(t, "evictions")
	for _, in := range []string{ns, metav1.NamespaceSystem} {
		p := pod(t, in, "evicted")
		t.Cleanup(func() {
			ctx, cancel := cleanupContext()
			defer cancel()
			if err := client.IgnoreNotFound(env.client.Delete(ctx, p, client.GracePeriodSeconds(0))); err != nil {
				t.Error(err)
			}
		})
	}
	if err := evict(ns); err != nil {
		t.Error(err)
	}
	refused(t, "evicting from kube-system", "drover-manager-evictions", evict(metav1.NamespaceSystem))

	allow := func(ctx context.Context, value string) error {
		patch := fmt.Sprintf(`{"metadata":{"labels":{"fleet.lucy.sh/allow-eviction":%s}}}`, value)
		return env.client.Patch(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem}},
			client.RawPatch("application/merge-patch+json", []byte(patch)))
	}
	if err := allow(t.Context(), `"true"`); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := allow(ctx, "null"); err != nil {
			t.Error(err)
		}
	})
	eventually(t, "an eviction from kube-system is allowed", func(context.Context) (bool, string) {
		err := evict(metav1.NamespaceSystem)
		return err == nil, fmt.Sprint(err)
	})
}

// The manager's ServiceAccount can change only the nomination of a pod.
func TestSecurityManagerOnlyNominatesPods(t *testing.T) {
	const policy = "drover-manager-nominations"
	manager := as(t, system, "drover-manager")
	p := pod(t, namespace(t, "nominated"), "pending", func(s *corev1.PodSpec) { s.SchedulerName = "nobody" })
	patch := func(body string) error {
		return manager.Status().Patch(t.Context(), p.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(body)))
	}
	for _, node := range []string{`"not-there-yet"`, `"another"`, "null"} {
		if err := patch(`{"status":{"nominatedNodeName":` + node + `}}`); err != nil {
			t.Error(err)
		}
	}
	for what, body := range map[string]string{
		"ending a pod":          `{"status":{"phase":"Failed"}}`,
		"setting a condition":   `{"status":{"conditions":[{"type":"Ready","status":"True"}]}}`,
		"setting an address":    `{"status":{"podIP":"10.0.0.1"}}`,
		"labelling a pod":       `{"metadata":{"labels":{"app":"other"}}}`,
		"annotating a pod":      `{"metadata":{"annotations":{"a":"b"}}}`,
		"both at the same time": `{"status":{"nominatedNodeName":"a","phase":"Running"}}`,
	} {
		refused(t, what, policy, patch(body))
	}
}

// The manager's ServiceAccount can give a pod a deletion cost, but cannot change that of a user, or what the pod runs.
func TestSecurityManagerChangesOnlyItsDeletionCosts(t *testing.T) {
	const policy = "drover-manager-pods"
	manager := as(t, system, "drover-manager")
	p := pod(t, namespace(t, "deletion-costs"), "steered", func(s *corev1.PodSpec) { s.SchedulerName = "nobody" })
	patch := func(c client.Client, body string) error {
		return c.Patch(t.Context(), p.DeepCopy(), client.RawPatch(types.StrategicMergePatchType, []byte(body)))
	}
	costs := func(cost, ours string) string {
		return fmt.Sprintf(`{"metadata":{"annotations":{%q:%s,%q:%s}}}`, corev1.PodDeletionCost, cost, fleetv1alpha1.AnnotationDeletionCost, ours)
	}
	for _, cost := range []string{`"-1"`, `"-2"`, "null", `"-3"`} {
		if err := patch(manager, costs(cost, cost)); err != nil {
			t.Error(err)
		}
	}
	if err := patch(env.client, costs(`"7"`, `"-3"`)); err != nil {
		t.Fatal(err)
	}
	for what, body := range map[string]string{
		"changing a user's cost": costs(`"-4"`, `"-4"`),
		"removing a user's cost": costs("null", "null"),
		"changing an image":      `{"spec":{"containers":[{"name":"main","image":"other"}]}}`,
		"labelling a pod":        `{"metadata":{"labels":{"app":"other"}}}`,
		"annotating a pod":       `{"metadata":{"annotations":{"a":"b"}}}`,
		"adding a finalizer":     `{"metadata":{"finalizers":["example.com/hold"]}}`,
	} {
		refused(t, what, policy, patch(manager, body))
	}
	if err := patch(manager, costs(`"7"`, "null")); err != nil {
		t.Errorf("removing its own annotation beside a user's cost: %v", err)
	}
}

// The scheduler's ServiceAccount can write only requests that a pod owns.
func TestSecuritySchedulerWritesRequestsOfPodsOnly(t *testing.T) {
	const policy = "drover-scheduler-requests"
	ns := namespace(t, "requests-of-pods")
	scheduler := as(t, system, "drover-scheduler")
	refused(t, "buying capacity without a pod", policy, scheduler.Create(t.Context(), gpuRequest(ns, "free")))
	bought := gpuRequest(ns, "bought")
	create(t, bought)
	bought.Spec.Resources.Requests["nvidia.com/gpu"] = resource.MustParse("1")
	refused(t, "changing what was bought", policy, scheduler.Update(t.Context(), bought))

	p := pod(t, ns, "owner", func(s *corev1.PodSpec) { s.SchedulerName = "nobody" })
	own := gpuRequest(ns, "of-a-pod")
	own.Labels = map[string]string{fleetv1alpha1.LabelPodUID: string(p.UID)}
	refused(t, "a request that no pod owns", policy, scheduler.Create(t.Context(), own.DeepCopy()))
	own.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: p.Name, UID: p.UID}}
	if err := scheduler.Create(t.Context(), own); err != nil {
		t.Fatal(err)
	}
	own.OwnerReferences = nil
	refused(t, "taking the owner off", policy, scheduler.Update(t.Context(), own.DeepCopy()))
}

// The quotas in the documentation are valid.
func TestSecurityDocumentedQuotas(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(env.root, "docs/security.md"))
	if err != nil {
		t.Fatal(err)
	}
	blocks := strings.Split(string(text), "```yaml\n")[1:]
	if len(blocks) != 2 {
		t.Fatalf("%d examples, want 2", len(blocks))
	}
	for _, block := range blocks {
		object, _, _ := strings.Cut(block, "```")
		out, err := kubectlWithInput(t.Context(), object, "create", "-n", "default", "--dry-run=server", "--validate=strict", "-f", "-")
		if err != nil {
			t.Errorf("%s\n%s", out, object)
		}
	}
}

// The policies name existing ServiceAccounts, and their expressions are valid.
func TestSecurityPoliciesFitTheManifests(t *testing.T) {
	objects := build(t, "default", withKWOK)
	accounts := map[string]bool{}
	for _, a := range kindOf[corev1.ServiceAccount](t, objects, "ServiceAccount") {
		accounts["request.userInfo.username == 'system:serviceaccount:"+a.Namespace+":"+a.Name+"'"] = true
	}
	unknown := func(condition string) bool { return !accounts[condition] }
	policies := kindOf[admissionregistrationv1.ValidatingAdmissionPolicy](t, objects, "ValidatingAdmissionPolicy")
	if len(policies) == 0 {
		t.Error("no policy is part of the default installation")
	}
	for _, p := range policies {
		// A policy without a condition would apply to all users.
		if c := p.Spec.MatchConditions; len(c) > 1 || (len(c) == 1 && slices.ContainsFunc(strings.Split(c[0].Expression, " || "), unknown)) {
			t.Errorf("%s has the conditions %v, which name no ServiceAccount of the manifests", p.Name, p.Spec.MatchConditions)
		}
		if ptr.Deref(p.Spec.FailurePolicy, "") != admissionregistrationv1.Fail {
			t.Errorf("%s allows requests when its expressions fail", p.Name)
		}
		eventually(t, "the expressions of "+p.Name+" are checked", func(ctx context.Context) (bool, string) {
			err := env.client.Get(ctx, client.ObjectKeyFromObject(&p), &p)
			return err == nil && p.Status.TypeChecking != nil, fmt.Sprint(err)
		})
		for _, warning := range p.Status.TypeChecking.ExpressionWarnings {
			t.Errorf("%s: %s: %s", p.Name, warning.FieldRef, warning.Warning)
		}
	}
}
