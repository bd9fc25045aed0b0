package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// mistakeOfferings has a general offering, one with tainted GPU nodes, and one without stock.
const mistakeOfferings = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: general, allocatable: {cpu: "16", memory: 64Gi}, cost: 1, domains: [{name: zone-a, stock: 20}]}
- {name: gpu, allocatable: {cpu: "16", memory: 64Gi, nvidia.com/gpu: "1"}, taints: [{key: dedicated, value: ml, effect: NoSchedule}], cost: 3,
   domains: [{name: zone-a, stock: 20}]}
- {name: sold-out, labels: {pool: scarce}, allocatable: {cpu: "16", memory: 64Gi}, cost: 2, domains: [{name: zone-a, stock: 0}]}
`

// A section is the part of the status that has a workload.
type section string

const (
	inNoSection  section = "no section"
	inShortfalls section = "shortfalls"
	inPending    section = "pending"
)

// mistake is a workload named app whose pods are not created, or get no node.
type mistake struct {
	name string
	// before are objects that the workload needs.
	before string
	// kind is Deployment if it is empty. spec and pod are further fields, and resources are those of the container.
	kind, spec, pod, resources string
	// cause is what why has to say, apart from the message of the scheduler. The status has to say it too, if it has the workload.
	cause   string
	section section
	// remedy is a further text that only why has.
	remedy string
}

// commonMistakes are the causes that Kubernetes' documentation and public questions name most: first those for which no pod is created,
// then those for which a pod gets no node.
func commonMistakes() []mistake {
	quota := func(hard string) string {
		return "{apiVersion: v1, kind: ResourceQuota, metadata: {name: team}, spec: {hard: {" + hard + "}}}"
	}
	const mountsData = "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]"
	return []mistake{
		{name: "quota-used-up", before: quota("requests.cpu: 50m"), resources: "requests: {cpu: 100m}", cause: "exceeded quota: team", section: inNoSection},
		{name: "quota-needs-limits", before: quota("limits.memory: 1Gi"), kind: "Job", cause: "must specify limits.memory", section: inNoSection},
		{name: "limit-range", before: "{apiVersion: v1, kind: LimitRange, metadata: {name: l}, spec: {limits: [{type: Container, max: {cpu: 1}}]}}",
			resources: "limits: {cpu: 2}", cause: "maximum cpu usage per Container is 1", section: inNoSection},
		{name: "pod-security", before: "{apiVersion: v1, kind: Namespace, metadata: {name: pod-security, labels: {pod-security.kubernetes.io/enforce: baseline}}}",
			kind: "DaemonSet", pod: "hostNetwork: true", cause: "violates PodSecurity", section: inNoSection},
		{name: "priority-class", kind: "StatefulSet", pod: "priorityClassName: urgent", cause: "no PriorityClass with name urgent", section: inNoSection},
		{name: "runtime-class", pod: "runtimeClassName: gvisor", cause: `RuntimeClass "gvisor" not found`, section: inNoSection},
		{name: "suspended", kind: "Job", spec: "suspend: true", cause: "spec.suspend is true", section: inNoSection},
		{name: "paused", spec: "paused: true", cause: "spec.paused is true", section: inNoSection},
		{name: "daemon-selector", kind: "DaemonSet", pod: "nodeSelector: {disk: ssd}", cause: "No node matches its node selector", section: inNoSection},
		{name: "too-large", resources: "requests: {cpu: 500}", cause: "16 of cpu where the pod requests 500", section: inShortfalls},
		{name: "toleration", resources: "limits: {nvidia.com/gpu: 1}", cause: "gpu carries dedicated=ml:NoSchedule", section: inShortfalls},
		{name: "node-selector", pod: "nodeSelector: {disk: ssd}", cause: "fails disk In [ssd]", section: inShortfalls},
		{name: "node-taint", pod: "nodeSelector: {pool: tainted}", cause: "fails pool In [tainted]", section: inShortfalls,
			remedy: "has the taint team=a:NoSchedule, which the pod does not tolerate"},
		{name: "cordon", pod: "nodeSelector: {pool: cordoned}", cause: "fails pool In [cordoned]", section: inShortfalls, remedy: "kubectl uncordon cordoned"},
		{name: "host-name", pod: "nodeSelector: {kubernetes.io/hostname: gone}", cause: "kubernetes.io/hostname In [gone]", section: inShortfalls},
		{name: "spread-key", pod: "topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]",
			cause: "over zone", section: inShortfalls},
		{name: "no-stock", pod: "nodeSelector: {pool: scarce}", cause: "no stock left of sold-out", section: inShortfalls},
		{name: "missing-claim", pod: mountsData, cause: `PersistentVolumeClaim "data" does not exist`, section: inPending},
		{name: "unbound-claim", before: "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, " +
			"spec: {storageClassName: '', accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}",
			pod: mountsData, cause: `PersistentVolumeClaim "data" is not bound`, section: inPending},
		{name: "pod-affinity", pod: "affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
			"[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}}", cause: "selects no running pod", section: inPending},
		{name: "gate", pod: "schedulingGates: [{name: example.com/wait}]", cause: "example.com/wait", section: inPending},
		{name: "scheduler-name", pod: "schedulerName: drover", cause: `a scheduler named "drover"`, section: inPending},
	}
}

func (m *mistake) workload() (kind, manifest string) {
	kind = "Deployment"
	if m.kind != "" {
		kind = m.kind
	}
	head := "apiVersion: apps/v1, spec: {selector: {matchLabels: {app: app}}, "
	pod := ""
	if kind == "Job" {
		head = "apiVersion: batch/v1, spec: {"
		pod = "restartPolicy: Never, "
	}
	if !strings.Contains(m.pod, "schedulerName") {
		pod += "schedulerName: drover-scheduler, "
	}
	pod += fmt.Sprintf("containers: [{name: c, image: pause, resources: {%s}}], %s", m.resources, m.pod)
	return kind, fmt.Sprintf("{kind: %s, metadata: {name: app}, %s template: {metadata: {labels: {app: app}}, spec: {%s}}, %s}}", kind, head, pod, m.spec)
}

func TestWhyNamesTheCauseOfCommonMistakesAndStatusAgrees(t *testing.T) {
	startFleet(t, fleetOptions{offerings: mistakeOfferings})
	staticNode(t, "small", "cpu", "1")
	for _, name := range []string{"tainted", "cordoned"} {
		staticNode(t, name, "cpu", "1")
		must(t, "label", "node", name, "pool="+name)
	}
	must(t, "taint", "node", "tainted", "team=a:NoSchedule")
	must(t, "cordon", "cordoned")
	mistakes := commonMistakes()
	for _, m := range mistakes {
		ns := namespace(t, m.name)
		if m.before != "" {
			mustApply(t, "---\n"+m.before, "-n", ns)
		}
		if strings.Contains(m.before, "ResourceQuota") { // admission ignores a quota without a status
			must(t, "wait", "-n", ns, "quota/team", "--for=jsonpath={.status.hard}", "--timeout=2m")
		}
		_, manifest := m.workload()
		mustApply(t, "---\n"+manifest, "-n", ns)
	}
	for _, m := range mistakes {
		t.Run(m.name, func(t *testing.T) {
			kind, _ := m.workload()
			awaitOutput(t, []string{"why", kind + "/app", "-n", m.name}, " "+m.cause, m.isNamedIn)
			eventually(t, fmt.Sprintf("the status has the workload in %s", m.section), func(ctx context.Context) (bool, string) {
				found, reason := findInStatus(ctx, t, m.name+"/app")
				return found == m.section && (found == inNoSection || strings.Contains(reason, m.cause)), fmt.Sprint(found, ": ", reason)
			})
		})
	}
}

// isNamedIn reports whether Drover's own lines have the cause, and promise no node.
func (m *mistake) isNamedIn(why string) (named bool) {
	for line := range strings.Lines(why) {
		named = named || (strings.Contains(line, m.cause) && !strings.Contains(line, "-scheduler says: "))
	}
	return named && strings.Contains(why, m.remedy) && !strings.Contains(why, "A new node would help") && !strings.Contains(why, "on the way")
}

func findInStatus(ctx context.Context, t *testing.T, workload string) (_ section, reason string) {
	t.Helper()
	path, err := controlplane.Program("kubectl-drover")
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(ctx, path, "status", "-o", "json", "--kubeconfig", env.cp.Kubeconfig()).Output()
	if err != nil {
		return "", err.Error()
	}
	var status struct {
		Shortfalls []struct {
			Workloads []string
			Reason    string
		}
		Pending []struct{ Workload, Reason string }
	}
	if err := json.Unmarshal(out, &status); err != nil {
		t.Fatal(err)
	}
	for _, row := range status.Shortfalls {
		if slices.Contains(row.Workloads, workload) {
			return inShortfalls, row.Reason
		}
	}
	for _, row := range status.Pending {
		if row.Workload == workload {
			return inPending, row.Reason
		}
	}
	return inNoSection, ""
}
