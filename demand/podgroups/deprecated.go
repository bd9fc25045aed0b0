package podgroups

import (
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/klog/v2"
)

// NewForClients returns a Cache that uses the given client. The other arguments are ignored: the Cache does not need discovery, and takes
// its logger from the context that is passed to Run.
//
// Deprecated: Use NewForClient.
func NewForClients(client dynamic.Interface, _ discovery.ServerResourcesInterface, _ klog.Logger) *Cache {
	c, err := NewForClient(client)
	utilruntime.Must(err) // This cannot fail, because only an informer that is already running returns errors.
	return c
}
