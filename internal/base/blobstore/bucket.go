// Package blobstore reads and writes objects in object storage or in a directory, by gocloud.dev/blob URLs. Unlike gocloud.dev/blob alone, it makes files
// durable, and allows only one process to use a directory. Start reading at Bucket.
package blobstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gocloud.dev/blob"
	_ "gocloud.dev/blob/fileblob" // file:// URLs
	_ "gocloud.dev/blob/memblob"  // mem:// URLs, for tests
	"gocloud.dev/gcerrors"
	"google.golang.org/api/googleapi"
)

// ErrExists is wrapped by the error of Create if the object exists with other content.
var ErrExists = errors.New("the object exists")

// DamagedError is about the content of an object. Unlike after a failed request, another attempt does not help.
type DamagedError struct{ Err error }

func (e DamagedError) Error() string { return e.Err.Error() }
func (e DamagedError) Unwrap() error { return e.Err }

// Bucket is a bucket, or its objects whose keys have a prefix. In a directory, a key is the path of a file.
type Bucket struct {
	bucket *blob.Bucket
	// address is the URL that was opened; empty after New.
	address string
	prefix  string
	// directory is nil for object storage.
	directory *directory
	// lossy: writes are not synced to the disk.
	lossy bool
	// timeout of a request to object storage.
	timeout time.Duration
}

// New returns a Bucket of b.
func New(b *blob.Bucket) *Bucket { return &Bucket{bucket: b, timeout: 10 * time.Second} }

// Open opens a gocloud.dev/blob URL. The directory of a file URL is created if it does not exist, and locked until Close.
func Open(ctx context.Context, address string) (*Bucket, error) {
	return open(ctx, address, openDirectory)
}

// OpenUnlocked is Open without the lock of a directory. The caller must not write keys that the holder of the lock writes.
func OpenUnlocked(ctx context.Context, address string) (*Bucket, error) {
	return open(ctx, address, func(root string, fsync func(*os.File) error) (*directory, error) {
		return &directory{root: root, sync: fsync}, nil
	})
}

func open(ctx context.Context, address string, openDirectory func(string, func(*os.File) error) (*directory, error)) (*Bucket, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, fmt.Errorf("opening bucket %q: %w", address, err)
	}
	if u.Scheme == "file" {
		q := u.Query()
		for key, value := range map[string]string{"create_dir": "true", "no_tmp_dir": "true", "metadata": "skip",
			"dir_file_mode": "0700"} {
			if !q.Has(key) {
				q.Set(key, value)
			}
		}
		u.RawQuery = q.Encode()
	}
	b, err := blob.OpenBucket(ctx, u.String())
	if err != nil {
		return nil, fmt.Errorf("opening bucket %q: %w", address, err)
	}
	out := New(b)
	out.address = address
	if u.Scheme == "file" {
		if out.directory, err = openDirectory(filepath.FromSlash(u.Path), (*os.File).Sync); err != nil {
			_ = b.Close()
			return nil, fmt.Errorf("opening bucket %q: %w", address, err)
		}
	}
	return out, nil
}

// OpenExisting is Open, but does not create a directory.
func OpenExisting(ctx context.Context, address string) (*Bucket, error) {
	u, err := url.Parse(address)
	if err == nil && u.Scheme == "file" {
		_, err = os.Stat(filepath.FromSlash(u.Path))
	}
	if err != nil {
		return nil, fmt.Errorf("opening bucket %q: %w", address, err)
	}
	return Open(ctx, address)
}

// Close closes the bucket and unlocks its directory.
func (b *Bucket) Close() error { return errors.Join(b.bucket.Close(), b.directory.close()) }

// Sub returns a Bucket of the objects whose keys begin with prefix, and removes it from their keys. Only b has to be closed.
func (b *Bucket) Sub(prefix string) *Bucket {
	out := *b
	out.prefix += prefix
	return &out
}

// Lossy returns the same bucket for objects that may be lost in a power failure. Writes to a directory are several times as fast.
func (b *Bucket) Lossy() *Bucket {
	out := *b
	out.lossy = true
	return &out
}

// Shared reports whether other processes may use the bucket at the same time.
func (b *Bucket) Shared() bool { return b.directory == nil }

// Read returns an object's content, and false if there is no such object.
func (b *Bucket) Read(ctx context.Context, key string) (data []byte, exists bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	if b.directory != nil {
		data, err = os.ReadFile(b.directory.path(b.prefix + key))
	} else {
		data, err = b.bucket.ReadAll(ctx, b.prefix+key)
	}
	if isMissing(err) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("reading object %s: %w", b.prefix+key, err)
	}
	return data, true, nil
}

// isMissing reports whether an object does not exist. The drivers also report a refusal of Google Cloud Storage as NotFound, and a failed lookup
// of Azure's host. Neither says anything about the object.
func isMissing(err error) bool {
	if answer, is := errors.AsType[*googleapi.Error](err); is && answer.Code == http.StatusForbidden {
		return false
	}
	if errors.As(err, new(*net.DNSError)) {
		return false
	}
	return errors.Is(err, fs.ErrNotExist) || gcerrors.Code(err) == gcerrors.NotFound
}

// Exists reports whether there is an object.
func (b *Bucket) Exists(ctx context.Context, key string) (found bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	if b.directory != nil {
		_, err = os.Stat(b.directory.path(b.prefix + key))
	} else {
		_, err = b.bucket.Attributes(ctx, b.prefix+key)
	}
	if err != nil && !isMissing(err) {
		return false, fmt.Errorf("looking for object %s: %w", b.prefix+key, err)
	}
	return err == nil, nil
}

// Delete deletes an object. It is not an error if there is none.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	remove := b.bucket.Delete
	if b.directory != nil {
		remove = b.directory.remove
	}
	if err := remove(ctx, b.prefix+key); err != nil && !isMissing(err) {
		return fmt.Errorf("deleting object %s: %w", b.prefix+key, err)
	}
	return nil
}

// Write creates or replaces an object. After an error the object is either unchanged or written.
func (b *Bucket) Write(ctx context.Context, key string, data []byte) error {
	return b.write(ctx, key, data, false)
}

// Create creates an object. It returns ErrExists if the object exists with other content. An object with the same content may be from an earlier call
// whose response was lost.
func (b *Bucket) Create(ctx context.Context, key string, data []byte) error {
	err := b.write(ctx, key, data, true)
	if !errors.Is(err, fs.ErrExist) && gcerrors.Code(err) != gcerrors.FailedPrecondition {
		return err
	}
	found, exists, err := b.Read(ctx, key)
	switch {
	case err != nil:
		return err
	case exists && bytes.Equal(found, data):
		return nil
	}
	return fmt.Errorf("creating object %s: %w", b.prefix+key, ErrExists)
}

func (b *Bucket) write(ctx context.Context, key string, data []byte, create bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	key = b.prefix + key
	if b.directory != nil {
		err = b.directory.write(ctx, key, data, create, b.lossy)
	} else {
		err = b.bucket.WriteAll(ctx, key, data, &blob.WriterOptions{ContentType: "application/json", IfNotExist: create})
	}
	if err != nil {
		return fmt.Errorf("writing object %s: %w", key, err)
	}
	return nil
}

// maxPage is the number of keys that object storage returns at a time.
const maxPage = 1000

// List returns the keys that begin with prefix, in lexical order. The prefix is empty or ends with a slash. Pages are requested while the caller
// iterates. The first page has the given number of keys, 0 for 1000. An error ends the iteration.
func (b *Bucket) List(ctx context.Context, prefix string, first int) iter.Seq2[string, error] {
	if b.directory != nil {
		return b.directory.list(b.prefix, prefix, "")
	}
	return func(yield func(string, error) bool) {
		page := cmp.Or(first, maxPage)
		for token := blob.FirstPageToken; len(token) > 0; page = maxPage {
			request, cancel := context.WithTimeout(ctx, b.timeout)
			objects, next, err := b.bucket.ListPage(request, token, page, &blob.ListOptions{Prefix: b.prefix + prefix})
			cancel()
			if err != nil {
				yield("", fmt.Errorf("listing objects %s: %w", b.prefix+prefix, err))
				return
			}
			for _, o := range objects {
				if !yield(strings.TrimPrefix(o.Key, b.prefix), nil) {
					return
				}
			}
			token = next
		}
	}
}

// ListBefore is List for keys that are less than prefix+end. Its cost does not depend on the number of other keys.
func (b *Bucket) ListBefore(ctx context.Context, prefix, end string, first int) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		keys := b.List(ctx, prefix, first)
		if b.directory != nil {
			keys = b.directory.list(b.prefix, prefix, b.prefix+prefix+end)
		}
		for key, err := range keys {
			if (err == nil && key >= prefix+end) || !yield(key, err) {
				return
			}
		}
	}
}
