package kubectl

import (
	"cmp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

var (
	podKind      = schema.GroupKind{Kind: "Pod"}
	requestKind  = schema.GroupKind{Group: fleetv1alpha1.GroupName, Kind: "CapacityRequest"}
	workloadKind = schema.GroupKind{Group: kueue.SchemeGroupVersion.Group, Kind: "Workload"}
)

// reference names an object in a namespace.
type reference struct {
	kind schema.GroupKind
	name string
}

func referenceTo(owner *metav1.OwnerReference) reference {
	return reference{kind: schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).GroupKind(), name: owner.Name}
}

// target is the argument of why: NAME or TYPE/NAME.
type target struct {
	// The kind is empty if there is no TYPE, or if the API server does not know it.
	reference
	// resource is TYPE, as the user wrote it.
	resource string
}

func parseTarget(arg string, mapper apimeta.RESTMapper) target {
	resource, name, typed := strings.Cut(arg, "/")
	if !typed {
		return target{reference: reference{name: arg}}
	}
	return target{reference: reference{kind: kindFor(resource, mapper), name: name}, resource: resource}
}

// kindFor resolves a type as kubectl does. The result is empty if that fails.
func kindFor(resource string, mapper apimeta.RESTMapper) schema.GroupKind {
	withVersion, withoutVersion := schema.ParseResourceArg(strings.ToLower(resource))
	if withVersion != nil {
		if kind, err := mapper.KindFor(*withVersion); err == nil {
			return kind.GroupKind()
		}
	}
	kind, _ := mapper.KindFor(withoutVersion.WithVersion(""))
	return kind.GroupKind()
}

// exactly returns the target that matches only this object.
func exactly(object reference) target {
	return target{reference: object, resource: object.kind.Kind + "." + object.kind.Group}
}

func (t target) String() string {
	if t.resource == "" {
		return t.name
	}
	return t.resource + "/" + t.name
}

func (t target) matches(object reference) bool {
	if t.name != object.name {
		return false
	}
	if t.resource == "" || t.kind == object.kind {
		return true
	}
	resource, _, hasGroup := strings.Cut(strings.ToLower(t.resource), ".")
	if hasGroup && !t.kind.Empty() {
		return false
	}
	// Discovery may fail, or prefer another group: Kubernetes has a kind Workload too, and cert-manager has the short name cr.
	return slices.Contains(namesOf(object.kind.Kind), resource)
}

// find returns the first object that matches.
func (t target) find(objects []reference) (reference, bool) {
	if i := slices.IndexFunc(objects, t.matches); i >= 0 {
		return objects[i], true
	}
	return reference{}, false
}

var shortNames = map[string]string{
	"pod": "po", "deployment": "deploy", "replicaset": "rs", "statefulset": "sts", "daemonset": "ds", "capacityrequest": "cr", "workload": "wl",
	"cronjob": "cj", "replicationcontroller": "rc",
}

// namesOf returns the names of a kind that need no discovery.
func namesOf(kind string) []string {
	kind = strings.ToLower(kind)
	return []string{kind, kind + "s", cmp.Or(shortNames[kind], kind)}
}

// ownersByLabels returns the workloads that an object is a part of, according to its labels.
func ownersByLabels(object metav1.Object) (owners []reference) {
	if name := object.GetLabels()["leaderworkerset.sigs.k8s.io/name"]; name != "" {
		owners = append(owners, reference{kind: schema.GroupKind{Group: "leaderworkerset.x-k8s.io", Kind: "LeaderWorkerSet"}, name: name})
	}
	if name := object.GetLabels()["jobset.sigs.k8s.io/jobset-name"]; name != "" {
		owners = append(owners, reference{kind: schema.GroupKind{Group: "jobset.x-k8s.io", Kind: "JobSet"}, name: name})
	}
	return owners
}

// ownersOfPod returns the controller of a pod, after the owners of that controller that the pod's labels name.
func ownersOfPod(pod *corev1.Pod) []reference {
	owners := ownersByLabels(pod)
	if kind, name := ownerOf(pod); kind == "Deployment" {
		owners = append(owners, reference{kind: schema.GroupKind{Group: appsv1.GroupName, Kind: kind}, name: name})
	}
	if controller := metav1.GetControllerOfNoCopy(pod); controller != nil && controller.Kind != podKind.Kind {
		owners = append(owners, referenceTo(controller))
	}
	return owners
}
