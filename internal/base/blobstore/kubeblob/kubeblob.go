// Package kubeblob is a driver of gocloud.dev/blob that stores objects in the Kubernetes API server, as StateObjects. It registers the URL
// kubernetes://<namespace>/<name>. The parameter kubeconfig names a file; without it, the cluster is that of the pod.
//
// The objects have a kind of their own, because RBAC cannot restrict list or create to some names. With Secrets, the autoscaler could read the
// CA's key. With ConfigMaps, it could change all configurations. Content that does not fit into one object is in parts, which are written first, so
// one request changes the whole content.
//
// Creations and replacements are atomic, and reads and lists are consistent. It has no cache, and stores no attributes: sizes are zero in
// lists. Start reading at form.go, then objects.go.
package kubeblob

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"slices"
	"strings"

	"gocloud.dev/blob"
	"gocloud.dev/blob/driver"
	"gocloud.dev/gcerrors"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// Scheme is the scheme of the driver's URLs.
const Scheme = "kubernetes"

func init() { blob.DefaultURLMux().RegisterBucket(Scheme, opener{}) }

type opener struct{}

// OpenBucketURL implements blob.BucketURLOpener.
func (opener) OpenBucketURL(_ context.Context, u *url.URL) (*blob.Bucket, error) {
	namespace := u.Host
	name := strings.TrimPrefix(u.Path, "/")
	if len(validation.IsDNS1123Label(namespace)) > 0 || len(validation.IsDNS1123Label(name)) > 0 {
		return nil, errors.New("must be kubernetes://<namespace>/<name>, each with at most 63 lower-case letters, digits and dashes")
	}
	parameters := u.Query()
	for key := range parameters {
		if key != "kubeconfig" {
			return nil, fmt.Errorf("parameter %q: must be kubeconfig", key)
		}
	}
	config, err := restConfig(parameters.Get("kubeconfig"))
	if err != nil {
		return nil, fmt.Errorf("parameter kubeconfig: %q: %w", parameters.Get("kubeconfig"), err)
	}
	o, err := newObjects(config, namespace, name)
	if err != nil {
		return nil, err
	}
	return blob.NewBucket(bucket{objects: o}), nil
}

func restConfig(kubeconfig string) (*rest.Config, error) {
	if kubeconfig == "" {
		return rest.InClusterConfig()
	}
	return clientcmd.BuildConfigFromFlags("", kubeconfig)
}

// bucket implements driver.Bucket, as far as package blobstore uses it.
type bucket struct{ objects *objects }

func (bucket) As(any) bool             { return false }
func (bucket) ErrorAs(error, any) bool { return false }
func (bucket) Close() error            { return nil }

func (bucket) ErrorCode(err error) gcerrors.ErrorCode {
	switch {
	case errors.Is(err, errMissing):
		return gcerrors.NotFound
	case errors.Is(err, fs.ErrExist):
		return gcerrors.FailedPrecondition
	case errors.Is(err, errors.ErrUnsupported):
		return gcerrors.Unimplemented
	}
	return gcerrors.Unknown
}

func (bucket) Copy(context.Context, string, string, *driver.CopyOptions) error {
	return errors.ErrUnsupported
}

func (bucket) SignedURL(context.Context, string, *driver.SignedURLOptions) (string, error) {
	return "", errors.ErrUnsupported
}

func (b bucket) Attributes(ctx context.Context, key string) (*driver.Attributes, error) {
	if _, err := b.objects.describe(ctx, headName(b.objects.bucket, key)); err != nil {
		return nil, err
	}
	return &driver.Attributes{}, nil
}

func (b bucket) Delete(ctx context.Context, key string, _ *driver.DeleteOptions) error {
	return b.objects.remove(ctx, key)
}

// ListPaged makes one request for each page. The token of a page is the last key before it.
func (b bucket) ListPaged(ctx context.Context, options *driver.ListOptions) (*driver.ListPage, error) {
	if options.Delimiter != "" {
		return nil, errors.ErrUnsupported
	}
	keys, err := b.objects.keys(ctx, options.Prefix)
	if err != nil {
		return nil, err
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return key <= string(options.PageToken) })
	page := &driver.ListPage{}
	if options.PageSize > 0 && len(keys) > options.PageSize {
		keys = keys[:options.PageSize]
		page.NextPageToken = []byte(keys[len(keys)-1])
	}
	for _, key := range keys {
		page.Objects = append(page.Objects, &driver.ListObject{Key: key})
	}
	return page, nil
}

func (b bucket) NewRangeReader(ctx context.Context, key string, offset, length int64, _ *driver.ReaderOptions) (driver.Reader, error) {
	if offset != 0 || length >= 0 {
		return nil, errors.ErrUnsupported
	}
	data, err := b.objects.read(ctx, key)
	if err != nil {
		return nil, err
	}
	return reader{Reader: bytes.NewReader(data)}, nil
}

type reader struct{ *bytes.Reader }

func (reader) As(any) bool  { return false }
func (reader) Close() error { return nil }

func (r reader) Attributes() *driver.ReaderAttributes {
	return &driver.ReaderAttributes{Size: r.Size()}
}

func (b bucket) NewTypedWriter(ctx context.Context, key, _ string, options *driver.WriterOptions) (driver.Writer, error) {
	commit := b.objects.replace
	if options.IfNotExist {
		commit = b.objects.create
	}
	return &writer{store: func(data []byte) error { return b.objects.write(ctx, key, data, commit) }}, nil
}

// writer stores its content when it is closed.
type writer struct {
	bytes.Buffer
	store func([]byte) error
}

func (w *writer) Close() error { return w.store(w.Bytes()) }
