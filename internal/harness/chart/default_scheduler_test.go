package chart

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	forLabelled = "scheduler.defaultFor=LabelledNamespaces,"
	forAll      = "scheduler.defaultFor=AllNamespaces,"

	droverScheduler = "drover-scheduler"
	kubeScheduler   = corev1.DefaultSchedulerName

	defaultSchedulerPolicy = "drover-default-scheduler"
	fencePolicy            = "drover-karpenter-fence"
)

func TestNoPodsAreSentToASchedulerThatDoesNotRun(t *testing.T) {
	for _, c := range []struct{ values, flags, want string }{
		{forAll + "scheduler.enabled=false", "", "scheduler.defaultFor: AllNamespaces: must be None where scheduler.enabled is false"},
		{forLabelled + "scheduler.replicas=0", "", "scheduler.defaultFor: LabelledNamespaces: must be None where scheduler.replicas is 0"},
		{forAll, oldest, "must be None before Kubernetes 1.36"},
		{forAll + "scheduler.allowVersionSkew=true", "--kube-version=1.35.8", "must be None before Kubernetes 1.36"},
		{forAll + "scheduler.config.profiles[0].schedulerName=own", "", "has no profile drover-scheduler"},
		{"scheduler.defaultFor=true", "", "at '/scheduler/defaultFor'"},
	} {
		if _, err := Render(t.Context(), c.values, strings.Fields(c.flags)...); !strings.Contains(message(err), c.want) {
			t.Errorf("%s %s: got error %v, want one with %q", c.values, c.flags, err, c.want)
		}
	}
}

func TestNewPodsGetTheSchedulerOfTheirNamespace(t *testing.T) {
	c := startCluster(t)
	c.helm("install", "drover", Dir, "--set", forLabelled)
	c.addNamespaces(map[string]string{"in": "true", "out": "false", "capital": "False", "misspelt": "yes"})
	for _, ns := range []string{"kube-system", system} {
		c.check(c.kubectl("label", "namespace", ns, "drover.sh/scheduler=true"))
	}
	c.check(c.client.Create(t.Context(), &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "high"}, Value: 1000}))

	cases := []struct {
		name          string
		pod           *corev1.Pod
		labelled, all string
	}{
		{"a namespace that opts in", podIn("in"), droverScheduler, droverScheduler},
		{"a namespace without the label", podIn("default"), kubeScheduler, droverScheduler},
		{"another value of the label", podIn("misspelt"), kubeScheduler, droverScheduler},
		{"a namespace that opts out", podIn("out"), kubeScheduler, kubeScheduler},
		{"False for false", podIn("capital"), kubeScheduler, kubeScheduler},
		{"a pod that opts out", podIn("in", withSchedulerLabel("false")), kubeScheduler, kubeScheduler},
		{"a pod with False for false", podIn("in", withSchedulerLabel("False")), kubeScheduler, kubeScheduler},
		{"a pod cannot opt in", podIn("out", withSchedulerLabel("true")), kubeScheduler, kubeScheduler},
		{"kube-system", podIn("kube-system"), kubeScheduler, kubeScheduler},
		{"Drover's namespace", podIn(system), kubeScheduler, kubeScheduler},
		{"a DaemonSet", podIn("in", ofDaemonSet), droverScheduler, droverScheduler},
		{"a user's priority", podIn("in", withPriority("high")), droverScheduler, droverScheduler},
		{"critical for the node", podIn("in", ofDaemonSet, withPriority("system-node-critical")), kubeScheduler, kubeScheduler},
		{"critical for the cluster", podIn("in", withPriority("system-cluster-critical")), kubeScheduler, kubeScheduler},
		{"another scheduler", podIn("in", withScheduler("volcano")), "volcano", "volcano"},
		{"drover-scheduler by name", podIn("out", withScheduler(droverScheduler)), droverScheduler, droverScheduler},
		{"a node's name", podIn("in", func(p *corev1.Pod) { p.Spec.NodeName = "a" }), kubeScheduler, kubeScheduler},
	}
	c.awaitScheduler(podIn("in"), droverScheduler)
	for _, test := range cases {
		if got := c.admit(test.pod).Spec.SchedulerName; got != test.labelled {
			t.Errorf("LabelledNamespaces, %s: got %s, want %s", test.name, got, test.labelled)
		}
	}

	c.helm("upgrade", "drover", Dir, "--set", forAll)
	c.awaitScheduler(podIn("default"), droverScheduler)
	for _, test := range cases {
		if got := c.admit(test.pod).Spec.SchedulerName; got != test.all {
			t.Errorf("AllNamespaces, %s: got %s, want %s", test.name, got, test.all)
		}
	}

	c.helm("upgrade", "drover", Dir, "--reset-values")
	c.awaitScheduler(podIn("in"), kubeScheduler)
	c.helm("upgrade", "drover", Dir, "--set", forAll)
	c.awaitScheduler(podIn("in"), droverScheduler)
	c.helm("uninstall", "drover", "--no-hooks")
	c.awaitScheduler(podIn("in"), kubeScheduler)
}

// The API server has no fixed order for policies. So the test binds one at a time, and passes the result of each to the other.
func TestTheFenceFollowsTheNewSchedulerInEitherOrder(t *testing.T) {
	c := startCluster(t)
	c.installKarpenter()
	c.helm("install", "drover", Dir, "--set", forLabelled+fileMode)
	c.addNamespaces(map[string]string{"in": "true"})
	const (
		onDroversNodes    = droverScheduler + ": karpenter.sh/nodepool DoesNotExist, karpenter.sh/nodepool In"
		onKarpentersNodes = kubeScheduler + ": fleet.lucy.sh/provisioned DoesNotExist"
	)
	pods := []*corev1.Pod{podIn("in"), podIn("default"), podIn("in", withPriority("system-cluster-critical")), podIn("in", ofDaemonSet),
		podIn("in", withSchedulerLabel("false"))}
	want := []string{onDroversNodes, onKarpentersNodes, onKarpentersNodes, droverScheduler + ": ", onKarpentersNodes}

	for _, order := range [][][]string{
		{{defaultSchedulerPolicy}, {fencePolicy}},
		{{fencePolicy}, {defaultSchedulerPolicy}},
		{{defaultSchedulerPolicy, fencePolicy}},
	} {
		admitted := append([]*corev1.Pod{}, pods...)
		for _, policies := range order {
			c.bindOnly(policies...)
			for i, pod := range admitted {
				admitted[i] = c.admit(pod)
			}
		}
		var got []string
		for _, pod := range admitted {
			got = append(got, placementOf(pod))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("order %v (-want +got):\n%s", order, diff)
		}
	}
}

func withSchedulerLabel(value string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { metav1.SetMetaDataLabel(&p.ObjectMeta, "drover.sh/scheduler", value) }
}

// bindOnly binds these of the two policies, and waits until the API server applies no other.
func (c *cluster) bindOnly(policies ...string) {
	c.t.Helper()
	want := map[string]bool{defaultSchedulerPolicy: false, fencePolicy: false}
	for _, name := range policies {
		want[name] = true
	}
	for name, bound := range want {
		binding := &admissionv1.MutatingAdmissionPolicyBinding{ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec: admissionv1.MutatingAdmissionPolicyBindingSpec{PolicyName: name}}
		if bound {
			c.check(client.IgnoreAlreadyExists(c.client.Create(c.t.Context(), binding)))
		} else {
			c.check(client.IgnoreNotFound(c.client.Delete(c.t.Context(), binding)))
		}
	}
	c.until(fmt.Sprint("only these policies apply: ", policies), func(context.Context) string {
		return cmp.Diff(want, map[string]bool{
			defaultSchedulerPolicy: c.admit(podIn("in", ofDaemonSet)).Spec.SchedulerName == droverScheduler, // the fence skips this pod
			fencePolicy:            c.admit(podIn("default")).Spec.Affinity != nil,
		})
	})
}

// placementOf returns a pod's scheduler and its required node affinity.
func placementOf(pod *corev1.Pod) string {
	var requirements []string
	if pod.Spec.Affinity != nil {
		for _, term := range pod.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
			for _, e := range term.MatchExpressions {
				requirements = append(requirements, fmt.Sprint(e.Key, " ", e.Operator))
			}
		}
	}
	return pod.Spec.SchedulerName + ": " + strings.Join(requirements, ", ")
}

// addNamespaces creates namespaces with these values of the label drover.sh/scheduler. Each has a quota for the system's priorities.
func (c *cluster) addNamespaces(labels map[string]string) {
	c.t.Helper()
	for name, value := range labels {
		c.check(c.client.Create(c.t.Context(), &corev1.Namespace{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"drover.sh/scheduler": value}}}))
		c.check(c.client.Create(c.t.Context(), &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: name, Name: "critical"},
			Spec: corev1.ResourceQuotaSpec{
				Hard: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("10")},
				ScopeSelector: &corev1.ScopeSelector{MatchExpressions: []corev1.ScopedResourceSelectorRequirement{{
					ScopeName: corev1.ResourceQuotaScopePriorityClass, Operator: corev1.ScopeSelectorOpIn,
					Values: []string{"system-node-critical", "system-cluster-critical"}}}}}}))
	}
}

// admit returns the pod that the API server would store. It retries, because a new namespace has no ServiceAccount yet.
func (c *cluster) admit(pod *corev1.Pod) *corev1.Pod {
	c.t.Helper()
	var admitted *corev1.Pod
	c.until("the API server accepts a pod in "+pod.Namespace, func(ctx context.Context) string {
		admitted = &corev1.Pod{Spec: *pod.Spec.DeepCopy(),
			ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name, Labels: pod.Labels, OwnerReferences: pod.OwnerReferences}}
		return message(c.client.Create(ctx, admitted, client.DryRunAll))
	})
	return admitted
}

// awaitScheduler waits until the API server has loaded a change of the policy.
func (c *cluster) awaitScheduler(pod *corev1.Pod, want string) {
	c.t.Helper()
	c.until("a new pod in "+pod.Namespace+" gets "+want, func(context.Context) string { return cmp.Diff(want, c.admit(pod).Spec.SchedulerName) })
}

// podIn returns a pod that meets the restricted Pod Security Standard.
func podIn(namespace string, changes ...func(*corev1.Pod)) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "new"},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "none", SecurityContext: &corev1.SecurityContext{
			RunAsNonRoot: new(true), AllowPrivilegeEscalation: new(false),
			Capabilities:   &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		}}}}}
	for _, change := range changes {
		change(pod)
	}
	return pod
}

func ofDaemonSet(p *corev1.Pod) {
	p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "DaemonSet", Name: "agent", UID: "1", Controller: new(true)}}
}

func withPriority(class string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Spec.PriorityClassName = class }
}

func withScheduler(name string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Spec.SchedulerName = name }
}
