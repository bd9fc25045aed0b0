package admission

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// offering returns an offering of the flavor with one more label.
func offering(name string, count int32, key, value string, taints ...string) *fleetv1alpha1.AvailableCapacity {
	h := theOffering(count)
	h.Name = name
	h.Spec.NodeTemplate.Labels = map[string]string{key: value}
	for _, taint := range taints {
		h.Spec.NodeTemplate.Taints = append(h.Spec.NodeTemplate.Taints, corev1.Taint{Key: taint, Effect: corev1.TaintEffectNoSchedule})
	}
	return h
}

func podSpec(wl *kueue.Workload) *corev1.PodSpec { return &wl.Spec.PodSets[0].Template.Spec }

func requesting(name corev1.ResourceName, amount string) func(*kueue.Workload) {
	return func(wl *kueue.Workload) {
		podSpec(wl).Containers[0].Resources.Requests = corev1.ResourceList{name: resource.MustParse(amount)}
	}
}

func changed(wl *kueue.Workload, changes ...func(*kueue.Workload)) *kueue.Workload {
	for _, change := range changes {
		change(wl)
	}
	return wl
}

func TestAJobIsNotTiedToAnOffering(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 0, offering("spot", 4, "kind", "spot"))
	l.submit(reservedFor("w", 4, 0))
	l.expect("w", kueue.CheckStateReady, "4 × spot")
	if got := l.workload("w").Status.AdmissionChecks[0].PodSetUpdates[0].NodeSelector; len(got) > 0 {
		t.Errorf("the pods get the selector %v", got)
	}
}

func TestTheCheckAddsOnlyTolerationsForTheDevicesOfThePods(t *testing.T) {
	const gpu = "nvidia.com/gpu"
	gpus := func(count int32, taints ...string) *fleetv1alpha1.AvailableCapacity {
		return offering(fmt.Sprint("gpu", len(taints)), count, "kind", "gpu", taints...)
	}
	small := offering("small", 4, "kind", "small")
	small.Spec.Resources[gpu] = resource.MustParse("4")
	tainted := func(key string) client.Object {
		n := h100("tainted")
		n.Spec.Taints = []corev1.Taint{{Key: key, Effect: corev1.TaintEffectNoSchedule}}
		return n
	}
	const advice = ": to allow that, add it to the tolerations of flavor gpu"
	for name, c := range map[string]struct {
		resource corev1.ResourceName
		fleet    []client.Object
		ofFlavor []corev1.Toleration
		// says is a part of the message if the workload waits, and want are the keys of its tolerations otherwise.
		says string
		want []string
	}{
		"the taint of its device":          {resource: gpu, fleet: []client.Object{gpus(4, gpu)}, want: []string{gpu}},
		"that taint only in the stock":     {resource: gpu, fleet: []client.Object{h100("own"), gpus(4, gpu)}, want: []string{gpu}},
		"that taint only on a node":        {resource: gpu, fleet: []client.Object{gpus(0), tainted(gpu)}, want: []string{gpu}},
		"there is no offering":             {resource: gpu, fleet: []client.Object{tainted(gpu)}, want: []string{gpu}},
		"the taint of another device":      {resource: "cpu", fleet: []client.Object{gpus(4, gpu)}, says: "taint nvidia.com/gpu:NoSchedule of gpu1" + advice},
		"the only offering is reserved":    {resource: gpu, fleet: []client.Object{gpus(4, gpu, "team")}, says: "taint team:NoSchedule of gpu2" + advice},
		"the other offering is sold out":   {resource: gpu, fleet: []client.Object{gpus(0), gpus(4, "team")}, says: "taint team:NoSchedule of gpu1" + advice},
		"the other offering is too small":  {resource: gpu, fleet: []client.Object{small, gpus(4, "team")}, says: "taint team:NoSchedule of gpu1" + advice},
		"a free node is reserved":          {resource: gpu, fleet: []client.Object{gpus(0), tainted("team")}, says: "taint team:NoSchedule of node tainted" + advice},
		"a free node is being reclaimed":   {resource: gpu, fleet: []client.Object{gpus(0), tainted(fleetv1alpha1.TaintReclaiming)}, says: "left to launch; its start"},
		"the flavor tolerates the reserve": {resource: gpu, fleet: []client.Object{gpus(4, "team")}, ofFlavor: []corev1.Toleration{{Key: "team"}}},
	} {
		t.Run(name, func(t *testing.T) {
			objects := theCheck(defaultSpec, 0)[:3]
			objects[2].(*kueue.ResourceFlavor).Spec.Tolerations = c.ofFlavor
			d := newMemoryPass(t, slices.Concat(objects, c.fleet)...)
			d.create(changed(reservedFor("w", 1, 0), requesting(c.resource, "8")))
			d.pass()
			if c.says != "" {
				d.expect("w", kueue.CheckStatePending, c.says)
				return
			}
			d.expect("w", kueue.CheckStateReady, "")
			var got []string
			for _, toleration := range d.workload("w").Status.AdmissionChecks[0].PodSetUpdates[0].Tolerations {
				got = append(got, toleration.Key)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("the pods get tolerations for %v, want %v", got, c.want)
			}
		})
	}
}

func mounting(source corev1.VolumeSource) func(*kueue.Workload) {
	return func(wl *kueue.Workload) { podSpec(wl).Volumes = []corev1.Volume{{Name: "data", VolumeSource: source}} }
}

func TestAPodSetHasWhatItsPodsWillRequire(t *testing.T) {
	const zone = corev1.LabelTopologyZone
	named := metav1.ObjectMeta{Name: "in-b"}
	inB := []client.Object{
		&corev1.PersistentVolume{ObjectMeta: named, Spec: corev1.PersistentVolumeSpec{NodeAffinity: &corev1.VolumeNodeAffinity{
			Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
				MatchExpressions: []corev1.NodeSelectorRequirement{{Key: zone, Operator: corev1.NodeSelectorOpIn, Values: []string{"b"}}},
			}}},
		}}},
		&storagev1.StorageClass{
			ObjectMeta: named, VolumeBindingMode: new(storagev1.VolumeBindingWaitForFirstConsumer),
			AllowedTopologies: []corev1.TopologySelectorTerm{{MatchLabelExpressions: []corev1.TopologySelectorLabelRequirement{{Key: zone, Values: []string{"b"}}}}},
		},
		&nodev1.RuntimeClass{ObjectMeta: named, Scheduling: &nodev1.Scheduling{NodeSelector: map[string]string{zone: "b"}}},
		offering("a", 4, zone, "a"), offering("b", 4, zone, "b"),
	}
	delayed := corev1.PersistentVolumeClaimSpec{StorageClassName: new("in-b")}
	for name, spec := range map[string]corev1.PersistentVolumeClaimSpec{"bound": {VolumeName: "in-b"}, "delayed": delayed, "unbound": {}} {
		inB = append(inB, &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "w", Name: name}, Spec: spec})
	}
	claim := func(name string) func(*kueue.Workload) {
		return mounting(corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name}})
	}
	ephemeral := mounting(corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{VolumeClaimTemplate: &corev1.PersistentVolumeClaimTemplate{Spec: delayed}}})
	for name, c := range map[string]struct {
		change func(*kueue.Workload)
		state  kueue.CheckState
		says   string
	}{
		"a bound volume":      {claim("bound"), kueue.CheckStateReady, "2 × b"},
		"a delayed volume":    {claim("delayed"), kueue.CheckStateReady, "2 × b"},
		"an ephemeral volume": {ephemeral, kueue.CheckStateReady, "2 × b"},
		"a RuntimeClass":      {func(wl *kueue.Workload) { podSpec(wl).RuntimeClassName = new("in-b") }, kueue.CheckStateReady, "2 × b"},
		"another check": {func(wl *kueue.Workload) {
			wl.Status.AdmissionChecks = append(wl.Status.AdmissionChecks, kueue.AdmissionCheckState{
				Name: "other", State: kueue.CheckStateReady, PodSetUpdates: []kueue.PodSetUpdate{{Name: "main", NodeSelector: map[string]string{zone: "b"}}},
			})
		}, kueue.CheckStateReady, "2 × b"},
		"an unbound claim": {claim("unbound"), kueue.CheckStatePending, "PersistentVolumeClaim unbound is not bound"},
		"a missing claim":  {claim("typo"), kueue.CheckStatePending, "PersistentVolumeClaim typo does not exist"},
		"the first volume of a group of pods": {func(wl *kueue.Workload) {
			claim("bound")(wl)
			wl.OwnerReferences = []metav1.OwnerReference{{Kind: "Pod"}}
		}, kueue.CheckStateReady, "Ready nodes have room"},
		"a claim that its controller may create": {func(wl *kueue.Workload) {
			claim("later")(wl)
			wl.OwnerReferences = []metav1.OwnerReference{{Kind: "StatefulSet"}}
		}, kueue.CheckStateReady, "Ready nodes have room"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 0, inB...)
			l.ready(2, zone, "a")
			l.submit(changed(reservedFor("w", 2, 0), c.change))
			l.expect("w", c.state, c.says)
		})
	}
}
