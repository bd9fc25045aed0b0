package inputs

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

// Kinds are the kinds that a command knows. If it knows one kind of a group, it knows all of them.
type Kinds struct {
	byGroup map[string]map[string]versions
	// used are the names of the kinds that the command reads, as far as they have removed versions.
	used sets.Set[string]
	// fromHelm is set by ForFile.
	fromHelm bool
}

// versions are those of one kind. The version anyVersion stands for all others.
type versions map[string]kind

const anyVersion = "*"

type kind struct {
	// goType is nil if the fields are not checked.
	goType reflect.Type
	// needsValidValues: commands read the kind without this Go type, so they would not find a wrong value. Other kinds may have wrong values
	// unless a command uses them, such as a Secret with placeholders.
	needsValidValues bool
	// removed: no supported Kubernetes serves this version.
	removed bool
}

var (
	// BuiltIn returns the kinds of Kubernetes and of Drover.
	BuiltIn = sync.OnceValue(builtIn)
	// WithKarpenter returns BuiltIn and the kinds of Karpenter.
	WithKarpenter = sync.OnceValue(func() *Kinds { return builtIn().withOutlines("karpenter.yaml") })
	// WithWorkloads returns BuiltIn and the custom resources that the simulator reads: those with pods, and those of Karpenter.
	WithWorkloads = sync.OnceValue(withWorkloads)
)

func withWorkloads() *Kinds {
	k := builtIn().withOutlines("workloads.yaml").withOutlines("karpenter.yaml")
	k.used = sets.New("CronJob", "DaemonSet", "Deployment", "DeviceClass", "HorizontalPodAutoscaler", "PodDisruptionBudget", "PriorityClass",
		"ReplicaSet", "ResourceClaim", "ResourceClaimTemplate", "RuntimeClass", "StatefulSet", "StorageClass")
	return k
}

func builtIn() *Kinds {
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(fleetv1alpha1.AddToScheme(scheme))
	utilruntime.Must(lbv1alpha1.AddToScheme(scheme))
	k := &Kinds{byGroup: map[string]map[string]versions{}}
	for gvk, goType := range scheme.AllKnownTypes() {
		if gvk.Version != runtime.APIVersionInternal {
			k.add(gvk, kind{goType: goType, removed: isRemoved(goType)})
		}
	}
	// configv1alpha1.Decode checks the fields of these kinds, after it has converted the forms of earlier releases.
	for _, c := range []configv1alpha1.Configuration{
		&configv1alpha1.OfferingList{}, &configv1alpha1.AutoscalerConfiguration{}, &configv1alpha1.ManagerConfiguration{},
		&configv1alpha1.CoordinatorConfiguration{}, &configv1alpha1.CapacityRequestArgs{}, &configv1alpha1.PlannedNodesArgs{},
		&configv1alpha1.VNAffinityArgs{},
	} {
		k.add(configv1alpha1.GroupVersion.WithKind(c.Kind()), kind{})
	}
	return k.withOutlines("kubernetes.yaml")
}

func (k *Kinds) add(gvk schema.GroupVersionKind, known kind) {
	if k.byGroup[gvk.Group] == nil {
		k.byGroup[gvk.Group] = map[string]versions{}
	}
	group := k.byGroup[gvk.Group]
	if group[gvk.Kind] == nil {
		group[gvk.Kind] = versions{}
	}
	group[gvk.Kind][gvk.Version] = known
}

// find returns an error if no cluster can have such an object. For an object of another group, it returns a kind without a Go type.
func (k *Kinds) find(apiVersion, name string) (kind, error) {
	gv, err := schema.ParseGroupVersion(apiVersion)
	if err != nil {
		return kind{}, fmt.Errorf("apiVersion: %q: must be like apps/v1", apiVersion)
	}
	group := k.byGroup[gv.Group]
	for _, version := range []string{gv.Version, anyVersion} {
		if found, is := group[name][version]; is {
			return found, nil
		}
	}
	// The group of a custom resource has a dot and no capital letter. One like batch.k8s.io, with a built-in kind, is misspelt.
	mayBeCustom := group == nil && strings.Contains(gv.Group, ".") && gv.Group == strings.ToLower(gv.Group)
	if _, domain, _ := strings.Cut(gv.Group, "."); mayBeCustom && domain != "k8s.io" {
		return kind{}, nil
	}
	spelling, apiVersions := k.similarTo(name)
	switch {
	case mayBeCustom && spelling == "":
		return kind{}, nil
	case spelling == "":
		return kind{}, fmt.Errorf("kind: %q: %s has no such kind", name, apiVersion)
	case spelling != name:
		return kind{}, fmt.Errorf("kind: %q: check its capital letters; the kind is %s", name, spelling)
	default:
		return kind{}, notServed(apiVersion, name, apiVersions)
	}
}

func notServed(apiVersion, name string, served []string) error {
	if len(served) == 0 {
		return fmt.Errorf("apiVersion: %q: Kubernetes has removed the kind %s", apiVersion, name)
	}
	return fmt.Errorf("apiVersion: %q: the kind %s is only in %s", apiVersion, name, strings.Join(served, ", "))
}

// similarTo returns the known kind that differs from a name at most in its case, and its apiVersions that are not removed.
func (k *Kinds) similarTo(name string) (spelling string, apiVersions []string) {
	for group, kinds := range k.byGroup {
		for known, versions := range kinds {
			if !strings.EqualFold(known, name) {
				continue
			}
			spelling = known
			for version, found := range versions {
				if !found.removed {
					apiVersions = append(apiVersions, schema.GroupVersion{Group: group, Version: version}.String())
				}
			}
		}
	}
	slices.Sort(apiVersions)
	return spelling, apiVersions
}
