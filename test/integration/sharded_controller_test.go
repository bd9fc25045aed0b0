package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	examplev1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/process"
	"github.com/drover-sh/drover/internal/sharding"
)

// TestShardedControllerUsesItsRights runs three replicas of the sample controller, and the coordinator with its webhook, with
// their roles. Replicas start, stop and are killed. No request is rejected, and each permission is used.
func TestShardedControllerUsesItsRights(t *testing.T) {
	s := startSample(t, "story-sharding") // testdata/audit-policy.yaml names this namespace
	s.createParents("early", 10)          // labelled by the backfill
	parent := &examplev1alpha1.Parent{}
	s.get("early-0", parent)
	child := &examplev1alpha1.Child{ObjectMeta: metav1.ObjectMeta{Namespace: s.ns, Name: parent.Name}}
	if err := controllerutil.SetControllerReference(parent, child, s.client.Scheme()); err != nil {
		t.Fatal(err)
	}
	s.create(child)
	s.configureCoordinator()
	s.fleet.start("coordinator")
	group := &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: s.ns, Name: "parents"}, Spec: lbv1alpha1.WatchGroupSpec{
		Resources: []lbv1alpha1.Resource{
			{Group: examplev1alpha1.GroupVersion.Group, Resource: "parents"},
			{Group: examplev1alpha1.GroupVersion.Group, Resource: "children", OptIn: lbv1alpha1.OptInOwned},
		},
		Lease: lbv1alpha1.LeaseParameters{
			LeaseDuration: of(8 * time.Second), RenewDeadline: of(5 * time.Second), RetryPeriod: of(500 * time.Millisecond),
			RequestTimeout: of(2500 * time.Millisecond),
		},
	}}
	s.create(group)
	s.createParents("late", 10)

	for _, name := range []string{"a", "b", "c"} {
		s.startMember(name)
	}
	s.atWork(group, 3, 20)
	s.expectWebhook()
	s.get("early-0", parent)
	parent.Spec.Value = "changed"
	if err := s.client.Update(t.Context(), parent); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the Child follows its Parent", func(context.Context) (bool, string) {
		s.get("early-0", child)
		return child.Spec.Value == "changed", child.Spec.Value
	})
	if err := s.members["a"].Stop(20 * time.Second); err != nil {
		t.Fatal(err)
	}
	if err := s.members["b"].Kill(); err != nil {
		t.Fatal(err)
	}
	s.createParents("later", 10)
	s.atWork(group, 1, 30)
	eventually(t, "the coordinator counts the member that was killed", func(ctx context.Context) (bool, string) {
		n, found, err := s.fleet.metric(ctx, "coordinator", scraperToken(t), `drover_watchgroup_revocations_total{group="parents",namespace="story-sharding"}`)
		return found && n == 1, fmt.Sprint(n, err)
	})
	if err := s.members["c"].Kill(); err != nil {
		t.Fatal(err)
	}
	if out, err := kubectl(t.Context(), "delete", "watchgroup", "-n", s.ns, "parents", "--timeout=2m"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	used := usedRights(t)
	objects := build(t, "watchgroup")
	clusterRoles := kindOf[rbacv1.ClusterRole](t, objects, "ClusterRole")
	for _, dir := range []string{"controller", "coordinator"} {
		var role rbacv1.ClusterRole
		text, err := os.ReadFile(filepath.Join(env.root, "examples/parentchild/rbac", dir, "role.yaml"))
		if err == nil {
			err = yaml.UnmarshalStrict(text, &role)
		}
		if err != nil {
			t.Fatal(err)
		}
		clusterRoles = append(clusterRoles, role)
	}
	for role, account := range map[string]string{
		"drover-coordinator": "drover-coordinator", "drover-coordinator-parentchild": "drover-coordinator",
		"drover-coordinator-webhook": "drover-coordinator",
		"drover-watchgroup-member":   "parentchild-controller", "parentchild-controller": "parentchild-controller",
	} {
		t.Run(role, func(t *testing.T) {
			expectUsed(t, role, used[account], grantedTo(t, role, clusterRoles, kindOf[rbacv1.Role](t, objects, "Role")))
		})
	}
}

// sampleCluster is the sample controller in a namespace.
type sampleCluster struct {
	t       *testing.T
	ns      string
	fleet   *fleet
	client  client.Client
	program string
	members map[string]*process.Process
}

// startSample installs the objects as described in docs/sharded-controller.md, and starts no program.
func startSample(t *testing.T, ns string) *sampleCluster {
	t.Helper()
	s := &sampleCluster{t: t, ns: namespace(t, ns), program: sample(t), members: map[string]*process.Process{}}
	for _, dir := range []string{
		filepath.Join(chart.Dir, "coordinator"), "examples/parentchild/crd", "examples/parentchild/rbac/controller",
		"examples/parentchild/rbac/coordinator",
		filepath.Join(chart.Dir, "coordinator-webhook", "rights.yaml"), // its policy would refuse an address on loopback
	} {
		dir = filepath.Join(env.root, dir)
		s.kubectl("apply", "--server-side", "-f", dir)
		t.Cleanup(func() {
			ctx, cancel := cleanupContext()
			defer cancel()
			if out, err := kubectl(ctx, "delete", "--ignore-not-found", "-f", dir); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
	s.kubectl("wait", "--for=condition=Established", "-f", filepath.Join(env.root, "examples/parentchild/crd"))
	account := "--serviceaccount=" + ns + ":parentchild-controller"
	s.kubectl("create", "serviceaccount", "-n", ns, "parentchild-controller")
	s.kubectl("create", "rolebinding", "-n", ns, "member", "--clusterrole=drover-watchgroup-member", account)
	s.kubectl("create", "clusterrolebinding", ns, "--clusterrole=parentchild-controller", account) // it watches all namespaces
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if out, err := kubectl(ctx, "delete", "clusterrolebinding", ns); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if out, err := kubectl(ctx, "delete", "--ignore-not-found", "mutatingwebhookconfiguration", "drover-watchgroup"); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	// Roles need a moment to be in force, and kube-controller-manager aggregates that of the coordinator.
	for _, user := range []string{system + ":drover-coordinator", ns + ":parentchild-controller"} {
		eventually(t, user+" can watch Parents", func(ctx context.Context) (bool, string) {
			out, _ := kubectl(ctx, "auth", "can-i", "watch", "parents.parentchild.drover.sh", "-A", "--as=system:serviceaccount:"+user)
			return strings.TrimSpace(out) == "yes", out
		})
	}

	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, lbv1alpha1.AddToScheme, examplev1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	var err error
	if s.client, err = client.New(env.cp.Config(), client.Options{Scheme: scheme}); err != nil {
		t.Fatal(err)
	}
	s.fleet = newFleet(t, fleetOptions{})
	s.create(&examplev1alpha1.Gate{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: examplev1alpha1.GateName}, Spec: examplev1alpha1.GateSpec{Open: true}})
	return s
}

func (s *sampleCluster) kubectl(args ...string) {
	s.t.Helper()
	if out, err := kubectl(s.t.Context(), args...); err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
}

func (s *sampleCluster) create(o client.Object) {
	s.t.Helper()
	if err := s.client.Create(s.t.Context(), o); err != nil {
		s.t.Fatalf("creating %T %s: %v", o, o.GetName(), err)
	}
}

func (s *sampleCluster) get(name string, into client.Object) {
	s.t.Helper()
	if err := s.client.Get(s.t.Context(), client.ObjectKey{Namespace: s.ns, Name: name}, into); err != nil {
		s.t.Fatal(err)
	}
}

func (s *sampleCluster) createParents(name string, n int) {
	s.t.Helper()
	for i := range n {
		s.create(&examplev1alpha1.Parent{ObjectMeta: metav1.ObjectMeta{Namespace: s.ns, Name: fmt.Sprintf("%s-%d", name, i)}})
	}
}

func (s *sampleCluster) configureCoordinator() {
	f := s.fleet
	health := f.port()
	metrics := f.port()
	webhook := address(f.port())
	cert := certDirOf("autoscaler") // it is valid for 127.0.0.1
	c := &configv1alpha1.CoordinatorConfiguration{
		TypeMeta: metav1.TypeMeta{APIVersion: configv1alpha1.GroupVersion.String(), Kind: "CoordinatorConfiguration"},
		Webhook: configv1alpha1.LabelWebhookConfig{
			BindAddress: webhook, CertFile: filepath.Join(cert, "tls.crt"), KeyFile: filepath.Join(cert, "tls.key"),
			Register: true, Address: webhook, CAFile: filepath.Join(certDir(), "ca.crt"),
		},
		ComponentConfig: configv1alpha1.ComponentConfig{HealthProbeBindAddress: address(health), MetricsBindAddress: address(metrics)},
	}
	f.args["coordinator"] = []string{"--config=" + f.writeYAML("coordinator.yaml", c), "--kubeconfig=" + f.kubeconfig("coordinator")}
	f.ready["coordinator"] = "http://" + address(health) + "/readyz"
	f.metrics["coordinator"] = "https://" + address(metrics) + "/metrics"
}

// expectWebhook waits until the API server calls the coordinator's webhook.
func (s *sampleCluster) expectWebhook() {
	s.t.Helper()
	eventually(s.t, "a Parent is created with its label", func(ctx context.Context) (bool, string) {
		parent := &examplev1alpha1.Parent{ObjectMeta: metav1.ObjectMeta{Namespace: s.ns, Name: "dry-run"}}
		err := s.client.Create(ctx, parent, client.DryRunAll)
		return parent.Labels[sharding.LabelVirtualNode] != "", fmt.Sprint(parent.Labels, err)
	})
}

func (s *sampleCluster) startMember(name string) {
	s.t.Helper()
	kubeconfig, err := env.cp.KubeconfigForServiceAccount(s.t.Context(), s.ns, "parentchild-controller")
	if err != nil {
		s.t.Fatal(err)
	}
	if s.members[name], err = s.fleet.group.Start(process.Spec{Name: "member-" + name, Path: s.program, Args: []string{
		"controller", "--kubeconfig=" + kubeconfig, "--namespace=" + s.ns, "--watch-group=parents", "--member=" + name,
	}}); err != nil {
		s.t.Fatal(err)
	}
}

// atWork waits until so many members own all Virtual Nodes, and each Parent has its Child.
func (s *sampleCluster) atWork(group *lbv1alpha1.WatchGroup, members int32, parents int) {
	s.t.Helper()
	eventually(s.t, fmt.Sprintf("%d members have made %d Children", members, parents), func(ctx context.Context) (bool, string) {
		var children examplev1alpha1.ChildList
		if err := s.client.List(ctx, &children, client.InNamespace(s.ns)); err != nil {
			return false, err.Error()
		}
		if err := s.client.Get(ctx, client.ObjectKeyFromObject(group), group); err != nil {
			return false, err.Error()
		}
		st := group.Status
		return st.Members == members && st.Owned == group.Spec.VirtualNodes && len(children.Items) == parents,
			fmt.Sprintf("%d members, %d Virtual Nodes owned, %d Children", st.Members, st.Owned, len(children.Items))
	})
}
