package manager

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

func crdOf(group, version, kind string) *apiextensionsv1.CustomResourceDefinition {
	plural := strings.ToLower(kind) + "s"
	return &apiextensionsv1.CustomResourceDefinition{ObjectMeta: metav1.ObjectMeta{Name: plural + "." + group},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: group, Scope: apiextensionsv1.NamespaceScoped, Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: kind, Plural: plural},
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{Name: version, Served: true, Storage: true,
				Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{Type: "object"}}}},
		}}
}

// The manager sends the demand although it cannot list two kinds that are served. When it can list Workloads, it ends, to be restarted with
// the controllers for Kueue.
func runsWithoutForbiddenKinds(t *testing.T, cp *controlplane.ControlPlane, c client.Client) {
	if _, err := envtest.InstallCRDs(cp.Config(), envtest.CRDInstallOptions{MaxTime: time.Minute, CRDs: []*apiextensionsv1.CustomResourceDefinition{
		crdOf("kueue.x-k8s.io", "v1beta2", "Workload"), crdOf("scheduling.x-k8s.io", "v1alpha1", "PodGroup")}}); err != nil {
		t.Fatal(err)
	}
	const user = "manager"
	all := []string{rbacv1.VerbAll}
	role := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: user}, Rules: []rbacv1.PolicyRule{{Resources: all, Verbs: all,
		APIGroups: []string{"", "apps", "policy", "storage.k8s.io", "resource.k8s.io", "events.k8s.io", fleetv1alpha1.GroupName}}}}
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
	t.Cleanup(func() {
		_ = manager.Process.Kill()
		<-ended.Done()
		if t.Failed() {
			t.Log(log.String())
		}
	})
	eventually(t, "the request is sent", func() bool { return autoscaler.has("7") })

	role.Rules[0].APIGroups = append(role.Rules[0].APIGroups, "kueue.x-k8s.io")
	if err := c.Update(t.Context(), role); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the manager ends", func() bool { return ended.Err() != nil })
	for _, want := range []string{"workloads.kueue.x-k8s.io is forbidden", "Workload can be listed again"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log does not have %q", want)
		}
	}
}
