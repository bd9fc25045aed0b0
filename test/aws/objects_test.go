package aws

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/harness/builders"
)

const (
	poolLabel         = "karpenter.sh/nodepool"
	capacityTypeLabel = "karpenter.sh/capacity-type"
)

// nodeClass returns an EC2NodeClass in YAML. fields are more of its spec, separated by commas.
func nodeClass(name, fields string) string {
	if !strings.Contains(fields, "amiSelectorTerms") {
		fields = "amiSelectorTerms: [{alias: al2023@latest}], " + fields
	}
	return fmt.Sprintf(`
apiVersion: karpenter.k8s.aws/v1
kind: EC2NodeClass
metadata: {name: %s}
spec: {role: nodes, subnetSelectorTerms: [{tags: {karpenter.sh/discovery: bench}}], securityGroupSelectorTerms: [{tags: {karpenter.sh/discovery: bench}}], %s}`,
		name, fields)
}

// nodePool returns a NodePool in YAML. It consolidates nothing within a test's time.
func nodePool(name, class string, requirements ...string) string {
	return fmt.Sprintf(`
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: %s}
spec:
  disruption: {consolidateAfter: 1h}
  template:
    spec:
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: %s}
      requirements: [%s]`, name, class, strings.Join(requirements, ", "))
}

// in returns a requirement for nodePool.
func in(key string, values ...string) string {
	return fmt.Sprintf("{key: %s, operator: In, values: [%s]}", key, strings.Join(values, ", "))
}

// app returns a pod of kube-scheduler with the label app=name.
func app(name string, requests ...string) *builders.PodBuilder {
	return builders.Pod(metav1.NamespaceDefault, name).UID("").Scheduler(corev1.DefaultSchedulerName).Label("app", name).Requests(requests...)
}

// deploy creates a Deployment with the name of a pod from app.
func (b *bench) deploy(replicas int, template *builders.PodBuilder) {
	b.t.Helper()
	if b.onlyKubeScheduler {
		template = template.Scheduler(corev1.DefaultSchedulerName)
	}
	pod := template.Obj()
	resources := &pod.Spec.Containers[0].Resources
	resources.Limits = resources.Requests // devices need them
	b.create(&appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name},
		Spec: appsv1.DeploymentSpec{Replicas: new(int32(replicas)), Selector: &metav1.LabelSelector{MatchLabels: pod.Labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: pod.Labels, Annotations: pod.Annotations}, Spec: pod.Spec}},
	})
}

// running returns the pods of an app that run and are not terminating.
func (b *bench) running(name string) []corev1.Pod {
	b.t.Helper()
	var pods corev1.PodList
	b.check(b.client.List(b.t.Context(), &pods, client.MatchingLabels{"app": name}))
	return slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool { return p.Status.Phase != corev1.PodRunning || p.DeletionTimestamp != nil })
}

// awaitRunning waits until so many pods of an app run, and returns them.
func (b *bench) awaitRunning(name string, count int) (pods []corev1.Pod) {
	b.t.Helper()
	b.eventually(fmt.Sprintf("%d pods of %s run", count, name), func() error {
		pods = b.running(name)
		return unless(len(pods) == count, "%d run", len(pods))
	})
	return pods
}

func (b *bench) node(name string) *corev1.Node {
	b.t.Helper()
	node := &corev1.Node{}
	b.check(b.client.Get(b.t.Context(), client.ObjectKey{Name: name}, node))
	return node
}

// list returns all objects of a kind.
func (b *bench) list(apiVersion, kind string, options ...client.ListOption) []unstructured.Unstructured {
	b.t.Helper()
	list := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": apiVersion, "kind": kind + "List"}}
	b.check(b.client.List(b.t.Context(), list, options...))
	return list.Items
}

// claims returns the NodeClaims of a NodePool.
func (b *bench) claims(pool string) []unstructured.Unstructured {
	b.t.Helper()
	return b.list("karpenter.sh/v1", "NodeClaim", client.MatchingLabels{poolLabel: pool})
}

// awaitEvent waits for an Event about the object with that name, whose reason or message contains text.
func (b *bench) awaitEvent(object, text string) {
	b.t.Helper()
	b.eventually(fmt.Sprintf("%s has an Event with %q", object, text), func() error {
		var events corev1.EventList
		b.check(b.client.List(b.t.Context(), &events, client.MatchingFields{"involvedObject.name": object}))
		var all string
		for _, e := range events.Items {
			all += "\n" + e.Reason + ": " + e.Message
		}
		return unless(strings.Contains(all, text), "it has:%s", all)
	})
}
