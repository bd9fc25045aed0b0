package inputs

import (
	"bytes"
	"reflect"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/base/decoding"
)

// oldestMinor is that of the oldest Kubernetes in docs/install.md.
const oldestMinor = 34

// isRemoved reports whether no supported Kubernetes serves a type of k8s.io/api.
func isRemoved(goType reflect.Type) bool {
	lifecycle, has := reflect.New(goType).Interface().(interface{ APILifecycleRemoved() (major, minor int) })
	if !has {
		return false
	}
	major, minor := lifecycle.APILifecycleRemoved()
	return major == 1 && minor <= oldestMinor
}

// helmFallbacks are the kinds for which many charts ask the cluster for the version. "helm template" has no cluster, so they fall back to a
// removed version, although an installation gets the current one.
var helmFallbacks = sets.New("CronJob", "HorizontalPodAutoscaler", "PodDisruptionBudget")

// ForFile returns the kinds for a file with this content. They admit helmFallbacks if Helm has rendered the file.
func (k *Kinds) ForFile(data []byte) *Kinds {
	const headSize = 64 << 10
	head, _ := decoding.Text(data[:min(len(data), headSize)]) // decoding.ReadManifests reports a wrong encoding
	forFile := *k
	forFile.fromHelm = bytes.Contains(head, []byte("# Source: "))
	return &forFile
}

// checkRemoved returns the error for an object with a removed version, if the command uses it.
func (k *Kinds) checkRemoved(o *decoding.Object) error {
	if !k.used.Has(o.Kind) {
		return nil
	}
	if k.fromHelm && helmFallbacks.Has(o.Kind) {
		return nil
	}
	_, served := k.similarTo(o.Kind)
	return notServed(o.APIVersion, o.Kind, served)
}
