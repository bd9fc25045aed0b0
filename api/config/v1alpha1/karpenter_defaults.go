package v1alpha1

import (
	"maps"
	"regexp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

func (k *KarpenterProvider) setDefaults() {
	setDuration(&k.TerminationGracePeriod, 0)
	k.NodePools.setDefaults()
	for i := range k.Clusters {
		k.Clusters[i].NodePools.setDefaults()
	}
}

func (p *KarpenterNodePools) setDefaults() {
	if p == nil {
		return
	}
	setDefault(&p.Namespace, metav1.NamespaceSystem)
	setDuration(&p.PricePeriod, 15*time.Second)
	setDefault(&p.VMMemoryOverheadPercent, new(0.075))
	if p.Fallback != nil {
		setDuration(&p.Fallback.After, time.Minute)
	}
}

func (k *KarpenterProvider) validate(path *field.Path) field.ErrorList {
	errs := slices.Concat(k.validateClusters(path), k.validateReservations(path.Child("reservations")))
	if k.NodePools != nil {
		return append(errs, k.NodePools.validate(path.Child("nodePools"))...)
	}
	return slices.Concat(errs,
		required(path.Child("offeringsFile"), k.OfferingsFile, ""),
		k.NodeClass.validate(path.Child("nodeClass")),
		atLeast(path.Child("terminationGracePeriod"), k.TerminationGracePeriod, 0))
}

func (k *KarpenterProvider) validateClusters(path *field.Path) (errs field.ErrorList) {
	if len(k.Clusters) == 0 || k.Kubeconfig != "" {
		errs = required(path.Child("cluster"), k.Cluster, "")
	}
	ids := []string{k.Cluster}
	for i, c := range k.Clusters {
		at := path.Child("clusters").Index(i)
		errs = slices.Concat(errs, uniqueCluster(at.Child("id"), c.ID, ids), c.validate(at, k.NodePools != nil))
		ids = append(ids, c.ID)
		if c.Kubeconfig != "" && (c.Kubeconfig == k.Kubeconfig ||
			slices.ContainsFunc(k.Clusters[:i], func(other KarpenterCluster) bool { return other.Kubeconfig == c.Kubeconfig })) {
			errs = append(errs, field.Duplicate(at.Child("kubeconfig"), c.Kubeconfig))
		}
	}
	return errs
}

func (c *KarpenterCluster) validate(path *field.Path, nodePools bool) field.ErrorList {
	errs := required(path.Child("kubeconfig"), c.Kubeconfig, "a file with the credentials for that cluster")
	if c.ID != "" {
		errs = append(errs, check(path.Child("id"), c.ID, validation.IsDNS1123Subdomain)...)
	}
	if c.MetricsService != "" {
		errs = append(errs, check(path.Child("metricsService"), c.MetricsService, validation.IsDNS1123Label)...)
	}
	switch {
	case c.NodePools != nil && !nodePools:
		return append(errs, field.Forbidden(path.Child("nodePools"), "needs provider.karpenter.nodePools: either all clusters use NodePools, or none"))
	case c.NodeClass != nil && nodePools:
		return append(errs, field.Invalid(path.Child("nodeClass"), c.NodeClass.Name, "set it in the NodePools"))
	case len(c.StartupTaints) > 0 && nodePools:
		return append(errs, field.Invalid(path.Child("startupTaints"), c.StartupTaints[0].Key, "set them in the NodePools"))
	case c.NodePools != nil:
		return append(errs, c.NodePools.validate(path.Child("nodePools"))...)
	case c.NodeClass != nil:
		return append(errs, c.NodeClass.validate(path.Child("nodeClass"))...)
	}
	return errs
}

var reservationID = regexp.MustCompile(`^cr-[0-9a-f]+$`)

func (k *KarpenterProvider) validateReservations(path *field.Path) (errs field.ErrorList) {
	for _, id := range slices.Sorted(maps.Keys(k.Reservations)) {
		switch size := k.Reservations[id]; {
		case k.NodePools == nil || len(k.Clusters) == 0:
			errs = append(errs, field.Invalid(path.Key(id), size, "has no effect without provider.karpenter.clusters and provider.karpenter.nodePools"))
		case !reservationID.MatchString(id):
			errs = append(errs, field.Invalid(path, id, "must be the id of a capacity reservation, such as cr-0123456789abcdef0"))
		case size < 0:
			errs = append(errs, field.Invalid(path.Key(id), size, "must not be negative"))
		}
	}
	return errs
}

func (r *NodeClassReference) validate(path *field.Path) field.ErrorList {
	return slices.Concat(
		required(path.Child("group"), r.Group, ""),
		required(path.Child("kind"), r.Kind, ""),
		required(path.Child("name"), r.Name, ""))
}

func (p *KarpenterNodePools) validate(path *field.Path) field.ErrorList {
	errs := slices.Concat(
		checkEach(path.Child("names"), p.Names, validation.IsDNS1123Subdomain),
		check(path.Child("namespace"), p.Namespace, validation.IsDNS1123Label),
		positive(path.Child("pricePeriod"), p.PricePeriod),
		notNegative(path, map[string]float64{"reservedENIs": float64(p.ReservedENIs)}))
	if f := p.Fallback; f != nil {
		errs = slices.Concat(errs,
			check(path.Child("fallback", "namespace"), f.Namespace, validation.IsDNS1123Label),
			atLeast(path.Child("fallback", "after"), f.After, 10*time.Second))
	}
	if share := p.VMMemoryOverheadPercent; share != nil && !(*share >= 0 && *share < 1) {
		errs = append(errs, field.Invalid(path.Child("vmMemoryOverheadPercent"), *share, "must be at least 0 and less than 1, such as 0.075"))
	}
	return errs
}
