package kubeblob

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// errMissing is the error for an object that does not exist.
var errMissing = errors.New("no such object")

// objects reads and writes the StateObjects of one bucket.
type objects struct {
	bucket string
	whole  dynamic.ResourceInterface
	// metadata transfers no content.
	metadata metadata.ResourceInterface
	sweeps   sweeps
}

func newObjects(config *rest.Config, namespace, bucket string) (*objects, error) {
	config = rest.AddUserAgent(rest.CopyConfig(config), "state")
	config.QPS = -1 // callers bound their concurrent requests, and a limit here would delay launches
	whole, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	onlyMetadata, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	return &objects{bucket: bucket, whole: whole.Resource(resource).Namespace(namespace),
		metadata: onlyMetadata.Resource(resource).Namespace(namespace)}, nil
}

// translate returns errMissing if the API server has looked for the object and found none. It answers 404 without the CRD, too, which says
// nothing about the object.
func translate(err error, name string) error {
	status, is := errors.AsType[*apierrors.StatusError](err)
	if !is || !apierrors.IsNotFound(err) {
		return err
	}
	details := status.Status().Details
	if details == nil || details.Name == "" || apierrors.IsUnexpectedServerError(err) {
		return fmt.Errorf("the API server lacks the CustomResourceDefinition %s: %w", resource.GroupResource(), err)
	}
	if details.Name != name { // the namespace is missing
		return err
	}
	return errMissing
}

func (o *objects) describe(ctx context.Context, name string) (*metav1.PartialObjectMetadata, error) {
	found, err := o.metadata.Get(ctx, name, metav1.GetOptions{})
	return found, translate(err, name)
}

func (o *objects) list(ctx context.Context, selector labels.Set) ([]metav1.PartialObjectMetadata, error) {
	list, err := o.metadata.List(ctx, metav1.ListOptions{LabelSelector: selector.String()})
	if err != nil {
		return nil, translate(err, "")
	}
	return list.Items, nil
}

// keys returns the sorted keys that begin with prefix.
func (o *objects) keys(ctx context.Context, prefix string) (keys []string, err error) {
	heads, err := o.list(ctx, labelsOf(o.bucket, prefix))
	for _, head := range heads {
		if key := head.Annotations[annotationKey]; strings.HasPrefix(key, prefix) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys, err
}

// read returns the content of a key. If a part is gone because another write has replaced the head, it begins again.
func (o *objects) read(ctx context.Context, key string) ([]byte, error) {
	name := headName(o.bucket, key)
	incomplete := "" // the resource version of a head that has lacked a part
	for {
		head, err := o.whole.Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return nil, translate(err, name)
		}
		if head.GetResourceVersion() == incomplete {
			return nil, blobstore.DamagedError{Err: fmt.Errorf("%s %s lacks one of its parts %v", kind, name, partsOf(head))}
		}
		data, err := o.readParts(ctx, head)
		if !errors.Is(err, errMissing) {
			return data, err
		}
		incomplete = head.GetResourceVersion()
	}
}

func (o *objects) readParts(ctx context.Context, head *unstructured.Unstructured) ([]byte, error) {
	all := []*unstructured.Unstructured{head}
	for _, name := range partsOf(head) {
		part, err := o.whole.Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return nil, translate(err, name)
		}
		all = append(all, part)
	}
	data, err := decode(all)
	if err != nil {
		return nil, blobstore.DamagedError{Err: err}
	}
	return data, nil
}

// commit writes a head, and returns it as it is stored.
type commit func(ctx context.Context, head *unstructured.Unstructured) (*unstructured.Unstructured, error)

// write stores the parts, and then the head. After most errors the head may still be written, so only a sweep deletes the parts.
func (o *objects) write(ctx context.Context, key string, data []byte, commit commit) error {
	head, parts, err := encode(o.bucket, key, strings.ToLower(rand.Text()), data)
	if err != nil {
		return err
	}
	for _, part := range parts {
		stored, err := o.create(ctx, part)
		if err != nil {
			return err
		}
		o.sweepIfDue(ctx, stored.GetCreationTimestamp().Time)
	}
	stored, err := commit(ctx, head)
	if errors.Is(err, fs.ErrExist) {
		o.removeUnusedParts(ctx, head)
	}
	if err != nil {
		return err
	}
	o.sweepIfDue(ctx, stored.GetCreationTimestamp().Time)
	return nil
}

// create returns fs.ErrExist if an object has the name.
func (o *objects) create(ctx context.Context, object *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	stored, err := o.whole.Create(ctx, object, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		return nil, fs.ErrExist
	}
	return stored, translate(err, object.GetName())
}

// replace creates or replaces a head, and deletes the parts of the previous one.
func (o *objects) replace(ctx context.Context, head *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	for {
		stored, err := o.replaceOnce(ctx, head)
		raced := errors.Is(err, fs.ErrExist) || errors.Is(err, errMissing) || apierrors.IsConflict(err)
		if !raced {
			return stored, err
		}
	}
}

func (o *objects) replaceOnce(ctx context.Context, head *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	previous, err := o.describe(ctx, head.GetName())
	if errors.Is(err, errMissing) {
		head.SetResourceVersion("")
		return o.create(ctx, head)
	}
	if err != nil {
		return nil, err
	}
	head.SetResourceVersion(previous.ResourceVersion)
	stored, err := o.whole.Update(ctx, head, metav1.UpdateOptions{})
	if err != nil {
		return nil, translate(err, head.GetName())
	}
	o.removeUnusedParts(ctx, previous)
	return stored, nil
}

// remove deletes the head of a key, and then its parts.
func (o *objects) remove(ctx context.Context, key string) error {
	name := headName(o.bucket, key)
	head, err := o.describe(ctx, name)
	if err != nil {
		return err
	}
	if err := o.metadata.Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		return translate(err, name)
	}
	o.removeUnusedParts(ctx, head)
	return nil
}
