package nodes

import (
	"slices"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/harness/pages"
)

// TestKubeletsWithTheDefaultScheduler follows "Send pods to drover-scheduler" in docs/scheduling.md. It installs and uninstalls its own
// release, so it has to run before the tests that share one.
func TestKubeletsWithTheDefaultScheduler(t *testing.T) {
	useCluster(t)
	goBack, err := pages.Commands("docs/scheduling.md", "Go back to kube-scheduler", "kubectl")
	if err != nil || len(goBack) != 3 {
		t.Fatalf("the guide has %d commands, want one that labels a namespace, one that lists pods and one that deletes them (%v)", len(goBack), err)
	}

	say("Install Drover as the scheduler of all namespaces. Workloads that name no scheduler get drover-scheduler.")
	do(t, "kubectl create namespace shop")
	t.Cleanup(func() { read(t, "kubectl delete namespace shop") })
	do(t, "helm install drover manifests/chart --wait -f "+testdata+"values.yaml --set scheduler.defaultFor=AllNamespaces "+
		"--set kueue.enabled=false")
	awaitDefaultScheduler(t, "drover-scheduler")
	do(t, "kubectl apply -n shop -f "+testdata+"unchanged.yaml")
	awaitRunning(t, "web", "drover-scheduler")
	awaitRunning(t, "agent", "drover-scheduler")

	say("The guide's label sends one namespace back to kube-scheduler.")
	do(t, "kubectl", goBack[0].Args[1:]...)
	awaitDefaultScheduler(t, "default-scheduler")
	do(t, "kubectl label namespace shop drover.sh/scheduler-")
	awaitDefaultScheduler(t, "drover-scheduler")

	say("Drover's own pods do not depend on drover-scheduler.")
	do(t, "kubectl delete pods -n fleet-system -l app.kubernetes.io/name=drover-scheduler")
	await(t, "condition=Available", "-n fleet-system deployment/drover-scheduler")

	say("A pending pod names drover-scheduler, so the uninstall is refused. The commands of the guide replace it.")
	if _, err := try("helm uninstall drover --wait"); err == nil {
		t.Fatal("the uninstall was not refused")
	}
	if out := do(t, "kubectl get events -n fleet-system --field-selector reason=UninstallRefused"); !strings.Contains(out, "shop/waits-") {
		t.Errorf("the refusal does not name the pod of waits: %s", out)
	}
	do(t, "kubectl", goBack[0].Args[1:]...)
	awaitDefaultScheduler(t, "default-scheduler")
	for _, command := range goBack[1:] {
		if out := do(t, "kubectl", command.Args[1:]...); !strings.Contains(out, "waits-") || strings.Contains(out, "web-") {
			t.Errorf("got %q, want only the pod of waits", out)
		}
	}

	say("After the uninstall, new pods get kube-scheduler, also without the label.")
	do(t, "helm uninstall drover --wait")
	do(t, "kubectl label namespace shop drover.sh/scheduler-")
	awaitDefaultScheduler(t, "default-scheduler")
	do(t, "kubectl delete pods -n shop -l app!=waits")
	awaitRunning(t, "web", "default-scheduler")
	awaitRunning(t, "agent", "default-scheduler")
	do(t, "kubectl label node drover-control-plane ready=true")
	t.Cleanup(func() { read(t, "kubectl label node drover-control-plane ready-") })
	awaitRunning(t, "waits", "default-scheduler")
}

// awaitDefaultScheduler waits until the API server has loaded a change of the policy.
func awaitDefaultScheduler(t *testing.T, scheduler string) {
	t.Helper()
	eventually(t, "new pods get "+scheduler, func() bool {
		got, err := try("kubectl run probe -n shop --image=none --dry-run=server -o jsonpath={.spec.schedulerName}")
		return err == nil && got == scheduler
	})
}

// awaitRunning waits until the only pod of an app runs, and has this scheduler.
func awaitRunning(t *testing.T, app, scheduler string) {
	t.Helper()
	eventually(t, app+" runs with "+scheduler, func() bool {
		got, err := try("kubectl get pods -n shop --no-headers -o custom-columns=:status.phase,:spec.schedulerName -l app=" + app)
		return err == nil && slices.Equal(strings.Fields(got), []string{"Running", scheduler})
	})
}
