package eviction

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"
)

// Kubernetes has no field that says that a volume is local. Its node affinity shows that, but each CSI driver may use a label of its own.
// These are the endings of such labels: topology.topolvm.io/node and openebs.io/nodeid name a node, and topology.gke.io/zone does not.
var (
	nodeKeyEndings = []string{"node", "nodeid", "node-id", "nodename", "node-name", "host", "hostid", "host-id", "hostname", "machine", "instance-id"}
	zoneKeyEndings = []string{"zone", "zone-id", "region"}
)

func hasEnding(key string, endings []string) bool {
	key = strings.ToLower(key)
	return slices.ContainsFunc(endings, func(ending string) bool { return strings.HasSuffix(key, ending) })
}

// isFlag reports whether the values only switch a label on, as in example.com/storage-node=true.
func isFlag(values []string) bool { return len(values) == 0 || values[0] == "true" || values[0] == "" }

// NamesNode reports whether a requirement of a volume ties it to its node.
func NamesNode(key string, values []string, node string) bool {
	if key == corev1.LabelHostname || key == metav1.ObjectNameField {
		return true
	}
	return (len(values) == 1 && values[0] == node) || (hasEnding(key, nodeKeyEndings) && !isFlag(values))
}

// IsLocal reports whether a volume that is used on a node can be used on no other.
func IsLocal(v *corev1.PersistentVolume, node string) bool {
	return slices.ContainsFunc(requirementsOf(v), func(r corev1.NodeSelectorRequirement) bool { return NamesNode(r.Key, r.Values, node) })
}

// LocalVolumeOf returns a volume that ties a bound pod to its node, or nil.
func (c Cluster) LocalVolumeOf(pod *corev1.Pod) *corev1.PersistentVolume {
	if c.Claim == nil || c.Volume == nil {
		return nil
	}
	p := Of(pod)
	for _, name := range p.Claims() {
		claim := c.Claim(pod.Namespace, name)
		if claim == nil {
			continue
		}
		if v := c.Volume(claim.Spec.VolumeName); v != nil && IsLocal(v, pod.Spec.NodeName) {
			return v
		}
	}
	return nil
}

// MayBeLocal is false for a volume that keeps no node, whatever its claim and the names of the nodes are.
func MayBeLocal(v *corev1.PersistentVolume) bool {
	released := v.Status.Phase == corev1.VolumeReleased || v.Status.Phase == corev1.VolumeFailed
	return v.Spec.ClaimRef != nil && !released && slices.ContainsFunc(requirementsOf(v), mayNameNode)
}

func mayNameNode(r corev1.NodeSelectorRequirement) bool {
	return r.Operator == corev1.NodeSelectorOpIn && !isFlag(r.Values) && !hasEnding(r.Key, zoneKeyEndings)
}

func requirementsOf(v *corev1.PersistentVolume) (all []corev1.NodeSelectorRequirement) {
	if affinity := v.Spec.NodeAffinity; affinity != nil && affinity.Required != nil {
		for _, t := range affinity.Required.NodeSelectorTerms {
			all = slices.Concat(all, t.MatchExpressions, t.MatchFields)
		}
	}
	return all
}

// LocalClaims says which nodes have the local volume of a bound claim. Such a claim keeps its node, also if no pod uses it.
//
// A host is a value by which a volume may name its node: the Node's name, its host name, or its value of a driver's label.
type LocalClaims struct {
	// ByHost has the first claim of each host, as namespace/name. A host need not have a Node. It must not be changed.
	ByHost map[string]string
	// nodeKeys are the labels whose values are hosts, sorted.
	nodeKeys []string
}

// LocalClaims reads all volumes.
func (c Cluster) LocalClaims() LocalClaims {
	if c.Volumes == nil || c.Claim == nil {
		return LocalClaims{}
	}
	byHost := map[string]string{}
	nodeKeys := sets.New(corev1.LabelHostname)
	for _, v := range c.Volumes() {
		if !MayBeLocal(v) || !c.hasLastingClaim(v) {
			continue
		}
		claim := v.Spec.ClaimRef.Namespace + "/" + v.Spec.ClaimRef.Name
		requirements := slices.DeleteFunc(requirementsOf(v), func(r corev1.NodeSelectorRequirement) bool { return !mayNameNode(r) })
		for _, r := range requirements {
			selectsLocalDisk := v.Spec.Local != nil && len(requirements) == 1
			if selectsLocalDisk || hasEnding(r.Key, nodeKeyEndings) {
				nodeKeys.Insert(r.Key)
			}
			for _, host := range r.Values { // a volume with several hosts has a copy on each, or on an unknown one
				// The API server accepts values that no Node can have. The autoscaler would refuse a roll-up with them.
				if host == "" || len(host) > validation.DNS1123SubdomainMaxLength {
					continue
				}
				if first := byHost[host]; first == "" || claim < first {
					byHost[host] = claim
				}
			}
		}
	}
	return LocalClaims{ByHost: byHost, nodeKeys: sets.List(nodeKeys)}
}

// hasLastingClaim reports whether the volume's claim exists, and outlasts its pods. A volume names its claim before the claim names the
// volume, and counts from then on.
//
// A claim that is being deleted does not count: it stays while it has a pod, and a pod on a dead node stays until that node is repaired.
func (c Cluster) hasLastingClaim(v *corev1.PersistentVolume) bool {
	ref := v.Spec.ClaimRef
	claim := c.Claim(ref.Namespace, ref.Name)
	if claim == nil || claim.DeletionTimestamp != nil || EndsWithItsPod(claim) {
		return false
	}
	if claim.Spec.VolumeName != "" {
		return claim.Spec.VolumeName == v.Name
	}
	return ref.UID == "" || claim.UID == "" || ref.UID == claim.UID
}

// EndsWithItsPod reports whether only pods own a claim, as with a generic ephemeral volume.
func EndsWithItsPod(claim *corev1.PersistentVolumeClaim) bool {
	isOtherOwner := func(owner metav1.OwnerReference) bool { return owner.Kind != "Pod" }
	return len(claim.OwnerReferences) > 0 && !slices.ContainsFunc(claim.OwnerReferences, isOtherOwner)
}

// HostsOf returns the keys of ByHost that name the node.
func (l LocalClaims) HostsOf(node *corev1.Node) (hosts []string) {
	if l.ByHost[node.Name] != "" {
		hosts = append(hosts, node.Name)
	}
	for _, key := range l.nodeKeys {
		if host := node.Labels[key]; l.ByHost[host] != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// On returns a claim that keeps the node, as namespace/name. It is empty if there is none.
func (l LocalClaims) On(node *corev1.Node) string {
	if hosts := l.HostsOf(node); len(hosts) > 0 {
		return l.ByHost[hosts[0]]
	}
	return ""
}
