package app

import (
	"github.com/spf13/cobra"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/component-base/version/verflag"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/cmd/kube-scheduler/app/options"

	"github.com/drover-sh/drover/internal/demand/featuregates"
)

// setGates sets the feature gates that depend on the cluster's APIs.
func setGates(c *cobra.Command) error {
	if c.Flag("write-config-to").Changed || c.Flag("version").Value.String() == string(verflag.VersionRaw) {
		return featuregates.WithoutCluster(utilfeature.DefaultMutableFeatureGate)
	}
	client, err := clientOf(c)
	if err != nil {
		return err
	}
	return featuregates.Follow(c.Context(), utilfeature.DefaultMutableFeatureGate, featuregates.In(client))
}

// clientOf returns a client of the API server that kube-scheduler will use.
func clientOf(c *cobra.Command) (kubernetes.Interface, error) {
	kubeconfig := c.Flag("kubeconfig").Value.String()
	if file := c.Flag("config").Value.String(); file != "" {
		config, err := options.LoadConfigFromFile(klog.FromContext(c.Context()), file)
		if err != nil {
			return nil, err
		}
		kubeconfig = config.ClientConnection.Kubeconfig
	}
	config, err := clientcmd.BuildConfigFromFlags(c.Flag("master").Value.String(), kubeconfig)
	if err != nil {
		return nil, err
	}
	return kubernetes.NewForConfig(config)
}
