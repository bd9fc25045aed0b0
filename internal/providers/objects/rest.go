package objects

import (
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/drover-sh/drover/internal/base/watches"
)

// RESTConfig returns the configuration of a provider's clients. Without a kubeconfig it is that of the pod's own cluster.
func RESTConfig(kubeconfig string) (*rest.Config, error) {
	config, err := rest.InClusterConfig()
	if kubeconfig != "" {
		config, err = clientcmd.BuildConfigFromFlags("", kubeconfig)
	}
	if err != nil {
		return nil, err
	}
	config = rest.AddUserAgent(config, "drover-autoscaler")
	config.QPS = 300
	config.Burst = 600
	watches.Retry(config)
	return config, nil
}

// Connect returns clients with RESTConfig.
func Connect(kubeconfig string) (dynamic.Interface, meta.RESTMapper, error) {
	config, err := RESTConfig(kubeconfig)
	if err != nil {
		return nil, nil, err
	}
	config.WarningHandler = rest.NoWarnings{} // Cluster API's finalizer causes one for each machine
	http, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, nil, err
	}
	mapper, err := apiutil.NewDynamicRESTMapper(config, http)
	if err != nil {
		return nil, nil, err
	}
	client, err := dynamic.NewForConfigAndClient(config, http)
	return client, mapper, err
}
