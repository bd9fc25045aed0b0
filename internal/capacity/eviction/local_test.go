package eviction_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

func TestOnlyTheClaimsOfCurrentReplicasAreAwaited(t *testing.T) {
	sets := map[string]*appsv1.StatefulSet{
		"db":     {Spec: appsv1.StatefulSetSpec{Replicas: ptr.To[int32](3)}},
		"log-db": {Spec: appsv1.StatefulSetSpec{Replicas: ptr.To[int32](0)}},
		"zk":     {Spec: appsv1.StatefulSetSpec{Replicas: ptr.To[int32](3), Ordinals: &appsv1.StatefulSetOrdinals{Start: 1}}},
	}
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n"}}
	onNode := corev1.NodeSelectorRequirement{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{node.Name}}
	for claim, want := range map[string]bool{
		"data-db-2": true, "data-db-3": false, "data-db": false, "data-gone-0": false,
		"data-zk-0": false, "data-zk-3": true, "data-zk-4": false,
		"write-log-db-0": true, // it may belong to either StatefulSet
	} {
		volume := &corev1.PersistentVolume{Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound}}
		volume.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "ns", Name: claim}
		volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
			NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{onNode}}},
		}}
		cluster := eviction.Cluster{
			Volumes:     func() []*corev1.PersistentVolume { return []*corev1.PersistentVolume{volume} },
			StatefulSet: func(_, name string) *appsv1.StatefulSet { return sets[name] },
		}
		if got := cluster.AwaitedClaims().On(node) != ""; got != want {
			t.Errorf("%s is awaited: %t, want %t", claim, got, want)
		}
	}
}
