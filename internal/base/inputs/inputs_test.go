package inputs

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/base/limited"
)

func object(apiVersion, kind, rest string) string {
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: db}, %s}\n", apiVersion, kind, rest)
}

func scaling(apiVersion, kind string) string {
	return object("autoscaling/v2", "HorizontalPodAutoscaler", fmt.Sprintf("spec: {scaleTargetRef: {apiVersion: %s, kind: %s, name: a}}", apiVersion, kind))
}

func listOf(items ...string) string {
	return "{apiVersion: v1, kind: List, items: [" + strings.Join(items, ",") + "]}"
}

func read(text string, validation Validation) (warnings string, _ error) {
	var stderr strings.Builder
	_, err := Reader{Stdin: strings.NewReader(text), Stderr: &stderr, Validation: validation}.Manifests("-", limited.File, WithWorkloads())
	return stderr.String(), err
}

func TestAMistakeIsAnErrorUnlessTheFlagAdmitsIt(t *testing.T) {
	good := object("apps/v1", "Deployment", "")
	for _, c := range []struct{ text, want string }{
		{object("apps/v1", "StatefulSet", "spec: {replica: 40}"), `standard input, line 1: StatefulSet db: unknown field "spec.replica" with the value 40`},
		{object("apps/v1", "StatefulSet", "spec: {Replicas: 40}"), `unknown field "spec.Replicas"`},
		{"{apiVersion: v1, Kind: Pod}", `unknown field "Kind" with the value "Pod"`},
		{object("v1", "Service", "spec: {ports: [{prot: TCP}]}"), `Service db: unknown field "spec.ports[0].prot" with the value "TCP"`},
		{object("autoscaling/v2beta2", "HorizontalPodAutoscaler", "spec: {minReplica: 2}"), `unknown field "spec.minReplica"`},
		{object("fleet.lucy.sh/v1alpha1", "CapacityRequest", "spec: {count: 2}"), `unknown field "spec.count"`},
		{object("jobset.x-k8s.io/v1alpha2", "JobSet", "spec: {replicatedJobs: [{replcas: 2}]}"), `unknown field "spec.replicatedJobs[0].replcas"`},
		{object("kubeflow.org/v1", "PyTorchJob", "spec: {pytorchReplicaSpecs: {Worker: {size: 2}}}"), `"spec.pytorchReplicaSpecs.Worker.size"`},
		{listOf(good, object("v1", "Pod", "spek: {}")), `line 1, items[1]: Pod db: unknown field "spek"`},
		{"{apiVersion: v1, kind: PodList, items: [{spek: {}}]}", `items[0]: Pod: unknown field "spek"`},

		{object("apps/v1", "Deployment", "spec: {replicas: 1,\n replicas: 2}"), `Deployment db: duplicate field "spec.replicas" with the value 2 in line 2`},
		{listOf(good, object("v1", "Pod", "spec: {containers: [{name: a, name: b}]}")), `items[1]: Pod db: duplicate field "spec.containers[0].name"`},
		{`{"apiVersion": "apps/v1", "kind": "Deployment", "spec": {"replicas": 1, "replicas": 2}}`, `duplicate field "spec.replicas" with the value 2`},

		{object("apps/v1", "StatefullSet", ""), `StatefullSet db: kind: "StatefullSet": apps/v1 has no such kind`},
		{object("apps/v1", "deployment", ""), `kind: "deployment": check its capital letters; the kind is Deployment`},
		{object("ray.io/v1", "RayClustr", ""), `kind: "RayClustr"`},
		{object("apps/v2", "StatefulSet", ""), `apiVersion: "apps/v2": the kind StatefulSet is only in apps/v1`},
		{object("extensions/v1beta1", "Deployment", ""), `apiVersion: "extensions/v1beta1": the kind Deployment is only in apps/v1`},
		{"# Source: a/b.yaml\n" + object("apps/v1beta2", "DaemonSet", ""), `apiVersion: "apps/v1beta2"`},
		{object("batch/v1beta1", "CronJob", ""), `the kind CronJob is only in batch/v1`},
		{object("autoscaling/v2beta1", "HorizontalPodAutoscaler", ""), `is only in autoscaling/v1, autoscaling/v2`},
		{object("policy/v1", "PodSecurityPolicy", ""), `Kubernetes has removed the kind PodSecurityPolicy`},
		{scaling("apps/v1", "Deploymnet"), `spec.scaleTargetRef.kind: Invalid value: "Deploymnet": apps/v1 has no such kind`},
		{scaling("apps/v1", "deployment"), `"deployment": check its capital letters; the kind is Deployment`},
		{object("v1", "Deployment", ""), `apiVersion: "v1"`},
		{object("apps", "Deployment", ""), `apiVersion: "apps"`},
		{object("app/v1", "Deployment", ""), `apiVersion: "app/v1"`},
		{object("app/v1", "Deploymnet", ""), `kind: "Deploymnet"`},
		{object("batch.k8s.io/v1", "Job", ""), `apiVersion: "batch.k8s.io/v1"`},
		{object("apps/v1/", "Deployment", ""), `apiVersion: "apps/v1/"`},
	} {
		if _, err := read(c.text, ValidationStrict); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got the error %v, want %s", c.text, err, c.want)
		}
		if warnings, err := read(c.text, ValidationWarn); err != nil || !strings.Contains(warnings, c.want) {
			t.Errorf("%s: with warn, got %q and the error %v, want a warning", c.text, warnings, err)
		}
		if warnings, err := read(c.text, ValidationIgnore); err != nil || warnings != "" {
			t.Errorf("%s: with ignore, got %q and the error %v", c.text, warnings, err)
		}
	}
}

func TestNoFlagAdmitsAnObjectWithoutItsType(t *testing.T) {
	for text, want := range map[string]string{
		"{apiVersion: v1, metadata: {name: db}}": "line 1: db: the document has no kind",
		"{kind: Pod}":                            "line 1: Pod: the document has no apiVersion",
		listOf("{kind: Pod}"):                    "items[0]: Pod: the document has no apiVersion",
	} {
		if _, err := read(text, ValidationIgnore); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got the error %v, want %s", text, err, want)
		}
	}
}

func TestWhatClustersAndChartsHavePasses(t *testing.T) {
	for _, text := range []string{
		object("apiextensions.k8s.io/v1", "CustomResourceDefinition", "spec: {group: example.com}"),
		object("apiregistration.k8s.io/v1", "APIService", "spec: {version: v1}"),
		object("networking.k8s.io/v1", "Ingress", "spec: {ingressClassName: a}"),
		object("policy/v1beta1", "PodSecurityPolicy", "spec: {privileged: false}"),
		object("autoscaling/v1", "HorizontalPodAutoscaler", "spec: {targetCPUUtilizationPercentage: 50}"),
		scaling("extensions/v1beta1", "Deployment"),
		scaling("argoproj.io/v1alpha1", "Rollout"),
		object("extensions/v1beta1", "Ingress", ""),
		"---\n# Source: a/templates/pdb.yaml\n" + object("policy/v1beta1", "PodDisruptionBudget", ""),
		object("v1", "Pod", "") + "---\n# Source: a/templates/pdb.yaml\n\napiVersion: policy/v1beta1\nkind: PodDisruptionBudget\n",
		object("gateway.networking.k8s.io/v1", "Gateway", "spec: {a: 1}"),
		object("autoscaling.k8s.io/v1", "VerticalPodAutoscaler", "spec: {a: 1}"),
		object("scheduling.sigs.k8s.io/v1alpha1", "PodGroup", "spec: {minMember: 1}"),
		object("kubeflow.org/v2beta1", "MPIJob", "spec: {a: 1}"),
		listOf(object("serving.knative.dev/v1", "Service", "spec: {a: 1, a: 2}")),
		object("v1", "Secret", "data: {password: '${PASSWORD}'}"),
		object("v1", "Pod", "status: {fromANewerCluster: 1}"),
		object("v1", "ConfigMap", "data: {a: b, a: b}"),
		object("v1", "Pod", "spec: {containers: [&c {name: a, resources: {}, resources: {}}, {<<: *c, name: b}]}"),
	} {
		if _, err := read(text, ValidationStrict); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestAMistakeShowsNoSecret(t *testing.T) {
	for _, text := range []string{
		object("v1", "Secret", "stringDate: {a: s839201}"),
		object("v1", "Secret", "stringData: {tls.key: a, tls.key: s839201}"),
		object("v1", "Secret", "apiKey: s839201"),
		`{"apiVersion": "v1", "kind": "Secret", "stringData": {"a": "b", "a": "s839201"}}`,
		object("v1", "Pod", "spec: {containers: [{env: [{name: A, valeu: s839201}]}]}"),
	} {
		if _, err := read(text, ValidationStrict); err == nil || strings.Contains(err.Error(), "839201") {
			t.Errorf("%s: got the error %v, want one without the value", text, err)
		}
	}
}

func TestAFieldOfManyObjectsHidesNoOtherMistake(t *testing.T) {
	text := strings.Repeat(object("v1", "Pod", "spec: {novel: 1}")+"---\n", 100) + object("apps/v1", "Deployment", "spec: {replica: 2}")
	warnings, err := read(text, ValidationWarn)
	if err != nil || strings.Count(warnings, "\n") != 2 || !strings.Contains(warnings, "spec.replica") {
		t.Errorf("got the error %v and the warnings\n%s\nwant one for each field", err, warnings)
	}
}

func TestAnErrorNamesOnlyServedVersions(t *testing.T) {
	if _, err := read(object("v1", "Deployment", ""), ValidationStrict); !strings.Contains(fmt.Sprint(err), "is only in apps/v1\n") {
		t.Errorf("got the error %v, want one that names only apps/v1", err)
	}
}

func TestWrongValuesOfANodePoolAreRefused(t *testing.T) {
	check := func(spec string) error {
		text := object("karpenter.sh/v1", "NodePool", "spec: {"+spec+"}")
		_, err := Reader{Stdin: strings.NewReader(text)}.Manifests("-", limited.File, WithKarpenter())
		return err
	}
	for spec, want := range map[string]string{
		"disruption: {budgets: [{nodes: ten}]}":                      `spec.disruption.budgets[0].nodes: Invalid value: "ten"`,
		"disruption: {budgets: [{schedule: '@daily'}]}":              "schedule and duration must be set together",
		"disruption: {budgets: [{schedule: daily, duration: 1h}]}":   `schedule: Invalid value: "daily"`,
		"disruption: {consolidationPolicy: WhenEmtpy}":               `"WhenEmtpy"`,
		"template: {spec: {expireAfter: 30d}}":                       `spec.template.spec.expireAfter: Invalid value: "30d"`,
		"template: {spec: {taints: [{key: a, effect: NoSchedul}]}}":  `"NoSchedul"`,
		"template: {spec: {requirements: [{key: a, operator: In}]}}": "requirements[0].values: Required value",
		"limits: {cpus: 10}":                                         `spec.limits[cpus]: Invalid value: "cpus"`,
		"limits: {cpu: -1}":                                          "must not be negative",
		"weight: 101":                                                "spec.weight: Invalid value: 101",
	} {
		if err := check(spec); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got the error %v, want %s", spec, err, want)
		}
	}
	const right = `weight: 100, limits: {cpu: 1k, nodes: 5, nvidia.com/gpu: 0, hugepages-2Mi: 1Gi}, template: {spec: {expireAfter: 720h0m0s}},
  disruption: {consolidateAfter: Never, budgets: [{nodes: 10%}, {nodes: "0", schedule: "0 9 * * mon-fri", duration: 8h0m0s, reasons: [Drifted]}]}`
	if err := check(right); err != nil {
		t.Error(err)
	}
}
