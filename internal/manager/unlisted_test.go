package manager

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/kueue/admission"
)

// The manager sends the demand although it cannot list two kinds that are served, and Kueue's other kinds are missing. When it can list all of
// Kueue's kinds, it starts the controllers for Kueue without a restart.
func runsWithoutForbiddenKinds(t *testing.T, cp *controlplane.ControlPlane, c client.Client) {
	kueueKind := kueue.SchemeGroupVersion.WithKind
	podGroup := schema.GroupVersionKind{Group: "scheduling.x-k8s.io", Version: "v1alpha1", Kind: "PodGroup"}
	if err := cp.InstallSchemalessCRDs(apiextensionsv1.NamespaceScoped, kueueKind("Workload"), podGroup); err != nil {
		t.Fatal(err)
	}
	const user = "manager"
	all := []string{rbacv1.VerbAll}
	role := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: user}, Rules: []rbacv1.PolicyRule{{Resources: all, Verbs: all,
		APIGroups: []string{"", "apps", "batch", "policy", "storage.k8s.io", "resource.k8s.io", "events.k8s.io", fleetv1alpha1.GroupName}}}}
	for _, obj := range []client.Object{role, builders.CapacityRequest("default", "seven").Requests("cpu", "7").Obj(),
		&rbacv1.ClusterRoleBinding{ObjectMeta: role.ObjectMeta, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: user},
			Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: user}}}} {
		if err := c.Create(t.Context(), obj); err != nil {
			t.Fatal(err)
		}
	}
	kubeconfig, err := cp.KubeconfigForUser(user)
	if err != nil {
		t.Fatal(err)
	}
	autoscaler, address := startAutoscaler(t)
	manager := managerCommand(t, kubeconfig, address, func(c *configv1alpha1.ManagerConfiguration) { c.Kueue.Enabled = true })
	var log bytes.Buffer
	manager.Stdout = &log
	manager.Stderr = &log
	if err := manager.Start(); err != nil {
		t.Fatal(err)
	}
	ended, markEnded := context.WithCancel(context.Background())
	go func() { _ = manager.Wait(); markEnded() }()
	stop := func() {
		_ = manager.Process.Kill()
		<-ended.Done()
	}
	t.Cleanup(func() {
		stop()
		if t.Failed() {
			t.Log(log.String())
		}
	})
	eventually(t, "the request is sent", func() bool { return autoscaler.has("7") })

	role.Rules[0].APIGroups = append(role.Rules[0].APIGroups, "kueue.x-k8s.io", "scheduling.k8s.io", "node.k8s.io")
	clusterKinds := []schema.GroupVersionKind{
		kueueKind("AdmissionCheck"), kueueKind("ResourceFlavor"), kueueKind("Topology"), kueueKind("ClusterQueue"), kueueKind("Cohort"),
	}
	check := &kueue.AdmissionCheck{
		ObjectMeta: metav1.ObjectMeta{Name: "capacity"},
		Spec:       kueue.AdmissionCheckSpec{ControllerName: admission.ControllerName},
	}
	if err := errors.Join(
		c.Update(t.Context(), role),
		cp.InstallSchemalessCRDs(apiextensionsv1.NamespaceScoped, kueueKind("LocalQueue")),
		cp.InstallSchemalessCRDs(apiextensionsv1.ClusterScoped, clusterKinds...),
		c.Create(t.Context(), check),
	); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the AdmissionCheck gets a condition", func() bool {
		if ended.Err() != nil {
			t.Fatal("the manager has ended")
		}
		return c.Get(t.Context(), client.ObjectKeyFromObject(check), check) == nil && len(check.Status.Conditions) > 0
	})
	stop()
	for _, want := range []string{"workloads.kueue.x-k8s.io is forbidden", "podgroups.scheduling.x-k8s.io is forbidden"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log does not have %q", want)
		}
	}
}
