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
	"github.com/drover-sh/drover/sharding"
)

// A transfer takes an object to the Virtual Node of its parent, in three writes:
//
//  1. A member requests it, with the annotation sharding.AnnotationTransferTo (adopt.go). The object is now in transit: no
//     member starts a reconcile of it, or a write (hold.go).
//  2. When running ones have ended and the object's children have left, its owner changes the labels (transit.go).
//  3. When the new owner has the children in its cache, it removes the annotation.
//
// Only the owner gives an object away, so there is one owner at every moment. A member that does not know transfers keeps
// the object. The request is stored in the object, so that the next owner continues after a crash. See
// docs/design/sharding-labels.md.

const (
	// fieldManager names transfers in managedFields.
	fieldManager = "drover-sharded"
	// refusedFor is how long a member does not try again to transfer an object whose transfer has failed.
	refusedFor = 10 * time.Minute
)

var (
	// errInTransit is the error of work on an object whose transfer has been requested.
	errInTransit = fmt.Errorf("the object is being transferred to another Virtual Node: %w", ErrNotOwned)
	// errStays is wrapped by the reasons why an object cannot be transferred.
	errStays = errors.New("the object cannot be transferred to the Virtual Node of its parent")
)

// transfers requests transfers, and carries out those of the member's objects. Only groups with selector Labels have it.
type transfers struct {
	caches  *caches
	buckets sharding.Buckets
	reader  client.Reader // of the API server
	writer  client.Writer // without a rate limiter
	limiter flowcontrol.RateLimiter

	queue   workqueue.TypedRateLimitingInterface[candidate]
	refused *expiring.Expiring // errors that wrap errStays, by UID
}

// newTransfers returns the transfers of a member. The configuration has the member's rate limiter.
func newTransfers(c *caches, buckets sharding.Buckets, config *rest.Config, opts client.Options) (*transfers, error) {
	opts.Scheme = runtime.NewScheme()
	if err := lbv1alpha1.AddToScheme(opts.Scheme); err != nil {
		return nil, err
	}
	reader, err := client.New(config, opts)
	if err != nil {
		return nil, err
	}
	writer, err := newWriter(config, opts, c.Policy.RequestTimeout)
	if err != nil {
		return nil, err
	}
	return &transfers{
		caches: c, buckets: buckets, reader: reader, writer: writer, limiter: config.RateLimiter,
		queue:   workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedItemBasedRateLimiter[candidate]()),
		refused: expiring.NewExpiring(),
	}, nil
}

// A located is an object of the group, as the API server has it.
type located struct {
	*metav1.PartialObjectMetadata
	kind *kind
	vn   sharding.VirtualNode
}

func requestOf(obj client.Object) string { return obj.GetAnnotations()[sharding.AnnotationTransferTo] }

func (o *located) inTransit() bool { return requestOf(o) != "" }

// hasHashKey reports whether the user has chosen the object's Virtual Node. It then does not follow its parent.
func hasHashKey(obj client.Object) bool {
	return obj.GetAnnotations()[sharding.AnnotationHashKey] != ""
}

// read reads an object from the API server. It returns nil if the object does not exist, or has no label.
func (t *transfers) read(ctx context.Context, k *kind, key client.ObjectKey) (*located, error) {
	obj := &metav1.PartialObjectMetadata{}
	obj.SetGroupVersionKind(k.gvk)
	t.caches.metrics.liveReads("transfer").Inc()
	if err := t.reader.Get(ctx, key, obj); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	vn, err := t.caches.mapping.of(obj)
	if err != nil {
		return nil, nil
	}
	return &located{PartialObjectMetadata: obj, kind: k, vn: vn}, nil
}

// requestPrefix begins each request of this group. The label policy takes the namespace from it, to check that the writer
// is a member.
func (t *transfers) requestPrefix() string { return t.caches.Group().String() + "/" }

// destination returns the Virtual Node that an object in transit is requested for.
func (t *transfers) destination(o *located) (sharding.VirtualNode, error) {
	number, ours := strings.CutPrefix(requestOf(o), t.requestPrefix())
	vn, err := sharding.ParseVirtualNode(number, t.buckets.V)
	if !ours || err != nil {
		return 0, fmt.Errorf("%w: annotation %s: %q is not %q and a Virtual Node", errStays, sharding.AnnotationTransferTo,
			requestOf(o), t.requestPrefix())
	}
	return vn, nil
}

// permitted returns an error that wraps errStays if the object must keep its Virtual Node.
func (t *transfers) permitted(ctx context.Context, o *located) error {
	if hasHashKey(o) {
		return fmt.Errorf("%w: it has the annotation %s", errStays, sharding.AnnotationHashKey)
	}
	if why, ok := t.refused.Get(o.UID); ok {
		return why.(error)
	}
	var group lbv1alpha1.WatchGroup
	if err := t.reader.Get(ctx, t.caches.Group(), &group); err != nil {
		return fmt.Errorf("read WatchGroup %s: %w", t.caches.Group(), err)
	}
	if !slices.Contains(group.Status.TransferableResources, string(o.kind.resource)) {
		return fmt.Errorf("%w: status.transferableResources of WatchGroup %s lacks %q, as another group has that resource, too, "+
			"or the coordinator is older than the members", errStays, t.caches.Group(), o.kind.resource)
	}
	return nil
}

// noteRefusal returns the result of a step of a transfer. If the API server has rejected it, the error wraps errStays. The
// member remembers why an object stays, as the next request would otherwise follow at once.
func (t *transfers) noteRefusal(o *located, err error) error {
	if _, known := t.refused.Get(o.UID); known {
		return err
	}
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) {
		err = fmt.Errorf("%w: %w", errStays, err)
	}
	if errors.Is(err, errStays) {
		t.refused.Set(o.UID, err, refusedFor)
	}
	return err
}

// request requests the transfer of an object.
func (t *transfers) request(ctx context.Context, j *job, o *located, to sharding.VirtualNode) error {
	return t.patch(ctx, j, o, annotationsField, map[string]any{sharding.AnnotationTransferTo: t.requestPrefix() + to.LabelValue()})
}

// relabel puts an object into another Virtual Node.
func (t *transfers) relabel(ctx context.Context, j *job, o *located, to sharding.VirtualNode) error {
	t.caches.DoWork(func(*sharding.Member) { o.kind.store.relabelling(o) })
	return t.patch(ctx, j, o, labelsField, map[string]any{
		sharding.LabelVirtualNode: to.LabelValue(),
		sharding.LabelBucket:      strconv.Itoa(t.buckets.Of(to)),
	})
}

// end removes the request of an object.
func (t *transfers) end(ctx context.Context, j *job, o *located) error {
	return t.patch(ctx, j, o, annotationsField, map[string]any{sharding.AnnotationTransferTo: nil})
}

// A metadataField is a map in the metadata of an object.
type metadataField string

const (
	annotationsField metadataField = "annotations"
	labelsField      metadataField = "labels"
)

// patch merges values into a field of an object, unless the object has changed since it was read.
func (t *transfers) patch(ctx context.Context, j *job, o *located, field metadataField, values map[string]any) error {
	metadata := map[string]any{"uid": o.UID, "resourceVersion": o.ResourceVersion, string(field): values}
	data, err := json.Marshal(map[string]any{"metadata": metadata})
	if err != nil {
		return err
	}
	obj := &unstructured.Unstructured{}
	obj.SetGroupVersionKind(o.kind.gvk)
	obj.SetNamespace(o.Namespace)
	obj.SetName(o.Name)
	if err := t.limiter.Wait(ctx); err != nil {
		return err
	}
	// After a change of the labels, the next owner of the old Virtual Node has to list it. If it is of a release without
	// transfers, its watch may not remove the object from its cache.
	w := write{object: of(obj), noVersion: field == labelsField, send: func(ctx context.Context) error {
		return t.writer.Patch(ctx, obj, client.RawPatch(types.MergePatchType, data), client.FieldOwner(fieldManager))
	}}
	return j.send(ctx, o.kind, obj, w)
}
