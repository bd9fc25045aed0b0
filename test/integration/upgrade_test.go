package integration

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/yaml"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
	"github.com/drover-sh/drover/internal/harness/pages"
)

// TestRelease installs the chart and the images of the commit in hack/released on a kind cluster, upgrades them to today's, and
// tests what needs real kubelets. `make test-kind` runs it.
func TestRelease(t *testing.T) {
	if !env.given {
		t.Skip("needs a cluster with kubelets: make test-kind")
	}
	// It uninstalls Drover and deletes the workers, so it has to be the last test. A parallel test waits for all sequential ones.
	t.Parallel()
	r := &release{chart: filepath.Join(kindScript(t, "images.sh", "released"), "chart")}
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"new installation with the defaults", newInstallation},
		{"install the released commit", r.install},
		{"upgrade", r.upgrade},
		{"rollback", r.rollBack},
		{"upgrade after the rollback", r.upgradeAgain},
		{"leader change", leaderChange},
		{"renewed certificates", renewedCertificates},
		{"webhook through its Service", webhookThroughService},
		{"webhook for bindings", bindingWebhookThroughService},
		{"node shutdown", nodeShutdown},
		{"old manager and new autoscaler", r.oldManager},
		{"new manager and old autoscaler", r.oldAutoscaler},
		{"machines with kubelets", machinesWithKubelets},
		{"refused uninstall", refusedUninstall},
		{"uninstall", uninstall},
	} {
		if !t.Run(step.name, step.run) {
			logs, _ := kubectl(t.Context(), "logs", "-n", system, "-l", "app.kubernetes.io/part-of=drover", "--prefix", "--tail=100")
			t.Log(logs)
			return // the next steps depend on this one
		}
	}
}

// release has the steps that use the released commit.
type release struct {
	// chart is the directory of the released chart.
	chart string
	// released and current are the ids of the images, by program.
	released, current map[string]string
}

// install installs Kueue's own chart and the released chart, whose autoscaler has its state in a volume claim.
func (r *release) install(t *testing.T) {
	kueueChart, err := moduleFile(t.Context(), "sigs.k8s.io/kueue", "charts/kueue")
	if err != nil {
		t.Fatal(err)
	}
	// Kueue starts at the same time as Drover. With only Jobs enabled, its webhooks do not block the creation of Drover's pods.
	helm(t, "install", "kueue", kueueChart, "-n", "kueue-system", "--create-namespace",
		"--take-ownership", "--force-conflicts", // for objects of other tests
		"-f", "test/integration/testdata/kueue-values.yaml")
	helm(t, "install", "drover", r.chart, "--wait", "--timeout=3m", "-f", releaseValues, "--set", "image.tag="+releasedTag)
	must(t, "rollout", "status", "-n", "kueue-system", "deployment/kueue-controller-manager", "--timeout=3m")
	r.released = waitImages(t, func(string) string { return releasedTag })
	must(t, "wait", "-n", system, "--for=jsonpath={.status.phase}=Bound", stateClaim)
}

// An upgrade replaces all of Drover's programs, and nothing else. Pods keep running on their nodes, a launch in flight completes,
// and a workload of Kueue waits until there is capacity for it.
func (r *release) upgrade(t *testing.T) {
	ns := namespace(t, "release-upgrade")
	seen := watchFleet(t, ns)

	// Of the stock of six nodes, three have pods, and one is being launched. The workload needs four. Two are missing, because the
	// check also counts a Ready node whose pod is not bound yet.
	replicas(t, ns, "running", 2, wholeNode)
	pod(t, ns, "ends", wholeNode)
	staying := waitRunning(t, ns, "running", 2)
	ending := waitRunning(t, ns, "ends", 1)
	allowNodes := refuseNodes(t)
	pod(t, ns, "in-flight", wholeNode)
	launch := waitLaunchInFlight(t)
	k := submitExampleJob(t)
	workload := waitForCapacity(t, k, 2)

	upgradeAsDocumented(t)
	r.current = waitImages(t, func(string) string { return currentTag })
	for program, id := range r.current {
		if id == r.released[program] {
			t.Errorf("%s still runs the released image %s", program, id)
		}
	}

	must(t, "wait", "-n", system, `--for=jsonpath={.metadata.annotations.drover\.sh/state-moved-to}=kubernetes://`+system+"/autoscaler", stateClaim)
	must(t, "wait", "-n", system, "--for=jsonpath={.status.readyReplicas}=2", "deployment/drover-autoscaler")

	// Only the state that was moved has this machine.
	if now := waitLaunchInFlight(t); now.UID != launch.UID {
		t.Errorf("UpcomingNode %s is replaced by %s", launch.Name, now.Name)
	}
	allowNodes()
	arrived := waitRunning(t, ns, "in-flight", 1)
	if node := arrived[0].Spec.NodeName; node != launch.Name {
		t.Errorf("the pending pod runs on %s, want %s, which the released autoscaler has launched for it", node, launch.Name)
	}
	staying = append(staying, arrived...)

	// The new programs launch a node. The new number in the message shows that the new manager has checked the workload.
	pod(t, ns, "after", wholeNode)
	ending = append(ending, waitRunning(t, ns, "after", 1)...)
	waitForCapacity(t, k, 1)
	seen.expect(t, slices.Concat(staying, ending), nil)

	// They reclaim a node of the released autoscaler and one of their own.
	for _, p := range ending {
		remove(t, &p)
	}
	seen.expect(t, staying, ending)
	if now := waitForCapacity(t, k, 3); now.UID != workload.UID || !quotaTime(now).Equal(quotaTime(workload)) {
		t.Errorf("the workload has lost its quota: conditions %v, were %v", now.Status.Conditions, workload.Status.Conditions)
	}

	helm(t, "upgrade", "drover", chart.Dir, "-f", releaseValues, withKWOK, "--set", "image.tag="+currentTag+",autoscaler.offerings[0].domains[0].stock=10")
	k.admitted(1, 1)
	var trainers corev1.PodList
	eventually(t, "the four pods of the workload run", func(ctx context.Context) (bool, string) {
		failure := list(ctx, &trainers, client.InNamespace(k.ns), client.MatchingFields{"status.phase": "Running"})
		return len(trainers.Items) == 4, fmt.Sprintf("%d run %s", len(trainers.Items), failure)
	})
	seen.expect(t, slices.Concat(staying, trainers.Items), ending)
}

// The released programs continue with the state that today's have stored.
func (r *release) rollBack(t *testing.T) {
	rollBack := func() {
		helm(t, append(documentedHelm(t, "docs/operations.md", "Stop removing nodes"), "--wait", "--timeout=3m")...)
		args := documentedHelm(t, "docs/upgrade.md", "Rollback")
		args[slices.Index(args, "REVISION")] = "1"
		helm(t, args...) // the autoscaler is not Ready until its state is moved back
		for _, command := range commandsOf(t, "docs/upgrade.md", "Roll back to a volume claim") {
			command.Args[slices.Index(command.Args, "OLD_CHART")] = r.chart
			helm(t, command.Args[1:]...)
		}
	}
	r.across(t, "release-rollback", rollBack, slices.Collect(maps.Keys(r.released))...)
}

func (r *release) upgradeAgain(t *testing.T) {
	r.across(t, "release-again", func() { upgradeAsDocumented(t) })
}

func upgradeAsDocumented(t *testing.T) {
	t.Helper()
	helm(t, append(documentedHelm(t, "docs/upgrade.md", "Upgrade"), withKWOK, "--set", "image.tag="+currentTag, "--wait", "--timeout=3m")...)
}

// documentedHelm returns the arguments of the first `helm upgrade` or `helm rollback` in a section of the docs.
func documentedHelm(t *testing.T, page, title string) []string {
	t.Helper()
	commands := commandsOf(t, page, title)
	changesRelease := regexp.MustCompile(`^helm (upgrade|rollback) `)
	i := slices.IndexFunc(commands, func(c pages.Command) bool { return changesRelease.MatchString(strings.Join(c.Args, " ")) })
	if i < 0 {
		t.Fatalf("no helm upgrade or rollback among %v", commands)
	}
	return commands[i].Args[1:]
}

// A cluster that is not upgraded yet works with the fleet's upgraded autoscaler.
func (r *release) oldManager(t *testing.T) {
	replace := func() { replaceProgram(t, "drover-manager", r.chart, "image.tag="+releasedTag) }
	r.across(t, "release-old-manager", replace, "drover-manager")
}

// An upgraded cluster works with the fleet's autoscaler that is not upgraded yet.
func (r *release) oldAutoscaler(t *testing.T) {
	// It starts with an empty state: a release does not have to read what a later one has stored.
	must(t, "delete", "-n", system, "deployment/drover-autoscaler", "--cascade=foreground")
	replaceProgram(t, "drover-autoscaler", r.chart, "image.tag="+releasedTag+",autoscaler.storage=EmptyDir")
	r.waitOld(t, "drover-autoscaler", "drover-manager")
	replace := func() { replaceProgram(t, "drover-manager", chart.Dir, "kwok.enabled=true,image.tag="+currentTag) }
	r.across(t, "release-old-autoscaler", replace, "drover-autoscaler")
	must(t, "delete", "-n", system, "statefulset/drover-autoscaler", "--cascade=foreground") // Helm does not know it
}

// across calls replace while a pod runs in a new namespace. After it, only the programs old run their released images. The pod keeps
// its node, another pod gets one node, and both nodes are reclaimed when their pods end.
func (r *release) across(t *testing.T, ns string, replace func(), old ...string) {
	t.Helper()
	waitQuiet(t)
	namespace(t, ns)
	seen := watchFleet(t, ns)
	pod(t, ns, "before", wholeNode)
	pods := waitRunning(t, ns, "before", 1)
	replace()
	r.waitOld(t, old...)
	pod(t, ns, "after", wholeNode)
	pods = append(pods, waitRunning(t, ns, "after", 1)...)
	seen.expect(t, pods, nil)
	for _, p := range pods {
		remove(t, &p)
	}
	waitQuiet(t)
	seen.expect(t, nil, pods)
}

// waitOld waits until these programs run their released images, and the others today's.
func (r *release) waitOld(t *testing.T, old ...string) {
	t.Helper()
	want := maps.Clone(r.current)
	for _, program := range old {
		want[program] = r.released[program]
	}
	if got := waitImages(t, func(program string) string {
		if slices.Contains(old, program) {
			return releasedTag
		}
		return currentTag
	}); !maps.Equal(got, want) {
		t.Fatalf("images %v, want %v", got, want)
	}
}

// replaceProgram applies a program's objects of a chart: its workload, configuration, roles and policies. Helm stays the manager
// of their fields, so that it can upgrade them later.
func replaceProgram(t *testing.T, program, dir, values string) {
	t.Helper()
	var own []string
	for text := range strings.SplitSeq(helm(t, "template", "drover", dir, "-f", releaseValues, "--set", values), "\n---\n") {
		var object metav1.PartialObjectMetadata
		if err := yaml.Unmarshal([]byte(text), &object); err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		if strings.HasPrefix(object.Name, program) {
			own = append(own, text)
		}
	}
	mustApply(t, strings.Join(own, "\n---\n"), "--server-side", "--field-manager=helm")
}

// waitImages waits until all of Drover's pods are ready, and have the tag for their program. Then no pod with another tag is left,
// not even a terminating one. It returns the ids of the images that the kubelets run, by program.
func waitImages(t *testing.T, tag func(program string) string) map[string]string {
	t.Helper()
	var ids map[string]string
	eventually(t, "all programs run the expected images", func(context.Context) (bool, string) {
		ids = map[string]string{}
		for name, p := range droverPods(t) {
			program := p.Labels["app.kubernetes.io/name"]
			image := p.Spec.Containers[0].Image
			status := p.Status.ContainerStatuses
			if image != program+":"+tag(program) || len(status) == 0 || !status[0].Ready {
				return false, fmt.Sprintf("%s has image %s and status %v", name, image, status)
			}
			ids[program] = status[0].ImageID
		}
		return len(ids) >= 5, fmt.Sprint(ids) // scheduler, manager, autoscaler, coordinator and certificates
	})
	return ids
}

// refuseNodes makes the API server refuse new nodes until allow is called. So a launch stays in flight. The simulated provider
// stores nothing, and then only the autoscaler's state has the machine.
func refuseNodes(t *testing.T) (allow func()) {
	t.Helper()
	const refusal = "the test holds this launch"
	mustApply(t, `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: refuse-nodes}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [nodes], operations: [CREATE]}]
  validations: [{expression: "false", message: `+refusal+`}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: refuse-nodes}
spec: {policyName: refuse-nodes, validationActions: [Deny]}
`)
	eventually(t, "the API server refuses nodes", func(ctx context.Context) (bool, string) {
		err := env.client.Create(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "refused"}}, client.DryRunAll)
		return strings.Contains(fmt.Sprint(err), refusal), fmt.Sprint(err)
	})
	return func() {
		must(t, "delete", "validatingadmissionpolicybinding,validatingadmissionpolicy", "refuse-nodes")
	}
}

// waitLaunchInFlight waits until there is one UpcomingNode, whose machine is launched and has no Node.
func waitLaunchInFlight(t *testing.T) fleetv1alpha1.UpcomingNode {
	t.Helper()
	var upcoming fleetv1alpha1.UpcomingNodeList
	eventually(t, "one launch is in flight", func(ctx context.Context) (bool, string) {
		upcoming = fleetv1alpha1.UpcomingNodeList{}
		failure := list(ctx, &upcoming)
		return len(upcoming.Items) == 1 && upcoming.Items[0].Status.Phase == fleetv1alpha1.UpcomingNodeLaunched,
			fmt.Sprintf("%d upcoming nodes %s", len(upcoming.Items), failure)
	})
	return upcoming.Items[0]
}

// submitExampleJob creates the queue and the Job of the examples for Kueue, and deletes them after the test.
func submitExampleJob(t *testing.T) *kueueCluster {
	t.Helper()
	c, err := client.New(env.cp.Config(), client.Options{Scheme: kueuemanager.Scheme()})
	if err != nil {
		t.Fatal(err)
	}
	queue := filepath.Join(env.root, "manifests/kueue/examples/capacity-check.yaml")
	must(t, "apply", "-f", queue)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		for _, what := range [][]string{{"jobs", "-n", "default", "--all"}, {"-f", queue}} {
			if out, err := kubectl(ctx, append([]string{"delete"}, what...)...); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		}
	})
	must(t, "wait", "--for=condition=Active", "--timeout=2m", "admissioncheck/fleet-capacity")
	must(t, "create", "-f", filepath.Join(env.root, "manifests/kueue/examples/job.yaml"))
	return &kueueCluster{t: t, client: c, ns: "default"}
}

// waitForCapacity waits until the only workload has quota, is not admitted, and its check reports so many available nodes.
func waitForCapacity(t *testing.T, k *kueueCluster, available int) *kueue.Workload {
	t.Helper()
	var found *kueue.Workload
	shortage := fmt.Sprintf("for only %d pod", available)
	eventually(t, fmt.Sprintf("the workload waits, and %d nodes are available", available), func(ctx context.Context) (bool, string) {
		workloads, err := k.workloads(ctx)
		if err != nil || len(workloads) != 1 {
			return false, fmt.Sprint(err, summary(workloads))
		}
		found = slices.Collect(maps.Values(workloads))[0]
		if is(found, kueue.WorkloadAdmitted) {
			t.Fatalf("the workload is admitted without capacity: %s", summary(workloads))
		}
		checks := found.Status.AdmissionChecks
		return is(found, kueue.WorkloadQuotaReserved) && len(checks) == 1 && checks[0].State == kueue.CheckStatePending &&
			strings.Contains(checks[0].Message, shortage), summary(workloads)
	})
	return found
}

// quotaTime returns when a workload that has quota got it.
func quotaTime(w *kueue.Workload) *metav1.Time {
	return &apimeta.FindStatusCondition(w.Status.Conditions, kueue.WorkloadQuotaReserved).LastTransitionTime
}
