// Package karpenter is a provider that launches machines with Karpenter, but without its scheduling: each machine is a NodeClaim. It works
// with all cloud providers of Karpenter. The offerings are those of NodePools that it takes over, or those of a file.
//
// Start reading at pooled.Run for NodePools, at standalone.Create for a file, and at fleet for several clusters.
//
// # Why NodePools are taken over in place
//
// Pods select NodePools, so Drover's nodes are members of the user's NodePools. Karpenter has no switch that turns one NodePool off. A limit
// on cpu or a budget of 0 would overwrite the user's, and GitOps tools would restore it. So Drover adds a limit with its own name, and an
// annotation on each Node. Karpenter still reports drift and handles interruptions, and giving a NodePool back only removes these marks.
//
// Karpenter's metrics lack labels and most resources, so package ec2 has its own table of instance types. Its facts are from Karpenter's
// provider for AWS.
//
// # Why each cluster has its own offerings
//
// In one list of offerings, each new price would cause a plan for every cluster. Clusters share a capacity reservation by its ID, which ends
// the offering's name. A stored machine has its offering's name, so it counts even if its cluster cannot be reached.
//
// # Failed launches
//
// While EC2 throttles, a NodeClaim waits. After any other failure it is deleted at once, because it would block Karpenter. Karpenter 1.15
// refuses a NodeClaim for a full reservation without a call to EC2, so repeating such a launch is cheap.
package karpenter

// Rights of the provider in the cluster.
//
// +kubebuilder:rbac:groups=karpenter.sh,resources=nodeclaims,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=events,verbs=list
// +kubebuilder:rbac:groups=karpenter.k8s.aws;karpenter.azure.com;karpenter.k8s.gcp;karpenter.kwok.sh,resources=ec2nodeclasses;aksnodeclasses;gcenodeclasses;kwoknodeclasses,verbs=list;watch

import (
	"fmt"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
	"github.com/drover-sh/drover/internal/providers/objects"
)

var (
	nodeClaims   = schema.GroupVersionResource{Group: "karpenter.sh", Version: "v1", Resource: "nodeclaims"}
	nodePools    = nodepoollease.NodePools
	nodeOverlays = schema.GroupVersionResource{Group: "karpenter.sh", Version: "v1alpha1", Resource: "nodeoverlays"}
	nodes        = schema.GroupVersionResource{Version: "v1", Resource: "nodes"}
	pods         = schema.GroupVersionResource{Version: "v1", Resource: "pods"}
	events       = schema.GroupVersionResource{Version: "v1", Resource: "events"}
)

const (
	groupAWS          = ec2.Group
	capacityReserved  = "reserved"
	labelCapacityType = nodepool.LabelCapacityType
	labelNodePool     = nodepool.LabelNodePool
	labelTenancy      = groupAWS + "/instance-tenancy"
	labelReservation  = groupAWS + "/capacity-reservation-id"
)

// New returns the provider of a configuration.
func New(config *configv1alpha1.KarpenterProvider, log logr.Logger) (provider.Interface, error) {
	if len(config.Clusters) > 0 {
		return newFleet(config, log)
	}
	client, mapper, err := objects.Connect(config.Kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("provider.karpenter.kubeconfig: %q: %w", config.Kubeconfig, err)
	}
	return newSingle(&claims{config: config, client: client, mapper: mapper, clock: clock.RealClock{}, log: log})
}

// newSingle returns the provider for one cluster.
func newSingle(common *claims) (provider.Interface, error) {
	if err := common.readFile(); err != nil {
		return nil, err
	}
	options := objects.Options{Client: common.client, Resource: nodeClaims, Namespaces: map[string]string{common.config.Cluster: ""}, Clock: common.clock, Log: common.log}
	if common.config.NodePools != nil {
		return newPooled(common, options)
	}
	options.Kind = &standalone{claims: common}
	return objects.New(options)
}

// readFile reads the offerings file, if there is one. Without NodePools, its offerings become the current ones.
func (k *claims) readFile() (err error) {
	if k.config.NodePools == nil || k.config.OfferingsFile != "" {
		k.file, err = provider.ReadCatalogue(k.config.OfferingsFile, k.clock, k.log)
	}
	if err == nil && k.config.NodePools == nil {
		err = (&standalone{claims: k}).refresh()
	}
	if err != nil {
		return fmt.Errorf("provider.karpenter.offeringsFile: %w", err)
	}
	return nil
}

func newPooled(common *claims, options objects.Options) (_ provider.Interface, err error) {
	k := &pooled{claims: common}
	k.heartbeat.after = nodepoollease.DefaultAfter
	if f := common.config.NodePools.Fallback; f != nil {
		k.heartbeat.after = f.After.Duration
		if k.heartbeat.lease, err = openLease(common.config.Kubeconfig, f.Namespace, k.clock.Now()); err != nil {
			return nil, fmt.Errorf("provider.karpenter.nodePools.fallback: %w", err)
		}
	}
	options.Kind = k
	p, err := objects.New(options)
	if err != nil {
		return nil, err
	}
	return pooledProvider{Provider: p, kind: k}, nil
}
