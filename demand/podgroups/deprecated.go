package podgroups

import (
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/klog/v2"
)

// NewForClients is New for a client that exists. The Cache needs no discovery, and logs to the logger in the context of Run.
//
// Deprecated: Use NewForClient.
func NewForClients(client dynamic.Interface, _ discovery.ServerResourcesInterface, _ klog.Logger) *Cache {
	c, err := NewForClient(client)
	utilruntime.Must(err) // only informers that were started return errors, and these are new
	return c
}
