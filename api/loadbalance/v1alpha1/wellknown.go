package v1alpha1

const (
	// LabelWatchGroup has the name of the WatchGroup, on the slices, Leases and Pods of its members. The coordinator
	// ignores a Lease without it, unless the member has a slice already.
	LabelWatchGroup = "loadbalance.k8s.io/watch-group"

	// AnnotationPodName is the name of the session's Pod, on a member's Lease. With it, the coordinator notices when
	// the Pod becomes unready or ends. A member that does not run in a Pod leaves out this annotation and the next
	// two.
	AnnotationPodName = "loadbalance.k8s.io/pod-name"
	// AnnotationPodUID is that Pod's UID.
	AnnotationPodUID = "loadbalance.k8s.io/pod-uid"
	// AnnotationContainer is the name of the container.
	AnnotationContainer = "loadbalance.k8s.io/container"

	// AnnotationWeight on a member's Lease is the size of its share relative to other members, an integer from 1 to MaxWeight. If it is missing
	// or not valid, the weight is 1.
	AnnotationWeight = "loadbalance.k8s.io/weight"

	// AnnotationRoles on a member's Lease says where the member runs its controllers, as in {"web":["Sharded"],"backup":["Leader"]}.
	AnnotationRoles = "loadbalance.k8s.io/roles"

	// AnnotationHandled has the versions by resource up to which the member has handled all events, on its Lease, as
	// a JSON object. After a crash, the next owner first reconciles the objects with newer versions.
	AnnotationHandled = "loadbalance.k8s.io/handled"

	// Finalizer keeps a VirtualNodeSlice while its member may act on it, and a WatchGroup while it has members.
	// Otherwise, if a slice is deleted by hand, other members could get shards on which its member still
	// works.
	Finalizer = "loadbalance.k8s.io/coordinator"

	// FieldWatchGroup is the selectable field of VirtualNodeSlice that names its group.
	FieldWatchGroup = "spec.watchGroup"
)

const (
	// MaxWeight limits the weight in a Lease, so that a wrong value of one member cannot leave the others without a share.
	MaxWeight = 1000
	// MaxMemberLength is the longest name of a member. Together with the longest name of a group and a dot, it is the longest name of an object.
	MaxMemberLength = 189
	// MaxSessionLength is the longest name of a session.
	MaxSessionLength = 253
)

// MemberName returns the name of a member's VirtualNodeSlice and Lease, which are in the WatchGroup's namespace. The name of a group has no
// dot, so different members have different names.
func MemberName(watchGroup, member string) string { return watchGroup + "." + member }
