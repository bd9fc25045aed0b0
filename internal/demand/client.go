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

// Requests is a client for CapacityRequests. Its errors must work with the functions of k8s.io/apimachinery/pkg/api/errors.
type Requests interface {
	Create(ctx context.Context, request *fleetv1alpha1.CapacityRequest) error
	Get(ctx context.Context, namespace, name string) (*fleetv1alpha1.CapacityRequest, error)
	Update(ctx context.Context, request *fleetv1alpha1.CapacityRequest) error
}

// RESTClient returns a client for Drover's API group fleet.lucy.sh. The client has its own rate limit.
func RESTClient(cfg *rest.Config, qps float64, burst int) (*rest.RESTClient, error) {
	return RESTClientOf(fleetv1alpha1.GroupVersion, fleetv1alpha1.AddToScheme, cfg, qps, burst)
}

// RESTClientOf returns a client for an API group of custom resources. The client has its own rate limit. It uses JSON, because custom
// resources do not support protobuf.
func RESTClientOf(
	gv schema.GroupVersion, addToScheme func(*runtime.Scheme) error, cfg *rest.Config, qps float64, burst int,
) (*rest.RESTClient, error) {
	scheme := runtime.NewScheme()
	if err := addToScheme(scheme); err != nil {
		return nil, fmt.Errorf("building the scheme of %s: %w", gv, err)
	}
	config := withOwnRateLimit(cfg, qps, burst)
	config.GroupVersion = &gv
	config.APIPath = "/apis"
	config.ContentType = runtime.ContentTypeJSON
	config.AcceptContentTypes = runtime.ContentTypeJSON
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	if config.UserAgent == "" {
		config.UserAgent = rest.DefaultKubernetesUserAgent()
	}
	client, err := rest.RESTClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("building a client of %s: %w", gv, err)
	}
	return client, nil
}

// withOwnRateLimit returns a copy of cfg with the given rate limit. Clients built from the copy do not share the rate limiter of cfg.
func withOwnRateLimit(cfg *rest.Config, qps float64, burst int) *rest.Config {
	config := rest.CopyConfig(cfg)
	config.QPS = float32(qps)
	config.Burst = burst
	config.RateLimiter = nil
	return config
}

// NewRequests returns an implementation of Requests. The client must come from RESTClient.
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

// WatchUpcomingNodes watches the UpcomingNodes of a namespace until ctx ends. It calls onSet when a node is added or updated, and onDelete when
// a node is deleted. The callbacks never run concurrently. They are not called while the CRD is missing, or the client lacks permission to read it.
func WatchUpcomingNodes(
	ctx context.Context, client rest.Interface, namespace string, onSet func(*fleetv1alpha1.UpcomingNode), onDelete func(name string),
) {
	handleSet := func(obj any) {
		if node, ok := obj.(*fleetv1alpha1.UpcomingNode); ok {
			onSet(node)
		}
	}
	handleDelete := func(obj any) {
		if node, err := cache.DeletionHandlingObjectToName(obj); err == nil {
			onDelete(node.Name)
		}
	}
	_, controller := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(client, "upcomingnodes", namespace, fields.Everything()),
		ObjectType:    &fleetv1alpha1.UpcomingNode{},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    handleSet,
			UpdateFunc: func(_, obj any) { handleSet(obj) },
			DeleteFunc: handleDelete,
		},
	})
	controller.RunWithContext(ctx)
}
