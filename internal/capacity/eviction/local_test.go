package eviction_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

var nodeWithDisks = &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n.example.com", Labels: map[string]string{
	corev1.LabelHostname: "n", corev1.LabelTopologyZone: "a", corev1.LabelOSStable: "linux", "topology.ebs.csi.aws.com/zone": "a",
	"topology.topolvm.io/node": "n.example.com", "openebs.io/nodeid": "7f3a", "csi.hetzner.cloud/location": "fsn1",
	"example.com/storage-node": "true", "example.com/disk": "d1",
}}}

func in(key string, values ...string) corev1.NodeSelectorRequirement {
	return corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values}
}

func term(requirements ...corev1.NodeSelectorRequirement) corev1.NodeSelectorTerm {
	return corev1.NodeSelectorTerm{MatchExpressions: requirements}
}

func boundVolume(terms ...corev1.NodeSelectorTerm) (*corev1.PersistentVolume, *corev1.PersistentVolumeClaim) {
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "pv"}, Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound}}
	volume.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "ns", Name: "data", UID: "1"}
	volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: terms}}
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "data", UID: "1"}}
	claim.Spec.VolumeName = volume.Name
	return volume, claim
}

func keepsNode(volume *corev1.PersistentVolume, claim *corev1.PersistentVolumeClaim) bool {
	cluster := eviction.Cluster{
		Volumes: func() []*corev1.PersistentVolume { return []*corev1.PersistentVolume{volume} },
		Claim: func(_, name string) *corev1.PersistentVolumeClaim {
			if name != claim.Name {
				return nil
			}
			return claim
		},
	}
	return cluster.LocalClaims().On(nodeWithDisks) == "ns/data"
}

func TestAVolumeKeepsTheNodesThatItsAffinityNames(t *testing.T) {
	notHere := corev1.NodeSelectorRequirement{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpNotIn, Values: []string{"n"}}
	byField := corev1.NodeSelectorTerm{MatchFields: []corev1.NodeSelectorRequirement{in(metav1.ObjectNameField, "n.example.com")}}
	for name, test := range map[string]struct {
		term        corev1.NodeSelectorTerm
		local, want bool
	}{
		"by host name":                     {term: term(in(corev1.LabelHostname, "n")), want: true},
		"by the field":                     {term: byField, want: true},
		"by a driver's label":              {term: term(in("topology.topolvm.io/node", "n.example.com")), want: true},
		"by a driver's own ID":             {term: term(in("openebs.io/nodeid", "7f3a")), want: true},
		"by a label that is not yet set":   {term: term(in("example.com/server", "n.example.com")), want: true},
		"by zone and host name":            {term: term(in(corev1.LabelTopologyZone, "a"), in(corev1.LabelHostname, "n")), want: true},
		"as one of several hosts":          {term: term(in(corev1.LabelHostname, "m", "n")), want: true},
		"as a local disk, by any label":    {term: term(in("example.com/disk", "d1")), local: true, want: true},
		"not another host":                 {term: term(in(corev1.LabelHostname, "m"))},
		"not another host of that system":  {term: term(in(corev1.LabelHostname, "m"), in(corev1.LabelOSStable, "linux")), local: true},
		"not a node without the label":     {term: term(in("example.com/node", "m", ""))},
		"not a host that it excludes":      {term: term(notHere)},
		"not a zone":                       {term: term(in(corev1.LabelTopologyZone, "a")), local: true},
		"not a zone with the node's name":  {term: term(in(corev1.LabelTopologyZone, "n"))},
		"not a driver's zone":              {term: term(in("topology.ebs.csi.aws.com/zone", "a"))},
		"not a location":                   {term: term(in("csi.hetzner.cloud/location", "fsn1"))},
		"not the nodes that have a driver": {term: term(in("example.com/storage-node", "true"))},
	} {
		t.Run(name, func(t *testing.T) {
			volume, claim := boundVolume(test.term)
			if test.local {
				volume.Spec.Local = &corev1.LocalVolumeSource{Path: "/data"}
			}
			if got := keepsNode(volume, claim); got != test.want {
				t.Errorf("it keeps the node: %t, want %t", got, test.want)
			}
		})
	}
}

func TestOnlyABoundClaimThatOutlastsItsPodKeepsANode(t *testing.T) {
	type volume = corev1.PersistentVolume
	type claim = corev1.PersistentVolumeClaim
	pod := metav1.OwnerReference{APIVersion: "v1", Kind: "Pod"}
	set := metav1.OwnerReference{APIVersion: "apps/v1", Kind: "StatefulSet"}
	beingBound := func(v *volume, c *claim) {
		v.Status.Phase = corev1.VolumePending
		c.Spec.VolumeName = ""
	}
	for name, test := range map[string]struct {
		change func(*volume, *claim)
		want   bool
	}{
		"bound":                      {func(*volume, *claim) {}, true},
		"being bound":                {beingBound, true},
		"of a StatefulSet":           {func(_ *volume, c *claim) { c.OwnerReferences = []metav1.OwnerReference{set} }, true},
		"of a pod and a StatefulSet": {func(_ *volume, c *claim) { c.OwnerReferences = []metav1.OwnerReference{pod, set} }, true},
		"of a pod":                   {func(_ *volume, c *claim) { c.OwnerReferences = []metav1.OwnerReference{pod} }, false},
		"available":                  {func(v *volume, _ *claim) { v.Spec.ClaimRef = nil }, false},
		"released":                   {func(v *volume, _ *claim) { v.Status.Phase = corev1.VolumeReleased }, false},
		"being deleted":              {func(_ *volume, c *claim) { c.DeletionTimestamp = &metav1.Time{} }, false},
		"deleted":                    {func(_ *volume, c *claim) { c.Name = "other" }, false},
		"bound to another volume":    {func(_ *volume, c *claim) { c.Spec.VolumeName = "other" }, false},
		"created again": {func(_ *volume, c *claim) {
			c.UID = "2"
			c.Spec.VolumeName = ""
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			v, c := boundVolume(term(in(corev1.LabelHostname, "n")))
			test.change(v, c)
			if got := keepsNode(v, c); got != test.want {
				t.Errorf("it keeps the node: %t, want %t", got, test.want)
			}
		})
	}
}
