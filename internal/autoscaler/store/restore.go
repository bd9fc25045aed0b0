package store

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"gocloud.dev/blob/memblob"
	"k8s.io/apimachinery/pkg/api/resource"
)

// DefaultMaxBackupSize is the default limit for a backup without its compression. A restore has all of it in memory.
const DefaultMaxBackupSize = 256 << 20

// fileShare is how many of the largest files fit into a backup. A file is in memory several times while it is checked.
const fileShare = 8

var errTooLarge = errors.New("the backup is too large")

// Restore saves the objects of a backup as the next versions, for some clusters or else for all, and returns their names. A running
// autoscaler gets ErrLost at its next save, and loads them. Nothing is written unless all of them can be read. It refuses a backup of
// more than maxSize bytes without compression. One file may have an eighth of that.
func (m *Maintenance) Restore(ctx context.Context, in io.Reader, maxSize int64, clusters ...string) (restored []string, err error) {
	backup := New(memblob.OpenBucket(nil))
	defer func() { _ = backup.Close() }()
	err = backup.unpack(ctx, in, maxSize)
	if errors.Is(err, errTooLarge) {
		return nil, fmt.Errorf("%w. Nothing was restored. With enough memory, raise the limit with --max-size", err)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the backup, which must be a complete tar archive with gzip: %w", err)
	}
	objects, err := backup.latestOf(ctx, clusters)
	if err != nil {
		return nil, fmt.Errorf("reading the backup: %w", err)
	}
	for _, o := range objects {
		if _, _, err := backup.peek(ctx, o); err != nil {
			return nil, fmt.Errorf("reading %s of the backup: %w", o.key(), err)
		}
	}
	for _, o := range objects {
		found, err := backup.read(ctx, o)
		if err == nil {
			err = m.store.bucket.Delete(ctx, markKey(o.cluster)) // otherwise the autoscaler would forget the cluster again
		}
		if err == nil {
			err = m.store.supersede(ctx, o, found.text)
		}
		if err != nil {
			return restored, fmt.Errorf("restoring %s, repeat the restore: %w", o.fileName(), err)
		}
		restored = append(restored, o.fileName())
	}
	return restored, nil
}

// unpack copies the records, roll-ups and bases of an archive into the store. It reads no file that would exceed the limit.
func (s *Store) unpack(ctx context.Context, in io.Reader, limit int64) error {
	decompressor, err := gzip.NewReader(in)
	if err != nil {
		return err
	}
	content := &limitedReader{Reader: decompressor, limit: limit}
	archive := tar.NewReader(content)
	var sizes int64 // a sparse file is larger than its part of the archive
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, content) // the checksum is at the end
			return err
		}
		if err != nil {
			return err
		}
		if header.Size > limit-sizes {
			return content.tooLarge()
		}
		sizes += header.Size
		key := path.Clean(header.Name)
		inState := strings.HasPrefix(key, recordPrefix) || strings.HasPrefix(key, rollUpPrefix)
		if !inState || header.Typeflag != tar.TypeReg {
			continue
		}
		if header.Size > limit/fileShare {
			return fmt.Errorf("%w: its file %.200s has %s, and one file may have %s, an eighth of the limit",
				errTooLarge, key, sizeText(header.Size), sizeText(limit/fileShare))
		}
		data := make([]byte, header.Size)
		if _, err := io.ReadFull(archive, data); err != nil {
			return err
		}
		if err := s.state.Write(ctx, key, data); err != nil {
			return err
		}
	}
}

// limitedReader fails with errTooLarge beyond its limit.
type limitedReader struct {
	io.Reader
	limit, read int64
}

// Read implements io.Reader.
func (r *limitedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.read += int64(n)
	if r.read > r.limit {
		return 0, r.tooLarge()
	}
	return n, err
}

func (r *limitedReader) tooLarge() error {
	return fmt.Errorf("%w: without compression it has more than %s", errTooLarge, sizeText(r.limit))
}

func sizeText(bytes int64) string { return resource.NewQuantity(bytes, resource.BinarySI).String() }

// supersede saves a text as the next version of an object. It does not read the present one, which may be damaged.
func (s *Store) supersede(ctx context.Context, at stored, text []byte) error {
	var compact bytes.Buffer // createNext expects no spaces
	if err := json.Compact(&compact, text); err != nil {
		return err
	}
	for {
		found, err := s.list(ctx, at)
		if err != nil {
			return err
		}
		at.version = found.latest()
		if s.state.Shared() {
			err = s.commit(ctx, &object{stored: at}, compact.Bytes(), "")
		} else { // the other files are left to the holder of the lock
			_, err = s.createNext(ctx, at, compact.Bytes())
		}
		if !errors.Is(err, ErrLost) {
			return err
		}
	}
}
