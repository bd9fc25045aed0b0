// Package faultybucket wraps a bucket, so that a test can watch, delay or fail each request to it. Start reading at New.
package faultybucket

import (
	"bytes"
	"context"
	"errors"
	"strings"

	"gocloud.dev/blob"
	"gocloud.dev/blob/driver"
	"gocloud.dev/gcerrors"
)

// Verb is the kind of a Request.
type Verb string

// The kinds of requests. Write both creates and replaces objects.
const (
	Read   Verb = "read"
	Write  Verb = "write"
	Delete Verb = "delete"
	List   Verb = "list"
)

// Request is a request to the bucket.
type Request struct {
	Verb Verb
	// Key is the object's key, or the prefix of a List.
	Key string
	// Data is the content of a Write.
	Data []byte
}

// Is reports whether the request has this verb, and a key with this prefix.
func (r Request) Is(verb Verb, prefix string) bool {
	return r.Verb == verb && strings.HasPrefix(r.Key, prefix)
}

// Interceptor gets each request, and returns its result. The request takes effect only if the interceptor calls do. It is called concurrently.
type Interceptor func(r Request, do func() error) error

// New returns a bucket with the objects of inner, whose requests pass through intercept. Closing it leaves inner open.
func New(inner *blob.Bucket, intercept Interceptor) *blob.Bucket {
	return blob.NewBucket(&bucket{inner: inner, intercept: intercept})
}

// bucket implements driver.Bucket, as far as package blobstore uses it.
type bucket struct {
	inner     *blob.Bucket
	intercept Interceptor
}

func (*bucket) As(any) bool                            { return false }
func (*bucket) ErrorAs(error, any) bool                { return false }
func (*bucket) ErrorCode(err error) gcerrors.ErrorCode { return gcerrors.Code(err) }
func (*bucket) Close() error                           { return nil }

func (*bucket) Copy(context.Context, string, string, *driver.CopyOptions) error {
	return errors.ErrUnsupported
}

func (*bucket) SignedURL(context.Context, string, *driver.SignedURLOptions) (string, error) {
	return "", errors.ErrUnsupported
}

func (b *bucket) Attributes(ctx context.Context, key string) (*driver.Attributes, error) {
	err := b.intercept(Request{Verb: Read, Key: key}, func() error {
		_, err := b.inner.Attributes(ctx, key)
		return err
	})
	return &driver.Attributes{}, err
}

func (b *bucket) Delete(ctx context.Context, key string, _ *driver.DeleteOptions) error {
	return b.intercept(Request{Verb: Delete, Key: key}, func() error { return b.inner.Delete(ctx, key) })
}

func (b *bucket) ListPaged(ctx context.Context, options *driver.ListOptions) (*driver.ListPage, error) {
	token := options.PageToken
	if len(token) == 0 {
		token = blob.FirstPageToken
	}
	page := &driver.ListPage{}
	err := b.intercept(Request{Verb: List, Key: options.Prefix}, func() error {
		objects, next, err := b.inner.ListPage(ctx, token, options.PageSize, &blob.ListOptions{Prefix: options.Prefix})
		for _, o := range objects {
			page.Objects = append(page.Objects, &driver.ListObject{Key: o.Key})
		}
		page.NextPageToken = next
		return err
	})
	return page, err
}

func (b *bucket) NewRangeReader(ctx context.Context, key string, offset, length int64, _ *driver.ReaderOptions) (driver.Reader, error) {
	if offset != 0 || length >= 0 {
		return nil, errors.ErrUnsupported
	}
	var data []byte
	err := b.intercept(Request{Verb: Read, Key: key}, func() (err error) {
		data, err = b.inner.ReadAll(ctx, key)
		return err
	})
	return reader{Reader: bytes.NewReader(data)}, err
}

type reader struct{ *bytes.Reader }

func (reader) As(any) bool  { return false }
func (reader) Close() error { return nil }

func (r reader) Attributes() *driver.ReaderAttributes {
	return &driver.ReaderAttributes{Size: r.Size()}
}

func (b *bucket) NewTypedWriter(ctx context.Context, key, contentType string, options *driver.WriterOptions) (driver.Writer, error) {
	write := func(data []byte) error {
		return b.intercept(Request{Verb: Write, Key: key, Data: data}, func() error {
			return b.inner.WriteAll(ctx, key, data, &blob.WriterOptions{ContentType: contentType, IfNotExist: options.IfNotExist})
		})
	}
	return &writer{write: write}, nil
}

// writer writes its content when it is closed.
type writer struct {
	bytes.Buffer
	write func([]byte) error
}

func (w *writer) Close() error { return w.write(w.Bytes()) }
