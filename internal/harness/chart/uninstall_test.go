package chart

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	testingclock "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/kueue/waiting"
	"github.com/drover-sh/drover/internal/manager/uninstall"
)

const (
	uninstallJob = "drover-uninstall"
	inUseValues  = "coordinator.enabled=true,kueue.enabled=true,grpc.address=provider.example.com:9444"
)

// runHook stands in for the kubelet of the next pod of the uninstall's Job. It runs the hook with the pod's arguments and rights.
func (c *cluster) runHook(ctx context.Context) error {
	var pod corev1.Pod
	if err := wait.PollUntilContextCancel(ctx, 100*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		var pods corev1.PodList
		err := c.client.List(ctx, &pods, client.InNamespace(system), client.MatchingLabels{"app.kubernetes.io/name": uninstallJob},
			client.MatchingFields{"status.phase": string(corev1.PodPending)})
		if len(pods.Items) > 0 {
			pod = pods.Items[0]
		}
		return len(pods.Items) > 0, err
	}); err != nil {
		return fmt.Errorf("waiting for the pod: %w", err)
	}
	hook := uninstall.Hook{Job: metav1.GetControllerOf(&pod).Name}
	hook.Namespace = system
	hook.Clock = testingclock.NewFakeClock(time.Now())
	args := pod.Spec.Containers[0].Args
	hook.GiveBack = slices.Contains(args, "--give-back")
	hook.DefaultScheduler = slices.Contains(args, "--default-scheduler")
	hook.KueueOnly = slices.Contains(args, "--kueue-only")
	if !slices.Equal(args[:2], []string{"uninstall", "--namespace=" + system}) || !slices.Contains(args, "--job="+hook.Job) {
		return fmt.Errorf("the pod runs %v", args)
	}
	var err error
	if hook.Kubeconfig, err = c.plane.KubeconfigForServiceAccount(ctx, system, pod.Spec.ServiceAccountName); err != nil {
		return err
	}
	if hook.Client, err = c.as(ctx, pod.Spec.ServiceAccountName); err != nil {
		return err
	}
	err = hook.Run(ctx)
	pod.Status.Phase = corev1.PodSucceeded
	if err != nil { // any error ends the Job, as a refusal does
		pod.Status.Phase = corev1.PodFailed
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: pod.Spec.Containers[0].Name,
			State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 3}}}}
	}
	return errors.Join(err, c.client.Status().Update(ctx, &pod))
}

// uninstall runs Helm and its hook, and returns the errors of both.
func (c *cluster) uninstall(args ...string) error {
	ctx, cancel := context.WithCancel(c.t.Context())
	hook := make(chan error)
	go func() { hook <- c.runHook(ctx) }()
	_, err := Helm(ctx, append(args, "--kubeconfig", c.plane.Kubeconfig())...)
	cancel()
	return errors.Join(<-hook, err)
}

func (c *cluster) forceUninstall() {
	c.check(c.kubectl("annotate", "serviceaccount", "-n", system, uninstallJob, "drover.sh/force-uninstall=true"))
}

// read reads an object again.
func read[T client.Object](c *cluster, o T) T {
	c.t.Helper()
	c.check(c.client.Get(c.t.Context(), client.ObjectKeyFromObject(o), o))
	return o
}

func (c *cluster) wantRunning(when string) {
	c.t.Helper()
	for _, name := range []string{"drover-manager", "drover-coordinator"} {
		if *read(c, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: system, Name: name}}).Spec.Replicas == 0 {
			c.t.Errorf("%s: %s is stopped", when, name)
		}
	}
}

// inUse is a cluster in which something of each kind depends on Drover.
type inUse struct {
	*cluster
	real, simulated *corev1.Node
	secret          *corev1.Secret
	group           *lbv1alpha1.WatchGroup
	admissionCheck  *kueue.AdmissionCheck
	// A release has deactivated waiting for a back-off, and a user has deactivated stopped.
	waiting, stopped, evicted *kueue.Workload
	// Backfill has moved one workload to the front, and set another aside.
	moved, setAside *kueue.Workload
}

func (c *cluster) use() *inUse {
	kueueRoot, err := controlplane.ModuleDir("", "sigs.k8s.io/kueue")
	c.check(err)
	_, err = envtest.InstallCRDs(c.plane.Config(), envtest.CRDInstallOptions{Paths: []string{filepath.Join(kueueRoot, "config/components/crd/bases")}})
	c.check(err)
	inactive := func(name string, annotations map[string]string) *kueue.Workload {
		return &kueue.Workload{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name, Annotations: annotations}, Spec: kueue.WorkloadSpec{
			Active: new(false), PodSets: []kueue.PodSet{{Count: 1, Template: corev1.PodTemplateSpec{Spec: builders.Pod("default", name).Obj().Spec}}}}}
	}
	u := &inUse{
		cluster:   c,
		real:      builders.Node("server-1").Provisioned().Obj(),
		simulated: &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "fake-1", Labels: map[string]string{"fleet.lucy.sh/provisioned": "fake-1"}}},
		secret:    &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: system, Name: "own"}},
		group: &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: system, Name: "shop", Finalizers: []string{lbv1alpha1.Finalizer}},
			Spec: lbv1alpha1.WatchGroupSpec{VirtualNodes: 10}},
		admissionCheck: &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "capacity"},
			Spec: kueue.AdmissionCheckSpec{ControllerName: "fleet.lucy.sh/available-capacity"}},
		waiting: inactive("waiting", map[string]string{"fleet.lucy.sh/queued-again-at": "2100-01-01T00:00:00Z",
			"fleet.lucy.sh/fallback":                           `{"queue":"team","move":{"to":"spot","allowed":"spot"}}`,
			"kueue.x-k8s.io/workload-allowed-resource-flavors": "spot"}),
		stopped: inactive("stopped", map[string]string{"fleet.lucy.sh/retries": "1"}),
		evicted: inactive("evicted", nil),
	}
	u.evicted.Spec.Active = new(true)
	u.simulated.Spec.ProviderID = "kwok://cluster-1/fake-1"
	queue := &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: "team"}, Spec: kueue.ClusterQueueSpec{
		AdmissionChecksStrategy: &kueue.AdmissionChecksStrategy{AdmissionChecks: []kueue.AdmissionCheckStrategyRule{{Name: "capacity"}}}}}
	for _, o := range []client.Object{u.real, u.simulated, u.secret, u.group, u.admissionCheck, u.waiting, u.stopped, u.evicted, queue} {
		c.create(o)
	}
	c.check(c.client.Status().Patch(c.t.Context(), u.evicted, client.RawPatch(types.MergePatchType, []byte(`{"status": {
		"requeueState": {"requeueAt": "2100-01-01T00:00:00Z"}, "conditions": [
		{"type": "Evicted", "status": "True", "reason": "CapacityBackOff", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"},
		{"type": "Requeued", "status": "False", "reason": "CapacityBackOff", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}]}}`))))
	writtenBy := func(name string, change func(*kueue.Workload)) *kueue.Workload {
		wl := inactive(name, nil)
		wl.Spec.Active = new(true)
		c.create(wl)
		change(wl)
		c.check(c.client.Status().Update(c.t.Context(), wl))
		return wl
	}
	u.moved = writtenBy("moved", waiting.Move)
	u.setAside = writtenBy("set-aside", func(wl *kueue.Workload) {
		waiting.SetAside(wl, time.Now().Add(time.Hour), "it is too large", time.Now())
	})
	state, err := store.Open(c.t.Context(), "kubernetes://"+system+"/autoscaler?kubeconfig="+c.plane.Kubeconfig())
	c.check(err)
	defer state.Close()
	c.check(state.SaveRecord(c.t.Context(), &checkpoint.Record{Version: checkpoint.Version, Cluster: "east",
		Shapes:   []checkpoint.Shape{{Offering: "server"}},
		Machines: []checkpoint.Machine{{ID: "server-2", State: machine.Active}, {ID: "server-3", State: machine.Failed}}}))
	return u
}

// The steps share a control plane, and each begins where the one before has ended.
func TestAnUninstallDeletesAndStrandsNothing(t *testing.T) {
	c := startCluster(t)
	c.helm("install", "drover", Dir, "--set", inUseValues)
	u := c.use()
	u.applyTheTemplate()
	u.refuse()
	u.checkLimits()
	u.override()

	c.helm("install", "drover", Dir, "--set", inUseValues+",manager.sharded=true")
	if err := c.uninstall("uninstall", "drover"); !errors.Is(err, uninstall.ErrRefused) {
		t.Errorf("the override holds for the next installation, too: %v", err)
	}
	for _, o := range []client.Object{u.real, u.group, u.admissionCheck} {
		c.check(c.client.Delete(t.Context(), o))
	}
	c.check(c.kubectl("delete", "stateobjects", "--all", "-n", system))
	c.check(c.kubectl("patch", "watchgroup", "-n", system, "drover-manager", "--type=merge", "-p", `{"metadata":{"finalizers":["`+lbv1alpha1.Finalizer+`"]}}`))
	c.check(c.uninstall("uninstall", "drover", "--wait"))
}

// applyTheTemplate applies the output of helm template in several ways, and with several images.
func (u *inUse) applyTheTemplate() {
	for i, command := range [][]string{{"apply"}, {"apply", "--server-side", "--field-manager=helm-pipeline"}, {"create"},
		{"apply", "--field-manager=helm"}, {"apply", "--server-side", "--field-manager=argocd-controller"}} {
		out, err := Helm(u.t.Context(), "template", "drover", Dir, "--set", fmt.Sprintf("%s,image.tag=v%d", inUseValues, i))
		u.check(err)
		documents := strings.Split(out, "\n---\n")
		job := slices.IndexFunc(documents, func(text string) bool { return strings.Contains(text, "helm.sh/hook: pre-delete") })
		file := filepath.Join(u.t.TempDir(), "job.yaml")
		u.check(os.WriteFile(file, []byte(documents[job]), 0o644))
		u.check(u.kubectl(append(command, "-f", file)...))
		if err := u.runHook(u.t.Context()); err != nil {
			u.t.Errorf("the Job of kubectl %v: %v", command, err)
		}
		u.wantRunning(fmt.Sprint("after kubectl ", command))
	}
}

func (u *inUse) refuse() {
	err := u.uninstall("uninstall", "drover")
	var events corev1.EventList
	u.check(u.client.List(u.t.Context(), &events, client.InNamespace(system), client.MatchingFields{"reason": "UninstallRefused"}))
	if !errors.Is(err, uninstall.ErrRefused) || len(events.Items) != 1 {
		u.t.Fatalf("got %d events and the error %v, want one refusal", len(events.Items), err)
	}
	for _, want := range []string{"Nodes: server-1.", ": east/server-2.", ": fleet-system/shop.", ": team (AdmissionCheck capacity).",
		"kubectl annotate serviceaccount -n fleet-system drover-uninstall drover.sh/force-uninstall=true", "helm rollback"} {
		if got := events.Items[0].Message; !strings.Contains(got, want) || !strings.Contains(err.Error(), want) {
			u.t.Errorf("the refusal lacks %q: %s", want, got)
		}
	}
	u.wantRunning("after the refusal")
	read(u.cluster, u.simulated)
	if *read(u.cluster, u.waiting).Spec.Active || len(read(u.cluster, u.group).Finalizers) == 0 {
		u.t.Error("the refused uninstall has changed the workload or the WatchGroup")
	}
	u.helm("rollback", "drover", "1")
	u.helm("upgrade", "drover", Dir, "--reuse-values")
}

// checkLimits also waits until the API server has loaded the policies.
func (u *inUse) checkLimits() {
	own, err := u.as(u.t.Context(), uninstallJob)
	u.check(err)
	own = client.NewDryRunClient(own)
	patch := func(text string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(text)) }
	foreign := &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "foreign"}, Spec: kueue.AdmissionCheckSpec{ControllerName: "example.com/check"}}
	u.create(foreign)
	for reason, write := range map[string]func(context.Context) error{
		"only simulated nodes":  func(ctx context.Context) error { return own.Delete(ctx, u.real) },
		"only end the back-off": func(ctx context.Context) error { return own.Patch(ctx, u.stopped, patch(`{"spec":{"active":true}}`)) },
		"that Drover has written to": func(ctx context.Context) error {
			return own.Status().Patch(ctx, u.stopped, patch(`{"status":{"requeueState":{"count":1}}}`))
		},
		"only change the conditions": func(ctx context.Context) error {
			return own.Status().Patch(ctx, u.evicted, patch(`{"status":{"accumulatedPastExecutionTimeSeconds":1}}`))
		},
		"only remove the finalizer": func(ctx context.Context) error {
			return own.Patch(ctx, u.group, patch(`{"metadata":{"labels":{"a":"b"}}}`))
		},
		"only Drover's": func(ctx context.Context) error {
			return own.Status().Patch(ctx, foreign, patch(`{"status":{"conditions":[]}}`))
		},
	} {
		u.until(reason, func(ctx context.Context) string {
			if err := write(ctx); !strings.Contains(message(err), reason) {
				return fmt.Sprint("got error ", err)
			}
			return ""
		})
	}
}

func (u *inUse) override() {
	webhook := &admissionregistrationv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "drover-watchgroup"},
		Webhooks: []admissionregistrationv1.MutatingWebhook{{Name: "label.loadbalance.k8s.io", AdmissionReviewVersions: []string{"v1"},
			SideEffects: new(admissionregistrationv1.SideEffectClassNone), ClientConfig: admissionregistrationv1.WebhookClientConfig{
				Service: &admissionregistrationv1.ServiceReference{Namespace: system, Name: "drover-coordinator"}}}}}
	u.create(webhook)
	u.forceUninstall()
	u.check(u.uninstall("uninstall", "drover", "--wait"))
	if err := u.client.Get(u.t.Context(), client.ObjectKeyFromObject(webhook), webhook); !apierrors.IsNotFound(err) {
		u.t.Errorf("the webhook's configuration: got error %v, want that it is deleted", err)
	}
	for _, o := range []client.Object{u.real, u.secret, u.group, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: system}}} {
		if read(u.cluster, o).GetDeletionTimestamp() != nil {
			u.t.Errorf("%T %s is being deleted", o, o.GetName())
		}
	}
	if len(u.group.Finalizers) > 0 {
		u.t.Errorf("the WatchGroup cannot be deleted: it has the finalizers %v", u.group.Finalizers)
	}
	if err := u.client.Get(u.t.Context(), client.ObjectKeyFromObject(u.simulated), u.simulated); !apierrors.IsNotFound(err) {
		u.t.Errorf("the simulated node: got error %v, want that it is deleted", err)
	}
	if conditions := read(u.cluster, u.admissionCheck).Status.Conditions; !meta.IsStatusConditionFalse(conditions, kueue.AdmissionCheckActive) {
		u.t.Errorf("the AdmissionCheck has the conditions %v, want Active=False", conditions)
	}
	if waiting := read(u.cluster, u.waiting); !*waiting.Spec.Active || len(waiting.Annotations) > 0 {
		u.t.Errorf("the workload in a back-off has active=%t and the annotations %v", *waiting.Spec.Active, waiting.Annotations)
	}
	status := read(u.cluster, u.evicted).Status
	if status.RequeueState != nil || meta.FindStatusCondition(status.Conditions, kueue.WorkloadRequeued).Reason != kueue.WorkloadEvictedByAdmissionCheck {
		u.t.Errorf("Kueue will not queue the evicted workload again: it has %v and %v", status.RequeueState, status.Conditions)
	}
	for _, wl := range []*kueue.Workload{read(u.cluster, u.moved), read(u.cluster, u.setAside)} {
		if _, shown := waiting.StartOf(wl); shown || waiting.IsMoved(wl) || wl.Status.RequeueState != nil {
			u.t.Errorf("workload %s still has %+v", wl.Name, wl.Status)
		}
	}
	if *read(u.cluster, u.stopped).Spec.Active {
		u.t.Error("the workload that a user has stopped is active")
	}
}

func TestKubectlWithHelmsNameRunsNoUninstall(t *testing.T) {
	c := startCluster(t)
	apply := func(when, tag string) {
		out, err := Helm(t.Context(), "template", "drover", Dir, "--set", inUseValues+",image.tag="+tag)
		c.check(err)
		file := filepath.Join(t.TempDir(), "all.yaml")
		c.check(os.WriteFile(file, []byte(out), 0o644))
		c.check(c.kubectl("apply", "--server-side", "--force-conflicts", "--field-manager=helm", "-f", file))
		c.check(c.runHook(t.Context()))
		c.wantRunning(when)
	}
	apply("without a release", "v1")
	c.helm("install", "drover", Dir, "--take-ownership", "--force-conflicts", "--set", inUseValues+",image.tag=v1")
	apply("over a release", "v2")

	c.helm("upgrade", "drover", Dir, "--take-ownership", "--force-conflicts", "--reuse-values")
	c.create(builders.Node("server-1").Provisioned().Obj())
	if err := c.uninstall("uninstall", "drover"); !errors.Is(err, uninstall.ErrRefused) {
		t.Errorf("after Helm has adopted the objects: got error %v, want a refusal", err)
	}
}

func TestTheNodesOfNodePoolsAreGivenBack(t *testing.T) {
	c := startCluster(t)
	c.installKarpenter()
	c.check(c.kubectl("label", "nodepool", "general", "fleet.lucy.sh/managed=true"))
	c.check(c.kubectl("annotate", "nodeclaim", "general-1", "karpenter.sh/nodepool-hash=1"))
	c.check(c.kubectl("patch", "nodeclaim", "general-1", "--subresource=status", "--type=merge", "-p", `{"status":{"nodeName":"draining"}}`))
	c.helm("install", "drover", Dir, "--set", nodePoolMode+"karpenter.nodePools.namespace=karpenter")
	c.check(c.uninstall("uninstall", "drover"))
	c.check(c.kubectl("wait", "nodepool/general", "--timeout=0", `--for=jsonpath={.metadata.labels.fleet\.lucy\.sh/managed}=false`))
	if node := read(c, builders.Node("draining").Obj()); node.Spec.Unschedulable || metav1.HasLabel(node.ObjectMeta, "fleet.lucy.sh/provisioned") {
		t.Errorf("the Node has unschedulable=%t and the labels %v", node.Spec.Unschedulable, node.Labels)
	}
}

// The released chart's CRDs lack the resource policy.
func TestCRDsStayWhenTheyLeaveTheRelease(t *testing.T) {
	c := startCluster(t)
	c.helm("install", "drover", releasedChart(c), "--set", Combinations["scheduler-only"])
	group := &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "shop"}, Spec: lbv1alpha1.WatchGroupSpec{VirtualNodes: 10}}
	c.create(group)
	for range 2 {
		c.helm("upgrade", "drover", Dir, "--set", Combinations["scheduler-only"]+",crds.install=false")
	}
	manifest, err := Helm(t.Context(), "get", "manifest", "drover", "--kubeconfig", c.plane.Kubeconfig())
	c.check(err)
	if strings.Contains(manifest, "kind: CustomResourceDefinition") {
		t.Error("the release still has CRDs")
	}
	c.helm("uninstall", "drover", "--wait")
	c.helm("install", "other", Dir, "--take-ownership", "--set", Combinations["scheduler-only"])
	if read(c, group).DeletionTimestamp != nil {
		t.Error("the WatchGroup is being deleted")
	}
}
