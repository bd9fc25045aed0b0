package pass

import (
	"encoding/json"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/capacity/digest"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/kueue/fence"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// This file records the objects that a cachedWorkload depends on, besides the workload itself.

// input names an object, or a group of objects.
type input struct{ kind, namespace, name string }

// Inputs that are not looked up through a function.
const (
	// inputSetup has the objects that administrators write, apart from the queues.
	inputSetup = "setup"
	// inputQueue is the spec of a ClusterQueue. Its status changes with each job.
	inputQueue = "ClusterQueue"
	// inputTaints has the offerings with taints, and the taints of nodes that are named after devices.
	inputTaints = "taints"
)

// usedInput is an input with the version from which a cachedWorkload was computed.
type usedInput struct {
	input
	version string
}

// inputs has the look-ups of one snapshot. Each look-up records the version of its result in the cachedWorkload that is being computed.
type inputs struct {
	references podsets.References
	devices    demand.Devices
	fence      fence.Fence
	podByUID   podsets.PodByUID
	// isBooked reports whether a ProvisioningRequest that a user has made has reserved room.
	isBooked func(namespace, name string) (bool, error)

	// versionOf has a function for each kind, and versions caches their results.
	versionOf map[string]func(namespace, name string) string
	versions  map[input]string
	// current is the cachedWorkload that is being computed; nil if there is none.
	current *cachedWorkload
}

func newInputs(c *cluster) *inputs {
	in := &inputs{references: c.References, devices: c.Devices, fence: c.Fence, versions: map[input]string{}}
	in.versionOf = map[string]func(namespace, name string) string{
		inputSetup:  func(string, string) string { return c.setupVersion() },
		inputTaints: func(string, string) string { return c.taintsVersion() },
		inputQueue: func(_, name string) string {
			if c.queues[name] == nil {
				return ""
			}
			return digestOf(&c.queues[name].Spec)
		},
	}
	volumes := &in.references.Volumes
	volumes.Claim = noted(in, "PersistentVolumeClaim", volumes.Claim, objectVersion)
	volumes.Volume = notedByName(in, "PersistentVolume", volumes.Volume, objectVersion)
	volumes.Class = notedByName(in, "StorageClass", volumes.Class, objectVersion)
	in.references.Runtime = notedByName(in, "RuntimeClass", in.references.Runtime, objectVersion)
	in.isBooked = noted(in, "ProvisioningRequest", c.isBookedByUser, strconv.FormatBool)
	pod := notedByName(in, "Pod", func(uid string) (*corev1.Pod, error) { return c.PodByUID(types.UID(uid)), nil }, podVersion)
	in.podByUID = func(uid types.UID) *corev1.Pod { return withoutError(pod(string(uid))) }
	if sets := c.Fence.SetsScheduler; sets != nil {
		get := notedByName(in, "Namespace", func(name string) (bool, error) { return sets(name), nil }, strconv.FormatBool)
		in.fence.SetsScheduler = func(namespace string) bool { return withoutError(get(namespace)) }
	}
	in.noteDevices()
	return in
}

// noteDevices covers the functions that demand.PodOf calls.
func (in *inputs) noteDevices() {
	d := &in.devices
	d.Claim = noted(in, "ResourceClaim", d.Claim, objectVersion)
	d.Template = noted(in, "ResourceClaimTemplate", d.Template, objectVersion)
	d.Class = notedByName(in, "DeviceClass", d.Class, objectVersion)
	if offerings := d.Offerings; offerings != nil {
		in.versionOf["offerings"] = func(string, string) string { return digestOfSet(offerings(), digestOf) }
		d.Offerings = func() []podneeds.Template {
			in.note("offerings", "")
			return offerings()
		}
	}
	if list := d.Slices; list != nil {
		in.versionOf["ResourceSlices"] = func(string, string) string { return digestOfSet(withoutError(list()), objectVersion) }
		d.Slices = func() ([]*resourcev1.ResourceSlice, error) {
			in.note("ResourceSlices", "")
			return list()
		}
	}
}

func (c *cluster) setupVersion() string {
	parts := map[string]any{"class checks": digestOfSet(c.ClassChecks, digestOf), "fence": []bool{c.Fence.Installed, c.Fence.SetsScheduler != nil}}
	for _, k := range c.Checks {
		parts["check "+k.Object.Name] = &k.Config
	}
	for name, flavor := range c.flavors {
		parts["flavor "+name] = &flavor.Spec
	}
	for i := range c.Topologies {
		parts["topology "+c.Topologies[i].Name] = &c.Topologies[i].Spec
	}
	for name, class := range c.priorities {
		parts["priority "+name] = []any{class.Value, class.PreemptionPolicy}
	}
	return digestOf(parts)
}

func (c *cluster) taintsVersion() string {
	var tainted []podneeds.Template
	for i := range c.offerings {
		if template := c.offerings[i].Template; len(template.Taints) > 0 {
			tainted = append(tainted, template)
		}
	}
	return digestOfSet(tainted, digestOf) + digestOfSet(c.deviceTaints(), digestOf)
}

// version returns the version of an input in this snapshot.
func (in *inputs) version(of input) string {
	version, known := in.versions[of]
	if ask := in.versionOf[of.kind]; !known && ask != nil {
		version = ask(of.namespace, of.name)
		in.versions[of] = version
	}
	return version
}

// note notes an input that cannot change within a snapshot.
func (in *inputs) note(kind, name string) {
	of := input{kind: kind, name: name}
	in.noteVersion(usedInput{input: of, version: in.version(of)})
}

func (in *inputs) noteVersion(used usedInput) {
	if cached := in.current; cached != nil && !slices.Contains(cached.inputs, used) {
		cached.inputs = append(cached.inputs, used)
	}
}

// noted returns a look-up that notes its results. It returns nil for nil.
func noted[T any](in *inputs, kind string, get func(namespace, name string) (T, error), versionOf func(T) string) func(namespace, name string) (T, error) {
	if get == nil {
		return nil
	}
	version := func(found T, err error) string {
		if err != nil {
			return "error: " + err.Error()
		}
		return versionOf(found)
	}
	in.versionOf[kind] = func(namespace, name string) string { return version(get(namespace, name)) }
	return func(namespace, name string) (T, error) {
		found, err := get(namespace, name)
		in.noteVersion(usedInput{input: input{kind: kind, namespace: namespace, name: name}, version: version(found, err)})
		return found, err
	}
}

// notedByName is noted for objects without a namespace.
func notedByName[T any](in *inputs, kind string, get func(name string) (T, error), versionOf func(T) string) func(name string) (T, error) {
	if get == nil {
		return nil
	}
	lookUp := noted(in, kind, func(_, name string) (T, error) { return get(name) }, versionOf)
	return func(name string) (T, error) { return lookUp("", name) }
}

// withoutError is for a look-up that cannot fail.
func withoutError[T any](found T, _ error) T { return found }

func objectVersion[T metav1.Object](o T) string {
	return string(o.GetUID()) + "/" + o.GetResourceVersion()
}

func podVersion(pod *corev1.Pod) string {
	if pod == nil {
		return ""
	}
	return pod.ResourceVersion
}

func digestOf[T any](value T) string {
	text, _ := json.Marshal(value) // never fails for the fields of API objects
	return new(digest.Encoder(text)).Sum()
}

// digestOfSet ignores the order, as a cache lists objects in any.
func digestOfSet[T any](values []T, versionOf func(T) string) string {
	versions := make([]string, len(values))
	for i := range values {
		versions[i] = versionOf(values[i])
	}
	slices.Sort(versions)
	return digestOf(versions)
}
