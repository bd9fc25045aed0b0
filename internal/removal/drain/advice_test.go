package drain

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestAdviceIsGivenOnlyIfHonorKeepsPodsTogether(t *testing.T) {
	type spread = corev1.TopologySpreadConstraint
	tolerate := func(pod *corev1.Pod, key string) {
		pod.Spec.Tolerations = append(pod.Spec.Tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists})
	}
	node := builders.Node("a").Obj()
	MarkCordoned(node, "r", time.Unix(0, 0))
	for _, c := range []struct {
		rule string
		// change gets the first of three equal pods on the node, and its hard spread by host name with maxSkew 1.
		change func(*corev1.Pod, *spread)
		pods   int32 // of the advice; 0 if there is none
	}{
		{"more pods than maxSkew", func(*corev1.Pod, *spread) {}, 3},
		{"one more than maxSkew", func(_ *corev1.Pod, s *spread) { s.MaxSkew = 2 }, 3},
		{"maxSkew pods fit on one new node", func(_ *corev1.Pod, s *spread) { s.MaxSkew = 3 }, 0},
		{"an explicit Ignore", func(_ *corev1.Pod, s *spread) { s.NodeTaintsPolicy = new(corev1.NodeInclusionPolicyIgnore) }, 3},
		{"Honor is set", func(_ *corev1.Pod, s *spread) { s.NodeTaintsPolicy = new(corev1.NodeInclusionPolicyHonor) }, 0},
		{"a soft spread", func(_ *corev1.Pod, s *spread) { s.WhenUnsatisfiable = corev1.ScheduleAnyway }, 0},
		{"a spread by zone", func(_ *corev1.Pod, s *spread) { s.TopologyKey = corev1.LabelTopologyZone }, 0},
		{"a second constraint", func(p *corev1.Pod, s *spread) {
			p.Spec.TopologySpreadConstraints = []spread{{TopologyKey: corev1.LabelTopologyZone}, *s}
		}, 3},
		{"the constraint selects only other pods", func(p *corev1.Pod, _ *spread) { p.Labels["app"] = "other" }, 0},
		{"no selector", func(_ *corev1.Pod, s *spread) { s.LabelSelector = nil }, 0},
		{"an empty selector", func(_ *corev1.Pod, s *spread) { s.LabelSelector = &metav1.LabelSelector{} }, 0},
		{"it is the only pod of its namespace", func(p *corev1.Pod, _ *spread) { p.Namespace = "other" }, 0},
		{"it is the only pod of its revision", func(p *corev1.Pod, s *spread) {
			p.Labels["revision"] = "2"
			s.MatchLabelKeys = []string{"revision"}
		}, 0},
		{"a key of matchLabelKeys that the pod lacks", func(_ *corev1.Pod, s *spread) { s.MatchLabelKeys = []string{"revision"} }, 3},
		{"it tolerates every taint", func(p *corev1.Pod, _ *spread) { tolerate(p, "") }, 0},
		{"it tolerates only the cordon", func(p *corev1.Pod, _ *spread) { tolerate(p, corev1.TaintNodeUnschedulable) }, 3},
		{"it tolerates only Drover's taint", func(p *corev1.Pod, _ *spread) { tolerate(p, fleetv1alpha1.TaintReclaiming) }, 3},
		{"a pod without a controller has no successor", func(p *corev1.Pod, _ *spread) { p.OwnerReferences = nil }, 0},
	} {
		t.Run(c.rule, func(t *testing.T) {
			var pods []*corev1.Pod
			for i := range 3 {
				pods = append(pods, builders.Pod("ns", fmt.Sprint("web-", i)).Owner("ReplicaSet", "web").Label("app", "web").
					Spread(corev1.LabelHostname, 1, corev1.DoNotSchedule).Obj())
			}
			c.change(pods[0], &pods[0].Spec.TopologySpreadConstraints[0])
			advice, applies := spreadAdviceFor(pods[0], node, pods, eviction.Cluster{})
			if applies != (c.pods > 0) || advice.Pods != c.pods {
				t.Errorf("got %+v and %v, want an advice for %d pods", advice, applies, c.pods)
			}
		})
	}
}

func TestAdviceGoesToTheObjectThatAUserEdits(t *testing.T) {
	rollout := metav1.OwnerReference{APIVersion: "argoproj.io/v1alpha1", Kind: "Rollout", Name: "shop", UID: "Rollout-shop", Controller: new(true)}
	deployments := map[string]*appsv1.Deployment{"web": {ObjectMeta: metav1.ObjectMeta{Name: "web", UID: "Deployment-web"}}}
	sets := map[string]*appsv1.ReplicaSet{"bare": {}, "shop-1": {ObjectMeta: metav1.ObjectMeta{OwnerReferences: []metav1.OwnerReference{rollout}}}}
	cluster := eviction.Cluster{
		Deployment: func(_, name string) *appsv1.Deployment { return deployments[name] },
		ReplicaSet: func(_, name string) *appsv1.ReplicaSet { return sets[name] },
	}
	of := func(kind, name string) *builders.PodBuilder { return builders.Pod("ns", "pod").Owner(kind, name) }
	released := of("ReplicaSet", "bare").Obj()
	MarkReleased(released, nil, builders.Node("a").Obj())
	for _, c := range []struct {
		rule string
		pod  *corev1.Pod
		want string
	}{
		{"a Deployment", of("ReplicaSet", "web-1").Label(appsv1.DefaultDeploymentUniqueLabelKey, "1").Obj(), "apps/v1 Deployment ns/web Deployment-web"},
		{"an unknown Deployment", of("ReplicaSet", "api-1").Label(appsv1.DefaultDeploymentUniqueLabelKey, "1").Obj(),
			"apps/v1 ReplicaSet ns/api-1 ReplicaSet-api-1"},
		{"another controller of a ReplicaSet", of("ReplicaSet", "shop-1").Obj(), "argoproj.io/v1alpha1 Rollout ns/shop Rollout-shop"},
		{"a StatefulSet", of("StatefulSet", "db").Obj(), "apps/v1 StatefulSet ns/db StatefulSet-db"},
		{"not the Node that holds a released pod", released, "apps/v1 ReplicaSet ns/bare ReplicaSet-bare"},
	} {
		o := ownerOf(c.pod, cluster)
		if got := fmt.Sprintf("%s %s %s/%s %s", o.APIVersion, o.Kind, o.Namespace, o.Name, o.UID); got != c.want {
			t.Errorf("%s: got %s, want %s", c.rule, got, c.want)
		}
	}
}
