package scenario

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
)

// namespaced and global are the kinds that are read.
var (
	namespaced = byKind(appsv1.Deployment{}, appsv1.ReplicaSet{}, appsv1.StatefulSet{}, appsv1.DaemonSet{}, batchv1.Job{}, batchv1.CronJob{},
		corev1.Pod{}, corev1.ReplicationController{}, corev1.PersistentVolumeClaim{}, corev1.LimitRange{}, policyv1.PodDisruptionBudget{},
		autoscalingv2.HorizontalPodAutoscaler{}, resourcev1.ResourceClaim{}, resourcev1.ResourceClaimTemplate{})
	global = byKind(corev1.Node{}, corev1.Namespace{}, schedulingv1.PriorityClass{}, storagev1.StorageClass{}, nodev1.RuntimeClass{},
		resourcev1.DeviceClass{})
)

func byKind(objects ...any) map[string]reflect.Type {
	types := map[string]reflect.Type{}
	for _, o := range objects {
		types[reflect.TypeOf(o).Name()] = reflect.TypeOf(o)
	}
	return types
}

// key identifies an object. The kind of a custom resource includes its group.
type key struct{ kind, namespace, name string }

func (k key) String() string {
	return strings.TrimSpace(k.kind + " " + strings.Trim(k.namespace+"/"+k.name, "/"))
}

func keyOf(o metav1.Object) key {
	kind := reflect.TypeOf(o).Elem().Name()
	if resource, isCustom := o.(*custom); isCustom {
		kind = resource.kind
	}
	return key{kind: kind, namespace: o.GetNamespace(), name: o.GetName()}
}

// qualified adds the group to the kind of a custom resource, which may be named like a built-in kind.
func qualified(apiVersion, kind string) string {
	group, _, _ := strings.Cut(apiVersion, "/")
	builtIn := !strings.Contains(group, ".") || strings.HasSuffix(group, ".k8s.io")
	if builtIn && group != "gateway.networking.k8s.io" { // the controller of a Gateway may create pods
		return kind
	}
	return kind + "." + group
}

// Objects are the Kubernetes objects of a user's files.
type Objects struct {
	files []*decoding.Manifests
	// namespace is for the objects that name none.
	namespace string
	byKey     map[key]metav1.Object
	karpenter map[key]*karpenterObject
	positions map[key]string
	// These count the objects that are not read, by kind: those of Kueue, the custom resources that may have pods, and all others.
	kueue, custom, others map[string]int
	remarks               remarks
}

// Is reports whether a file starts with a scenario, and not with a Kubernetes object.
func Is(file *decoding.Manifests) bool {
	var fields struct{ Kind, Until, Offerings, Clusters, Events json.RawMessage }
	if len(file.Objects) == 0 || json.Unmarshal(file.Objects[0].JSON, &fields) != nil || fields.Kind != nil {
		return false
	}
	return len(fields.Until)+len(fields.Offerings)+len(fields.Clusters)+len(fields.Events) > 0
}

// Read decodes the objects of files that package inputs has checked. Objects without a namespace get the given one.
func Read(files []*decoding.Manifests, namespace string) (*Objects, error) {
	in := &Objects{files: files, namespace: namespace, byKey: map[key]metav1.Object{}, positions: map[key]string{},
		karpenter: map[key]*karpenterObject{}, kueue: map[string]int{}, others: map[string]int{}, custom: map[string]int{}, remarks: remarks{}}
	if !slices.ContainsFunc(files, func(file *decoding.Manifests) bool { return len(file.Objects) > 0 }) {
		return nil, fmt.Errorf("the input is empty: %w", in.missingWorkload())
	}
	for _, file := range files {
		for _, o := range file.Objects {
			if err := in.read(o); err != nil {
				return nil, err
			}
		}
	}
	return in, nil
}

// missingWorkload returns an error that says what each file has instead of a workload.
func (in *Objects) missingWorkload() error {
	var errs []error
	for _, file := range in.files {
		errs = append(errs, file.Missing("workload to simulate"))
	}
	return errors.Join(errs...)
}

func (in *Objects) read(o decoding.Object) error {
	kind := qualified(o.APIVersion, o.Kind)
	group := o.GroupVersionKind().Group
	var err error
	switch {
	case namespaced[kind] != nil || global[kind] != nil:
		err = in.decode(o, kind)
	case customKinds[kind].podSets != nil:
		err = in.decodeCustom(o, kind)
	case karpenterFields[o.GroupVersionKind()] != nil:
		err = in.decodeKarpenter(o)
	case group == groupKarpenter && (o.Kind == kindNodePool || o.Kind == "Provisioner"):
		in.remarks.add("Warning: NodePools and Provisioners are ignored unless they have the apiVersion karpenter.sh/v1", o.Kind+" of "+o.APIVersion)
	case group == groupKueue:
		in.kueue[o.Kind]++
	case kind != o.Kind && !strings.HasPrefix(group, "karpenter.") && group != configv1alpha1.GroupVersion.Group:
		in.custom[o.Kind]++
	default:
		in.others[o.Kind]++
	}
	if err != nil {
		return o.Wrap(err)
	}
	return nil
}

// decode reads each version of a kind as the current one. Package inputs admits some older versions, which have the same fields,
// as far as these are read.
func (in *Objects) decode(d decoding.Object, kind string) error {
	o := reflect.New(cmp.Or(namespaced[kind], global[kind])).Interface().(metav1.Object)
	if err := d.Decode(o); err != nil {
		return err
	}
	if err := CheckAmounts(d.JSON); err != nil {
		return err
	}
	return in.add(o, d.Position)
}

// add adds a decoded object.
func (in *Objects) add(o metav1.Object, position string) error {
	if o.GetName() == "" {
		if o.GetGenerateName() == "" {
			return errors.New("metadata.name: Required value")
		}
		o.SetName(fmt.Sprint(o.GetGenerateName(), len(in.byKey)))
	}
	o.SetNamespace(cmp.Or(o.GetNamespace(), in.namespace))
	if global[keyOf(o).kind] != nil {
		o.SetNamespace("")
	}
	k := keyOf(o)
	in.place(k, position)
	in.byKey[k] = o
	return nil
}

// place records where an object is in the input.
func (in *Objects) place(k key, position string) {
	if _, seen := in.positions[k]; seen {
		in.remarks.add("Of objects that appear twice, the last one counts", k.String())
	}
	in.positions[k] = position
}

func sortedKeys[T any](byKey map[key]T) []key {
	return slices.SortedFunc(maps.Keys(byKey), func(a, b key) int { return cmp.Compare(a.String(), b.String()) })
}

// Nodes returns the Nodes among the objects.
func (in *Objects) Nodes() []*corev1.Node { return all[*corev1.Node](in) }

// find returns an object, or nil.
func find[T metav1.Object](in *Objects, namespace, name string) T {
	o, _ := in.byKey[key{kind: reflect.TypeFor[T]().Elem().Name(), namespace: namespace, name: name}].(T)
	return o
}

// all returns the objects of a type. They are sorted, so that the order of the input has no effect.
func all[T metav1.Object](in *Objects) (objects []T) {
	for _, o := range in.byKey {
		if typed, is := o.(T); is {
			objects = append(objects, typed)
		}
	}
	slices.SortFunc(objects, func(a, b T) int { return cmp.Compare(keyOf(a).String(), keyOf(b).String()) })
	return objects
}
