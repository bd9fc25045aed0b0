package clusterapi

import (
	"context"
	"os"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/autoscaler/provider/providertest"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/machines"
	"github.com/drover-sh/drover/internal/harness/objectstest"
	"github.com/drover-sh/drover/internal/harness/process"
)

// env has the management cluster, which is its own workload cluster.
var env = objectstest.Env{
	Chart: "clusterapi", Programs: []string{machines.Core, machines.Infrastructure}, Namespace: metav1.NamespaceDefault,
	Offerings: `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: small
  labels: {team: blue}
  allocatable: {cpu: "3", memory: 6Gi}
  cost: 1
  domains: [{name: zone-b, stock: 1000}]
- name: large
  allocatable: {cpu: "31"}
  cost: 10
  domains: [{name: zone-b, stock: 1000}]
`,
	Machines: machineResource,
	Parts: []schema.GroupVersionResource{
		{Group: "bootstrap.cluster.x-k8s.io", Version: "v1", Resource: "simulatedconfigs"},
		{Group: "infrastructure.cluster.x-k8s.io", Version: "v1", Resource: "simulatedmachines"},
	},
	CRDs: machines.ClusterAPICRDs,
	Controllers: func(root string, group *process.Group, kubeconfig string) (*machines.Controllers, error) {
		// The limit is one reconciliation of an object per second, which doubles the time of these tests. The playground's stories have it.
		return machines.NewClusterAPI(root, group, kubeconfig, "--feature-gates=ReconcilerRateLimiting=false")
	},
	Prepare: func(ctx context.Context, _ dynamic.Interface, kubeconfig string, offerings []configv1alpha1.Offering) error {
		return machines.AddCluster(ctx, kubeconfig, kubeconfig, metav1.NamespaceDefault, "east-1", offerings[:1])
	},
	New: func(kubeconfig, offerings string) (provider.Interface, error) {
		return New(configOf(kubeconfig, offerings), logr.Discard())
	},
}

func configOf(kubeconfig, offerings string) *configv1alpha1.ClusterAPIProvider {
	return &configv1alpha1.ClusterAPIProvider{Kubeconfig: kubeconfig, OfferingsFile: offerings,
		Clusters: []configv1alpha1.ClusterAPICluster{{ID: objectstest.Cluster, Namespace: metav1.NamespaceDefault, Name: "east-1"}}}
}

func TestMain(m *testing.M) { os.Exit(env.Run(m)) }

func TestConformance(t *testing.T) {
	providertest.Run(t, env.Subject)
	env.Empty(t)
}

func TestFailuresOfTheInfrastructureAreReported(t *testing.T) {
	p := env.Start(t, providertest.Faults{LaunchFailure: "the quota of 8 cores is used up"})
	if err := p.Launch(t.Context(), env.Request("no-quota")); err != nil {
		t.Fatal(err)
	}
	if e := p.Next(provider.LaunchFailed, "no-quota"); e.Message != "InstanceProvisionFailed: the quota of 8 cores is used up" {
		t.Errorf("the event is %+v", e)
	}
}

func TestObjectsOfAnInterruptedLaunchAreDeleted(t *testing.T) {
	p := env.Start(t, providertest.Faults{})
	for i, kind := range []string{"SimulatedConfig", "SimulatedMachine"} {
		part := &unstructured.Unstructured{}
		part.SetGroupVersionKind(env.Parts[i].GroupVersion().WithKind(kind))
		part.SetName("stopped")
		part.SetLabels(map[string]string{fleetv1alpha1.LabelProvisioned: "stopped"})
		if _, err := env.Client.Resource(env.Parts[i]).Namespace(env.Namespace).Create(t.Context(), part, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Terminate(t.Context(), env.Request("stopped").Ref); err != nil {
		t.Fatal(err)
	}
	p.Next(provider.Terminated, "stopped")
	env.Empty(t)
}

func TestAnOfferingNeedsAMachineDeploymentInEachCluster(t *testing.T) {
	p := env.Start(t, providertest.Faults{})
	r := env.Request("large")
	r.Offering = "large"
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	const want = "0 MachineDeployments and MachinePools of Cluster default/east-1 have the label fleet.lucy.sh/offering=large, it has to be one"
	if e := p.Next(provider.LaunchFailed, "large"); e.Message != want {
		t.Errorf("the message is %q, want %q", e.Message, want)
	}
	offerings, err := p.Offerings(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"east-1 east-1-small", ""} {
		if got := offerings[i].TemplateFor("east"); got != want {
			t.Errorf("the template of %s is %q, want %q", offerings[i].Name, got, want)
		}
	}
}

func TestEachClusterGetsItsOwnMachines(t *testing.T) {
	s := env.Subject(t, providertest.Faults{})
	ctx := t.Context()
	workload, err := controlplane.Start(ctx, controlplane.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		back := s.Away(t) // an API server with watches takes long to stop
		if err := workload.Stop(); err != nil {
			t.Error(err)
		}
		back()
	}()
	var list configv1alpha1.OfferingList
	if err := configv1alpha1.Decode([]byte(env.Offerings), &list); err != nil {
		t.Fatal(err)
	}
	if err := machines.AddCluster(ctx, env.Admin, workload.Kubeconfig(), metav1.NamespaceDefault, "west-1", list.Offerings[:1]); err != nil {
		t.Fatal(err)
	}
	subject, err := New(&configv1alpha1.ClusterAPIProvider{Kubeconfig: env.Kubeconfig, OfferingsFile: env.OfferingsFile, Clusters: []configv1alpha1.ClusterAPICluster{
		{ID: objectstest.Cluster, Namespace: metav1.NamespaceDefault, Name: "east-1"}, {ID: "west", Namespace: metav1.NamespaceDefault, Name: "west-1"}}}, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	p := providertest.Start(t, subject)
	west := env.Request("west-machine")
	west.Cluster = "west"
	if err := p.Launch(ctx, west); err != nil {
		t.Fatal(err)
	}
	p.Next(provider.Launched, west.ID)
	client, err := workload.Clientset()
	if err != nil {
		t.Fatal(err)
	}
	nodes, err := client.CoreV1().Nodes().Watch(ctx, metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer nodes.Stop()
	if node, is := (<-nodes.ResultChan()).Object.(*corev1.Node); !is || node.Name != west.ID {
		t.Errorf("the workload cluster has the node %v, want %s", node, west.ID)
	}
	if err := p.Terminate(ctx, west.Ref); err != nil {
		t.Fatal(err)
	}
	p.Next(provider.Terminated, west.ID)
	env.Empty(t)
}
