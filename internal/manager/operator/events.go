package operator

import (
	"strconv"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Regarding returns a copy of the object for an event whose note may differ from the last one. The recorder merges events about the same
// version of an object, and keeps only their first note. So the copy has the time as its version.
func Regarding(o client.Object, now time.Time) client.Object {
	regarding := o.DeepCopyObject().(client.Object)
	regarding.SetResourceVersion(strconv.FormatInt(now.UnixNano(), 10))
	return regarding
}
