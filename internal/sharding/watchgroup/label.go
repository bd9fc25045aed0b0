package watchgroup

import (
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// labels are the values of the two labels of an object that takes part. The coordinator never changes valid ones.
type labels struct {
	virtualNode, bucket string
}

func labelsOf(b sharding.Buckets, vn sharding.VirtualNode) labels {
	return labels{virtualNode: vn.LabelValue(), bucket: strconv.Itoa(b.Of(vn))}
}

// read returns the labels of an object.
func read(o metav1.Object) labels {
	all := o.GetLabels()
	return labels{virtualNode: all[sharding.LabelVirtualNode], bucket: all[sharding.LabelBucket]}
}

// valid returns the Virtual Node of the labels, and false if members do not find the object by both of them.
func (l labels) valid(b sharding.Buckets) (sharding.VirtualNode, bool) {
	vn, err := sharding.ParseVirtualNode(l.virtualNode, b.V)
	if err != nil {
		return 0, false
	}
	return vn, l == labelsOf(b, vn)
}

// A lineage is what an object inherits from its controller owner.
type lineage struct {
	// key is the owner's hash key, "" if there is no owner.
	key string
	// takesPart is whether the owner does.
	takesPart bool
	// virtualNode is that of the owner if the owner is labelled. Objects get the same one, even if the owner's hash key has
	// changed since.
	virtualNode sharding.VirtualNode
	labelled    bool
}

// takesPart reports whether an object has to be labelled.
func takesPart(s scheme, o metav1.Object, owner lineage) bool {
	switch s.optInFor(o.GetNamespace()) {
	case lbv1alpha1.OptInAll:
		return true
	case lbv1alpha1.OptInOwned:
		return owner.takesPart
	case lbv1alpha1.OptInAnnotated:
		a := o.GetAnnotations()
		return sharding.OptedIn(a[sharding.AnnotationLoadBalanced], a[sharding.AnnotationHashKey], owner.takesPart)
	default:
		return false // no group with a member covers its namespace
	}
}

// labelled returns the labels for an object that takes part, and false if its hash key depends on a name that it does not have yet.
func labelled(s scheme, o metav1.Object, self sharding.ObjectRef, owner lineage) (labels, bool) {
	annotation := o.GetAnnotations()[sharding.AnnotationHashKey]
	if annotation == "" && owner.labelled {
		return labelsOf(s.buckets, owner.virtualNode), true
	}
	if annotation == "" && owner.key == "" && self.Name == "" {
		return labels{}, false
	}
	vn := sharding.VirtualNodeOf(sharding.HashKey(annotation, owner.key, self), s.buckets.V)
	return labelsOf(s.buckets, vn), true
}
