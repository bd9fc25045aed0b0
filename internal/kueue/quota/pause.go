package quota

import (
	"cmp"
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/shares"
)

// suspendOverridden stops lowering the quotas that another program sets, and writes Events about them. It returns their probes.
func (f *follower) suspendOverridden(ctx context.Context, in *input, now time.Time) (probes map[*shares.QuotaOwner]map[shares.Cell]shares.Quota, err error) {
	overridden, err := f.readOverridden(ctx)
	if err != nil {
		return nil, err
	}
	probes = map[*shares.QuotaOwner]map[shares.Cell]shares.Quota{}
	known := f.objects
	f.objects = map[types.UID]*memory{}
	for owner, cached := range in.cached {
		m := cmp.Or(known[cached.GetUID()], &memory{})
		f.objects[cached.GetUID()] = m
		var why string
		switch {
		case !owner.Follows:
			*m = memory{}
		case overridden[cached.GetUID()]:
			why = "Kueue uses its status.effectiveQuotas"
		case m.restores.Observe(cached, now):
			why = "another writer keeps restoring its numbers: let your GitOps tool ignore nominalQuota and lendingLimit"
			probes[owner] = m.restores.Probe(owner.Object, now)
		}
		owner.Follows = owner.Follows && why == ""
		f.report(cached, m, why, now)
	}
	return probes, nil
}

// memory is what the controller knows of a ClusterQueue or a Cohort.
type memory struct {
	restores shares.RestoreDetector
	// reported is when an Event last said that it is not lowered; zero: it is.
	reported time.Time
}

// reportPeriod is less than the hour for which the API server keeps an Event.
const reportPeriod = 10 * time.Minute

func (f *follower) report(object client.Object, m *memory, why string, now time.Time) {
	switch {
	case why != "" && now.Sub(m.reported) >= reportPeriod:
		f.recorder.Eventf(object, nil, corev1.EventTypeWarning, "QuotaNotLowered", "FollowStock", "Drover does not lower the quota to the stock while %s", why)
		m.reported = now
	case why == "" && !m.reported.IsZero():
		f.recorder.Eventf(object, nil, corev1.EventTypeNormal, "QuotaFollowsStock", "FollowStock", "the quota follows the stock again")
		m.reported = time.Time{}
	}
}

// readOverridden returns the objects with status.effectiveQuotas, which Kueue 0.20 uses in place of their spec. The Go types lack that field.
func (f *follower) readOverridden(ctx context.Context) (map[types.UID]bool, error) {
	overridden := map[types.UID]bool{}
	for _, kind := range ownerKinds {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kueue.SchemeGroupVersion.WithKind(kind + "List"))
		if err := booking.List(ctx, f.cache, []client.ObjectList{list}); err != nil {
			return nil, err
		}
		for _, item := range list.Items {
			overridden[item.GetUID()] = isOverridden(&item)
		}
	}
	return overridden, nil
}

var ownerKinds = []string{"ClusterQueue", "Cohort"}

func isOverridden(object client.Object) bool {
	field, _, _ := unstructured.NestedFieldNoCopy(object.(*unstructured.Unstructured).Object, "status", "effectiveQuotas")
	return field != nil
}
