package integration

import (
	"context"
	"crypto/tls"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/sharding"
)

// This file has the steps of TestRelease that test today's installed chart.

// leader returns the name of the pod that holds a Lease.
func leader(ctx context.Context, lease string) (string, error) {
	var l coordinationv1.Lease
	if err := env.client.Get(ctx, client.ObjectKey{Namespace: system, Name: lease}, &l); err != nil {
		return "", err
	}
	pod, _, _ := strings.Cut(ptr.Deref(l.Spec.HolderIdentity, ""), "_")
	pod, _, _ = strings.Cut(pod, "@") // the autoscaler adds its address
	return pod, nil
}

// waitOtherLeader waits until another pod is the leader.
func waitOtherLeader(t *testing.T, lease, old string) {
	t.Helper()
	eventually(t, "another replica leads "+lease, func(ctx context.Context) (bool, string) {
		now, err := leader(ctx, lease)
		return err == nil && now != "" && now != old, fmt.Sprint(now, err)
	})
}

func leaderChange(t *testing.T) {
	for _, lease := range []string{"drover-manager", "drover-scheduler", "drover-autoscaler"} {
		old, err := leader(t.Context(), lease)
		if err != nil {
			t.Fatal(err)
		}
		must(t, "delete", "pod", "-n", system, old, "--wait=false")
		waitOtherLeader(t, lease, old)
	}
	podGetsNode(t, "leader")
}

// Programs use new certificates, also from a new CA, without a restart.
func renewedCertificates(t *testing.T) {
	serial := func(ctx context.Context) (string, error) {
		var s corev1.Service
		if err := env.client.Get(ctx, client.ObjectKey{Namespace: system, Name: "drover-autoscaler"}, &s); err != nil {
			return "", err
		}
		// This client has no certificate, so the server rejects it after the handshake. The test needs only the server's
		// certificate.
		conn, err := (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}}).DialContext(ctx, "tcp", s.Spec.ClusterIP+":9443")
		if err != nil {
			return "", err
		}
		defer conn.Close()
		return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.String(), nil
	}
	old, err := serial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	must(t, "delete", "secret", "-n", system, "drover-ca", "drover-autoscaler-tls", "drover-manager-tls", "drover-coordinator-tls",
		"drover-scheduler-tls")
	must(t, "rollout", "restart", "-n", system, "deployment/drover-certificates") // otherwise it checks once a minute
	must(t, "rollout", "status", "-n", system, "deployment/drover-certificates", "--timeout=2m")
	before := droverPods(t)
	eventually(t, "the autoscaler serves the new certificate", func(ctx context.Context) (bool, string) {
		now, err := serial(ctx)
		return err == nil && now != old, fmt.Sprint(now, err)
	})
	podGetsNode(t, "certificates")
	for name, p := range droverPods(t) {
		if before[name].UID != p.UID || p.Status.ContainerStatuses[0].RestartCount != before[name].Status.ContainerStatuses[0].RestartCount {
			t.Errorf("pod %s is new or was restarted", name)
		}
	}
}

// The API server reaches the scheduler's leader through its Service, after the change of the leader and of the certificates.
func bindingWebhookThroughService(t *testing.T) {
	ns := namespace(t, "release-bindings")
	var all corev1.NodeList
	if failure := list(t.Context(), &all, client.HasLabels{"node-role.kubernetes.io/control-plane"}); len(all.Items) == 0 {
		t.Fatal("found no node of the control plane", failure)
	}
	p := pod(t, ns, "oversized", requests("cpu", "100000"), func(s *corev1.PodSpec) { s.SchedulerName = "another" })
	eventually(t, "the binding is refused", func(ctx context.Context) (bool, string) {
		err := env.client.SubResource("binding").Create(ctx, p, &corev1.Binding{Target: corev1.ObjectReference{Name: all.Items[0].Name}}, client.DryRunAll)
		return apierrors.IsForbidden(err), fmt.Sprint(err)
	})
}

// The coordinator registers its webhook, and the API server calls it through its Service, so an object is labelled when it is created.
func webhookThroughService(t *testing.T) {
	ns := namespace(t, "release-webhook")
	mustApply(t, `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-coordinator-configmaps
  labels: {loadbalance.k8s.io/aggregate-to-coordinator: "true"}
rules:
- {apiGroups: [""], resources: [configmaps], verbs: [get, list, watch, patch]}
---
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata: {namespace: `+ns+`, name: configmaps}
spec: {virtualNodes: 10, resources: [{resource: configmaps}]}
`)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if out, err := kubectl(ctx, "delete", "clusterrole", "drover-coordinator-configmaps"); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	// Objects are labelled only while the group has a member.
	member := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "configmaps.a", Labels: map[string]string{lbv1alpha1.LabelWatchGroup: "configmaps"}},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: ptr.To("session"), LeaseDurationSeconds: ptr.To[int32](3600)},
	}
	create(t, member)
	defer must(t, "patch", "lease", "-n", ns, member.Name, "--type=merge", "-p", `{"spec":{"holderIdentity":""}}`)
	eventually(t, "an object is created with its label", func(ctx context.Context) (bool, string) {
		m := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: ns, GenerateName: "m-",
			Annotations: map[string]string{sharding.AnnotationHashKey: "m"}}}
		err := env.client.Create(ctx, m)
		return m.Labels[sharding.LabelVirtualNode] != "", fmt.Sprint(m.Labels, err)
	})
}

// The node of the manager's leader shuts down, and a replica on another node takes over.
func nodeShutdown(t *testing.T) {
	var old corev1.Pod
	eventually(t, "a manager leads", func(ctx context.Context) (bool, string) {
		old = corev1.Pod{} // decoding does not clear missing fields
		name, err := leader(ctx, "drover-manager")
		if err == nil {
			err = env.client.Get(ctx, client.ObjectKey{Namespace: system, Name: name}, &old)
		}
		return err == nil && old.DeletionTimestamp == nil, fmt.Sprint(name, err) // not an old pod of the upgrade
	})
	node := old.Spec.NodeName
	shutdown := func(active string) {
		// What systemd-logind sends to the kubelet.
		onNode(t, node, "busctl", "emit", "/org/freedesktop/login1", "org.freedesktop.login1.Manager", "PrepareForShutdown", "b", active)
	}
	shutdown("true")
	eventually(t, "the node's pods have ended", func(ctx context.Context) (bool, string) {
		p := &corev1.Pod{}
		err := env.client.Get(ctx, client.ObjectKeyFromObject(&old), p)
		return apierrors.IsNotFound(err) || p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded, fmt.Sprint(p.Status.Phase, err)
	})
	waitOtherLeader(t, "drover-manager", old.Name)
	podGetsNode(t, "shutdown")
	shutdown("false")
	must(t, "wait", "node", node, "--for=condition=Ready", "--timeout=2m")
	must(t, "delete", "pods", "-n", system, "--field-selector=status.phase=Failed")
}

// Both workers join the cluster again as machines of the autoscaler. When the second, cheaper one is available, the first is
// drained: its pods are evicted within their budget, and run on the second.
func machinesWithKubelets(t *testing.T) {
	waitQuiet(t)
	const onControlPlane = `{"nodeSelector": {"node-role.kubernetes.io/control-plane": ""}, "tolerations": [{"operator": "Exists"}]}`
	// This also replaces the released autoscaler of the previous step, and turns off the check for Kueue.
	// After the restart of the autoscaler, the saving would take half an hour to pay for two evictions at the default price.
	upgrade := func(more ...string) {
		t.Helper()
		helm(t, append([]string{"upgrade", "drover", chart.Dir, "--wait", "--timeout=3m", "-f", releaseValues, withKWOK,
			"--set", "image.tag=" + currentTag + ",kueue.enabled=false,autoscaler.config.policy.evictionPrice=0",
			"--set-json", "pod=" + onControlPlane}, more...)...)
	}
	upgrade()
	for _, worker := range []string{firstWorker, secondWorker} {
		must(t, "drain", worker, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=2m")
		onNode(t, worker, "kubeadm", "reset", "--force")
		must(t, "delete", "node", worker)
	}
	if err := env.cp.StopKWOK(); err != nil { // so that it does not simulate the pods of the new nodes
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := env.cp.StartKWOK(ctx); err != nil {
			t.Error(err)
		}
	})

	ns := namespace(t, "release-machines")
	web := replicas(t, ns, "web", 2, requests("cpu", "100m"), tolerateSimulated, func(s *corev1.PodSpec) {
		s.Containers[0].Image = pauseImage(t)
		s.TerminationGracePeriodSeconds = ptr.To[int64](3)
	})
	create(t, &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "web"}, Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: ptr.To(intstr.FromInt32(1)), Selector: web.Spec.Selector,
	}})
	machine := waitNodes(t, 1)[0].Name
	joinAs(t, secondWorker, machine)
	if on := hostsOf(waitRunning(t, ns, "web", 2)); on[machine] != 2 {
		t.Fatalf("pods by node: %v, want both on %s", on, machine)
	}

	upgrade("--set", "autoscaler.offerings[2].domains[0].stock=1")
	both := waitNodes(t, 2)
	cheaper := both[slices.IndexFunc(both, func(n corev1.Node) bool { return n.Name != machine })].Name
	joinAs(t, firstWorker, cheaper)
	eventually(t, "the more expensive machine is reclaimed", func(ctx context.Context) (bool, string) {
		found, failure := nodes(ctx)
		pods, more := running(ctx, ns, "web")
		if failure+more == "" && len(pods) == 0 {
			t.Error("no pod runs, in violation of the budget")
		}
		return failure == "" && len(found) == 1 && found[0].Name == cheaper,
			fmt.Sprintf("nodes %v, want only %s; pods on %v %s", valuesOf(found, corev1.LabelHostname), cheaper, hostsOf(pods), failure+more)
	})
	if on := hostsOf(waitRunning(t, ns, "web", 2)); on[cheaper] != 2 {
		t.Errorf("pods by node: %v, want both on %s", on, cheaper)
	}
}

// pauseImage returns an image that all nodes have.
func pauseImage(t *testing.T) string {
	t.Helper()
	names := strings.Fields(must(t, "get", "node", "drover-control-plane", "-o", "jsonpath={.status.images[*].names[*]}"))
	i := slices.IndexFunc(names, func(name string) bool { return strings.Contains(name, "/pause:") })
	if i < 0 {
		t.Fatalf("no pause image among %v", names)
	}
	return names[i]
}

// joinAs starts the kubelet of a worker for an existing Node.
func joinAs(t *testing.T, worker, node string) {
	t.Helper()
	join := strings.Fields(onNode(t, "drover-control-plane", "kubeadm", "token", "create", "--print-join-command"))
	onNode(t, worker, append(join, "--node-name="+node, "--ignore-preflight-errors=all")...)
}

// An uninstall stops while a user's WatchGroup depends on Drover, and changes nothing.
func refusedUninstall(t *testing.T) {
	ns := namespace(t, "release-refused")
	mustApply(t, "{apiVersion: loadbalance.k8s.io/v1alpha1, kind: WatchGroup, metadata: {namespace: "+ns+", name: shop}, spec: {virtualNodes: 10}}")
	before := droverPods(t)
	_, err := chart.Helm(t.Context(), "uninstall", "drover", "--timeout=3m", "--kubeconfig", env.cp.Kubeconfig())
	for _, want := range []string{ns + "/shop", "drover.sh/force-uninstall=true"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got error %v, want one with %q", err, want)
		}
	}
	after := droverPods(t)
	for name, p := range before {
		if after[name].UID != p.UID || after[name].DeletionTimestamp != nil {
			t.Errorf("the refused uninstall has ended the pod %s", name)
		}
	}
	must(t, "delete", "watchgroup", "-n", ns, "shop")
}

// An uninstall removes Drover's objects and marks. The CRDs and the namespace stay until the user deletes them.
func uninstall(t *testing.T) {
	// The manager may not change this node, so only the hook can remove the marks.
	const node = "drover-control-plane"
	must(t, "annotate", "node", node, "fleet.lucy.sh/cordoned-by-reclaim=closed", "fleet.lucy.sh/stays=[]")
	must(t, "taint", "node", node, "fleet.lucy.sh/retiring:PreferNoSchedule")
	must(t, "cordon", node)
	helm(t, "uninstall", "drover", "--wait", "--timeout=5m")
	left := must(t, "get", "node", node, "-o", "jsonpath={.metadata.annotations} {.spec}")
	if strings.Contains(left, "fleet.lucy.sh/") || strings.Contains(left, `"unschedulable":true`) {
		t.Errorf("node %s still has marks: %s", node, left)
	}
	must(t, "get", "secret", "-n", system, "drover-ca")
	must(t, "delete", "namespace", system)
	must(t, "delete", "-f", filepath.Join(env.root, chart.Dir, "crd"))
	eventually(t, "nothing is left", func(ctx context.Context) (bool, string) {
		kinds, err := kubectl(ctx, "api-resources", "--verbs=list", "-o", "name")
		if err != nil {
			return false, err.Error()
		}
		out, err := kubectl(ctx, "get", "-A", "-o", "name", "-l", "app.kubernetes.io/part-of=drover", strings.Join(strings.Fields(kinds), ","))
		named := strings.Contains(kinds, "lucy.sh") || strings.Contains(kinds, "loadbalance.k8s.io")
		return err == nil && !named && strings.TrimSpace(out) == "", fmt.Sprint(out, err)
	})
}
