package eviction_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
)

const weight = fleetv1alpha1.AnnotationEvictionWeight

func readyIn(namespace, kind, owner string) *builders.PodBuilder {
	return builders.Pod(namespace, "p").Label("app", "a").Owner(kind, owner).
		Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
}

func ready(kind string) *builders.PodBuilder { return readyIn("ns", kind, "owner") }

func ofDeployment(name string) *builders.PodBuilder {
	return readyIn("ns", "ReplicaSet", name+"-5d4f").Label(appsv1.DefaultDeploymentUniqueLabelKey, "5d4f")
}

func with(b *builders.PodBuilder, change func(*corev1.PodSpec)) *corev1.Pod {
	pod := b.Obj()
	change(&pod.Spec)
	return pod
}

func namespaceWith(value string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{weight: value}}}
}

// cluster has the namespaces cheap, ordinary, dear and typo. In the namespace ns it has Deployments and claims that are named after what they say.
func cluster() eviction.Cluster {
	s := eviction.NewStore()
	s.SetNamespace("cheap", namespaceWith("0.25"))
	s.SetNamespace("ordinary", namespaceWith("1"))
	s.SetNamespace("dear", namespaceWith("20"))
	s.SetNamespace("typo", namespaceWith("low"))
	surge := func(n intstr.IntOrString) appsv1.DeploymentStrategy {
		return appsv1.DeploymentStrategy{RollingUpdate: &appsv1.RollingUpdateDeployment{MaxSurge: ptr.To(n)}}
	}
	for name, strategy := range map[string]appsv1.DeploymentStrategy{"recreate": {Type: appsv1.RecreateDeploymentStrategyType},
		"no-surge": surge(intstr.FromInt32(0)), "no-percent": surge(intstr.FromString("0%")), "rolling": surge(intstr.FromString("1%"))} {
		s.SetDeployment(types.NamespacedName{Namespace: "ns", Name: name}, &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Strategy: strategy}})
	}
	for _, mode := range []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce, corev1.ReadWriteOncePod, corev1.ReadWriteMany, corev1.ReadOnlyMany} {
		s.SetClaim(types.NamespacedName{Namespace: "ns", Name: string(mode)},
			&corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{mode}}})
	}
	return s.Cluster()
}

func TestWhichPodsStay(t *testing.T) {
	const (
		finite = "runs to completion"
		gang   = "gang"
		volume = "only one node can use its volume"
	)
	restart := func(policy corev1.RestartPolicy) func(*corev1.PodSpec) {
		return func(s *corev1.PodSpec) { s.RestartPolicy = policy }
	}
	for name, test := range map[string]struct {
		pod *corev1.Pod
		// always and last are a part of the reason: with other Ready pods, and only without. If both are empty, the pod never stays.
		always, last string
	}{
		"a Deployment":                {pod: ofDeployment("rolling").Obj()},
		"a Deployment that is unread": {pod: ofDeployment("unknown").Obj()},
		"a ReplicaSet":                {pod: with(ready("ReplicaSet"), restart(corev1.RestartPolicyAlways))},
		"no controller":               {pod: builders.Pod("cheap", "p").Obj(), always: "no controller"},

		"a Job":                       {pod: ready("Job").Obj(), always: finite},
		"a Job that is not Ready":     {pod: builders.Pod("ns", "p").Owner("Job", "j").Obj(), always: finite},
		"a step of a workflow":        {pod: with(ready("Workflow"), restart(corev1.RestartPolicyNever)), always: finite},
		"a worker of a training":      {pod: with(ready("PyTorchJob"), restart(corev1.RestartPolicyOnFailure)), always: finite},
		"a Job that is safe to evict": {pod: ready("Job").Annotation(eviction.AnnotationSafeToEvict, "true").Obj(), always: finite},
		"a Job with a weight":         {pod: ready("Job").Annotation(weight, "0").Obj()},
		"a Job in a cheap namespace":  {pod: readyIn("cheap", "Job", "j").Obj()},
		"a Job with a typo":           {pod: readyIn("typo", "Job", "j").Annotation(weight, "-1").Obj(), always: finite},
		"a weight and do-not-disrupt": {pod: ready("Job").Annotation(weight, "0").Annotation(eviction.AnnotationDoNotDisrupt, "true").Obj(), always: "do-not-disrupt"},
		"a weight and safe-to-evict":  {pod: readyIn("cheap", "Job", "j").Annotation(eviction.AnnotationSafeToEvict, "false").Obj(), always: "safe-to-evict"},

		"a Job in a namespace of weight 1":        {pod: readyIn("ordinary", "Job", "j").Obj()},
		"a Job in a dear namespace":               {pod: readyIn("dear", "Job", "j").Obj(), always: "of its namespace is above 1"},
		"a gang in a dear namespace":              {pod: readyIn("dear", "ReplicaSet", "r").PodGroup("g").Obj(), always: gang},
		"a Job with a weight in a dear namespace": {pod: readyIn("dear", "Job", "j").Annotation(weight, "20").Obj()},
		"a service in a dear namespace":           {pod: readyIn("dear", "ReplicaSet", "r").Obj()},

		"a gang of Coscheduling": {pod: ready("ReplicaSet").PodGroup("g").Obj(), always: gang},
		"a gang of Kubernetes":   {pod: ready("ReplicaSet").SchedulingGroup("g").Obj(), always: gang},
		"a group of Kueue":       {pod: ready("StatefulSet").Label(eviction.LabelKueuePodGroup, "g").Obj(), always: gang},
		"a topology of Kueue":    {pod: ready("StatefulSet").Annotation(eviction.AnnotationRequiredTopology, "rack").Obj(), always: gang},
		"a LeaderWorkerSet":      {pod: ready("StatefulSet").Label("leaderworkerset.sigs.k8s.io/group-key", "g").Obj(), always: gang},
		"a RayCluster":           {pod: ready("RayCluster").Obj(), always: gang},
		"a gang with a weight":   {pod: ready("ReplicaSet").PodGroup("g").Annotation(weight, "3").Obj()},
		"affinity to itself":     {pod: ready("ReplicaSet").PodAffinity(corev1.LabelTopologyZone, "app", "a").Obj()},

		"Recreate":                    {pod: ofDeployment("recreate").Obj(), last: "Recreate"},
		"maxSurge 0":                  {pod: ofDeployment("no-surge").Obj(), last: "maxSurge"},
		"maxSurge 0%":                 {pod: ofDeployment("no-percent").Obj(), last: "maxSurge"},
		"a StatefulSet":               {pod: ready("StatefulSet").Obj(), last: "StatefulSet"},
		"a StatefulSet that is free":  {pod: ready("StatefulSet").Annotation(weight, "0").Obj(), last: "StatefulSet"},
		"a StatefulSet with a volume": {pod: ready("StatefulSet").Claim("ReadWriteOnce").Obj(), last: "StatefulSet"},
		"a StatefulSet, not Ready":    {pod: builders.Pod("ns", "p").Owner("StatefulSet", "db").Obj()},
		"a StatefulSet, terminating":  {pod: ready("StatefulSet").Terminating(time.Unix(1, 0)).Obj()},
		"another controller":          {pod: ready("CloneSet").Obj(), last: "CloneSet"},

		"ReadWriteOnce":    {pod: ofDeployment("rolling").Claim("ReadWriteMany").Claim("ReadWriteOnce").Obj(), always: volume},
		"ReadWriteOncePod": {pod: ofDeployment("rolling").Claim("ReadWriteOncePod").Obj(), always: volume},
		"an unknown claim": {pod: ofDeployment("rolling").Claim("unknown").Obj(), always: volume},
		"shared volumes":   {pod: ofDeployment("rolling").Claim("ReadWriteMany").Claim("ReadOnlyMany").Obj()},
		"an ephemeral volume": {pod: with(ready("ReplicaSet"), func(s *corev1.PodSpec) {
			s.Volumes = []corev1.Volume{{Name: "v", VolumeSource: corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}}}
		})},
		"a named ResourceClaim": {last: "ResourceClaim gpu", pod: with(ready("ReplicaSet"), func(s *corev1.PodSpec) {
			s.ResourceClaims = []corev1.PodResourceClaim{{ResourceClaimName: ptr.To("gpu")}}
		})},
		"a ResourceClaim of its own": {pod: with(ready("ReplicaSet"), func(s *corev1.PodSpec) {
			s.ResourceClaims = []corev1.PodResourceClaim{{ResourceClaimTemplateName: ptr.To("gpu")}}
		})},
		"a host port":         {pod: ready("ReplicaSet").HostPort(80).Obj()},
		"one on each node":    {pod: ready("ReplicaSet").PodAntiAffinity(corev1.LabelHostname, "app", "a").Obj()},
		"one in each zone":    {pod: ready("ReplicaSet").PodAntiAffinity(corev1.LabelTopologyZone, "app", "a").Obj(), last: corev1.LabelTopologyZone},
		"apart from the rest": {pod: ready("ReplicaSet").PodAntiAffinity(corev1.LabelTopologyZone, "app", "b").Obj()},
	} {
		p := eviction.Of(test.pod)
		for lastReady, want := range map[bool]string{false: test.always, true: test.always + test.last} {
			if got := p.Stays(cluster(), lastReady); (got == "") != (want == "") || !strings.Contains(got, want) {
				t.Errorf("%s, last Ready pod: %v: got %q, want %q", name, lastReady, got, want)
			}
		}
	}
}

func TestThePodsWeightWinsOverItsNamespaces(t *testing.T) {
	for _, test := range []struct {
		namespace, value string
		want             float64
	}{{"ns", "", 1}, {"typo", "", 1}, {"cheap", "", 0.25}, {"cheap", "0", 0}, {"cheap", "40", 40}, {"cheap", "NaN", 0.25}, {"ns", "1e6", 1e6}} {
		b := readyIn(test.namespace, "ReplicaSet", "web")
		if test.value != "" {
			b.Annotation(weight, test.value)
		}
		if p := eviction.Of(b.Obj()); p.Weight(cluster()) != test.want {
			t.Errorf("%q in namespace %s: got %v, want %v", test.value, test.namespace, p.Weight(cluster()), test.want)
		}
	}
}

func TestAnInvalidWeightIsNamedAndCountsAsAbsent(t *testing.T) {
	for _, value := range []string{"", "cheap", "-0.1", "NaN", "Inf", "1000001", "1e999", "0,5", " 1", "100m"} {
		pod := ready("Job").Annotation(weight, value).Obj()
		want := fmt.Sprintf("metadata.annotations[%s]: %q", weight, value)
		if err := eviction.CheckWeight(pod); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got the error %v, want one with %s", err, want)
		}
		if p := eviction.Of(pod); p.Weight(eviction.Cluster{}) != 1 || p.Stays(eviction.Cluster{}, false) == "" {
			t.Errorf("%q counts as a weight", value)
		}
	}
}

func TestAWorkloadIsADeploymentWithAllItsReplicaSets(t *testing.T) {
	for want, pod := range map[eviction.Workload]*corev1.Pod{
		{Namespace: "ns", Kind: "Deployment", Name: "my-web"}: ofDeployment("my-web").Obj(),
		{Namespace: "ns", Kind: "ReplicaSet", Name: "owner"}:  ready("ReplicaSet").Label(appsv1.DefaultDeploymentUniqueLabelKey, "ner").Obj(),
		{Namespace: "ns", Kind: "StatefulSet", Name: "owner"}: ready("StatefulSet").Obj(),
		{Namespace: "ns"}: builders.Pod("ns", "p").Obj(),
	} {
		if got := eviction.WorkloadOf(pod); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
