package machines

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

// nodeLabels are labels of Machines that Cluster API copies to the nodes.
const nodeLabels = `^(fleet\.lucy\.sh/provisioned|topology\.kubernetes\.io/rack)$`

// Programs of Cluster API.
const (
	Core           = "core"
	Infrastructure = "infrastructure"
)

// ClusterAPICRDs returns the directories of the CustomResourceDefinitions of a management cluster.
func ClusterAPICRDs(root string) ([]string, error) {
	dir, err := controlplane.ModuleDir(filepath.Join(root, "hack/machines"), "sigs.k8s.io/cluster-api")
	return []string{filepath.Join(dir, "core/config/crd/bases"), filepath.Join(root, "hack/machines/infrastructure/crds")}, err
}

// NewClusterAPI installs the webhooks of Cluster API, and returns its core controllers and an infrastructure provider that simulates machines.
// flags are added to those of the core controllers.
func NewClusterAPI(root string, group *process.Group, kubeconfig string, flags ...string) (*Controllers, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, err
	}
	ports, err := freePorts(3)
	if err != nil {
		return nil, err
	}
	dir, err := controlplane.ModuleDir(filepath.Join(root, "hack/machines"), "sigs.k8s.io/cluster-api")
	if err != nil {
		return nil, err
	}
	webhooks := envtest.WebhookInstallOptions{Paths: []string{filepath.Join(dir, "core/config/webhook/manifests.yaml")},
		LocalServingHost: "127.0.0.1", LocalServingPort: ports[0]}
	if err := webhooks.Install(config); err != nil {
		return nil, fmt.Errorf("installing the webhooks of Cluster API: %w", err)
	}
	certificates := filepath.Join(group.LogDir(), "webhooks-of-core")
	if err := errors.Join(os.CopyFS(certificates, os.DirFS(webhooks.LocalServingCertDir)), webhooks.Cleanup()); err != nil {
		return nil, err
	}
	c, err := newControllers(group)
	if err != nil {
		return nil, err
	}
	env := []string{"KUBECONFIG=" + kubeconfig}
	args := []string{fmt.Sprint("--webhook-port=", ports[0]), "--webhook-cert-dir=" + certificates,
		fmt.Sprint("--health-addr=127.0.0.1:", ports[1]), "--diagnostics-address=0", "--additional-sync-machine-labels=" + nodeLabels}
	c.add(root, Core, ports[1], env, append(args, flags...)...)
	c.add(root, Infrastructure, ports[2], append(env, fmt.Sprint("HEALTH_ADDRESS=127.0.0.1:", ports[2])))
	return c, nil
}

// AddCluster creates the Cluster object of a workload cluster, and a MachineDeployment for each offering. management and workload are kubeconfigs,
// which may be the same. It does not change existing objects.
func AddCluster(ctx context.Context, management, workload, namespace, name string, offerings []configv1alpha1.Offering) error {
	kubeconfig, err := os.ReadFile(workload)
	if err != nil {
		return err
	}
	config, err := clientcmd.BuildConfigFromFlags("", management)
	if err != nil {
		return err
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return err
	}
	const (
		core           = "cluster.x-k8s.io"
		infrastructure = "infrastructure.cluster.x-k8s.io"
		bootstrap      = "bootstrap.cluster.x-k8s.io"
	)
	ref := func(group, kind, name string) map[string]any {
		return map[string]any{"apiGroup": group, "kind": kind, "name": name}
	}
	var failed error
	create := func(gv schema.GroupVersion, resource, kind, name string, labels map[string]string, content map[string]any) {
		object := &unstructured.Unstructured{Object: maps.Clone(content)}
		object.SetGroupVersionKind(gv.WithKind(kind))
		object.SetName(name)
		object.SetLabels(labels)
		_, err := client.Resource(gv.WithResource(resource)).Namespace(namespace).Create(ctx, object, metav1.CreateOptions{})
		if failed == nil && err != nil && !apierrors.IsAlreadyExists(err) {
			failed = fmt.Errorf("creating %s %s: %w", kind, name, err)
		}
	}
	v1 := func(group string) schema.GroupVersion { return schema.GroupVersion{Group: group, Version: "v1"} }
	v1beta2 := schema.GroupVersion{Group: core, Version: "v1beta2"}
	create(v1(""), "secrets", "Secret", name+"-kubeconfig", map[string]string{core + "/cluster-name": name},
		map[string]any{"type": core + "/secret", "stringData": map[string]any{"value": string(kubeconfig)}})
	create(v1(infrastructure), "simulatedclusters", "SimulatedCluster", name, nil, nil)
	both := ref(infrastructure, "SimulatedCluster", name)
	create(v1beta2, "clusters", "Cluster", name, nil, map[string]any{"spec": map[string]any{"infrastructureRef": both, "controlPlaneRef": both}})
	create(v1(bootstrap), "simulatedconfigtemplates", "SimulatedConfigTemplate", name, nil, nil)
	for i := range offerings {
		o := &offerings[i]
		spec, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&struct {
			InstanceType string            `json:"instanceType"`
			Labels       map[string]string `json:"labels,omitempty"`
			Allocatable  map[string]string `json:"allocatable,omitempty"`
			Taints       []corev1.Taint    `json:"taints,omitempty"`
		}{InstanceType: o.InstanceType, Labels: o.Labels, Allocatable: o.Allocatable, Taints: o.Taints})
		if err != nil {
			return err
		}
		pool := name + "-" + o.Name
		create(v1(infrastructure), "simulatedmachinetemplates", "SimulatedMachineTemplate", pool, nil,
			map[string]any{"spec": map[string]any{"template": map[string]any{"spec": spec}}})
		create(v1beta2, "machinedeployments", "MachineDeployment", pool, map[string]string{fleetv1alpha1.LabelOffering: o.Name},
			map[string]any{"spec": map[string]any{"clusterName": name, "replicas": int64(0), "template": map[string]any{"spec": map[string]any{
				"clusterName": name, "bootstrap": map[string]any{"configRef": ref(bootstrap, "SimulatedConfigTemplate", name)},
				"infrastructureRef": ref(infrastructure, "SimulatedMachineTemplate", pool)}}}})
	}
	return failed
}
