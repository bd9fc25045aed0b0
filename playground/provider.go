package playground

import (
	"context"
	"path/filepath"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/machines"
)

// Providers are the node providers that a playground supports.
var Providers = []string{"kwok", "karpenter", "clusterapi"}

// providerCRDs returns the directories of the provider's CustomResourceDefinitions.
func (p *Playground) providerCRDs() (crds []string, err error) {
	switch p.Provider {
	case "karpenter":
		_, crds, err = machines.KarpenterModule(p.root)
	case "clusterapi":
		crds, err = machines.ClusterAPICRDs(p.root)
	}
	return crds, err
}

// startProvider starts the controllers of the provider.
func (p *Playground) startProvider(ctx context.Context) error {
	if p.Provider == "" || p.Provider == "kwok" {
		return nil
	}
	p.Console.Status("starting %s ...", p.Provider)
	list, err := p.readOfferings()
	if err != nil {
		return err
	}
	if p.Provider == "clusterapi" {
		p.machines, err = machines.NewClusterAPI(p.root, p.group, p.Kubeconfig)
	} else {
		p.machines, err = p.newKarpenter(ctx, list.Offerings)
	}
	if err != nil {
		return err
	}
	if err := p.machines.Start(ctx); err != nil || p.Provider != "clusterapi" {
		return err
	}
	return machines.AddCluster(ctx, p.Kubeconfig, p.Kubeconfig, metav1.NamespaceDefault, p.cluster, list.Offerings)
}

func (p *Playground) newKarpenter(ctx context.Context, offerings []configv1alpha1.Offering) (*machines.Controllers, error) {
	if _, err := p.kubectl(ctx, "apply", "-f", "playground/stories/karpenter.yaml"); err != nil {
		return nil, err
	}
	types := filepath.Join(p.Dir, "instance-types.json")
	if err := machines.WriteInstanceTypes(types, offerings); err != nil {
		return nil, err
	}
	return machines.NewKarpenter(p.root, p.group, p.Kubeconfig, types)
}

// providerConfig returns the autoscaler's configuration of the provider.
func (p *Playground) providerConfig() configv1alpha1.ProviderConfig {
	switch p.Provider {
	case "clusterapi":
		return configv1alpha1.ProviderConfig{ClusterAPI: &configv1alpha1.ClusterAPIProvider{Kubeconfig: p.Kubeconfig, OfferingsFile: p.offerings(),
			Clusters: []configv1alpha1.ClusterAPICluster{{ID: p.cluster, Namespace: metav1.NamespaceDefault, Name: p.cluster}}}}
	case "karpenter":
		return configv1alpha1.ProviderConfig{Karpenter: &configv1alpha1.KarpenterProvider{
			Cluster: p.cluster, Kubeconfig: p.Kubeconfig, OfferingsFile: p.offerings(),
			NodeClass:              configv1alpha1.NodeClassReference{Group: "karpenter.kwok.sh", Kind: "KWOKNodeClass", Name: "default"},
			TerminationGracePeriod: &metav1.Duration{Duration: time.Minute},
		}}
	}
	return configv1alpha1.ProviderConfig{KWOK: &configv1alpha1.KWOKProvider{
		OfferingsFile: p.offerings(), Clusters: []configv1alpha1.KWOKCluster{{ID: p.cluster, Kubeconfig: p.Kubeconfig}},
		LaunchLatency: seconds(4), RegisterLatency: seconds(1),
	}}
}
