package sharded

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// A transfer moves an object to the Virtual Node of its parent. It takes three writes:
//
//  1. A member requests the transfer by setting the annotation sharding.AnnotationTransferTo (adopt.go). From then on, the object is
//     "in transit": no member starts a reconcile or a write of the object (hold.go).
//  2. The owner of the object waits until the running reconciles and writes have ended, and until the object's children have left.
//     It then changes the object's labels (transfer_worker.go).
//  3. The new owner waits until it has the children in its cache. It then removes the annotation.
//
// Only the owner gives an object away, so the object has one owner at every moment. An owner that runs an older Drover version without
// transfers keeps the object. The request is stored in the object, so that the next owner can continue the transfer after a crash.
// If the new owner changed the labels, the old one could still be working on the object. An adoption costs three more writes and about ten reads.

const (
	// fieldManager is the name under which the writes of transfers appear in managedFields.
	fieldManager = "drover-sharded"
	// notTransferableTTL is how long a member waits before it retries a transfer that was not allowed.
	notTransferableTTL = 10 * time.Minute
)

var (
	// errInTransit is returned for a reconcile or a write of an object whose transfer has been requested.
	errInTransit = fmt.Errorf("the object is being transferred to another shard: %w", ErrNotOwned)
	// errNotTransferable means that an object has to stay in its Virtual Node. The errors that give the reason wrap it.
	errNotTransferable = errors.New("the object cannot be transferred to the shard of its parent")
)

// transfers moves objects to the Virtual Node of their parent. It requests such moves, and carries them out for the objects that this
// member owns. It exists only if the WatchGroup's selector is "Labels".
type transfers struct {
	caches    *caches
	buckets   sharding.Buckets
	apiReader client.Reader
	// writer is not rate-limited. Instead, each write first waits for the rate limiter below.
	writer  client.Writer
	limiter flowcontrol.RateLimiter

	queue workqueue.TypedRateLimitingInterface[transferCandidate]
	// notTransferableReasons maps an object's UID to the error that explains why it cannot be transferred. Each error wraps
	// errNotTransferable.
	notTransferableReasons *expiring.Expiring
}

// newTransfers sets up the clients and the queue for a member's transfers. config.RateLimiter must be the member's rate limiter.
func newTransfers(c *caches, buckets sharding.Buckets, config *rest.Config, opts client.Options) (*transfers, error) {
	opts.Scheme = runtime.NewScheme()
	if err := lbv1alpha1.AddToScheme(opts.Scheme); err != nil {
		return nil, err
	}
	apiReader, err := client.New(config, opts)
	if err != nil {
		return nil, err
	}
	writer, err := newWriter(client.New, config, opts, c.Policy.RequestTimeout)
	if err != nil {
		return nil, err
	}
	return &transfers{
		caches:                 c,
		buckets:                buckets,
		apiReader:              apiReader,
		writer:                 writer,
		limiter:                config.RateLimiter,
		queue:                  workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedItemBasedRateLimiter[transferCandidate]()),
		notTransferableReasons: expiring.NewExpiring(),
	}, nil
}

// A liveObject is the metadata of a labelled object, as read from the API server, together with its kind and its Virtual Node.
type liveObject struct {
	*metav1.PartialObjectMetadata
	kind *kind
	vn   sharding.VirtualNode
}

// transferRequestOf returns the value of the annotation that requests the transfer of obj, or "" if obj is not in transit.
func transferRequestOf(obj client.Object) string {
	return obj.GetAnnotations()[sharding.AnnotationTransferTo]
}

func (o *liveObject) inTransit() bool { return transferRequestOf(o) != "" }

// hasHashKey reports whether the user has chosen the object's Virtual Node with a hash key. Such an object does not follow its parent.
func hasHashKey(obj client.Object) bool {
	return obj.GetAnnotations()[sharding.AnnotationHashKey] != ""
}

// readLive reads an object from the API server. It returns nil if the object does not exist, has no valid Virtual Node label, or is outside of
// the cache's selectors.
func (t *transfers) readLive(ctx context.Context, k *kind, key client.ObjectKey) (*liveObject, error) {
	t.caches.metrics.liveReads("transfer").Inc()
	obj, err := k.listWatchIn(key.Namespace).getLive(ctx, t.apiReader, key, onlyMetadata)
	if obj == nil {
		return nil, err
	}
	vn, err := t.caches.mapping.virtualNodeOf(obj)
	if err != nil {
		return nil, nil
	}
	return &liveObject{PartialObjectMetadata: obj.(*metav1.PartialObjectMetadata), kind: k, vn: vn}, nil
}

// requestPrefix returns the prefix of this WatchGroup's transfer annotations: "<namespace>/<name>/". The admission policy that protects the
// labels reads the namespace from the annotation, to check that the writer is a member.
func (t *transfers) requestPrefix() string { return t.caches.Group().String() + "/" }

// destinationOf returns the Virtual Node named in an object's transfer annotation. If the annotation is invalid or was set by another
// WatchGroup, it returns an error that wraps errNotTransferable.
func (t *transfers) destinationOf(obj *liveObject) (sharding.VirtualNode, error) {
	number, fromThisGroup := strings.CutPrefix(transferRequestOf(obj), t.requestPrefix())
	vn, err := sharding.ParseVirtualNode(number, t.buckets.V)
	if !fromThisGroup || err != nil {
		return 0, fmt.Errorf("%w: annotation %s: %q is not %q and a shard", errNotTransferable, sharding.AnnotationTransferTo,
			transferRequestOf(obj), t.requestPrefix())
	}
	return vn, nil
}

// checkTransferable returns an error that wraps errNotTransferable if the object must stay in its Virtual Node.
func (t *transfers) checkTransferable(ctx context.Context, obj *liveObject) error {
	if hasHashKey(obj) {
		return fmt.Errorf("%w: it has the annotation %s", errNotTransferable, sharding.AnnotationHashKey)
	}
	if reason, known := t.notTransferableReasons.Get(obj.UID); known {
		return reason.(error)
	}
	var group lbv1alpha1.WatchGroup
	if err := t.apiReader.Get(ctx, t.caches.Group(), &group); err != nil {
		return fmt.Errorf("read WatchGroup %s: %w", t.caches.Group(), err)
	}
	if !slices.Contains(group.Status.TransferableResources, string(obj.kind.resource)) {
		return fmt.Errorf("%w: status.transferableResources of WatchGroup %s lacks %q, as another group has that resource, too, "+
			"or the coordinator is older than the members", errNotTransferable, t.caches.Group(), obj.kind.resource)
	}
	return nil
}

// rememberIfNotTransferable keeps the member from immediately retrying a transfer that is not allowed. If err shows that obj cannot be
// transferred, the error is stored for notTransferableTTL. The function returns err, which may be nil. A rejection by the API server
// is wrapped in errNotTransferable when it is stored.
func (t *transfers) rememberIfNotTransferable(obj *liveObject, err error) error {
	if _, known := t.notTransferableReasons.Get(obj.UID); known {
		return err
	}
	if isRejection(err) {
		err = fmt.Errorf("%w: %w", errNotTransferable, err)
	}
	if errors.Is(err, errNotTransferable) {
		t.notTransferableReasons.Set(obj.UID, err, notTransferableTTL)
	}
	return err
}

// isRejection reports whether the API server rejected a request as forbidden or invalid, which means that a retry would fail too.
func isRejection(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
}

// requestTransfer sets the annotation that requests the transfer of obj to destination.
func (t *transfers) requestTransfer(ctx context.Context, j *job, obj *liveObject, destination sharding.VirtualNode) error {
	request := t.requestPrefix() + destination.LabelValue()
	return t.patchMetadata(ctx, j, obj, annotationsField, map[string]any{sharding.AnnotationTransferTo: request})
}

// relabel changes the labels of obj, which moves obj to destination.
func (t *transfers) relabel(ctx context.Context, j *job, obj *liveObject, destination sharding.VirtualNode) error {
	t.caches.DoWork(func(*sharding.Member) { obj.kind.store.markRelabelStarted(obj) })
	return t.patchMetadata(ctx, j, obj, labelsField, t.labelsOf(destination))
}

// labelsOf returns the labels of the objects in vn.
func (t *transfers) labelsOf(vn sharding.VirtualNode) map[string]string {
	return map[string]string{sharding.LabelVirtualNode: vn.LabelValue(), sharding.LabelBucket: strconv.Itoa(t.buckets.Of(vn))}
}

// removeRequest removes the annotation that requests the transfer of obj. That completes or cancels the transfer.
func (t *transfers) removeRequest(ctx context.Context, j *job, obj *liveObject) error {
	return t.patchMetadata(ctx, j, obj, annotationsField, map[string]any{sharding.AnnotationTransferTo: nil})
}

// A metadataField is the JSON name of a map in the metadata of an object.
type metadataField string

const (
	annotationsField metadataField = "annotations"
	labelsField      metadataField = "labels"
)

// patchMetadata merges the given entries into the labels or the annotations of obj. It fails if the object has changed since it was read.
func (t *transfers) patchMetadata(ctx context.Context, j *job, obj *liveObject, field metadataField, values any) error {
	metadata := map[string]any{"uid": obj.UID, "resourceVersion": obj.ResourceVersion, string(field): values}
	data, err := json.Marshal(map[string]any{"metadata": metadata})
	if err != nil {
		return err
	}
	target := &unstructured.Unstructured{}
	target.SetGroupVersionKind(obj.kind.gvk)
	target.SetNamespace(obj.Namespace)
	target.SetName(obj.Name)
	if err := t.limiter.Wait(ctx); err != nil {
		return err
	}
	send := func(ctx context.Context) error {
		return t.writer.Patch(ctx, target, client.RawPatch(types.MergePatchType, data), client.FieldOwner(fieldManager))
	}
	// Report a label change without its resourceVersion, to force the next owner of the old Virtual Node to list it again. That owner may
	// run an older Drover version without transfers, whose watch may leave the object in the cache.
	changesLabels := field == labelsField
	return j.send(ctx, obj.kind, target, write{send: send, object: getterFor(target), namespace: obj.Namespace, noVersion: changesLabels})
}
