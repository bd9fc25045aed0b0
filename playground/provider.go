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

// provider is the node provider of a playground, with its offerings.
type provider struct {
	name      string                // one of Providers, or empty for kwok
	root, dir string                // of the repository and of the playground
	machines  *machines.Controllers // nil with kwok
	nodePools bool                  // as in Options
}

// crds returns the directories of the provider's CustomResourceDefinitions.
func (p *provider) crds() (crds []string, err error) {
	switch p.name {
	case "karpenter":
		_, crds, err = machines.KarpenterModule(p.root)
	case "clusterapi":
		crds, err = machines.ClusterAPICRDs(p.root)
	}
	return crds, err
}

// start starts the controllers of the provider in a playground.
func (p *provider) start(ctx context.Context, in *Playground) error {
	if p.name == "" || p.name == "kwok" {
		return nil
	}
	in.Console.Status("starting %s ...", p.name)
	list, err := p.readOfferings()
	if err != nil {
		return err
	}
	if p.name == "clusterapi" {
		p.machines, err = machines.NewClusterAPI(p.root, in.group, in.Kubeconfig)
	} else {
		p.machines, err = p.newKarpenter(ctx, in, list.Offerings)
	}
	if err != nil {
		return err
	}
	if err := p.machines.Start(ctx); err != nil || p.name != "clusterapi" {
		return err
	}
	return machines.AddCluster(ctx, in.Kubeconfig, in.Kubeconfig, metav1.NamespaceDefault, in.cluster, list.Offerings)
}

func (p *provider) newKarpenter(ctx context.Context, in *Playground, offerings []configv1alpha1.Offering) (*machines.Controllers, error) {
	if _, err := in.kubectl(ctx, "apply", "-f", "playground/stories/karpenter.yaml", "-f", "manifests/chart/nodepools/protection.yaml"); err != nil {
		return nil, err
	}
	types := filepath.Join(p.dir, "instance-types.json")
	if err := machines.WriteInstanceTypes(types, offerings); err != nil {
		return nil, err
	}
	return machines.NewKarpenter(p.root, in.group, in.Kubeconfig, types)
}

// config returns the autoscaler's configuration of the provider for a cluster.
func (p *provider) config(cluster, kubeconfig string) configv1alpha1.ProviderConfig {
	switch p.name {
	case "clusterapi":
		return configv1alpha1.ProviderConfig{ClusterAPI: &configv1alpha1.ClusterAPIProvider{Kubeconfig: kubeconfig, OfferingsFile: p.offerings(),
			Clusters: []configv1alpha1.ClusterAPICluster{{ID: cluster, Namespace: metav1.NamespaceDefault, Name: cluster}}}}
	case "karpenter":
		if p.nodePools {
			return configv1alpha1.ProviderConfig{Karpenter: &configv1alpha1.KarpenterProvider{
				Cluster: cluster, Kubeconfig: kubeconfig, OfferingsFile: p.offerings(), NodePools: &configv1alpha1.KarpenterNodePools{},
			}}
		}
		return configv1alpha1.ProviderConfig{Karpenter: &configv1alpha1.KarpenterProvider{
			Cluster: cluster, Kubeconfig: kubeconfig, OfferingsFile: p.offerings(),
			NodeClass:              configv1alpha1.NodeClassReference{Group: "karpenter.kwok.sh", Kind: "KWOKNodeClass", Name: "default"},
			TerminationGracePeriod: &metav1.Duration{Duration: time.Minute},
		}}
	}
	return configv1alpha1.ProviderConfig{KWOK: &configv1alpha1.KWOKProvider{
		OfferingsFile: p.offerings(), Clusters: []configv1alpha1.KWOKCluster{{ID: cluster, Kubeconfig: kubeconfig}},
		LaunchLatency: seconds(4), RegisterLatency: seconds(1),
	}}
}

func (p *provider) offerings() string { return filepath.Join(p.dir, "offerings.yaml") }

// setRacks writes the offerings of stories/offerings.yaml with this stock of GPU nodes in the racks. The autoscaler reads the file again
// when it changes.
func (p *provider) setRacks(stock ...int32) error {
	list, err := p.readOfferings()
	if err != nil {
		return err
	}
	for i, n := range stock {
		list.Offerings[1].Domains[i].Stock = n
	}
	return p.writeOfferings(list)
}

func (p *provider) writeOfferings(list configv1alpha1.OfferingList) error {
	if p.machines != nil {
		if err := p.machines.SetStock(list.Offerings); err != nil {
			return err
		}
	}
	return writeYAML(p.offerings(), &list)
}

func (p *provider) readOfferings() (list configv1alpha1.OfferingList, err error) {
	return list, configv1alpha1.Load(filepath.Join(p.root, "playground/stories/offerings.yaml"), &list)
}
