// Package clusterapi is a provider that launches machines with Cluster API: each is a Machine in the management cluster
// without a MachineSet. It works with all infrastructure and bootstrap providers that support MachineDeployments.
//
// Start reading at kind.Create.
package clusterapi

// Rights of the provider in the management cluster.
//
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machines,verbs=get;list;watch;create;delete
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machinedeployments;machinepools,verbs=list;watch
// +kubebuilder:rbac:groups=infrastructure.cluster.x-k8s.io;bootstrap.cluster.x-k8s.io,resources=*,verbs=get;list;create;delete

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/objects"
)

var (
	groupVersion    = schema.GroupVersion{Group: "cluster.x-k8s.io", Version: "v1beta2"}
	machineResource = groupVersion.WithResource("machines")
)

type kind struct {
	clusters  map[string]configv1alpha1.ClusterAPICluster
	client    dynamic.Interface
	mapper    meta.RESTMapper
	catalogue *provider.Catalogue
	// sources are the MachineDeployments and MachinePools with the label of an offering.
	factory dynamicinformer.DynamicSharedInformerFactory
	sources []cache.SharedIndexInformer
	// creating is locked for reading while parts wait for their Machine, and for writing while a sweep deletes a part.
	creating   sync.RWMutex
	sweepClock clock.Clock
	log        logr.Logger
}

// New returns the provider of a configuration.
func New(config *configv1alpha1.ClusterAPIProvider, log logr.Logger) (provider.Interface, error) {
	return newProvider(config, clock.RealClock{}, log)
}

func newProvider(config *configv1alpha1.ClusterAPIProvider, sweepClock clock.Clock, log logr.Logger) (provider.Interface, error) {
	k := &kind{clusters: map[string]configv1alpha1.ClusterAPICluster{}, sweepClock: sweepClock, log: log}
	namespaces := map[string]string{}
	for _, c := range config.Clusters {
		k.clusters[c.ID] = c
		namespaces[c.ID] = c.Namespace
	}
	var err error
	if k.client, k.mapper, err = objects.Connect(config.Kubeconfig); err != nil {
		return nil, fmt.Errorf("provider.clusterapi.kubeconfig: %q: %w", config.Kubeconfig, err)
	}
	if k.catalogue, err = provider.ReadCatalogue(config.OfferingsFile, clock.RealClock{}, log); err != nil {
		return nil, fmt.Errorf("provider.clusterapi.offeringsFile: %w", err)
	}
	k.factory = dynamicinformer.NewFilteredDynamicSharedInformerFactory(k.client, 0, "",
		func(o *metav1.ListOptions) { o.LabelSelector = fleetv1alpha1.LabelOffering })
	for _, resource := range []string{"machinedeployments", "machinepools"} {
		k.sources = append(k.sources, k.factory.ForResource(groupVersion.WithResource(resource)).Informer())
	}
	return objects.New(objects.Options{Kind: k, Client: k.client, Resource: machineResource, Namespaces: namespaces, Clock: clock.RealClock{}, Log: log})
}

// Run implements objects.Kind.
func (k *kind) Run(ctx context.Context, changed func()) {
	k.factory.Start(ctx.Done())
	var sweeps sync.WaitGroup
	sweeps.Go(func() { k.runSweeps(ctx) })
	k.catalogue.Run(ctx, changed)
	sweeps.Wait()
	k.factory.Shutdown()
}

var errNotSynced = errors.New("the MachineDeployments and MachinePools are not listed yet")

// sourcesOf returns the MachineDeployments and MachinePools of a cluster, by offering.
func (k *kind) sourcesOf(cluster string) (map[string][]*unstructured.Unstructured, error) {
	out := map[string][]*unstructured.Unstructured{}
	for _, informer := range k.sources {
		if !informer.HasSynced() {
			return nil, errNotSynced
		}
		for _, obj := range informer.GetStore().List() {
			source, is := obj.(*unstructured.Unstructured)
			if !is || source.GetNamespace() != k.clusters[cluster].Namespace {
				continue
			}
			if name, _, _ := unstructured.NestedString(source.Object, "spec", "clusterName"); name == k.clusters[cluster].Name {
				offering := source.GetLabels()[fleetv1alpha1.LabelOffering]
				out[offering] = append(out[offering], source)
			}
		}
	}
	return out, nil
}

// Create implements objects.Kind.
func (k *kind) Create(ctx context.Context, request provider.Request, meta metav1.ObjectMeta) error {
	sources, err := k.sourcesOf(request.Cluster)
	if err != nil {
		return err
	}
	if found := sources[request.Offering]; len(found) != 1 {
		return apierrors.NewBadRequest(fmt.Sprintf("%d MachineDeployments and MachinePools of Cluster %s/%s have the label %s=%s, it has to be one",
			len(found), meta.Namespace, k.clusters[request.Cluster].Name, fleetv1alpha1.LabelOffering, request.Offering))
	}
	source := sources[request.Offering][0]
	templates, err := templatesOf(source)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	machine := machineOf(source, request, meta)
	k.creating.RLock()
	defer k.creating.RUnlock()
	for _, t := range templates {
		if err := k.clone(ctx, t, machine); err != nil {
			return err
		}
	}
	_, err = k.client.Resource(machineResource).Namespace(meta.Namespace).Create(ctx, machine, metav1.CreateOptions{})
	return err
}

// clone creates the machine's object from a template, and adds a reference to the machine.
func (k *kind) clone(ctx context.Context, t template, machine *unstructured.Unstructured) error {
	from, err := k.resource(t.GroupKind, machine.GetNamespace())
	if err != nil {
		return err
	}
	object, err := from.Get(ctx, t.name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("reading %s %s: %w", t.Kind, t.name, err)
	}
	to, err := k.resource(t.made(), machine.GetNamespace())
	if err != nil {
		return err
	}
	if _, err := to.Create(ctx, t.clone(object, machine), metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("creating %s %s: %w", t.made().Kind, machine.GetName(), err)
	}
	return nil
}

func (k *kind) resource(of schema.GroupKind, namespace string) (dynamic.ResourceInterface, error) {
	mapping, err := k.mapper.RESTMapping(of)
	if err != nil {
		return nil, err
	}
	return k.client.Resource(mapping.Resource).Namespace(namespace), nil
}

// Status implements objects.Kind.
func (k *kind) Status(machine *unstructured.Unstructured) objects.Status { return statusOf(machine) }

// Offerings implements objects.Kind.
func (k *kind) Offerings(context.Context) ([]provider.Offering, error) {
	out := slices.Clone(k.catalogue.Offerings())
	for cluster := range k.clusters {
		sources, err := k.sourcesOf(cluster)
		if err != nil {
			continue // not synced yet
		}
		for i := range out {
			if found := sources[out[i].Name]; out[i].Template == "" && len(found) == 1 {
				if out[i].Templates == nil {
					out[i].Templates = map[string]string{}
				}
				out[i].Templates[cluster] = versionOf(found[0])
			}
		}
	}
	return out, nil
}
