package simulate

import (
	"slices"
	"strings"
	"testing"
)

const example = `
seed: 1
until: 1h
policy: {consolidationDelay: 1m}
offerings:
- name: cpu
  allocatable: {cpu: "16", memory: 64Gi}
  cost: 0.77
  domains: [{name: a, stock: 10}]
nodes:
- {offering: cpu, launch: 30s, register: 20s}
clusters:
- id: east
  scheduler: drover
  staticNodes: [{count: 1, allocatable: {cpu: "4", pods: "110"}}]
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: ebs}, provisioner: ebs.csi.aws.com}
events:
- at: 0s
  cluster: east
  create: {name: web, replicas: 20, template: {metadata: {labels: {app: web}}, spec: {
    containers: [{name: web, resources: {requests: {cpu: "1"}}}]}}}
- {at: 20m, cluster: east, interrupt: {offering: cpu, count: 1, notice: 2m}}
- {at: 25m, restart: autoscaler}
- {at: 30m, cluster: east, delete: {name: web}}
- {at: 35m, offering: cpu, cost: 1, stock: {a: 5}}
`

func TestErrorsNameTheField(t *testing.T) {
	if _, err := Parse([]byte(example)); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ old, new, want string }{
		{"until: 1h", "", `until: Invalid value: "0s"`},
		{"seed: 1", "speed: 1", `unknown field "speed"`},
		{"launch: 30s", "launched: 30s", `unknown field "nodes[0].launched"`},
		{"launch: 30s", "launch: -30s", `nodes[0].launch: Invalid value: "-30s"`},
		{"offering: cpu, launch", "offering: gpu, launch", `nodes[0].offering: Not found: "gpu"`},
		{"consolidationDelay: 1m", "consolidationDelay: -1m", `policy.consolidationDelay: Invalid value: "-1m0s"`},
		{`cpu: "16"`, `cpu: "many"`, `offerings[0].allocatable[cpu]: Invalid value: "many"`},
		{"scheduler: drover", "scheduler: mine", `clusters[0].scheduler: Unsupported value: "mine"`},
		{"count: 1, allocatable", "count: -1, allocatable", `clusters[0].staticNodes[0].count: Invalid value: -1`},
		{"kind: StorageClass", "kind: Nonsense", `clusters[0].objects[0]: Invalid value`},
		{"storage.k8s.io/v1, kind: StorageClass", "v1, kind: Secret", `has no effect in a simulation`},
		{"provisioner: ebs", "provider: ebs", `unknown field "provider"`},
		{"replicas: 20", "replicas: -20", `events[0].create.replicas: Invalid value: -20`},
		{"containers: [{name", "containers: [{nam", `unknown field "events[0].create.template.spec.containers[0].nam"`},
		{"delete: {name: web}", "delete: {name: wep}", `events[3].delete.name: Not found: "wep"`},
		{"delete: {name: web}", "", `events[3]: Invalid value: "0 actions at 30m0s": must have exactly one of`},
		{"delete: {name: web}", "stallScheduler: 0s", `events[3].stallScheduler: Invalid value: "0s"`},
		{"replicas: 20", "namespace: Shop", `events[0].create.namespace: Invalid value: "Shop"`},
		{"restart: autoscaler", "restart: etcd", `events[2].restart: Unsupported value: "etcd"`},
		{"cluster: east, delete", "cluster: west, delete", `events[3].cluster: Not found: "west"`},
		{"stock: {a: 5}", "stock: {b: 5}", `events[4].stock[b]: Not found: "b"`},
		{"stock: {a: 5}", "stock: {a: -5}", `events[4].stock[a]: Invalid value: -5`},
		{"stock: {a: 5}", "hiddenStock: {a: 5}", `requires an offering with stockUnknown`},
		{"stock: {a: 5}", "hiddenStock: {a: -5}", `events[4].hiddenStock[a]: Invalid value: -5`},
		{"cost: 1, stock", "cost: -1, stock", `events[4].cost: Invalid value: -1`},
		{", cost: 1, stock: {a: 5}", "", `events[4]: Required value: cost or stock`},
		{"restart: autoscaler", "restart: autoscaler, cluster: west", `events[2].cluster: Not found: "west"`},
		{"count: 1, notice", "count: -1, notice", `events[1].interrupt.count: Invalid value: -1`},
		{"notice: 2m", "notice: -2m", `events[1].interrupt.notice: Invalid value: "-2m0s"`},
		{"at: 20m", "at: soon", `events[1].at: Invalid value: "soon"`},
		{"at: 20m", "at: 20", `events[1].at: Invalid value: 20`},
		{"at: 20m", "at: 2h", `events[1].at: Invalid value: "2h0m0s": must be before the end, 1h0m0s`},
		{"at: 0s", "at: 40m", `events[3].delete.name: Not found: "web"`},
		{"until: 1h", "until: 100000h", `until: Invalid value: "100000h0m0s"`},
		{"- id: east", "- id: east\n- id: east", `clusters[1].id: Duplicate value: "east"`},
		{"- id: east", "- id: East", `clusters[0].id: Invalid value: "East"`},
		{`cpu: "4"`, "cpu: much", `clusters[0].staticNodes[0].allocatable.cpu: Invalid value: "much"`},
		{`cpu: "4"`, `cpu: "-4"`, `clusters[0].staticNodes[0].allocatable[cpu]: Invalid value: "-4"`},
		{"count: 1, allocatable", "count: 1, taints: [{key: a, effect: Never}], allocatable", `taints[0].effect: Unsupported value: "Never"`},
		{"register: 20s}", "register: 20s}\n- {offering: cpu}", `nodes[1].offering: Duplicate value: "cpu"`},
		{"offering: cpu, launch", "offering: cpu, domain: z, launch", `nodes[0].domain: Not found: "z"`},
		{"register: 20s", "attachLimits: {ebs: -3}", `nodes[0].attachLimits[ebs]: Invalid value: -3`},
		{"register: 20s", "startupTaints: [{key: a, effect: NoSchedule}]", `nodes[0].usable: Required value`},
		{"metadata: {name: ebs}", "metadata: {}", `clusters[0].objects[0].metadata.name: Required value`},
		{"storage.k8s.io/v1, kind: StorageClass", "v1, kind: Pod", `pods come from events`},
		{"name: web, replicas", "name: W, replicas", `events[0].create.name: Invalid value: "W"`},
		{"scheduler: drover", "pods: {start: -1s}", `clusters[0].pods.start: Invalid value: "-1s"`},
		{"scheduler: drover", "pods: {stop: -1s}", `clusters[0].pods.stop: Invalid value: "-1s"`},
		{"scheduler: drover", "pods: {stop: 3}", `clusters[0].pods.stop: Invalid value: 3`},
		{"scheduler: drover", "headroom: [{name: h, kind: Job}]", `clusters[0].headroom[0].kind: Unsupported value: "Job"`},
		{"replicas: 20", "kind: CronJob", `events[0].create.kind: Unsupported value: "CronJob"`},
		{"replicas: 20", "strategy: Replace", `events[0].create.strategy: Unsupported value: "Replace"`},
		{"replicas: 20", "kind: StatefulSet, strategy: Recreate", `events[0].create.strategy: Invalid value: "Recreate": is only for kind Deployment`},
		{"delete: {name: web}", `apply: {apiVersion: v1, kind: Namespace, metadata: {name: a, annotations: {fleet.lucy.sh/eviction-weight: "-1"}}}`,
			`events[3].apply.metadata.annotations[fleet.lucy.sh/eviction-weight]: Invalid value: "-1"`},
		{"replicas: 20", "kind: Job", `events[0].create.duration: Invalid value: "0s": must be positive`},
		{"replicas: 20", "kind: Job, duration: long", `events[0].create.duration: Invalid value: "long"`},
		{"replicas: 20", "duration: 1h", `events[0].create.duration: Invalid value: "1h0m0s": is only for kind Job`},
		{"replicas: 20", "podManagementPolicy: Parallel", `events[0].create.podManagementPolicy: Invalid value: "Parallel"`},
		{"replicas: 20", "kind: StatefulSet, podManagementPolicy: Fast", `events[0].create.podManagementPolicy: Unsupported value: "Fast"`},
		{"replicas: 20", "volumeClaimTemplates: [{metadata: {name: data}}]", `events[0].create.volumeClaimTemplates[0]: Invalid value: "data"`},
		{"replicas: 20", "kind: StatefulSet, volumeClaimTemplates: [{}]", `volumeClaimTemplates[0].metadata.name: Invalid value: ""`},
		{"delete: {name: web}", "rollout: {name: wep}", `events[3].rollout.name: Not found: "wep"`},
		{"delete: {name: web}}", "rollout: {name: j}}\n- {cluster: east, create: {name: j, kind: Job}}", `events[3].rollout.name: Invalid value: "j": is a Job`},
		{"cluster: east, delete: {name: web}", "apply: {apiVersion: v1, kind: Service, metadata: {name: a}}", `events[3].cluster: Not found: ""`},
		{"delete: {name: web}", "apply: {apiVersion: v1, kind: Secret}", `events[3].apply: Invalid value`},
		{"delete: {name: web}", "apply: {apiVersion: apps/v1, kind: DaemonSet}", `events[3].apply.metadata.name: Required value`},
		{"delete: {name: web}", "apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, spec: {maxUnavailable: half}}",
			`spec.maxUnavailable: Invalid value: "half"`},
		{"delete: {name: web}", "apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, spec: {minAvailable: 150%}}",
			`spec.minAvailable: Invalid value: "150%"`},
		{"delete: {name: web}", "apply: {apiVersion: apps/v1, kind: DaemonSet, spec: {updateStrategy: {rollingUpdate: {maxUnavailable: -1}}}}",
			`events[3].apply.spec.updateStrategy.rollingUpdate.maxUnavailable: Invalid value: -1`},
		{"  objects:", "  objects:\n  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: ebs}}",
			`clusters[0].objects[1].metadata.name: Duplicate value: "ebs"`},
		{"delete: {name: web}", "apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, spec: {selector: {matchExpressions: [{key: a, operator: Is}]}}}",
			`spec.selector.matchExpressions[0].operator: Invalid value: "Is"`},
		{`cpu: "1"`, `cpu: "-1"`, `events[0].create.template.spec.containers[0].resources.requests[cpu]: Invalid value: "-1"`},
	} {
		if !strings.Contains(example, test.old) {
			t.Fatalf("%q is not in the example", test.old)
		}
		_, err := Parse([]byte(strings.Replace(example, test.old, test.new, 1)))
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s -> %s: got error %v, want one with %q", test.old, test.new, err, test.want)
		}
	}
}

func TestMissingReplicasAreOne(t *testing.T) {
	for replicas, want := range map[string]int{"": 1, "replicas: null": 1, "replicas: 0": 0, "replicas: 3": 3} {
		text := strings.NewReplacer("replicas: 20,", strings.TrimPrefix(replicas+",", ","), "delete: {name: web}", "scale: {name: web, "+replicas+"}",
			"  objects:", "  headroom: [{name: spare, template: {spec: {containers: [{name: c}]}}, "+replicas+"}]\n  objects:").Replace(example)
		s := parse(t, text)
		if got := []int{s.Events[0].Create.Replicas, s.Events[3].Scale.Replicas, s.Clusters[0].Headroom[0].Replicas}; !slices.Equal(got, []int{want, want, want}) {
			t.Errorf("%q: create, scale and headroom have %v, want %d", replicas, got, want)
		}
	}
}
