package membership

import (
	"context"
	"encoding/json"
	"fmt"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// Every Lease has the versions up to which its member has handled all events. After a crash, the next owners first
// reconcile the objects that are newer: their events were pending. Renewals write the Lease anyway.

// HandledByAll returns the version of a resource up to which every member of the group has handled all events, members that have crashed included.
// It is "" if no Lease has one. An error means that a member may have ended before it wrote one.
func (e *Member) HandledByAll(ctx context.Context, r sharding.Resource) (handled sharding.Version, err error) {
	leases, err := e.listLeases(ctx)
	if err != nil {
		return "", err
	}
	for _, l := range leases {
		var versions sharding.Versions
		text, annotated := l.Annotations[lbv1alpha1.AnnotationHandled]
		if annotated {
			if err := json.Unmarshal([]byte(text), &versions); err != nil {
				return "", fmt.Errorf("annotation %s of Lease %s: %w", lbv1alpha1.AnnotationHandled, l.Name, err)
			}
		}
		v := versions[r]
		if v == "" && (annotated || ptr.Deref(l.Spec.HolderIdentity, "") == "") {
			return "", fmt.Errorf("no version of %s in Lease %s", r, l.Name)
		}
		if v != "" && (handled == "" || notOlder(string(handled), string(v))) {
			handled = v
		}
	}
	return handled, nil
}

// listLeases reads the Leases of all members from the API server.
func (e *Member) listLeases(ctx context.Context) ([]coordinationv1.Lease, error) {
	var leases coordinationv1.LeaseList
	if err := e.api.List(ctx, &leases, client.InNamespace(e.group.Namespace), client.MatchingLabels{lbv1alpha1.LabelWatchGroup: e.group.Name}); err != nil {
		return nil, fmt.Errorf("list the Leases of WatchGroup %s: %w", e.group, err)
	}
	return leases.Items, nil
}

// annotateHandled writes the versions to the member's Lease. The annotation stays for two Lease durations after the
// member's slice has become empty, so that the next owners can read it.
func (k *leaseKeeper) annotateHandled(lease *coordinationv1.Lease) {
	if k.caches == nil {
		return
	}
	var versions sharding.Versions
	k.DoWork(func(m *sharding.Member) {
		// Without a slice, as after an outage, the objects of an earlier session may have no new owner yet.
		versions = k.caches.Handled(m)
		if versions != nil || m.Slice().Session == "" || m.Moving() {
			k.idleSince = Now()
		}
	})
	if versions == nil {
		if Now()-k.idleSince > 2*k.Policy.LeaseDuration {
			delete(lease.Annotations, lbv1alpha1.AnnotationHandled)
		}
		return
	}
	text, err := json.Marshal(versions)
	if err != nil {
		return // a map of strings has no error
	}
	metav1.SetMetaDataAnnotation(&lease.ObjectMeta, lbv1alpha1.AnnotationHandled, string(text))
}
