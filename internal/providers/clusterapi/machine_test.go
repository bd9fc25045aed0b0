package clusterapi

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/objects"
)

func object(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	out := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), &out.Object); err != nil {
		t.Fatal(err)
	}
	return out
}

const deployment = `
kind: MachineDeployment
metadata: {name: small}
spec:
  template:
    metadata: {labels: {from: template, team: red}, annotations: {note: kept}}
    spec:
      clusterName: east-1
      version: v1.34.1
      bootstrap: {configRef: {apiGroup: bootstrap.cluster.x-k8s.io, kind: KubeadmConfigTemplate, name: workers-3}}
      infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: AWSMachineTemplate, name: m5-2}
      deletion: {nodeDrainTimeoutSeconds: 60}
`

const pool = `
kind: MachinePool
metadata:
  name: small
  annotations:
    fleet.lucy.sh/infrastructure-template: AWSMachineTemplate/m5-2
    fleet.lucy.sh/bootstrap-template: KubeadmConfigTemplate/workers-3
spec:
  template:
    spec:
      clusterName: east-1
      version: v1.34.1
      bootstrap: {configRef: {apiGroup: bootstrap.cluster.x-k8s.io, kind: KubeadmConfig, name: small}, dataSecretName: of-the-pool}
      infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: AWSMachinePool, name: small}
`

func TestTemplatesOf(t *testing.T) {
	for _, test := range []struct{ name, source, want, err string }{
		{"MachineDeployment", deployment, "v1.34.1 workers-3 m5-2", ""},
		{"MachinePool", pool, "v1.34.1 workers-3 m5-2", ""},
		{"MachinePool without annotations", strings.ReplaceAll(pool, "fleet.lucy.sh", "example.com"), "",
			`MachinePool small: KubeadmConfig "small" is not a template for single machines: set the annotation fleet.lucy.sh/bootstrap-template`},
		{"annotation without a name", strings.Replace(pool, "/m5-2", "", 1), "", `AWSMachineTemplate "" is not a template`},
		{"bootstrap data in a Secret", strings.Replace(deployment, "configRef", "other", 1), "v1.34.1 m5-2", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			source := object(t, test.source)
			_, err := templatesOf(source)
			if test.err != "" {
				if err == nil || !strings.Contains(err.Error(), test.err) {
					t.Errorf("got error %v, want one with %q", err, test.err)
				}
				return
			}
			if got := versionOf(source); err != nil || got != test.want {
				t.Errorf("got %q and %v, want %q", got, err, test.want)
			}
		})
	}
}

func TestMachineOf(t *testing.T) {
	request := provider.Request{Ref: provider.Ref{ID: "small-1", Cluster: "east"}, Labels: map[string]string{"team": "blue", corev1.LabelTopologyZone: "a"}}
	meta := metav1.ObjectMeta{Name: "small-1", Namespace: "fleet", Labels: map[string]string{"fleet.lucy.sh/provisioned": "small-1"},
		Annotations: map[string]string{"fleet.lucy.sh/request": "{}"}}
	for _, test := range []struct{ name, source, metadata, drain string }{
		{"MachineDeployment", deployment, "annotations: {note: kept, fleet.lucy.sh/request: '{}'}\n  labels: {from: template, fleet.lucy.sh/provisioned: small-1, team: blue, topology.kubernetes.io/zone: a}", "60"},
		{"MachinePool", pool, "annotations: {fleet.lucy.sh/request: '{}'}\n  labels: {fleet.lucy.sh/provisioned: small-1, team: blue, topology.kubernetes.io/zone: a}", "900"},
	} {
		t.Run(test.name, func(t *testing.T) {
			source := object(t, test.source)
			machine := machineOf(source, request, meta)
			templates, err := templatesOf(source)
			if err != nil {
				t.Fatal(err)
			}
			from := object(t, "apiVersion: infrastructure.cluster.x-k8s.io/v1\nspec: {template: {metadata: {labels: {its: own}}, spec: {size: 2}}}")
			var part *unstructured.Unstructured
			for _, of := range templates {
				part = of.clone(from, machine)
			}
			sameYAML(t, machine, `
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  name: small-1
  namespace: fleet
  finalizers: [machine.cluster.x-k8s.io]
  `+test.metadata+`
spec:
  clusterName: east-1
  version: v1.34.1
  failureDomain: a
  bootstrap: {configRef: {apiGroup: bootstrap.cluster.x-k8s.io, kind: KubeadmConfig, name: small-1}}
  infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: AWSMachine, name: small-1}
  deletion: {nodeDrainTimeoutSeconds: `+test.drain+`, nodeVolumeDetachTimeoutSeconds: 900}
`)
			labels := part.GetLabels()
			if labels["its"] != "own" || labels["team"] != "blue" || labels["cluster.x-k8s.io/cluster-name"] != "east-1" {
				t.Errorf("the part has the labels %v", labels)
			}
			part.SetLabels(nil)
			sameYAML(t, part, `
apiVersion: infrastructure.cluster.x-k8s.io/v1
kind: AWSMachine
metadata:
  name: small-1
  namespace: fleet
  annotations:
    cluster.x-k8s.io/cloned-from-name: m5-2
    cluster.x-k8s.io/cloned-from-groupkind: AWSMachineTemplate.infrastructure.cluster.x-k8s.io
spec: {size: 2}
`)
		})
	}
}

func TestFailureDomain(t *testing.T) {
	for _, test := range []struct{ infrastructure, zone, want string }{
		{"AWSMachineTemplate", "us-east-1a", "us-east-1a"},
		{"GCPMachineTemplate", "europe-west1-b", "europe-west1-b"},
		{"AzureMachineTemplate", "eastus-1", "1"},
		{"AzureMachinePool", "eastus-3", "3"},
		{"AzureMachineTemplate", "0", ""},
		{"AzureMachineTemplate", "", ""},
	} {
		source := object(t, strings.Replace(deployment, "AWSMachineTemplate", test.infrastructure, 1))
		machine := machineOf(source, provider.Request{Labels: map[string]string{corev1.LabelTopologyZone: test.zone}}, metav1.ObjectMeta{})
		if got, _, _ := unstructured.NestedString(machine.Object, "spec", "failureDomain"); got != test.want {
			t.Errorf("%s in %s: the failure domain is %q, want %q", test.infrastructure, test.zone, got, test.want)
		}
	}
}

func sameYAML(t *testing.T, got *unstructured.Unstructured, want string) {
	t.Helper()
	have, err := yaml.Marshal(got.Object)
	if err != nil {
		t.Fatal(err)
	}
	wanted, err := yaml.Marshal(object(t, want).Object)
	if err != nil {
		t.Fatal(err)
	}
	if string(have) != string(wanted) {
		t.Errorf("got\n%s\nwant\n%s", have, wanted)
	}
}

func TestStatusOf(t *testing.T) {
	condition := func(fields string) string { return "status: {conditions: [{" + fields + "}]}" }
	for _, test := range []struct {
		name, machine string
		want          objects.Status
	}{
		{"new", "{}", objects.Status{}},
		{"waiting", condition("type: InfrastructureReady, status: 'False', reason: NotReady, message: VM is created"), objects.Status{}},
		{"not known", condition("type: InfrastructureReady, status: Unknown, reason: InspectionFailed, message: see logs"), objects.Status{}},
		{"another condition", condition("type: NodeHealthy, status: 'False', reason: NodeFailed, message: x"), objects.Status{}},
		{"by its reason", condition("type: InfrastructureReady, status: 'False', reason: InstanceProvisionFailed, message: quota"),
			objects.Status{Failed: "InstanceProvisionFailed: quota"}},
		{"bootstrap", condition("type: BootstrapConfigReady, status: 'False', reason: DataSecretGenerationFailed, message: no token"),
			objects.Status{Failed: "DataSecretGenerationFailed: no token"}},
		{"by its severity", "status: {deprecated: {v1beta1: {conditions: [{type: InfrastructureReady, status: 'False', severity: Error, reason: R, message: m}]}}}",
			objects.Status{Failed: "R: m"}},
		{"information", "status: {deprecated: {v1beta1: {conditions: [{type: InfrastructureReady, status: 'False', severity: Info, reason: R, message: m}]}}}",
			objects.Status{}},
		{"by failureMessage", "status: {deprecated: {v1beta1: {failureMessage: no such image}}}", objects.Status{Failed: "no such image"}},
		{"launched", "{spec: {providerID: 'aws:///a/i-1'}, " + condition("type: InfrastructureReady, status: 'False', reason: UpdateFailed") + "}",
			objects.Status{Launched: true, ProviderID: "aws:///a/i-1"}},
		{"registered", "{spec: {providerID: 'aws:///a/i-1'}, status: {nodeRef: {name: ip-1}}}",
			objects.Status{Launched: true, ProviderID: "aws:///a/i-1", NodeName: "ip-1"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			if got := statusOf(object(t, test.machine)); got != test.want {
				t.Errorf("got %+v, want %+v", got, test.want)
			}
		})
	}
}
