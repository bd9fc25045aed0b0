package sharding

import (
	"fmt"
	"hash/crc32"
	"strconv"
)

// The paper's annotations and label (sections 5.4.2 and 6.3.2), the annotation of transfers, and the label of Buckets.
const (
	// AnnotationLoadBalanced opts an object in if its value is "true".
	AnnotationLoadBalanced = "loadbalance.k8s.io/loadbalanced"
	// AnnotationHashKey opts an object in and has its hash key.
	AnnotationHashKey = "loadbalance.k8s.io/hash-key"
	// AnnotationTransferTo asks the owner of an object to transfer it to another Virtual Node, that of its parent. The value is
	// namespace/group/number: the WatchGroup and the Virtual Node. Members set and remove it.
	AnnotationTransferTo = "loadbalance.k8s.io/transfer-to"
	// LabelVirtualNode has the number of the object's Virtual Node in decimal.
	LabelVirtualNode = "loadbalance.k8s.io/vn"
	// LabelBucket has the number of the bucket of the object's Virtual Node in decimal.
	LabelBucket = "loadbalance.k8s.io/vn-bucket"
)

// MaxVirtualNodes is the largest V for which the package was tested.
const MaxVirtualNodes = 100_000

// ValidateVirtualNodes checks a WatchGroup's number of Virtual Nodes. field is the field's name in the error.
func ValidateVirtualNodes(field string, v int) error {
	if v < 1 || v > MaxVirtualNodes {
		return fmt.Errorf("%s: %d is not between 1 and %d", field, v, MaxVirtualNodes)
	}
	return nil
}

// An ObjectRef identifies an object. It has no API version, because the Virtual Node of an object does not depend on
// it.
type ObjectRef struct {
	Group, Kind, Namespace, Name string
}

// Key returns the object's default hash key: group/kind/namespace/name. None of the four can contain a slash, so
// different objects have different keys. Group is empty for the core group, Namespace for a cluster-scoped object.
func (r ObjectRef) Key() string {
	return r.Group + "/" + r.Kind + "/" + r.Namespace + "/" + r.Name
}

// OptedIn reports whether an object is opted in (section 6.3.2): by the value of AnnotationLoadBalanced, by a hash
// key, or by its controller owner.
func OptedIn(loadBalanced, hashKey string, ownerOptedIn bool) bool {
	return loadBalanced == "true" || hashKey != "" || ownerOptedIn
}

// HashKey returns the hash key of an object: the value of its AnnotationHashKey, else the key of its controller
// owner, so that children are in the Virtual Node of their parent, else its own Key.
//
// ownerKey is the HashKey of the owner, "" for an object without a controller owner. A caller that cannot read the
// owner passes the owner's ObjectRef.Key, with an empty Namespace if the owner is cluster-scoped.
func HashKey(annotation, ownerKey string, self ObjectRef) string {
	switch {
	case annotation != "":
		return annotation
	case ownerKey != "":
		return ownerKey
	default:
		return self.Key()
	}
}

// VirtualNodeOf is the first level of the two-level hash (section 5.3.1): the CRC32 (IEEE) of the hash key modulo v.
// It depends only on its arguments, so every process always computes the same result. v must be at least 1.
func VirtualNodeOf(hashKey string, v int) VirtualNode {
	return VirtualNode(crc32.ChecksumIEEE([]byte(hashKey)) % uint32(v))
}

// LabelValue returns the value of LabelVirtualNode.
func (vn VirtualNode) LabelValue() string { return strconv.Itoa(int(vn)) }

// ParseVirtualNode parses the value of LabelVirtualNode in a group of v Virtual Nodes. It accepts only values that
// LabelValue returns, as selectors would not find others, such as "07".
func ParseVirtualNode(label string, v int) (VirtualNode, error) {
	n, err := strconv.Atoi(label)
	if err != nil || n < 0 || n >= v || strconv.Itoa(n) != label {
		return 0, fmt.Errorf("label %s: %q is not one of %d shards", LabelVirtualNode, label, v)
	}
	return VirtualNode(n), nil
}
