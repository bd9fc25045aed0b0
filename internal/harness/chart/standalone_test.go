package chart

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/uninstall"
)

const standalone = "kueue.standalone=true"

func TestStandaloneMayChangeOnlyKueuesObjects(t *testing.T) {
	for _, version := range []string{"1.34.0", "1.36.0"} {
		objects, err := Render(t.Context(), standalone, "--kube-version="+version, "--api-versions=karpenter.sh/v1")
		if err != nil {
			t.Fatal(err)
		}
		var config configv1alpha1.ManagerConfiguration
		for _, u := range objects {
			if file, found, _ := unstructured.NestedString(u.Object, "data", "manager.yaml"); found {
				err = configv1alpha1.Decode([]byte(file), &config)
			}
			var role rbacv1.ClusterRole
			if u.GetKind() == "ClusterRole" && slices.Contains([]string{"drover-manager-kueue", uninstallJob}, u.GetName()) {
				err = runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &role)
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, rule := range role.Rules {
				writes := slices.ContainsFunc(rule.Verbs, func(verb string) bool { return !slices.Contains([]string{"get", "list", "watch"}, verb) })
				if writes && !slices.Contains([]string{"kueue.x-k8s.io", "events.k8s.io", "authentication.k8s.io", "authorization.k8s.io"}, rule.APIGroups[0]) {
					t.Errorf("%s has the rule %v", role.Name, rule)
				}
			}
		}
		if !config.Kueue.Standalone {
			t.Errorf("Kubernetes %s: the manager has kueue %+v", version, config.Kueue)
		}
	}
}

func TestStandaloneRefusesValuesThatContradictIt(t *testing.T) {
	for _, value := range []string{"manager.enabled=false", "kueue.dispatcher=true", "kwok.enabled=true", "karpenter.enabled=true",
		"clusterapi.enabled=true", "grpc.address=provider:9444", "coordinator.enabled=true", "manager.sharded=true", "vnaffinity.enabled=true",
		"scheduler.defaultFor=AllNamespaces", "manager.config.nodePoolFallback=true", "manager.config.kueue.enabled=false"} {
		field, _, _ := strings.Cut(value, "=")
		_, err := Render(t.Context(), standalone+","+value)
		if got := message(err); !strings.Contains(got, field+": ") || !strings.Contains(got, "where kueue.standalone is true") {
			t.Errorf("%s: got error %v, want one that names it and kueue.standalone", value, err)
		}
	}
}

func TestEachTemplateAppliesStandaloneFirst(t *testing.T) {
	paths, err := filepath.Glob(filepath.Join("..", "..", "..", Dir, "templates", "[^_]*"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no templates: %v", err)
	}
	for _, path := range paths {
		const first = `{{- include "drover.applyStandalone" . }}`
		if text, err := os.ReadFile(path); !strings.HasPrefix(string(text), first) {
			t.Errorf("%s does not begin with %s: %v", path, first, err)
		}
	}
}

func TestStandaloneIsUninstalledWithItsOwnRights(t *testing.T) {
	c := startCluster(t)
	c.helm("install", "drover", Dir, "--set", standalone)
	u := c.use()
	if err := c.uninstall("uninstall", "drover"); !errors.Is(err, uninstall.ErrRefused) || !strings.Contains(err.Error(), "team (AdmissionCheck capacity)") {
		t.Fatalf("got the error %v, want a refusal that names the queue", err)
	}
	c.check(c.kubectl("delete", "clusterqueue", "team"))
	c.check(c.uninstall("uninstall", "drover", "--wait"))
	if conditions := read(c, u.admissionCheck).Status.Conditions; !meta.IsStatusConditionFalse(conditions, kueue.AdmissionCheckActive) {
		t.Errorf("the AdmissionCheck has the conditions %v, want Active=False", conditions)
	}
	if waiting := read(c, u.waiting); !*waiting.Spec.Active {
		t.Error("the workload is still in its back-off")
	}

	// The autoscaler can be added later, but only an uninstall removes it.
	c.helm("install", "drover", Dir, "--set", standalone)
	c.helm("upgrade", "drover", Dir, "--set", "kueue.enabled=true")
	_, err := Helm(t.Context(), "upgrade", "drover", Dir, "--set", standalone, "--kubeconfig", c.plane.Kubeconfig())
	if !strings.Contains(message(err), "Uninstall Drover first") {
		t.Errorf("got the error %v, want that the upgrade is refused", err)
	}
}
