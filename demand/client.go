package demand

import (
	"context"
	"fmt"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// Requests is a client of CapacityRequests. It returns the errors of k8s.io/apimachinery/pkg/api/errors.
type Requests interface {
	Create(ctx context.Context, request *fleetv1alpha1.CapacityRequest) error
	Get(ctx context.Context, namespace, name string) (*fleetv1alpha1.CapacityRequest, error)
	Update(ctx context.Context, request *fleetv1alpha1.CapacityRequest) error
}

// RESTClient returns a client of fleet.lucy.sh.
func RESTClient(cfg *rest.Config, qps float64, burst int) (*rest.RESTClient, error) {
	return RESTClientOf(fleetv1alpha1.GroupVersion, fleetv1alpha1.AddToScheme, cfg, qps, burst)
}

// RESTClientOf returns a client of an API group with custom resources. It has its own rate limit, and uses JSON, as custom resources do not
// support protobuf.
func RESTClientOf(
	gv schema.GroupVersion, addToScheme func(*runtime.Scheme) error, cfg *rest.Config, qps float64, burst int,
) (*rest.RESTClient, error) {
	scheme := runtime.NewScheme()
	if err := addToScheme(scheme); err != nil {
		return nil, fmt.Errorf("building the scheme of %s: %w", gv, err)
	}
	own := rest.CopyConfig(cfg)
	own.GroupVersion = &gv
	own.APIPath = "/apis"
	own.ContentType = runtime.ContentTypeJSON
	own.AcceptContentTypes = runtime.ContentTypeJSON
	own.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	own.QPS = float32(qps)
	own.Burst = burst
	own.RateLimiter = nil
	if own.UserAgent == "" {
		own.UserAgent = rest.DefaultKubernetesUserAgent()
	}
	client, err := rest.RESTClientFor(own)
	if err != nil {
		return nil, fmt.Errorf("building a client of %s: %w", gv, err)
	}
	return client, nil
}

// NewRequests returns Requests that use client, which is from RESTClient.
func NewRequests(client rest.Interface) Requests { return &restRequests{client: client} }

type restRequests struct{ client rest.Interface }

const requestsResource = "capacityrequests"

func (r *restRequests) Create(ctx context.Context, request *fleetv1alpha1.CapacityRequest) error {
	return r.client.Verb(http.MethodPost).Namespace(request.Namespace).Resource(requestsResource).
		Body(request).Do(ctx).Error()
}

func (r *restRequests) Get(ctx context.Context, namespace, name string) (*fleetv1alpha1.CapacityRequest, error) {
	out := &fleetv1alpha1.CapacityRequest{}
	err := r.client.Get().Namespace(namespace).Resource(requestsResource).Name(name).
		VersionedParams(&metav1.GetOptions{}, metav1.ParameterCodec).Do(ctx).Into(out)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (r *restRequests) Update(ctx context.Context, request *fleetv1alpha1.CapacityRequest) error {
	return r.client.Put().Namespace(request.Namespace).Resource(requestsResource).Name(request.Name).
		Body(request).Do(ctx).Error()
}

// WatchUpcomingNodes calls set for each new or changed UpcomingNode of the namespace, and deleted for each deleted one, until ctx ends.
// Calls are not concurrent. There are none while the CRD is not installed, or reading it is forbidden.
func WatchUpcomingNodes(
	ctx context.Context, client rest.Interface, namespace string, set func(*fleetv1alpha1.UpcomingNode), deleted func(name string),
) {
	update := func(obj any) {
		if n, ok := obj.(*fleetv1alpha1.UpcomingNode); ok {
			set(n)
		}
	}
	_, controller := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(client, "upcomingnodes", namespace, fields.Everything()),
		ObjectType:    &fleetv1alpha1.UpcomingNode{},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    update,
			UpdateFunc: func(_, obj any) { update(obj) },
			DeleteFunc: func(obj any) {
				if node, err := cache.DeletionHandlingObjectToName(obj); err == nil {
					deleted(node.Name)
				}
			},
		},
	})
	controller.RunWithContext(ctx)
}
