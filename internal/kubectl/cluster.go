package kubectl

import (
	"context"
	"fmt"
	"io"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	loadbalancev1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

// cluster provides clients that read objects.
type cluster interface {
	// reader returns a client that reads from the API server.
	reader() (client.Reader, error)
	// watch returns a client that reads from a cache, which is updated until the context ends.
	watch(ctx context.Context) (client.Reader, error)
	// mapper resolves the names of types, including short names.
	mapper() (meta.RESTMapper, error)
	// metrics reads those of a pod through the API server.
	metrics(ctx context.Context, pod *corev1.Pod, port int32) (io.ReadCloser, error)
}

func newScheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	builder := runtime.NewSchemeBuilder(clientgoscheme.AddToScheme, fleetv1alpha1.AddToScheme, loadbalancev1alpha1.AddToScheme, kueue.AddToScheme)
	return scheme, builder.AddToScheme(scheme)
}

// server is the cluster of the user's kubeconfig.
type server struct {
	flags *genericclioptions.ConfigFlags
}

// managerEvents selects the events of Drover's manager.
var managerEvents = client.MatchingFields{"source": "drover-rollup"}

func (s *server) reader() (client.Reader, error) {
	config, err := s.flags.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	scheme, err := newScheme()
	if err != nil {
		return nil, err
	}
	config.QPS = -1
	c, err := newListClient(config, scheme)
	return pagedReader{Reader: &eventFilter{Reader: c}}, err
}

func (s *server) mapper() (meta.RESTMapper, error) { return s.flags.ToRESTMapper() }

func (s *server) metrics(ctx context.Context, pod *corev1.Pod, port int32) (io.ReadCloser, error) {
	config, err := s.flags.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	core, err := corev1client.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	return core.Pods(pod.Namespace).ProxyGet("", pod.Name, fmt.Sprint(port), "metrics", nil).Stream(ctx)
}

// eventFilter lists only the events of Drover's manager, unless the caller selects others.
type eventFilter struct{ client.Reader }

// List implements client.Reader.
func (f *eventFilter) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if _, events := list.(*corev1.EventList); events {
		opts = append([]client.ListOption{managerEvents}, opts...)
	}
	return f.Reader.List(ctx, list, opts...)
}

func (s *server) watch(ctx context.Context) (client.Reader, error) {
	config, err := s.flags.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	scheme, err := newScheme()
	if err != nil {
		return nil, err
	}
	objects, err := cache.New(config, cache.Options{Scheme: scheme, DefaultTransform: cache.TransformStripManagedFields(),
		ByObject: map[client.Object]cache.ByObject{&corev1.Event{}: {Field: fields.SelectorFromSet(fields.Set(managerEvents))}}})
	if err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	go func() { ended <- objects.Start(ctx) }()
	if !objects.WaitForCacheSync(ctx) {
		return nil, fmt.Errorf("watching the cluster: %w", <-ended)
	}
	return objects, nil
}
